#!/bin/bash
# Without systemd, dfs-csi-node has dfs-csi-holder run its mounts. They outlive the plug-in, and the next one upgrades them under open files.
[ $$ = 1 ] || exec unshare --pid --fork --kill-child --mount-proc "$0" # these namespaces are the node
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
for hidden in /run /sys/fs/cgroup; do mount -t tmpfs node $hidden; done
up --closed --nameservers 1 --stores 1 --replicas 1 --mounts 1
mkdir "$M1/a" "$ROOT"/{image,'the volume',other}
scripts=$here/../../packaging/containers volume="$ROOT/the volume" log=$ROOT/c/log/plugin.log
export PATH=$ROOT/image:$PATH NODE_PROGRAMS=$ROOT/opt NODE_HOLDER=$ROOT/holder
extra_cleanup() { umount -cl "$volume" 2> /dev/null; }
cp "$DFS" "$DFS_MOUNT" "$ROOT/image"
install /dev/stdin "$ROOT/image/dfs-csi" << END
#!/bin/bash
echo "\$NODE_COPY" > $ROOT/copy
exec sleep infinity
END

plugin=
next_plugin() { # with another dfs-mount; sets $copy
  [ -z "$plugin" ] || kill -- "-$plugin"
  echo >> "$ROOT/image/dfs-mount"
  rm -f "$ROOT/copy"
  setsid "$scripts/dfs-csi-node" run &> "$log" &
  plugin=$!
  until_true 60 test -s "$ROOT/copy"
  copy=$(< "$ROOT/copy")
}
stage() { NODE_PROGRAMS=$NODE_HOLDER NODE_COPY=$copy timeout 60 "$scripts/dfs-csi-node" mount "$@" --nameserver "$(name_servers address)"; }
logged() { until_true 60 grep -q "$1" "$log" || fail "the plug-in does not say '$1'"; }
worker() { jq .pid "$note.json"; }

say "failures to mount are explained"
next_plugin
first=$copy
ends_with 1 'dfs-csi-holder does not run' stage "$volume" --subdir=/a
oom_group=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/memory.oom.group
install -D /dev/stdin "$oom_group" <<< 1
LD_LIBRARY_PATH=$first "$scripts/dfs-csi-holder" "$NODE_HOLDER" &> "$ROOT/c/log/holder.log" & # A mount passes this on at a remount.
holder=$!
until_true 60 test -e "/proc/$holder/fd/3" -a -p "$NODE_HOLDER/requests"
ends_with 1 'no such directory in the cluster' stage "$ROOT/other" --subdir=/missing
stage "$volume" --subdir=/a --option=recover
ends_with 0 '^0$' cat "$oom_group"
[ -z "$(ls "$NODE_HOLDER/jobs")" ] || fail "jobs are left"
note=/run/dfs/mounts/$(stat -c %d "$volume")
exec 7>> "$volume/log"
echo one >&7

say "an upgrade is repeated if the mount has no socket"
mv "$note.remount" "$note.hidden"
next_plugin 7>&-
unused=$copy
logged 'not upgraded, will try again'

say "a refused upgrade is repeated, and leaves other mounts alone"
python3 -c 'import socket, sys; socket.socket(socket.AF_UNIX).bind(sys.argv[1])' "$note.remount"
next_plugin 7>&-
logged 'not upgraded, will try again'
mv "$note.hidden" "$note.remount"
logged 'upgraded: .*the volume runs version'
echo two >&7
exec 7>&-
[ "$(xargs < "$M1/a/log")" = 'one two' ] || fail "lines are lost"
! grep -F "$M1" "$log" || fail "that is no volume"
! grep -E '\.so|/dfs-mount$' "/proc/$(worker)/maps" | grep -vF "$copy/" || fail "these are not of the new copy"

say "only unused copies are removed"
programs=$NODE_HOLDER copy=none bash -euc '. "$0"; remove_unused_copies' "$scripts/dfs-node-lib.sh"
[[ -d $first && -d $copy && ! -e $unused ]] || fail "these are left: $(ls "$NODE_HOLDER")"

say "a killed mount recovers with the new copy"
killed=$(worker)
kill -9 "$killed"
is_replaced() { [ "$(worker)" != "$killed" ]; }
until_true 60 is_replaced
until_true 60 grep -q two "$volume/log"
[ "/proc/$(worker)/exe" -ef "$copy/dfs-mount" ] || fail "it runs another program"

say "the holder ends after its mounts have saved their writes"
echo three >> "$volume/log"
kill $holder
wait $holder
! findmnt "$volume" || fail "it is still mounted"
[ "$(xargs < "$M1/a/log")" = 'one two three' ] || fail "lines are lost"
