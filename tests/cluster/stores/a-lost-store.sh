#!/bin/bash
# One of three stores is lost for good under tar, git and sqlite on two mounts: no error, removals free space, and all gets two copies again
# without a command, so that another one may be lost too. A new disk in its place gets them as well.
. "$(dirname "$0")/../lib.sh"
DFS_KEEP_GRACE=1s DFS_REPLACE_AFTER=20 up --stores 3 --mounts 2 --replicas 2
used() { du -sm "$ROOT"/c/store[13]/segments | awk '{ sum += $1 } END { print sum }'; }
work() { # DIRECTORY: until it is told to stop; the number of rounds is left in $ROOT
  local round=0
  mkdir "$1" && cd "$1"
  git init -q
  until [ -e "$ROOT/stop" ]; do
    mkdir "$((++round))"
    tar -C "$round" -xf "$ROOT/tree.tar"
    git add "$round"
    git -c user.name=n -c user.email=n@example.org commit -qm "$round"
    sqlite3 db "create table if not exists t (b); insert into t values (randomblob(9000))"
    sleep 1
  done
  echo "$round" > "$ROOT/$(basename "$1").rounds"
}
whole() { # DIRECTORY
  local rounds
  rounds=$(cat "$ROOT/$(basename "$1").rounds")
  git -C "$1" fsck --strict
  for round in $(seq "$rounds"); do diff -r /usr/include/linux/netfilter "$1/$round"; done
  [ "$(sqlite3 "$1/db" 'pragma integrity_check; select count(*) from t' | xargs)" = "ok $rounds" ] || fail "the database in $1"
}

tar -C /usr/include/linux/netfilter -cf "$ROOT/tree.tar" .
dd if=/dev/urandom of="$M1/big" bs=4MB count=25 iflag=fullblock status=none # at once: an older file would stay in the trash
"$DFS" sync "$M1" > /dev/null
say "a store is lost under load"
work "$M1/a" & first=$!
work "$M2/b" & second=$!
sleep 2
dev kill store2
rm -rf "$ROOT/c/store2"
until_true 15 status_has 'its replicas are rebuilt on other stores' || fail "status does not say what comes next"

say "what is removed now frees space"
before=$(used)
rm "$M1/big"
freed() { [ "$(used)" -lt $((before - 60)) ]; }
until_true 30 freed || fail "$before MiB were used before, now $(used)"

say "two copies of everything again"
until_true 120 status_has 'dfs node remove store2' || fail "not all was copied"
touch "$ROOT/stop"
wait $first || fail "the first mount saw an error"
wait $second || fail "the second mount saw an error"
fsck_clean
ask scrub start
ask node remove store2 --yes
until_true 20 healthy || fail "not healthy without it"

say "another one is lost, and gets a new disk"
dev kill store1
rm -rf "$ROOT/c/store1"
ends_with 8 'last replica' ask node remove store3 --yes
dev start store1 --new
until_true 90 healthy || fail "not healthy with the new disk"
dev kill store3
whole "$M2/a"
whole "$M1/b"
