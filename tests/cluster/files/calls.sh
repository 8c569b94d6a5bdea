#!/bin/bash
# The kernel uses what it has cached: names and attributes (V4, V5), ACLs (V8) and pages (V12). tests/sim/costs/command_costs_test.cc counts
# the RPCs of commands.
#
# On a busy machine timeouts expire in the middle of a command, and pages are evicted. That only adds requests, whereas a cache that is not
# used adds them every time. So each check is repeated on new files until one attempt is within its limit.
. "$(dirname "$0")/../lib.sh"
[ "${DFS_OPTION:-}" != sync ] || skip "the limits are for names that are written behind"
[ -z "${DFS_WATCHED:-}" ] || skip "another mount's reads invalidate the caches"
up --stores 2 --mounts 2 --replicas 2

counter() { getfattr --absolute-names --only-values -n system.dfs.stats "$1" | jq "$2 // 0"; } # MOUNT FIELD
declare -A within_limit=()
measure() { # NAME MOUNT FIELD LIMIT COMMAND...
  local before spent
  before=$(counter "$2" "$3")
  "${@:5}" > /dev/null
  spent=$(($(counter "$2" "$3") - before))
  say "$1: $3 grows by $spent, the limit is $4"
  if [ "$spent" -le "$4" ]; then within_limit[$1]=yes; else within_limit[$1]=${within_limit[$1]:-no}; fi
}
attempts() { # FUNCTION: it gets a new name for its files
  local n
  for n in {1..20}; do
    "$1" "$1$n"
    [[ ${within_limit[*]} = *no* ]] || return 0
  done
  fail "some limit was exceeded in every attempt"
}

files=200
mkdir -p "$ROOT/tree/a/b"
for i in $(seq $files); do echo "$i" > "$ROOT/tree/a/b/f$i"; done

requests_per_file() { # Without timeouts for names and attributes there would be more than twice as many.
  local tree=$M1/$1
  measure "cp -a" "$M1" .requests.all $((13 * files)) cp -a "$ROOT/tree" "$tree"
  "$DFS" sync "$M1" > /dev/null      # the permissions of new directories may be on their way (V5)
  stat "$tree"{,/a,/a/b} > /dev/null # and get no timeout for their first 20 ms, which is most of what ls takes
  sleep 0.1
  measure "ls -lR" "$M1" .requests.all $((9 * files)) ls -lR "$tree"
  measure find "$M1" .requests.all $((3 * files)) find "$tree" -newer "$ROOT/tree"
  measure "diff -r" "$M1" .requests.all $((12 * files)) diff -r "$ROOT/tree" "$tree"
}
attempts requests_per_file

cached_files() {
  mkdir "$M1/$1"
  cp "$ROOT"/tree/a/b/f{1..20} "$M1/$1"
  "$DFS" sync "$M1" > /dev/null
  cat "$M2/$1"/* > /dev/null
  measure "a second cat" "$M2" .requests.read 0 cat "$M2/$1"/*
  mkdir "$M2/$1.copy"
  measure "cp of cached files" "$M2" .client.stores.bytesRead 0 cp "$M2/$1"/* "$M2/$1.copy"
  diff -r "$M1/$1" "$M1/$1.copy"
}
attempts cached_files

read_acl_200_times() { python3 -S -c 'import os; [os.getxattr(0, "system.posix_acl_access") for _ in range(200)]' < "$1"; }
cached_acls() {
  mkdir "$M1/$1"
  setfacl -dm g:50:rwx "$M1/$1"
  touch "$M1/$1"/{1..20}
  ls -l "$M2/$1" > /dev/null
  measure "reading an ACL" "$M2" .requests.getxattr 10 read_acl_200_times "$M2/$1/7" # the counter is read by getxattr too
  setfacl -m g:51:r "$M1/$1/7"
  [[ $(getfacl -pn "$M2/$1/7") = *group:51:r* ]] || fail "a cached ACL is stale"
}
attempts cached_acls

say "a member of the group gets access by these ACLs"
chmod 755 "$ROOT" "$ROOT/c"
as_member() { setpriv --reuid 1234 --regid 50 --clear-groups "$@"; }
team=$M1/cached_acls1
chmod o= "$team"/*
as_member cat "$team"/{1..20}
setfacl -m g:50:rwx "$team"
as_member mkfifo "$team"/p{1..20}
fsck_clean
