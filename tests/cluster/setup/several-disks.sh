#!/bin/bash
# Three machines with several disks each, of which host3 has systemd: each disk becomes a store with its class, a failed setup undoes all
# of them, and adding, correcting, replacing, restarting and leaving cover every store.
. "$(dirname "$0")/../lib/machines.sh"
machines 3
with_systemd host3
disks="--store-data /srv/fast/dfs:ssd --store-data /srv/slow/dfs:hdd"
for n in 1 2 3; do on host$n "mkdir /srv/fast /srv/slow /srv/third && mount -t tmpfs tmpfs /srv/fast"; done

state() { on "$1" "pgrep -a ^dfs-; grep -r . /etc/dfs/*.toml; find /etc/systemd/system /srv -maxdepth 2 | sort" 2>&1 || true; }
refused() { # MACHINE CODE WORDS COMMAND
  local before
  before=$(state "$1")
  ends_with "$2" "$3" on "$1" "$4"
  [ "$(state "$1")" = "$before" ] || fail "$4 has changed $1: $(diff <(echo "$before") <(state "$1"))"
}
stores_are() { # NAME:CLASS...: these, and all online
  becomes host1 "sorted((o['name'] + ':' + o['class'], o['state']) for o in s['stores']) == sorted((o, 'online') for o in '$*'.split())"
}

say "bad input"
refused host1 4 'in no cluster' "dfs node add /srv/slow/dfs"
refused host1 2 'given twice' "dfs init $disks --store-data /srv/fast/../slow/dfs"
refused host1 2 'directory of their own' "dfs init $disks --store-data /srv/slow/dfs/inner"
on host1 "mkdir /srv/again && mount --bind /srv/fast /srv/again"
refused host1 2 'mounted twice' "dfs init $disks --store-data /srv/again/dfs"
refused host1 2 'mounted twice' "dfs init $disks --store-data /srv/again/dfs/inner"
refused host1 2 'name a directory' "dfs init --store-data :ssd"
refused host1 8 'holds other files' "dfs init $disks --store-data /usr/include"
on host1 "echo '/dev/sdz /srv/third ext4 nofail' > /etc/fstab"
refused host1 8 '/srv/third, but it is not mounted' "dfs init $disks --store-data /srv/third/dfs"
on host1 ": > /etc/fstab"
ends_with 2 'takes ssd or hdd' on host1 "dfs-storaged --data /srv/x --nameserver host1:7400 --class nvme"

say "the first machine"
says host1 "dfs init $disks" '^store host1: started at 10.77.0.1:7410, data in /srv/fast/dfs, class ssd$'
also_said '^store host1-b: started at 10.77.0.1:7411, data in /srv/slow/dfs, class hdd$'
! grep warning "$ROOT/said" || fail "these disks are fine"
invitation=$(said_join 1)
status_is host1 "s['chains']['total'] == s['chains']['full'] and all(o['chains']['serving'] == s['chains']['total'] for o in s['stores'])" ||
  fail "the first chains lack a disk: $(on host1 "dfs node ls")"
on host1 "head -c 3M /dev/urandom | tee $ROOT/large > /mnt/dfs/large && echo small > /mnt/dfs/small && dfs sync /mnt/dfs"
refused host1 2 'mounted twice' "dfs node add /srv/again/dfs"
refused host1 1 'not valid UTF-8' "dfs node add /srv/third/\$'\\xff'"

say "a store that does not start undoes the others"
on host3 "sed -i 's,^ExecStart=.*,ExecStart=false,' /etc/systemd/system/dfs-storaged@.service"
refused host3 1 'store host3-b does not start' "dfs join $invitation $disks --no-nameserver --no-mount"
stores_are host1:ssd host1-b:hdd
truncate -s 1G "$ROOT/btrfs"
if on host3 "mkfs.btrfs -q $ROOT/btrfs && mount -o loop $ROOT/btrfs /srv/third && btrfs subvolume create /srv/third/a" &> /dev/null; then
  refused host3 1 'not valid UTF-8' "dfs join host1 --store-data /srv/third/\$'\\xff' --store-data /srv/third/a --no-nameserver --no-mount"
  also_said '^warning: /srv/third/a is on the same file system'
  on host3 "umount /srv/third"
else
  skip_part "btrfs is not available"
fi
with_systemd host3

say "two more"
on host2 "dfs join $disks $invitation --name two --zone west --no-nameserver --no-mount" > "$ROOT/second" 2>&1 &
second=$!
says host3 "dfs join host1 $disks --no-nameserver --no-mount" '^store host3-b: started .* class hdd$'
wait $second || fail "$(cat "$ROOT/second")"
on host3 "systemctl is-enabled dfs-storaged dfs-storaged@b" > /dev/null
says host1 "dfs classes" '^ssd  *3  *3 '
also_said '^Classes are in use'
says host1 "dfs classes on" '^the cluster uses classes already'

say "a further disk, whose class is detected and corrected"
on host2 "mkdir /srv/third/a:ssd"
says host2 "dfs node add /srv/third/a:ssd" '^store two-c: started at 10.77.0.2:7412, data in /srv/third/a:ssd, class [a-z]*$'
also_said '^warning: .* same file system as /srv/slow/dfs'
becomes host1 "[(o['host'], o['zone']) for o in s['stores'] if o['name'] == 'two-c'] == [('two', 'west')]"
on host1 "dfs node class two-c hdd --yes" > /dev/null
ends_with 2 'ssd or hdd' on host1 "dfs node class two-c auto"
says host1 "dfs node ls two-c" ' hdd  *online'
says host1 "dfs node class two-c ssd" '^two-c gets class ssd'
says host1 "dfs node ls two-c" ' ssd  *online'
refused host2 0 'store two-c: running' "dfs node add /srv/third/a:ssd"
refused host2 2 'dfs node add /srv/other' "dfs join host1 --store-data /srv/other"

say "a reboot with one disk missing, which is then replaced"
crash host2
on host2 "rm -r /srv/slow/dfs && echo 'class = \"hdd\"' >> /etc/dfs/store-c.toml"
says host2 "dfs join host1 --no-nameserver --no-mount" '^store two-c: started .* class ssd$'
also_said '^warning: store two-b is not started'
on host2 "grep -q 'dfs node class two-c hdd' /var/log/dfs/dfs-storaged@c.log" || fail "a setting is ignored silently"
refused host2 8 'add --new-store' "dfs node add /srv/slow/dfs"
says host2 "dfs node add /srv/slow/dfs --new-store" '^store two-b: started .* class hdd$'
stores_are host1:ssd host1-b:hdd two:ssd two-b:hdd two-c:ssd host3:ssd host3-b:hdd

say "a machine leaves with all its stores"
says host3 "dfs leave --yes" '^store host3-b: stopped'
on host3 "! pgrep ^dfs- && ! ls /etc/dfs/*.toml && ! systemctl is-enabled dfs-storaged@b" > /dev/null 2>&1 || fail "$(state host3)"
stores_are host1:ssd host1-b:hdd two:ssd two-b:hdd two-c:ssd
on host2 "dfs cat host1:/large | cmp - $ROOT/large && dfs cat host1:/small | grep -q small && dfs fsck" > /dev/null
