#!/bin/bash
# When `dfs init` or `dfs join` fails, in a check or in a step, it says why and leaves machine and cluster as they were.
. "$(dirname "$0")/../lib/machines.sh"
machines 3
with_systemd host3

state() { # MACHINE
  on "$1" "pgrep -a ^dfs-; cat /etc/fstab /etc/dfs/*; find /etc/dfs /etc/systemd/system /var/lib /srv /mnt -maxdepth 2 | grep -v dfs-client | sort" 2>&1 || true
}
refused() { # MACHINE CODE WORDS COMMAND
  local before
  before=$(state "$1")
  ends_with "$2" "$3" on "$1" "$4"
  [ "$(state "$1")" = "$before" ] || fail "$4 has changed $1: $(diff <(echo "$before") <(state "$1"))"
}
private() { echo "unshare --mount sh -c '$1'"; } # a command with mounts of its own

say "checks of the machine"
install "$DFS" "$ROOT/dfs"
refused host1 5 'only root' "setpriv --reuid 65534 $ROOT/dfs init --open"
refused host1 1 'no network address' "unshare --net dfs init --open"
refused host1 2 'cannot connect to 127.0.0.1' "dfs init --open --advertise 127.0.0.1"
refused host1 2 'without a port' "dfs init --open --advertise host1:7400"
refused host1 6 'cannot connect to itself' "dfs init --open --advertise 10.77.0.2"
refused host1 1 '/dev/fuse cannot be opened' "$(private 'mount --bind -o nodev /dev/fuse /dev/fuse; dfs init --open')"
refused host1 1 'has only 8.0 MiB free' "$(private 'mount -t tmpfs -o size=8M none /srv; dfs init --open')"
refused host1 1 read-only "$(private 'mount -t tmpfs -o ro none /srv; dfs init --open')"
refused host1 8 'holds other files' "dfs init --open --store-data /usr/include"
refused host1 8 'would hide' "dfs init --open --mount /usr/include"
refused host1 2 'directory of their own' "dfs init --open --store-data /mnt/dfs/store"
refused host1 1 'another .dfs init' "flock /run/dfs/setup.lock dfs init --open"
refused host2 6 'no name server answers at host1:7400' "dfs join host1"
on host1 "exec python3 -c 'import socket, time; s = socket.create_server((\"\", 7410)); open(\"/run/busy\", \"w\"); time.sleep(300)'" 2> /dev/null &
until_true 10 on host1 "test -e /run/busy"
refused host1 1 'cannot listen on 0.0.0.0:7410' "dfs init --open"

say "a step fails, or is interrupted"
fail_mounts() { echo "mount --bind /bin/false $(realpath "$DFS_MOUNT")"; }
refused host1 1 'changes were undone' "$(private "$(fail_mounts); dfs init --open --port 7500")"
refused host1 1 'changes were undone' "$(private "$(fail_mounts); dfs init --port 7500")"
says host1 "dfs init --open --port 7500" 'dfs join 10.77.0.1:7500$'
refused host1 2 'nobody is authenticated' "dfs init"
alone() { becomes host1 "len(s['nameservers']) == len(s['stores']) == 1 and s['health']['state'] == 'ok'"; }
refused host3 1 '/mnt/dfs cannot be mounted' "$(private 'mount --bind /bin/false /usr/bin/mount; dfs join host1:7500')"
also_said 'joined the group'
alone
refused host2 143 'changes were undone' 'dfs join host1:7500 & until [ -e /etc/dfs/name.toml ]; do sleep 0.01; done; kill $!; wait $!'
alone

say "checks against the cluster"
on host2 "ip address add 10.77.9.2/32 dev lo"
refused host2 6 'cluster cannot connect to this machine at 10.77.9.2:7400' "dfs join host1:7500 --advertise 10.77.9.2"
refused host2 6 'cluster cannot connect to this machine at 10.77.9.2:7410' "dfs join host1:7500 --advertise 10.77.9.2 --no-nameserver"
refused host2 8 'running name server host1' "dfs join host1:7500 --name host1"
refused host2 8 'running store host1' "dfs join host1:7500 --name host1 --no-nameserver"
refused host1 2 'edit the file' "dfs init --open --store-data /srv/other"
says host3 "dfs join host1:7500 --no-nameserver" '1 name server and 2 stores'
refused host3 8 'belongs to a cluster already' "dfs init --open"
on host2 "ip route replace blackhole 10.77.0.3/32"
refused host2 6 'cannot connect to store host3' "dfs join host1:7500"
on host2 "ip route replace 10.77.0.3/32 dev to3 src 10.77.0.2"

say "another cluster"
says host2 "dfs init --open" 'created a cluster'
on host2 "echo mine > /mnt/dfs/f"
refused host2 8 '/srv/dfs/store belongs to another cluster' "dfs join host1:7500"
refused host2 8 '/var/lib/dfs/name belongs to another cluster' "dfs join host1:7500 --no-store"
refused host2 8 'client.toml belongs to another cluster' "dfs join host1:7500 --no-store --no-nameserver"
says host2 "cat /mnt/dfs/f" mine
crash host2
on host2 "mv /var/lib/dfs/name /var/lib/unmounted"
refused host2 8 'Is its disk mounted' "dfs init --open"
