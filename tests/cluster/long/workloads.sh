# shellcheck shell=bash
# untar, git, SQLite and fio on two mounts at once, while a test causes faults. Each round is checked through the other mount, and any
# error ends the test. Source it after lib.sh.
declare -A WORKERS

untar_round() { # DIRECTORY THE-SAME-ELSEWHERE
  tar -xf "$ROOT/tree.tar" -C "$1"
  diff -r /usr/include/linux "$2/linux"
  rm -r "$1/linux"
}
git_round() {
  if [ ! -e "$1/.git" ]; then
    git init -q "$1"
    git -C "$1" config gc.auto 0
    cp -r /usr/include/linux/netfilter "$1/"
  fi
  echo "$round" | tee -a "$1"/netfilter/nf_*.h > "$1/file$((round % 20))"
  git -C "$1" add -A
  git -C "$1" -c user.name=test -c user.email=test@example.org commit -q -m "round $round"
  ((round % 10)) || git -C "$1" gc -q
  git -C "$2" fsck --no-progress --no-dangling
  [ "$(git -C "$2" rev-list --count HEAD)" = "$round" ] || fail "commits are lost"
}
sqlite_round() { # both mounts write to one database
  local i who=${1##*/}
  for i in $(seq 5); do
    sqlite3 -bail "$1/../db" '.timeout 600000' "BEGIN IMMEDIATE; INSERT INTO t VALUES('$who', $round, $i, randomblob(500)); COMMIT;"
  done
  [ "$(sqlite3 -bail "$2/../db" '.timeout 600000' "SELECT count(*) FROM t WHERE who = '$who'")" = $((round * 5)) ] || fail "rows are lost"
  sleep 0.1 # SQLite does not queue for its locks: the other writer needs a chance
}
fio_round() {
  local options=(--name=job --size=8m --rw=randwrite --bs=16k --verify=crc32c --verify_fatal=1 --verify_state_save=0 --randseed="$round")
  fio "${options[@]}" --filename="$1/file" --fsync=64 --end_fsync=1 > /dev/null
  fio "${options[@]}" --filename="$2/file" --verify_only > /dev/null
  rm "$1/file"
}

work() { # KIND NAME MOUNT OTHER-MOUNT
  local round=0
  mkdir "$3/$2"
  until [ -e "$ROOT/enough" ]; do
    round=$((round + 1))
    "$1_round" "$3/$2" "$4/$2"
  done
  say "$2: $round rounds"
}
start_workloads() { # MOUNT MOUNT
  local kind
  tar -cf "$ROOT/tree.tar" -C /usr/include linux
  DATABASE=$1/db
  sqlite3 "$DATABASE" 'CREATE TABLE t(who TEXT, round INTEGER, n INTEGER, bytes BLOB, PRIMARY KEY(who, round, n))'
  for kind in untar git sqlite fio; do
    work $kind ${kind}1 "$1" "$2" & WORKERS[${kind}1]=$!
    work $kind ${kind}2 "$2" "$1" & WORKERS[${kind}2]=$!
  done
}
check_workloads() {
  local name
  for name in "${!WORKERS[@]}"; do kill -0 "${WORKERS[$name]}" 2> /dev/null || fail "$name has seen an error"; done
}
finish_workloads() {
  local name
  touch "$ROOT/enough"
  for name in "${!WORKERS[@]}"; do wait "${WORKERS[$name]}" || fail "$name has seen an error"; done
  [ "$(sqlite3 "$DATABASE" 'PRAGMA integrity_check')" = ok ] || fail "the database is damaged"
  ! find "$(dirname "$DATABASE")" -name '*recovered-*' | grep . || fail "a mount has lost its session"
  await_healthy
  ends_with 0 " 0 errors, 0 warnings" ask fsck
}
