#!/bin/bash
# Runs workload.sh on DFS and on other file systems, each set up on this machine with two replicas.
#
#   tests/bench/peers.sh install NAME...          install what these systems and workload.sh need, without starting services
#   tests/bench/peers.sh compare OUT [NAME...]    run the systems in turn (all but dfsopen and fusept), and print the tables
#   tests/bench/peers.sh bench NAME [WHAT...]     one run of one system, of these groups or rows of workload.sh; JSON lines on stdout
#   tests/bench/peers.sh flushes NAME             count each daemon's disk flushes during 200 appends with fsync
#   tests/bench/peers.sh delay NAME MS [MBIT]     remount a running system with that round trip and rate between client and servers; 0 ends it
#   tests/bench/peers.sh up|remount|pids|kill|down NAME    the single steps; `down` deletes its data
#
#   dfs         a secure cluster of three name servers and two stores, from DFS_BUILD or BUILD (build/release); also `dfsgroup`
#   dfstcp      the same, but no store is local: all data crosses TLS over TCP
#   dfsopen     one name server and two stores, without TLS
#   cephfs      a monitor, a manager, a metadata server and two BlueStore OSDs, pools of size 2, ceph-fuse
#   moosefs     one master and two chunkservers, goal 2
#   glusterfs   two bricks, replica 2, volume defaults
#   seaweedfs   a master, a filer and two volume servers, replication 001. WEED names the program; else `install` needs micromamba
#   ext4        a plain directory of the disk
#   fusept      libfuse's example passthrough_ll: the cost of FUSE alone
#   LABEL=DIR   for `compare`: dfs from another build directory
#
# `compare` makes ROUNDS (3) runs of each system, with the groups or rows in WORKLOADS (all). It keeps each as OUT/NAME-rN.jsonl and
# skips those that exist, so a later call can add rounds or systems. A run that fails or exceeds RUN_LIMIT seconds (900) leaves its
# finished steps in NAME-rN.part, and its system sits out the remaining rounds.
#
# Everything is stored under PEERS_ROOT (/var/tmp/dfs-peers). Each distributed system has a network namespace without a route
# out, which its administration commands must enter too: ip netns exec peer-NAME COMMAND.
# Needs root, and a machine on which nothing else runs.
set -u
export LC_ALL=C
self=$(readlink -f "$0")
here=$(dirname "$self")
ROOT=$(realpath -m "${PEERS_ROOT:-/var/tmp/dfs-peers}")
DFS_BUILD=$(realpath -m "${DFS_BUILD:-${BUILD:-$here/../../build/release}}")
export PEERS_ROOT=$ROOT DFS_BUILD # absolute, because workload.sh calls this script from another directory
verb=${1:-} name=${2:-}
name=${name/#dfsgroup/dfs}
home=$ROOT/$name mnt=$ROOT/$name/mount
[[ $name != dfs* ]] || mnt=$home/cluster/mount1
umask 022

fail() { echo "peers.sh: $name: $*" >&2; exit 1; }

# ---- processes ---------------------------------------------------------------
born() { local s; s=$(cat "/proc/$1/stat" 2>/dev/null) || return 1; s=${s##*) }; set -- $s; [ "$1" != Z ] && echo "${20}"; }
note_pid() { local b; b=$(born "$2") && echo "$2 $b" > "$home/pids/$1"; }
# launch TAG CMD...: starts a daemon and records its pid and start time
launch() {
  local tag=$1; shift
  local netns=$home/netns
  [[ $tag != client || ! -f $home/client-netns ]] || netns=$home/client-netns
  if [ -f "$netns" ]; then set -- nsenter --net="/run/netns/$(cat "$netns")" "$@"; fi
  setsid "$@" >> "$home/log/$tag.out" 2>&1 < /dev/null &
  note_pid "$tag" $!
}
live_pid() { # prints TAG's pid if that very process is alive
  local p b
  [ -f "$home/pids/$1" ] || return 1
  read -r p b < "$home/pids/$1"
  [ "$(born "$p")" = "$b" ] && echo "$p"
}
stop() {
  local tag=$1 p i
  if p=$(live_pid "$tag"); then
    kill -TERM "$p" 2>/dev/null
    for i in $(seq 100); do live_pid "$tag" > /dev/null || break; sleep 0.1; done
    p=$(live_pid "$tag") && kill -KILL "$p" 2>/dev/null
  fi
  rm -f "$home/pids/$tag"
}
until_ok() { # until_ok SECONDS CMD...
  local deadline=$((SECONDS + $1)); shift
  until "$@" > /dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] || { echo "timed out: $*" >&2; return 1; }
    sleep 0.2
  done
}
descend() { # pid and all below it
  local c
  echo "$1"
  for c in $(cat /proc/"$1"/task/*/children 2>/dev/null); do descend "$c"; done
}
all_pids() { # [TAG]: except that one
  local f p
  for f in "$home"/pids/*; do
    [[ -f $f && ${f##*/} != "${1:-}" ]] || continue
    p=$(live_pid "${f##*/}") && descend "$p"
  done | sort -un
}

mounted() { findmnt --nocanonicalize --mountpoint "$mnt" > /dev/null; } # does not touch the mount, which may hang
writable() { dd if=/dev/urandom of="$mnt/.probe" bs=64k count=1 conv=fsync && rm "$mnt/.probe"; }
unmount() {
  mounted || return 0
  local i
  for i in $(seq 50); do umount "$mnt" 2>/dev/null && break; sleep 0.2; done
  mounted && umount -l "$mnt"
  for i in $(seq 50); do live_pid client > /dev/null || break; sleep 0.1; done
  stop client
}
ADDR=10.254.254.1 # on the namespace's loopback device: MooseFS and GlusterFS refuse 127.0.0.1
net_up() {
  ip netns add "peer-$name" && echo "peer-$name" > "$home/netns" && in_net ip link set lo up && in_net ip addr add $ADDR/32 dev lo
}
in_net() { # CMD...: in the peer's own network namespace, if it has one
  if [ -f "$home/netns" ]; then nsenter --net="/run/netns/$(cat "$home/netns")" "$@"; else "$@"; fi
}
in_client_net() { nsenter --net="/run/netns/$(cat "$home/client-netns")" "$@"; }
tidy() {
  [ -f "$home/netns" ] && ip netns del "$(cat "$home/netns")" 2>/dev/null
  rm -rf "$home"; rmdir "$ROOT" 2>/dev/null; true
}
need() ( # PACKAGE...
  policy=/usr/sbin/policy-rc.d # exit code 101 keeps packages from starting their services
  if [ ! -e $policy ]; then
    trap 'rm -f $policy' EXIT
    printf '#!/bin/sh\nexit 101\n' > $policy && chmod +x $policy
  fi
  DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-upgrade --no-install-recommends -o DPkg::Lock::Timeout=600 "$@"
)

# ---- latency -----------------------------------------------------------------
# The client gets a network namespace of its own, whose only link to the servers delays every packet. The servers reach each other at once.
CLIENT_ADDR=10.254.254.2
can_delay() { [[ -f $home/netns && $name != dfsopen ]]; } # dfsopen uses Unix sockets only
link_end() { # in_net|in_client_net DEVICE ADDRESS: routes that address through the link. Some servers listen on 127.0.0.1
  "$1" sysctl -qw "net.ipv4.conf.$2.route_localnet=1" && "$1" ip link set "$2" mtu 65000 up && "$1" ip route add "$3" dev "$2"
}
link_up() { # MILLISECONDS [MBIT]
  gcc -O2 -o "$home/delay_line" "$here/delay_line.c" || return 1
  ip netns add "peer-$name-client" && echo "peer-$name-client" > "$home/client-netns" || return 1
  launch link "$home/delay_line" to-client to-servers "$@"
  until_ok 10 in_net ip link set to-servers netns "peer-$name-client" &&
    in_client_net ip addr add $CLIENT_ADDR/32 dev to-servers &&
    in_client_net sysctl -qw net.ipv4.ip_nonlocal_bind=1 && # its loopback device stays down, but mfsmount binds to it
    link_end in_net to-client $CLIENT_ADDR && link_end in_client_net to-servers default
}
link_down() {
  stop link
  [ ! -f "$home/client-netns" ] || { ip netns del "$(cat "$home/client-netns")"; rm "$home/client-netns"; }
}
received() { in_net ip -json -stats link show "$1" | jq '.[0].stats64.rx.bytes'; } # DEVICE
data_crosses() { # DEVICE TIMES: written data passes that device of the servers at least so often, and so takes no shortcut
  local before
  before=$(received "$1")
  dd if=/dev/urandom of="$mnt/.probe" bs=1M count=4 conv=fsync status=none && rm "$mnt/.probe" || return 1
  [ $(($(received "$1") - before)) -ge $(($2 * 4 << 20)) ] || fail "data bypasses the network device $1"
}

# ---- dfs ---------------------------------------------------------------------
export DFS_OPTION=${DFS_OPTION-recover} # Users' mounts recover from crashes by default, unlike those of dfs dev.
dev() { in_net "$DFS_BUILD/tools/dfs" dev "$@" --root "$home/cluster"; }
dev_up() { # [OPTION...]: starts whatever is not running
  local tag pid
  if [ -f "$home/client-netns" ]; then
    in_client_net "$DFS_BUILD/tools/dfs" dev start mount1 --root "$home/cluster"
  else
    dev up --stores 2 --mounts 1 --replicas 2 "$@"
  fi > /dev/null || return 1
  while read -r tag pid; do note_pid "$tag" "$pid"; done < <(dev status | awk '/ pid /{sub(/^mount1$/, "client", $1); print $1, $NF}')
}
dfs_install() { :; }
dfs_up() { net_up && dfs_client; }
dfs_client() { dev_up --nameservers 3 --closed; }
dfs_down() { dev down > /dev/null; }
dfstcp_install() { :; }
dfstcp_up() { net_up && dfstcp_client && data_crosses lo 2; }
dfstcp_client() { DFS_NO_LOCAL_SOCKET=true dfs_client; }
dfstcp_down() { dfs_down; }
dfsopen_install() { :; }
dfsopen_up() { net_up && dfsopen_client; }
dfsopen_client() { dev_up --nameservers 1; }
dfsopen_down() { dfs_down; }

# ---- ext4 --------------------------------------------------------------------
ext4_install() { :; }
ext4_up() { :; }
ext4_client() { :; }
ext4_down() { :; }

# ---- moosefs -----------------------------------------------------------------
# Its daemons and mount raise themselves to nice -19 by default; here they keep
# the caller's niceness, as the others do.
moosefs_install() { need moosefs-master moosefs-chunkserver moosefs-client; }
moosefs_up() {
  local i m=$home/master c
  net_up || return 1
  mkdir -p "$m"
  cp /var/lib/mfs/metadata.mfs.empty "$m/metadata.mfs"
  echo '* / rw,alldirs,admin,maproot=0:0' > "$home/exports.cfg"
  : > "$home/topology.cfg"
  cat > "$home/master.cfg" << C
WORKING_USER = root
WORKING_GROUP = root
NICE_LEVEL = $(nice)
DISABLE_OOM_KILLER = 0
DATA_PATH = $m
EXPORTS_FILENAME = $home/exports.cfg
TOPOLOGY_FILENAME = $home/topology.cfg
MATOML_LISTEN_HOST = $ADDR
MATOCS_LISTEN_HOST = $ADDR
MATOCL_LISTEN_HOST = $ADDR
C
  launch master mfsmaster -f -c "$home/master.cfg" start
  for i in 1 2; do
    c=$home/cs$i
    mkdir -p "$c/state" "$c/hdd"
    echo "$c/hdd" > "$home/hdd$i.cfg"
    cat > "$home/cs$i.cfg" << C
WORKING_USER = root
WORKING_GROUP = root
NICE_LEVEL = $(nice)
DISABLE_OOM_KILLER = 0
DATA_PATH = $c/state
HDD_CONF_FILENAME = $home/hdd$i.cfg
MASTER_HOST = $ADDR
MASTER_RECONNECTION_DELAY = 1
BIND_HOST = $ADDR
CSSERV_LISTEN_HOST = $ADDR
CSSERV_LISTEN_PORT = $((9421 + i))
C
    launch cs$i mfschunkserver -f -c "$home/cs$i.cfg" start
  done
  sleep 1
  moosefs_client || return 1
  in_net mfssetgoal -r 2 "$mnt" || return 1
  # both chunkservers must take data before the clock starts
  until_ok 60 eval '[ $(in_net ss -Htn state established "( sport = :9420 )" | wc -l) -ge 2 ]' || return 1
  until_ok 30 writable
}
moosefs_client() {
  launch client mfsmount -f -H $ADDR -o "mfsnice=$(nice),mfsallowoomkiller" "$mnt"
  until_ok 30 mounted
}
moosefs_down() { stop cs1; stop cs2; stop master; }

# ---- glusterfs ---------------------------------------------------------------
gl() { in_net gluster --mode=script --glusterd-sock="$home/cli.sock" "$@"; }
glusterfs_install() { need glusterfs-server glusterfs-client attr; }
glusterfs_up() {
  local i tag
  net_up || return 1
  mkdir -p "$home"/{glusterd,run,b1/brick,b2/brick}
  cat > "$home/glusterd.vol" << C
volume management
    type mgmt/glusterd
    option working-directory $home/glusterd
    option glusterd-sockfile $home/cli.sock
    option run-directory $home/run
    option transport-type socket
    option transport.address-family inet
    option transport.socket.bind-address $ADDR
    option transport.socket.listen-port 24007
    option transport.socket.keepalive-time 10
    option transport.socket.keepalive-interval 2
    option transport.socket.read-fail-log off
    option ping-timeout 0
    option event-threads 1
    option max-port 60999
end-volume
C
  launch glusterd glusterd -N -f "$home/glusterd.vol" -l "$home/log/glusterd.log" -p "$home/run/glusterd.pid"
  until_ok 30 gl volume list || return 1
  gl volume create bench replica 2 transport tcp "$ADDR:$home/b1/brick" "$ADDR:$home/b2/brick" force || return 1
  gl volume set bench transport.address-family inet > /dev/null
  gl volume start bench || return 1
  sleep 2
  i=0
  while read -r tag; do
    i=$((i + 1)); note_pid "sub$i" "$(cat "$tag")"
  done < <(find "$home/run" -name '*.pid' ! -name glusterd.pid)
  "${name}_client"
}
glusterfs_client() {
  launch client glusterfs -N --process-name fuse --volfile-server="$ADDR" --volfile-id=bench -l "$home/log/client.log" "$mnt"
  until_ok 30 mounted && until_ok 30 ls "$mnt"
}
glusterfs_down() {
  local f
  gl volume stop bench force > /dev/null 2>&1
  stop glusterd
  for f in "$home"/pids/sub*; do [ -f "$f" ] && stop "${f##*/}"; done
}

# ---- cephfs ------------------------------------------------------------------
# Ceph sends no telemetry unless an administrator turns it on.
export CEPH_CONF=$home/ceph.conf
CEPH_PGS=16 # per pool
ceph_admin() { in_net timeout 120 ceph "$@"; }
ceph_configure() {
  cat > "$CEPH_CONF" << C
[global]
fsid = $(< /proc/sys/kernel/random/uuid)
mon_host = v2:$ADDR:3300
public_addr = $ADDR
osd_pool_default_size = 2
osd_pool_default_pg_autoscale_mode = off
# Both replicas are on one host.
osd_crush_chooseleaf_type = 0
$(printf 'auth_%s_required = none\n' cluster service client)
$(printf '%s_data = %s/$name\n' mon "$home" mgr "$home" osd "$home" mds "$home")
run_dir = $home
crash_dir = $home/log
log_file = $home/log/\$name.log
mon_cluster_log_to_file = false
C
}
ceph_add_osd() {
  local uuid id
  uuid=$(< /proc/sys/kernel/random/uuid)
  id=$(ceph_admin osd new "$uuid") && mkdir "$home/osd.$id" || return 1
  # BlueStore expects a device. In a sparse file, its flushes would also pay for the host file system's allocations.
  dd if=/dev/zero of="$home/osd.$id/block" bs=1M count=$((2048 + 2 * ${BENCH_MB:-1024})) oflag=direct status=none &&
    in_net ceph-osd --id "$id" --osd-uuid "$uuid" --mkfs --bluestore-block-size 0 &&
    launch "osd$id" ceph-osd --id "$id" -f
}
ceph_clean() { # POOL: all its placement groups have both replicas
  [ "$(ceph_admin pg ls-by-pool "$1" | grep -c 'active+clean')" = $CEPH_PGS ]
}
cephfs_install() { need ceph-{common,fuse,mds,mgr,mon,osd}; }
cephfs_up() {
  local daemon pool
  net_up && ceph_configure && mkdir "$home"/{mon,mgr,mds}.a && in_net ceph-mon --id a --mkfs || return 1
  for daemon in mon mgr mds; do launch $daemon ceph-$daemon --id a -f; done
  ceph_add_osd && ceph_add_osd || return 1
  for pool in metadata data; do ceph_admin osd pool create $pool $CEPH_PGS || return 1; done
  ceph_admin fs new bench metadata data || return 1
  for pool in metadata data; do until_ok 120 ceph_clean $pool || return 1; done
  cephfs_client && until_ok 30 writable
}
cephfs_client() {
  launch client ceph-fuse -f "$mnt"
  until_ok 60 mounted && until_ok 30 ls "$mnt"
}
cephfs_down() { stop mds; stop mgr; stop osd0; stop osd1; stop mon; }

# ---- seaweedfs ---------------------------------------------------------------
WEED_PREFIX=/var/tmp/dfs-seaweedfs # Debian has no package
WEED=${WEED:-$WEED_PREFIX/bin/weed}
weed_server() { launch "$1" "$WEED" -logtostderr "$2" -ip=127.0.0.1 "${@:3}"; } # TAG ROLE OPTION...
weed_http() { in_net curl --fail --silent --max-time 30 --noproxy 127.0.0.1 "http://127.0.0.1:$1$2"; } # PORT PATH
seaweedfs_install() {
  need curl fuse3 && { [ -x "$WEED" ] || micromamba create --yes --prefix $WEED_PREFIX --override-channels -c conda-forge seaweedfs; }
}
seaweedfs_up() {
  local n master=-master=127.0.0.1:9333
  net_up && mkdir "$home"/{master,filer,volume{1,2}} || return 1
  weed_server master master -telemetry=false -peers=none -defaultReplication=001 -volumeSizeLimitMB=1024 -mdir="$home/master"
  for n in 1 2; do weed_server volume$n volume $master -port=$((8080 + n)) -max=32 -preStopSeconds=0 -dir="$home/volume$n"; done
  weed_server filer filer $master -defaultStoreDir="$home/filer" -localSocket="$home/filer.sock"
  # Succeeds once both volume servers have registered, and keeps the creation of volumes out of the timed steps.
  until_ok 90 weed_http 9333 '/vol/grow?count=12' && until_ok 60 weed_http 8888 / && seaweedfs_client && until_ok 30 writable
}
seaweedfs_client() { # with a new cache directory, or cold reads would be served from the previous one
  launch client "$WEED" -logtostderr mount -dir="$mnt" -filer=127.0.0.1:8888 -localSocket="$home/client.sock" \
    -cacheDir="$(mktemp -d -p "$home")"
  until_ok 60 mounted && until_ok 30 ls "$mnt"
}
seaweedfs_down() { stop filer; stop volume1; stop volume2; stop master; }

# ---- the FUSE ceiling --------------------------------------------------------
PT=/usr/share/doc/libfuse3-dev/examples/passthrough_ll.c
fusept_install() { need libfuse3-dev fuse3 gcc pkg-config; [ -f $PT ]; }
fusept_up() {
  mkdir -p "$home/src"
  # shellcheck disable=SC2046 # several flags
  gcc -O2 -I"${PT%/*}" -o "$home/passthrough_ll" $PT $(pkg-config --cflags --libs fuse3) 2> "$home/log/cc" || return 1
  "${name}_client"
}
fusept_client() {
  launch client "$home/passthrough_ll" -f -o "source=$home/src,cache=auto" "$mnt"
  until_ok 10 mounted
}
fusept_down() { :; }

# ---- measurements ------------------------------------------------------------
up_until_exit() {
  "$self" up "$name" >&2 || exit 1
  trap '"$self" down "$name" >&2' EXIT
}

count_flushes() {
  local file pid tracers=()
  for file in "$home"/pids/*; do
    pid=$(live_pid "${file##*/}") || continue
    file=$home/log/${file##*/}.trace
    strace -f -p "$pid" -e trace=fsync,fdatasync,msync,syncfs,sync -e signal=none -o "$file" 2> "$file.err" &
    tracers+=($!)
    until_ok 30 grep attached "$file.err" || return 1
  done
  [ ${#tracers[@]} -gt 0 ] || fail "has no daemons"
  fio --name=x --filename="$mnt/log" --ioengine=psync --fallocate=none --rw=write --bs=4k --size=800k --fsync=1 --end_fsync=1 \
    > /dev/null || return 1
  kill "${tracers[@]}"
  wait
  for file in "$home"/log/*.trace; do echo "$(basename "$file" .trace) $(grep -c 'sync.*(' "$file")"; done
}

run_once() { # NAME|LABEL=DIR PREFIX: one run into PREFIX.jsonl. Leaves nothing running, even if the system hangs
  local name=$1 run=$2 build=$DFS_BUILD groups
  [[ $1 != *=* ]] || name=dfs build=${1#*=}
  read -ra groups <<< "${WORKLOADS:-}"
  # In the background, because `timeout` leaves the terminal's process group and would not get a Ctrl-C.
  DFS_BUILD=$build timeout -s KILL "${RUN_LIMIT:-900}" "$self" bench "$name" "${groups[@]}" > "$run.part" 2> "$run.log" &
  trap 'interrupted=1; kill -KILL -- -$! 2> /dev/null' INT TERM
  wait $! 2> /dev/null && mv "$run.part" "$run.jsonl" && return 0
  if [ -e "$ROOT/$name" ]; then
    "$self" kill "$name"
    cp -rT "$ROOT/$name/log" "$run.daemons"
    DFS_BUILD=$build timeout -s KILL 60 "$self" down "$name"
  fi >> "$run.log" 2>&1
  return 1
}

compare() { # OUT NAME...
  local out=$1 round system run start interrupted='' failed=()
  for system in "${@:2}"; do
    name=${system/*=*/dfs}
    known
    [ ! -e "$ROOT/$name" ] || fail "already up ($ROOT/$name)"
  done
  mkdir -p "$out" || return 1
  for round in $(seq "${ROUNDS:-3}"); do
    for system in "${@:2}"; do
      run=$out/${system%%=*}-r$round start=$SECONDS
      [[ -z $interrupted && ! -e $run.jsonl && " ${failed[*]} " != *" $system "* ]] || continue
      if run_once "$system" "$run"; then
        echo "round $round: $system took $((SECONDS - start)) s" >&2
      else
        echo "round $round: $system failed after $((SECONDS - start)) s; see $run.log" >&2
        failed+=("$system")
      fi
    done
  done
  "$here/peers-table.py" "$out" && [ ${#failed[@]} = 0 ]
}

# ------------------------------------------------------------------------------
usage() { sed -n '2,/^set -u/s/^# \?//p' "$self" >&2; exit 2; }
known() { declare -F "${name}_client" > /dev/null || fail "unknown file system"; }
[ $# -ge 2 ] || usage
case $verb in install | compare) ;; *) known ;; esac

case $verb in
install)
  if [ ! -d /usr/lib/postgresql ]; then # its default server would start with the machine
    install -D -m 644 <(echo 'create_main_cluster = false') /etc/postgresql-common/createcluster.d/dfs.conf
  fi
  need fio git gcc libc6-dev iproute2 jq postgresql procps strace util-linux || exit 1
  for name in "${@:2}"; do known; "${name}_install" || exit 1; done ;;
up)
  [ -e "$home" ] && fail "already up ($home)"
  mkdir -p "$home/pids" "$home/log" "$home/mount"
  "${name}_up" || fail "did not start; see the logs under $home, then run: peers.sh down $name" ;;
remount)
  unmount; "${name}_client" ;;
delay)
  [[ ${3:-} =~ ^[0-9]+(\.[0-9]+)?$ ]] || usage
  can_delay || fail "is not up, or uses no network"
  unmount
  link_down
  if [ "$3" = 0 ]; then "${name}_client"; else link_up "${@:3}" && "${name}_client" && data_crosses to-client 1; fi ;;
pids)
  all_pids link ;;
kill)
  # --force aborts the FUSE connection, which releases the programs that wait for it.
  if mounted; then umount --no-canonicalize --internal-only --force --lazy "$mnt"; fi
  all_pids | xargs -r kill -KILL ;;
down)
  unmount
  "${name}_down"
  stop client
  link_down
  left=$(all_pids)
  [ -z "$left" ] || fail "still running: $left"
  mounted && fail "still mounted"
  tidy ;;
bench)
  up_until_exit
  if can_delay; then export BENCH_DELAY_CMD="'$self' delay $name"; fi
  TMPDIR=$home BENCH_COLD_CMD="'$self' remount $name" BENCH_PIDS_CMD="'$self' pids $name" "$here/workload.sh" "$mnt" "${@:3}" ;;
flushes)
  up_until_exit
  count_flushes ;;
compare)
  [ $# -gt 2 ] || set -- "$@" dfs dfstcp cephfs moosefs glusterfs seaweedfs ext4
  systems=("${@:3}")
  compare "$2" "${systems[@]/#dfsgroup/dfs}" ;;
*)
  usage ;;
esac
