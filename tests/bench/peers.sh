#!/bin/bash
# Runs workload.sh on DFS and on other file systems, each set up on this machine with two replicas.
#
#   tests/bench/peers.sh install NAME...          install the Debian packages that these systems and workload.sh need
#   tests/bench/peers.sh compare OUT [NAME...]    ROUNDS (3) of each system in turn (dfs moosefs glusterfs ext4); prints the tables
#   tests/bench/peers.sh bench NAME [GROUP...]    one run of one system; JSON lines on stdout
#   tests/bench/peers.sh up|remount|pids|down NAME    the single steps; `down` deletes its data
#
#   dfs         one name server and two stores, from BUILD (build/release)
#   dfsgroup    the same as a secure cluster with three name servers
#   moosefs     one master and two chunkservers, goal 2
#   glusterfs   two bricks, replica 2, volume defaults
#   ext4        a plain directory of the disk
#   fusept      libfuse's example passthrough_ll: the cost of FUSE alone
#
# Everything is stored under PEERS_ROOT (/var/tmp/dfs-peers). Needs root, and a machine on which nothing else runs.
set -u
export LC_ALL=C
self=$(readlink -f "$0")
here=$(dirname "$self")
ROOT=${PEERS_ROOT:-/var/tmp/dfs-peers}
verb=${1:-} name=${2:-}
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
  if [ -f "$home/netns" ]; then set -- nsenter --net="/run/netns/$(cat "$home/netns")" "$@"; fi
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
  local n=$(($1 * 5)) i; shift
  for i in $(seq "$n"); do "$@" > /dev/null 2>&1 && return 0; sleep 0.2; done
  return 1
}
descend() { # pid and all below it
  local c
  echo "$1"
  for c in $(cat /proc/"$1"/task/*/children 2>/dev/null); do descend "$c"; done
}
all_pids() {
  local f p
  for f in "$home"/pids/*; do
    [ -f "$f" ] || continue
    p=$(live_pid "${f##*/}") && descend "$p"
  done | sort -un
}

mounted() { mountpoint -q "$mnt"; }
unmount() {
  mounted || return 0
  local i
  for i in $(seq 50); do umount "$mnt" 2>/dev/null && break; sleep 0.2; done
  mounted && umount -l "$mnt"
  for i in $(seq 50); do live_pid client > /dev/null || break; sleep 0.1; done
  stop client
}
net_up() { ip netns add "peer-$name" && echo "peer-$name" > "$home/netns" && in_net ip link set lo up; }
in_net() { # CMD...: in the peer's own network namespace, if it has one
  if [ -f "$home/netns" ]; then nsenter --net="/run/netns/$(cat "$home/netns")" "$@"; else "$@"; fi
}
tidy() {
  [ -f "$home/netns" ] && ip netns del "$(cat "$home/netns")" 2>/dev/null
  rm -rf "$home"; rmdir "$ROOT" 2>/dev/null; true
}
need() { DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends -o DPkg::Lock::Timeout=600 "$@"; }

# ---- dfs ---------------------------------------------------------------------
dev() { "${BUILD:-$here/../../build/release}/tools/dfs" dev "$@" --root "$home/cluster"; }
dfs_install() { :; }
dfs_up() { dfs_client; }
dfs_client() { # [OPTION...]. `dev up` starts whatever is not running
  local tag pid
  dev up --stores 2 --mounts 1 --replicas 2 "$@" > /dev/null || return 1
  while read -r tag pid; do note_pid "$tag" "$pid"; done < <(dev status | awk '/ pid /{sub(/^mount1$/, "client", $1); print $1, $NF}')
}
dfs_down() { dev down > /dev/null; }
dfsgroup_install() { :; }
dfsgroup_up() { dfsgroup_client; }
dfsgroup_client() { dfs_client --nameservers 3 --closed; }
dfsgroup_down() { dfs_down; }

# ---- ext4 --------------------------------------------------------------------
ext4_install() { :; }
ext4_up() { :; }
ext4_client() { :; }
ext4_down() { :; }

# ---- moosefs -----------------------------------------------------------------
# A chunkserver refuses to reach its master at 127/8, so all of it, the mount too,
# runs in a network namespace of its own, whose lo has one more address.
MADDR=10.254.254.1
# Its daemons and mount raise themselves to nice -19 by default; here they keep
# the caller's niceness, as the others do.
moosefs_install() { need moosefs-master moosefs-chunkserver moosefs-client; }
moosefs_up() {
  local i m=$home/master c
  net_up && in_net ip addr add $MADDR/32 dev lo || return 1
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
MATOML_LISTEN_HOST = $MADDR
MATOCS_LISTEN_HOST = $MADDR
MATOCL_LISTEN_HOST = $MADDR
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
MASTER_HOST = $MADDR
MASTER_RECONNECTION_DELAY = 1
BIND_HOST = $MADDR
CSSERV_LISTEN_HOST = $MADDR
CSSERV_LISTEN_PORT = $((9421 + i))
C
    launch cs$i mfschunkserver -f -c "$home/cs$i.cfg" start
  done
  sleep 1
  moosefs_client || return 1
  in_net mfssetgoal -r 2 "$mnt" || return 1
  # both chunkservers must take data before the clock starts
  until_ok 60 eval '[ $(in_net ss -Htn state established "( sport = :9420 )" | wc -l) -ge 2 ]' || return 1
  until_ok 30 eval 'dd if=/dev/zero of="$mnt/.probe" bs=64k count=1 conv=fsync && rm "$mnt/.probe"'
}
moosefs_client() {
  launch client mfsmount -f -H $MADDR -o "mfsnice=$(nice),mfsallowoomkiller" "$mnt"
  until_ok 30 mounted
}
moosefs_down() { stop cs1; stop cs2; stop master; }

# ---- glusterfs ---------------------------------------------------------------
# glusterd refuses 127.0.0.1 for a brick's host; another loopback address will do.
GADDR=${PEERS_GLUSTER_ADDR:-127.0.0.2}
gl() { gluster --mode=script --glusterd-sock="$home/cli.sock" "$@"; }
glusterfs_install() { need glusterfs-server glusterfs-client attr; }
glusterfs_up() {
  local i tag
  mkdir -p "$home"/{glusterd,run,b1/brick,b2/brick}
  cat > "$home/glusterd.vol" << C
volume management
    type mgmt/glusterd
    option working-directory $home/glusterd
    option glusterd-sockfile $home/cli.sock
    option run-directory $home/run
    option transport-type socket
    option transport.address-family inet
    option transport.socket.bind-address $GADDR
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
  gl volume create bench replica 2 transport tcp "$GADDR:$home/b1/brick" "$GADDR:$home/b2/brick" force || return 1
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
  launch client glusterfs -N --process-name fuse --volfile-server="$GADDR" --volfile-id=bench -l "$home/log/client.log" "$mnt"
  until_ok 30 mounted && until_ok 30 ls "$mnt"
}
glusterfs_down() {
  local f
  gl volume stop bench force > /dev/null 2>&1
  stop glusterd
  for f in "$home"/pids/sub*; do [ -f "$f" ] && stop "${f##*/}"; done
}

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

# ------------------------------------------------------------------------------
usage() { sed -n '2,/^set -u/s/^# \?//p' "$self" >&2; exit 2; }
known() { declare -F "${name}_client" > /dev/null || fail "unknown file system"; }
[ $# -ge 2 ] || usage
case $verb in install | compare) ;; *) known ;; esac

case $verb in
install)
  need fio git gcc libc6-dev iproute2 util-linux || exit 1
  for name in "${@:2}"; do known; "${name}_install" || exit 1; done ;;
up)
  [ -e "$home" ] && fail "already up ($home)"
  mkdir -p "$home/pids" "$home/log" "$home/mount"
  "${name}_up" || fail "did not start; see the logs under $home, then run: peers.sh down $name" ;;
remount)
  unmount; "${name}_client" ;;
pids)
  all_pids ;;
down)
  unmount
  "${name}_down"
  stop client
  left=$(all_pids)
  [ -z "$left" ] || fail "still running: $left"
  mounted && fail "still mounted"
  tidy ;;
bench)
  "$self" up "$name" >&2 || exit 1
  trap '"$self" down "$name" >&2' EXIT
  BENCH_COLD_CMD="'$self' remount $name" BENCH_PIDS_CMD="'$self' pids $name" "$here/workload.sh" "$mnt" "${@:3}" ;;
compare)
  out=$2
  shift 2
  [ $# -gt 0 ] || set -- dfs moosefs glusterfs ext4
  mkdir -p "$out" || exit 1
  for round in $(seq "${ROUNDS:-3}"); do
    for name; do
      known
      echo "round $round: $name" >&2
      run=$out/$name-r$round
      "$self" bench "$name" > "$run.part" 2> "$run.log" || fail "failed; see $run.log"
      mv "$run.part" "$run.jsonl"
    done
  done
  "$here/peers-table.py" "$out" ;;
*)
  usage ;;
esac
