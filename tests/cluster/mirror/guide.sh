#!/bin/bash
# The commands of docs/mirrors.md, as they stand there, set up a mirror on one machine, and bring a destroyed cluster's directory back.
# host2 is the standby, and host3 another one with an embedded cluster.
. "$(dirname "$0")/../lib/machines.sh"
. "$here/lib/quota.sh"
command -v /usr/sbin/sshd > /dev/null || skip "openssh-server is not installed"
guide() { documented docs/mirrors.md "$1"; }
contents() { on "$1" "python3 $here/../compat/tree.py manifest /mnt/dfs/home"; }
machines 3
on host1 "echo '10.77.0.2 standby' >> /etc/hosts"
start_sshd() { # HOST
  on "$1" "mkdir -p /run/sshd && /usr/sbin/sshd -f /dev/null -h /run/host-key -E /var/log/sshd.out -o StrictModes=no \
    -o SetEnv=PATH=$ROOT/programs:/usr/bin -o UsePAM=$(grep -q '^root:!' /etc/shadow && echo yes || echo no)"
}
for host in host1 host2 host3; do
  mkdir -p "$ROOT/$host"/{root/.ssh,root.work}
  setfattr -n trusted.overlay.opaque -v y "$ROOT/$host/root/.ssh"
  # Each login would run this machine's. One that waits for a lock file, as pyenv does, can hang: the overlay caches names.
  : > "$ROOT/$host/root/.bashrc"
  on $host "
    set -e
    mount -t overlay -o lowerdir=/root,upperdir=$ROOT/$host/root,workdir=$ROOT/$host/root.work overlay /root
    echo 'StrictHostKeyChecking accept-new' > /root/.ssh/config
    ssh-keygen -q -t ed25519 -N '' -f /run/host-key"
  start_sshd $host
done
authorize() { # PULLING-HOST SERVING-HOST ITS-NAME
  local line
  on "$1" "$(guide ^ssh-keygen) && $(guide ^printf | sed "s/host1/$3/g")" > /dev/null
  line=$(guide ^restrict)
  echo "${line% ssh-ed25519 *} $(on "$1" "cat /root/.ssh/dfs-mirror.pub")" | on "$2" "cat >> /root/.ssh/authorized_keys"
}

say "setting one up"
on host1 "dfs init && python3 $here/../compat/tree.py make /mnt/dfs/home" > /dev/null
on host2 "$(guide '^dfs init')" > /dev/null
authorize host2 host1 host1
says host2 "$(guide '^dfs mirror add ssh://root@host1')" 'have cron run'
says host2 "$(guide '^dfs mirror status')" idle
on host2 "! ssh -G host1 | grep dfs-mirror" || fail "root's own ssh uses the mirror's key"
files=$(contents host1)
on host3 "mkdir /mnt/dfs && dfs-mount /mnt/dfs"
authorize host3 host1 host1
on host3 "$(guide '^dfs mirror add ssh://root@host1')" > /dev/null

say "the source is destroyed"
crash host1
on host1 "rm -rf /etc/dfs /var/lib/dfs /srv/dfs; : > /etc/fstab"
for host in host2 host3; do
  says $host "$(guide 'promote.*--offline')" 'is writable'
  equal "$(contents $host)" "$files"
done
on host2 "echo meanwhile > /mnt/dfs/home/meanwhile"
files=$(contents host2)

say "a rebuilt cluster gets the directory back"
start_sshd host1
on host1 "dfs init" > /dev/null
authorize host1 host2 standby
on host1 "$(guide '^dfs mirror add ssh://root@standby')" > /dev/null
on host2 "$(guide '^dfs mirror demote.*@host1')" > /dev/null
says host1 "$(guide 'promote.*--planned')" 'has all that the source had'
equal "$(contents host1)" "$files"
on host1 "echo back > /mnt/dfs/home/back"
on host2 "dfs mirror sync /mnt/dfs/home" > /dev/null
equal "$(contents host2)" "$(contents host1)"
