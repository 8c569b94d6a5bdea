#!/bin/bash
# A machine with systemd that keeps a cluster and has /home on it: the units come up, as their own user, although an address is late, and come up again while
# /home is mounted; README's line of fstab mounts at the first use; and what programs wrote right before a shutdown is there after the next
# boot, through fstab's mounts (with and without automount) and through one that was made by hand in a login session. What `dfs init` sets up
# comes back after a reboot.
. "$(dirname "$0")/boot_lib.sh"
grep -E '^host1:7400:/home .*x-systemd.automount' "$here/../../README.md" > "$d/etc/fstab" || fail "README has no line of fstab"
printf 'data = "/data/name"\nlisten = "host1:7400"\nlog_file = "/data/name.log"\n' > "$d/etc/dfs/name.toml"
printf 'data = "/data/store"\nname = "host1"\nnameserver = "host1:7400"\nlisten = "192.0.2.1:7410"\nlog_file = "/data/store.log"\n' \
  > "$d/etc/dfs/store.toml"
printf 'data = "/data/store-b"\nname = "host1-b"\nnameserver = "host1:7400"\nlisten = "127.0.0.1:7411"\n' > "$d/etc/dfs/store-b.toml"
echo 'nameserver = "host1:7400"' | tee "$d/etc/dfs/s3.toml" > "$d/etc/dfs/http.toml"

say "the first boot"
cat > "$d/etc/boot-test" <<'T'
. /etc/common
systemd-sysusers dfs.conf
dfs-nameserver --create-only --user dfs --replicas 1
systemctl enable --now dfs-nameserver dfs-storaged dfs-http dfs-s3
sleep 25
ip address add 192.0.2.1/32 dev lo
check "a store whose address comes late serves" healthy
mkdir /mnt/all /mnt/hand
dfs-mount /mnt/all
mkdir /mnt/all/home /mnt/all/plain
mkdir -m 777 /mnt/all/web
check "the daemons have given up root" runs_as dfs dfs-nameserver dfs-storaged dfs-http dfs-s3
check "the gateway takes a file" curl -fsS --retry 20 -u ":$(dfs token create nobody /mnt/all/web)" -T /etc/hostname http://127.0.0.1:7470/
systemctl enable --now dfs-storaged@b
has_second_store() { for _ in $(seq 60); do dfs status | grep -q 'host1-b  *online' && return; sleep 1; done; return 1; }
check "a second disk joins" has_second_store
check "the gateway survives a reload" eval 'systemctl reload dfs-http && sleep 3 && systemctl -q is-active dfs-http'
check "the S3 gateway is ready" curl -fsS --retry 20 http://127.0.0.1:7471/.dfs/readyz
check "the expiry timer outlasts one gateway" eval 'systemctl stop dfs-s3 && systemctl -q is-active dfs-account-expiry.timer'
systemctl disable dfs-s3
systemd-analyze security | grep dfs-
umount /mnt/all
check "an automount mounts at the first use" timeout 60 touch /home/first
check "it is the cluster's" eval 'findmnt -n /home | grep -qE "fuse(blk)?.dfs"'
systemctl restart dfs-nameserver
check "the name server starts again while /home is on DFS" healthy
systemd-run --quiet --scope --property=SendSIGHUP=yes --unit=session-9 dfs-mount /mnt/hand
echo "by fstab" > /home/f
echo "by hand" > /mnt/hand/h
check "both are written" test -s /home/f -a -s /mnt/hand/h
systemctl poweroff
T
boot "a store whose address comes late serves" "an automount mounts at the first use" "it is the cluster's" \
  "the name server starts again while /home is on DFS" "both are written" "the daemons have given up root" "the gateway takes a file" \
  "a second disk joins" "the gateway survives a reload" "the S3 gateway is ready" "the expiry timer outlasts one gateway"

say "the second boot"
echo "host1:7400:/plain /mnt/plain dfs _netdev 0 0" >> "$d/etc/fstab"
sed -i 's/192.0.2.1/host1/' "$d/etc/dfs/store.toml"
mkdir -p "$d/etc/systemd/system/multi-user.target.wants"
for unit in dfs-nameserver dfs-storaged; do ln -s "../$unit.service" "$d/etc/systemd/system/multi-user.target.wants/"; done
ln -s ../dfs-storaged@.service "$d/etc/systemd/system/multi-user.target.wants/dfs-storaged@b.service"
cat > "$d/etc/boot-test" <<'T'
. /etc/common
check "all comes up by itself" healthy
check "what was written through fstab's mount was saved" grep -x "by fstab" /home/f
mkdir /mnt/all
dfs-mount /mnt/all
check "what was written through a session's mount was saved" grep -x "by hand" /mnt/all/h
check "fstab mounts at boot without an automount" findmnt -t fuse.dfs,fuseblk.dfs /mnt/plain
systemctl stop dfs-storaged
chown -R root: /data/store
systemctl start dfs-storaged
check "root's data is served as root" eval 'healthy && runs_as root dfs-storaged'
head -c 3M /dev/urandom | tee /data/written > /mnt/plain/p
systemctl poweroff
T
boot "all comes up by itself" "what was written through fstab's mount was saved" "what was written through a session's mount was saved" \
  "fstab mounts at boot without an automount" "root's data is served as root"

say "the third boot"
cat > "$d/etc/boot-test" <<'T'
. /etc/common
check "what was written through that mount was saved" cmp /data/written /mnt/plain/p
systemctl poweroff
T
boot "what was written through that mount was saved"

say "dfs init on a new machine"
rm -r "$d"/etc/{dfs,fstab,systemd/system/multi-user.target.wants}
give_address
cat > "$d/etc/boot-test" <<'T'
. /etc/common
systemd-sysusers dfs.conf
init() { dfs init --name-data /data/new/name --store-data /data/new/store; }
mkdir /etc/systemd/system/dfs-storaged.service.d
printf '[Service]\nExecStart=\nExecStart=sh -c "echo out of order; exit 2"\n' > /etc/systemd/system/dfs-storaged.service.d/broken.conf
check "a unit that fails is named" eval 'init 2>&1 | tee /dev/stderr | grep "store host1 does not start.*journalctl"'
check "nothing is left" eval '! ls -d /etc/dfs /data/new 2>&1 | grep ^/ && ! pgrep ^dfs-name && ! systemctl is-enabled dfs-nameserver'
rm -r /etc/systemd/system/dfs-storaged.service.d
systemctl daemon-reload
check "dfs init succeeds, twice" eval 'init && init'
check "its daemons are units" runs_as dfs dfs-nameserver dfs-storaged
check "its key can be rotated" dfs security rotate
echo "after init" > /mnt/dfs/f
tar -c -f /data/etc.tar -C /etc dfs fstab passwd group systemd/system/multi-user.target.wants
systemctl poweroff
T
boot "a unit that fails is named" "nothing is left" "dfs init succeeds, twice" "its daemons are units" "its key can be rotated"

say "its reboot"
keep_etc
cat > "$d/etc/boot-test" <<'T'
. /etc/common
check "the cluster comes up by itself" healthy
check "the mount is back" grep -x "after init" /mnt/dfs/f
check "dfs init finds nothing to do" eval 'dfs init | grep "mounted already"'
systemctl poweroff
T
boot "the cluster comes up by itself" "the mount is back" "dfs init finds nothing to do"
