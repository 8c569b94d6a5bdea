#!/bin/bash
# A token ends with its account's expiry, under any spelling, and outlasts an outage of SSSD. The gateway runs as the user dfs, as the
# package's does, and cannot read /etc/shadow. The accounts exist only in this script's mount namespace.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --open --stores 1 --mounts 1 --replicas 1
cd "$ROOT"
umask 022
chmod 755 "$ROOT" "$ROOT/c"
mkdir -p etc work run sss/pipes /run/dfs
cp "$DFS" "$DFS_BUILD/tools/dfs-http" .
cat > site << END
#!/bin/bash
exec nsenter --mount=/proc/\$(cat $ROOT/site.pid)/ns/mnt "\$@"
END
chmod +x site
unshare --mount --propagation private sh -ec "mount -t overlay none -o lowerdir=/etc,upperdir=etc,workdir=work /etc
  mount --bind run /run/dfs; mount -t tmpfs none /var/lib; mkdir /var/lib/sss; mount --bind sss /var/lib/sss
  echo \$\$ > site.pid; exec sleep 900" &
until_true 20 test -s site.pid
./site sh -ec 'printf "passwd: files\ngroup: files\n" > /etc/nsswitch.conf
  getent passwd dfs > /dev/null || useradd -r -U dfs
  useradd -M -l -u 2001 ann; useradd -M -l -u 2002 bob; useradd -M -l -u 2003 carol
  echo bob@lab.example.org:x:2002:2002::/:/bin/sh >> /etc/passwd'
declare -A token
for user in ann bob bob@lab.example.org carol; do token[$user]=$(./site "$DFS" token create $user --root "$ROOT/c" 2> /dev/null); done
start() {
  URL=http://127.0.0.1:$(free_port)
  ./site setpriv --reuid dfs --regid dfs --clear-groups "$ROOT/dfs-http" --nameserver "$(member nameservers address)" \
    --listen "${URL#http://}" &> gateway.log &
  GATEWAY=$!
  until_true 30 curl -fso /dev/null "$URL/readyz"
}
soon() { TOKEN=${token[$1]} until_true 60 answers "$2" / || fail "$1 does not get $2: $(cat "$ROOT/body")"; } # USER STATUS
start
for user in "${!token[@]}"; do soon "$user" 200; done
until_true 20 grep -q 'dfs token export-expiry' gateway.log || fail "no warning that it knows no expiry dates"

say "an expired account; a locked password alone bars nobody"
./site usermod --lock --expiredate 1 bob
./site usermod --lock --expiredate 2999-01-01 carol
./site "$DFS" token export-expiry
same "$(./site stat -c '%U:%G %a' /run/dfs/account-expiry) $(cut -d ' ' -f 2 run/account-expiry | xargs)" "root:dfs 640 bob carol"
for user in bob bob@lab.example.org; do soon $user 401; done
body_has expired
soon carol 200
ends_with 5 expired ./site "$DFS" token create bob --root "$ROOT/c"
./site usermod --expiredate '' bob
./site "$DFS" token export-expiry
soon bob 200

say "revoking a user ends the tokens of all spellings"
same "$(./site "$DFS" token revoke --user bob --root "$ROOT/c" | wc -l)" 2
for user in bob bob@lab.example.org; do soon $user 401; done

say "an account that has moved to a directory, which is down and then out of reach"
start_sssd() { # the one USER that it knows
  python3 "$here/http/sssd_server.py" sss/pipes/nss "$1" 2001 &
  sssd=$!
  until_true 20 test -S sss/pipes/nss
  chmod 666 sss/pipes/nss
}
stop_sssd() {
  kill $sssd
  wait $sssd || true
  rm sss/pipes/nss
}
kill $GATEWAY
./site sh -c 'userdel ann; echo "passwd: files sss" > /etc/nsswitch.conf'
start
soon ann 503
start_sssd ann
./site id ann &> /dev/null || skip "libnss-sss is not installed"
soon ann 200
stop_sssd
soon ann 503
start_sssd nobody-of-ours
soon ann 401
stop_sssd
start_sssd ann
soon ann 200
