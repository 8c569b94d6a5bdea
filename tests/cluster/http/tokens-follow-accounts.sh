#!/bin/bash
# A token for a user name follows that account on the gateways that have the site's accounts, and keeps its ids on the others. What a
# request has begun ends with its rights. Each machine is a namespace with its own host name and /etc.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 1 --mounts 1 --replicas 1
cd "$ROOT"
umask 022
cat > on << 'END'
#!/bin/bash
# on MACHINE COMMAND...
exec unshare --mount --uts sh -ec 'hostname "${0##*/}"; mount --bind "$0" /etc; exec "$@"' "$(dirname "$0")/machines/$1" "${@:2}"
END
chmod +x on
on() { "$ROOT/on" "$@"; }
write_accounts() { # MACHINE PROJECT-MEMBERS NAME:UID...
  local etc=machines/$1 one
  mkdir -p "$etc"
  printf '%s\n' 'passwd: files' 'group: files' > "$etc/nsswitch.conf"
  for one in root:0 nobody:65534 "${@:3}"; do echo "${one%:*}:x:${one#*:}:${one#*:}::/:/bin/false"; done > "$etc/new"
  mv "$etc/new" "$etc/passwd"
  echo "project:x:3000:$2" > "$etc/new"
  mv "$etc/new" "$etc/group"
}
site_accounts() { for machine in first second; do write_accounts $machine "$@"; done; }
declare -A url pid token
start() { # MACHINE OPTION...
  printf '#!/bin/sh\nexec %s %s %s "$@"\n' "$ROOT/on" "$1" "$DFS" > "dfs-on-$1"
  chmod +x "dfs-on-$1"
  DFS=$ROOT/dfs-on-$1 gateway "$@"
  url[$1]=$URL pid[$1]=$GATEWAY
}
as() { URL=${url[$2]} TOKEN=${token[$1]} "${@:3}"; }                                   # USER MACHINE COMMAND...
soon() { until_true 60 as "$1" "$2" answers "${@:3}" || fail "not within a minute: $*"; } # USER MACHINE STATUS PATH

site_accounts alice,bob,carol,dave,erin alice:2001 bob:2002 carol:2003 dave:2004 erin:2005 frank:2006
write_accounts container '' admin:2002 carol:1000
install -d -m 2770 -g 3000 "$M1/project"
install -d -m 777 "$M1/public"
echo secret > "$M1/project/results"
truncate -s 30M "$M1"/public/{1,2}
for user in alice bob carol dave erin frank nobody; do
  token[$user]=$(on first "$DFS" token create $user --root "$ROOT/c" 2> /dev/null)
done
token[ids]=$(ask token create 2002:2002,3000 2> /dev/null) token[visitor]=''
record=$M1/.dfs/tokens/$(printf %s "${token[erin]}" | sha256sum | cut -c -64)
ln -sfn "$(readlink "$record" | sed -E 's/(database|passwd)=[^&]*&//g')" "$record" # as older versions wrote it
start first --anonymous bob
start second --patience 2
start container
for machine in first second container; do
  for user in alice bob carol dave erin; do as $user $machine expect 200 /project/results; done
  as frank $machine expect 403 /project/results
  as nobody $machine expect 200 /public/
done
as visitor first expect 200 /project/results
for user in frank erin; do token[of-$user]=$(as $user container http /.dfs/tokens -d '' | jq -er .token); done

# Requests that their client keeps open: they go on when the file `go` appears.
await_go() { touch "began-$1"; until_true 100 test -e go; }
held=()
hold_upload() { # NAME PATH CURL-OPTION...
  { head -c 200000 /dev/zero; await_go "$1"; } | http "$2" -T - -o /dev/null -w '%{http_code}' "${@:3}" > "$1.status" &
  held+=($!)
}
hold_archive() { # NAME PATH
  { http "$2?archive=tar" 2> /dev/null || touch "$1.cut"; } | { head -c 1 > /dev/null; await_go "$1"; cat > "$1.tar"; } &
  held+=($!)
}
mkdir "$M1/closing"
truncate -s 30M "$M1"/closing/{1,2}
token[revoked]=$(ask token create 2100:2100 2> /dev/null)
as bob first hold_upload left /project/late
as carol first hold_upload deleted /public/late
as alice first hold_upload unchanged /project/kept
as revoked first hold_archive revoked /public/
as alice first hold_archive closed /closing/
for name in left deleted unchanged revoked closed; do until_true 20 test -e began-$name || fail "the request $name does not begin"; done

say "bob leaves the project and frank joins it; carol's uid and dave's name go to others; erin is deleted"
site_accounts alice,frank,mallory,dave alice:2001 bob:2002 mallory:2003 dave:2014 frank:2006
ask token revoke "${token[revoked]}" > /dev/null
chmod 700 "$M1/closing"
for machine in first second; do
  soon bob $machine 403 /project/results
  soon frank $machine 200 /project/results
  soon of-frank $machine 200 /project/results
  for user in carol dave erin of-erin; do soon $user $machine 401 /public/; done
  as bob $machine expect 403 /project/results -X DELETE
  for user in alice ids; do as $user $machine expect 200 /project/results; done
done
soon visitor first 403 /project/results
for user in bob carol dave erin; do as $user container expect 200 /project/results; done

say "requests that were in progress"
touch go
wait "${held[@]}"
same "$(cat left.status) $(cat deleted.status) $(cat unchanged.status)" '403 401 201'
[[ ! -e $M1/project/late && ! -e $M1/public/late ]] || fail "a refused upload has arrived"
[[ -e revoked.cut && $(stat -c %s revoked.tar) -lt 40000000 ]] || fail "an archive goes on after its token was revoked"
[ "$(stat -c %s closed.tar)" -lt 40000000 ] || fail "an archive goes on in a directory that was closed"
grep -qa DFS-ERRORS.txt closed.tar || fail "the archive does not say what it lacks"

say "a new carol with the old uid inherits no token, and a restarted gateway remembers that it has the accounts"
site_accounts carol carol:2003
kill "${pid[first]}" "${pid[second]}"
wait "${pid[first]}" "${pid[second]}"
write_accounts second ''
start first
start second --patience 2
as carol first expect 401 /public/
as bob second expect 401 /public/
as nobody second expect 200 /public/
write_accounts second carol carol:2003
token[new]=$(on first "$DFS" token create carol --root "$ROOT/c" 2> /dev/null)
for machine in first second; do as new $machine expect 200 /project/results; done

say "a user database that hangs stops only the tokens that need it"
token[new]=$(on first "$DFS" token create carol --root "$ROOT/c" 2> /dev/null)
mv machines/second/passwd passwd
mkfifo machines/second/passwd
as new second expect 503 /public/
as ids second expect 200 /project/results

say "revoke --user"
write_accounts first '' bob:2002
ends_with 2 either "$DFS" token revoke --user bob "${token[alice]}"
ends_with 2 either ask token revoke
same "$(on first "$DFS" token revoke --user bob "$M1" | cut -d ' ' -f 4 | sort | xargs)" '2002:2002,3000 bob'
ask token create 2003:2003 &> /dev/null # the uid that carol had
same "$(ask token revoke --user carol | wc -l) $(ask token revoke --user 2004 | wc -l)" '4 1'
ends_with 4 'no token' ask token revoke --user carol
for user in bob ids carol dave; do as $user container expect 401 /public/; done
as alice container expect 200 /project/results
