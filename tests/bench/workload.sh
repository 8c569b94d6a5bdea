#!/bin/bash
# The workloads of RESULTS.md, in a directory of any file system. peers.sh sets up file systems and runs this on each.
#
#   tests/bench/workload.sh DIR [GROUP|ROW...]    groups: fio md small tar git pg user delay (all)
#
# A ROW is the name of one step, such as du_cold. The steps that prepare its state run too, but are not reported.
# Works in DIR/bench.PID and prints one JSON object per step: name, value, unit, secs (wall time), and the CPU seconds of the
# daemons, the workload and the whole machine. A step that fails or times out has the value null and a note.
#
#   BENCH_COLD_CMD      run before each cold step, for example to remount
#   BENCH_DROP_CACHES   0: do not drop the kernel's caches before cold steps (1, which needs root)
#   BENCH_PIDS_CMD      prints the pids of the file system's daemons and client
#   BENCH_DELAY_CMD     given milliseconds, remounts with that round trip to the servers; without it the group `delay` is left out
#   BENCH_WRAP          words to put before the command of each reported step, such as: perf record -a -g -o /tmp/perf.data
#   BENCH_N             files in the metadata and small-file steps (2000)
#   BENCH_MB            size of the fio file in MiB (1024)
#   BENCH_SECS          length of the random I/O steps, at least 2 (3; 10 for randread_4k_j1_cold); synced steps take half, rounded down
#   BENCH_PG_SECS       length of each pgbench run (8); the group needs root, PostgreSQL, and that its user can reach DIR
#   BENCH_TREE          files of /usr/include that make the tree (5000); the group `delay` takes a tenth
#   BENCH_LIMIT         timeout of one step in seconds (120)
set -u
export LC_ALL=C

top=${1:?usage: workload.sh DIR [GROUP|ROW...]}; shift
all_groups='fio md small tar git pg user delay'
chosen=" ${*:-$all_groups} "
here=$(cd "$(dirname "$0")" && pwd)
N=${BENCH_N:-2000} MB=${BENCH_MB:-1024} SECS=${BENCH_SECS:-3} TREE=${BENCH_TREE:-5000}
LIMIT=${BENCH_LIMIT:-120}
HZ=$(getconf CLK_TCK)

tmp=$(mktemp -d) || exit 1
D=$(realpath "$top")/bench.$$
cd /
cleanup() { [ ! -e "$tmp/pg" ] || pg_stop; rm -rf "$D" "$tmp"; }
trap cleanup EXIT
mkdir -p "$D" || exit 1
gcc -O2 -o "$tmp/mdbench" "$here/mdbench.c" || exit 1
chmod a+x "$tmp" # for the steps of other users
read -ra wrap <<< "${BENCH_WRAP:-}"

say() { printf '%s %s\n' "$(date +%T)" "$*" >&2; }

# ---- which steps run ---------------------------------------------------------
prerequisite() { # ROW: prints the step that leaves the state which it starts from, or else its group
  local p=${1##*_}
  case $1 in
    user_*) echo user ;;
    untar_2ms | git_status_cold_2ms | syncwrite_4k_append_2ms) echo delay ;;
    cat_tree_cold_2ms) echo du_cold_2ms ;;
    *_2ms) echo untar_2ms ;;
    seqwrite_1m | syncwrite_4k_append) echo fio ;;
    seqread_1m_cold | rand* | syncwrite_4k_rand) echo seqwrite_1m ;;
    create_p[14]) echo md ;;
    stat_cold_* | readdir_cold_*) echo "create_$p" ;;
    lsl_cold_*) echo "readdir_cold_$p" ;;
    open_warm_*) echo "stat_cold_$p" ;;
    rename_*) echo "lsl_cold_$p" ;;
    unlink_*) echo "rename_$p" ;;
    mkdir_*) echo "unlink_$p" ;;
    rmdir_*) echo "mkdir_$p" ;;
    smallwrite_*) echo small ;;
    smallread_4k_cold_* | small_rmrf_*) echo "smallwrite_4k_$p" ;;
    untar) echo tar ;;
    du_cold | rm_rf_tree) echo untar ;;
    cat_tree_cold) echo du_cold ;;
    cp_r) echo cat_tree_warm ;;
    git_clone) echo git ;;
    git_status_warm) echo git_clone ;;
    git_status_cold) echo git_status_warm ;;
    pgbench_init) echo pg ;;
    pgbench_c[18]) echo pgbench_init ;;
    pg_checkpoint) echo pgbench_c8 ;;
    *_warm*) echo "${1/_warm/_cold}" ;;
  esac
}
needed=' ' finished=' '
for word in $chosen; do
  while [ -n "$word" ]; do needed+="$word "; word=$(prerequisite "$word"); done
done
reported() { [[ $chosen == *" $1 "* || $chosen == *" $group "* ]]; } # ROW
runs() { reported "$1" || [[ $needed == *" $1 "* ]]; }               # ROW

# ---- the source tree, made once on local disk --------------------------------
prepare_src() { # [FILES]: sets SRC
  local TREE=${1:-$TREE}
  SRC=$tmp/src$TREE
  [ -e "$SRC/ready.$TREE" ] && return
  say "making the source tree ($TREE files) in $SRC"
  mkdir -p "$SRC/tree"
  find /usr/include -type f | sort | head -n "$TREE" > "$SRC/list"
  tar -C / -cf - -T <(sed 's|^/||' "$SRC/list") --transform 's|^usr/include/||' | tar -C "$SRC/tree" -xf -
  tar -C "$SRC/tree" -cf "$SRC/tree.tar" .
  (
    cd "$SRC/tree" && git init -q -b main . && git add -A -f &&
    git -c user.name=bench -c user.email=bench@localhost commit -q -m tree && git gc -q
  ) || exit 1
  mkdir -p "$SRC/repo" && mv "$SRC/tree/.git" "$SRC/repo/.git" && rm -rf "$SRC/tree"
  touch "$SRC/ready.$TREE"
}

# ---- clocks ------------------------------------------------------------------
daemon_jiffies() {      # user and system time of the daemons, without their children
  [ -n "${BENCH_PIDS_CMD:-}" ] || { echo 0; return; }
  local p sum=0 rest
  for p in $(eval "$BENCH_PIDS_CMD"); do
    read -r rest 2>/dev/null < "/proc/$p/stat" || continue
    rest=${rest##*) }
    set -- $rest
    sum=$((sum + ${12} + ${13}))
  done
  echo "$sum"
}
machine_jiffies() { awk '/^cpu /{print $2+$3+$4+$7+$8; exit}' /proc/stat; }
child_secs() {          # sets $1 to the user and system time of this shell's children
  times > "$tmp/times"
  printf -v "$1" %s "$(awk 'NR==2{for(i=1;i<=2;i++){split($i,a,"m"); s+=a[1]*60+a[2]+0}; print s}' "$tmp/times")"
}

emit() { # name value unit secs note
  local cpu_d cpu_b cpu_a
  cpu_d=$(awk -v a="$J0" -v b="$J1" -v hz="$HZ" 'BEGIN{printf "%.2f",(b-a)/hz}')
  cpu_a=$(awk -v a="$M0" -v b="$M1" -v hz="$HZ" 'BEGIN{printf "%.2f",(b-a)/hz}')
  cpu_b=$(awk -v a="$C0" -v b="$C1" 'BEGIN{printf "%.2f",b-a}')
  printf '{"name":"%s","value":%s,"unit":"%s","secs":%.3f,"daemon_cpu_s":%s,"bench_cpu_s":%s,"all_cpu_s":%s%s}\n' \
    "$1" "$2" "$3" "$4" "$cpu_d" "$cpu_b" "$cpu_a" "${5:+,\"note\":\"$5\"}"
  say "$1 = $2 $3 (${4}s, daemons ${cpu_d}s cpu, workload ${cpu_b}s, machine ${cpu_a}s)"
}

# step NAME UNIT COMMAND...   unit "s": the value is the wall time; otherwise it
# is the first word the command prints.
step() {
  local name=$1 unit=$2 rc t0 t1 secs value
  shift 2
  runs "$name" || return 0
  reported "$name" || { prepare "$@"; return; }
  finished+="$name "
  J0=$(daemon_jiffies); M0=$(machine_jiffies); child_secs C0
  t0=$EPOCHREALTIME
  timeout -k 5 "$LIMIT" "${wrap[@]}" "$@" > "$tmp/out" 2> "$tmp/err"
  rc=$?
  t1=$EPOCHREALTIME
  child_secs C1; M1=$(machine_jiffies); J1=$(daemon_jiffies)
  secs=$(awk -v a="$t0" -v b="$t1" 'BEGIN{printf "%.3f",b-a}')
  if [ $rc -ne 0 ]; then
    sed "s/^/    /" "$tmp/err" | tail -3 >&2
    emit "$name" null "$unit" "$secs" "exit status $rc: $(tail -1 "$tmp/err" | tr -cd '[:print:]' | tr -d '"\\' | cut -c1-120)"
    return 1
  fi
  if [ "$unit" = s ]; then value=$secs; else value=$(awk 'NR==1{print $1}' "$tmp/out"); fi
  emit "$name" "${value:-null}" "$unit" "$secs"
}

prepare() { timeout -k 5 "$LIMIT" "$@" > /dev/null || { say "failed: $*"; return 1; }; } # COMMAND...: not timed
settle() { sync; }
remount() { # COMMAND. After a failure, later steps would measure the disk below the mount point
  sync
  eval "$1" > "$tmp/remount" 2>&1 || { say "remount: $(tail -1 "$tmp/remount")"; exit 1; }
}
cold() { # step|f NAME ...: on a new mount, with empty caches
  runs "$2" || return 0
  remount "${BENCH_COLD_CMD:-}"
  sync
  [ "${BENCH_DROP_CACHES:-1}" = 0 ] || echo 3 > /proc/sys/vm/drop_caches
  "$@"
}

# ---- fio ---------------------------------------------------------------------
# Prints bandwidth (MiB/s) or operations a second, from fio's own byte count
# and run time, which includes the final fsync.
cat > "$tmp/fio.sh" <<'FIO'
want=$1; shift
fio --output-format=terse --terse-version=3 --group_reporting --thread=0 \
    --ioengine=psync --fallocate=none --name=x "$@" > "$0.out" || { cat "$0.out" >&2; exit 1; }
awk -F';' -v want="$want" '$1==3 {
  if ($5 != 0) { print "fio error " $5 > "/dev/stderr"; exit 1 }
  kib = $6 + $47; ms = ($9 > $50) ? $9 : $50; if (ms < 1) ms = 1
  if (want == "bw") printf "%.1f\n", kib / 1024 / (ms / 1000)
  else printf "%.1f\n", kib / 4 / (ms / 1000)
  found = 1 } END { exit !found }' "$0.out"
FIO
f() { local name=$1 unit=$2 want=$3; shift 3; step "$name" "$unit" bash "$tmp/fio.sh" "$want" "$@"; }

group_fio() {
  local big=$D/big rnd
  f seqwrite_1m MiB/s bw --filename="$big" --rw=write --bs=1M --size=${MB}M --end_fsync=1
  cold f seqread_1m_cold MiB/s bw --filename="$big" --rw=read --bs=1M --size=${MB}M
  f seqread_1m_warm MiB/s bw --filename="$big" --rw=read --bs=1M --size=${MB}M --invalidate=0
  # Cold reads touch each block once at most (four jobs: a quarter each), so
  # that a fast system does not end up measuring its own page cache.
  cold f randread_4k_j1_cold IOPS io --filename="$big" --rw=randread --bs=4k --size=${MB}M --runtime="${BENCH_SECS:-10}" --randrepeat=0
  cold f randread_4k_j4_cold IOPS io --filename="$big" --rw=randread --bs=4k --size=$((MB / 4))M \
    --offset_increment=$((MB / 4))M --numjobs=4 --runtime=$SECS --randrepeat=0
  rnd="--filename=$big --bs=4k --size=${MB}M --time_based --runtime=$SECS --norandommap --randrepeat=0"
  settle; f randwrite_4k_j1 IOPS io $rnd --rw=randwrite --end_fsync=1
  settle; f randwrite_4k_j4 IOPS io $rnd --rw=randwrite --end_fsync=1 --numjobs=4
  settle; f syncwrite_4k_append IOPS io --filename="$D/log" --rw=write --bs=4k --size=512M --fsync=1 \
    --time_based --runtime=$((SECS / 2))
  settle; f syncwrite_4k_rand IOPS io --filename="$big" --rw=randwrite --bs=4k --size=${MB}M --fsync=1 \
    --time_based --runtime=$((SECS / 2)) --norandommap --randrepeat=0
  rm -f "$big" "$D/log"; settle
}

# ---- metadata ----------------------------------------------------------------
group_md() {
  local p M
  for p in 1 4; do
    M="$tmp/mdbench -n $N -p $p -d $D/md$p"
    mkdir -p "$D/md$p"; settle
    step create_p$p ops/s $M create
    cold step stat_cold_p$p ops/s $M stat
    step stat_warm_p$p ops/s $M -t 1 stat
    step open_warm_p$p ops/s $M -t 1 open
    cold step readdir_cold_p$p entries/s $M readdir
    step readdir_warm_p$p entries/s $M -t 0.5 readdir
    cold step lsl_cold_p$p entries/s $M lsl
    step lsl_warm_p$p entries/s $M -t 0.5 lsl
    settle; step rename_p$p ops/s $M rename
    step unlink_p$p ops/s $M unlink
    settle; step mkdir_p$p ops/s $M mkdir
    step rmdir_p$p ops/s $M rmdir
  done
}

# ---- small files -------------------------------------------------------------
group_small() {
  local p M
  for p in 1 4; do
    M="$tmp/mdbench -n $N -p $p -d $D/small$p"
    mkdir -p "$D/small$p"; settle
    step smallwrite_4k_p$p files/s $M write
    cold step smallread_4k_cold_p$p files/s $M read
    step smallread_4k_warm_p$p files/s $M -t 1 read
    cold step small_rmrf_p$p s rm -rf "$D/small$p"
    mkdir -p "$D/smallf$p"; settle
    step smallwrite_4k_fsync_p$p files/s "$tmp/mdbench" -n $((N / 4)) -p $p -d "$D/smallf$p" wfsync
    rm -rf "$D/smallf$p"
  done
}

# ---- trees -------------------------------------------------------------------
cat_tree=(bash -c 'cd "$1" && find . -type f -print0 | xargs -0 cat > /dev/null' _)
group_tar() {
  local t=$D/tree
  prepare_src
  mkdir -p "$t"; cat "$SRC/tree.tar" > /dev/null; settle
  step untar s tar -C "$t" -xf "$SRC/tree.tar"
  cold step du_cold s du -s "$t"
  cold step cat_tree_cold s "${cat_tree[@]}" "$t"
  step cat_tree_warm s "${cat_tree[@]}" "$t"
  settle; step cp_r s cp -r "$t" "$D/copy"
  rm -rf "$D/copy"
  cold step rm_rf_tree s rm -rf "$t"
}

group_git() {
  prepare_src
  find "$SRC/repo" -type f -exec cat {} + > /dev/null; settle
  step git_clone s git clone -q "$SRC/repo" "$D/clone"
  step git_status_warm s git -C "$D/clone" status --porcelain
  cold step git_status_cold s git -C "$D/clone" status --porcelain
  rm -rf "$D/clone"
}

# ---- PostgreSQL --------------------------------------------------------------
# Default settings, so every commit is synced. The socket and the log are on local disk.
PG_BIN=$(find /usr/lib/postgresql -maxdepth 2 -name bin 2> /dev/null | sort -V | tail -n 1)
as_postgres=(setpriv --reuid postgres --regid postgres --init-groups
  env -i PATH="$PG_BIN:/usr/bin:/bin" PGHOST="$tmp/pg" PGDATA="$D/pg")
pg_start() {
  install -d -o postgres -g postgres -m 700 "$tmp/pg" "$D/pg" &&
    timeout -k 5 "$LIMIT" "${as_postgres[@]}" initdb --no-sync --auth=peer > /dev/null &&
    "${as_postgres[@]}" pg_ctl start --silent --log "$tmp/pg/log" -o "-c listen_addresses= -k '$tmp/pg'"
}
pg_stop() { "${as_postgres[@]}" pg_ctl stop --silent --mode immediate; rm -rf "$D/pg" "$tmp/pg"; }

group_pg() {
  local clients
  pg_start || say "PostgreSQL did not start" # the steps then fail with a note
  settle; step pgbench_init s "${as_postgres[@]}" pgbench --initialize --quiet --scale 4
  for clients in 1 8; do
    settle; step pgbench_c$clients TPS "${as_postgres[@]}" bash -o pipefail -c 'pgbench "$@" | sed -n "s/^tps = //p"' _ \
      --no-vacuum --client $clients --time "${BENCH_PG_SECS:-8}"
  done
  step pg_checkpoint s "${as_postgres[@]}" psql -qX -c CHECKPOINT
  pg_stop
}

# ---- an ordinary user --------------------------------------------------------
# He owns his files, but not the root of the mount, and must be able to reach DIR.
as_user=(setpriv --reuid 4242 --regid 4242 --clear-groups)
warm() { # NAME UNIT COMMAND...: as that user, after one run that fills the caches
  runs "$1" || return 0
  prepare "${as_user[@]}" "${@:3}"
  step "$1" "$2" "${as_user[@]}" "${@:3}"
}
group_user() {
  local u=$D/user M="$tmp/mdbench -n $N"
  install -d -o 4242 -g 4242 "$u" "$u"/{empty,small,tree}
  prepare "${as_user[@]}" $M -d "$u/empty" create
  prepare "${as_user[@]}" $M -d "$u/small" write
  remount "${BENCH_COLD_CMD:-}" # as for root's warm steps, the mount has only read these files
  warm user_stat_warm ops/s $M -d "$u/empty" -t 0.5 stat
  warm user_open_warm ops/s $M -d "$u/empty" -t 0.5 open
  warm user_smallread_4k_warm files/s $M -d "$u/small" -t 0.5 read
  warm user_ls_l_warm s ls -ln "$u/empty" "$u/small"
  if runs user_untar; then
    prepare_src
    cat "$SRC/tree.tar" > /dev/null; settle
    step user_untar s "${as_user[@]}" tar -C "$u/tree" -xf "$SRC/tree.tar"
  fi
  rm -rf "$u"
}

# ---- 2 ms between the client and the servers ---------------------------------
group_delay() {
  local t=$D/far
  [ -n "${BENCH_DELAY_CMD:-}" ] || return 0
  prepare_src $((TREE / 10))
  mkdir "$t"
  if runs git_status_cold_2ms; then
    # Git reads the files again until its index is a second newer than they are.
    prepare git clone -q "$SRC/repo" "$D/far-clone" && sleep 1 && prepare git -C "$D/far-clone" status
  fi
  remount "$BENCH_DELAY_CMD 2"
  step untar_2ms s tar -C "$t" -xf "$SRC/tree.tar"
  cold step du_cold_2ms s du -s "$t"
  cold step cat_tree_cold_2ms s "${cat_tree[@]}" "$t"
  cold step git_status_cold_2ms s git -C "$D/far-clone" status --porcelain
  cold step rm_rf_tree_2ms s rm -rf "$t"
  settle; f syncwrite_4k_append_2ms IOPS io --filename="$D/log" --rw=write --bs=4k --size=512M --fsync=1 \
    --time_based --runtime=$((SECS / 2))
  remount "$BENCH_DELAY_CMD 0"
}

for group in $all_groups; do
  if [[ $needed == *" $group "* ]]; then "group_$group"; finished+="$group "; fi
done
for word in $chosen; do
  [[ $finished == *" $word "* || ($word == *_2ms && -z ${BENCH_DELAY_CMD:-}) ]] || { say "there is no group or row $word"; exit 2; }
done
