#!/bin/bash
# Under systemd, the commands of docs/backups.md make a backup, and `dfs mirror add` enables a timer that updates the mirror. After a reboot
# both timers run by themselves. `dfs mirror rm` disables its timer.
. "$(dirname "$0")/boot_lib.sh"
give_address
sed -n '/^install -m 600/,/^systemctl enable/p' "$here/../../docs/backups.md" |
  sed 's,/usr/share,/usr/local/share,; s,^editor,sed -i "s|=/media/usb|=/data|; s|CHANGE THIS|a long phrase|",' > "$d/etc/backup-guide"
mkdir -p "$d/etc/ssh"
echo 'root:*:::::::' > "$d/etc/shadow" # or sshd takes the account for locked
ssh-keygen -q -t ed25519 -N '' -f "$d/etc/ssh/key"
echo "restrict,command=\"dfs mirror serve /mnt/dfs/home\" $(cat "$d/etc/ssh/key.pub")" > "$d/etc/ssh/authorized"
printf '%s\n' 'IdentityFile /etc/ssh/key' 'StrictHostKeyChecking accept-new' > "$d/etc/ssh/ssh_config"
cat >> "$d/etc/common" <<'T'
mkdir -p /run/sshd
/usr/sbin/sshd -f /dev/null -h /etc/ssh/key -o AuthorizedKeysFile=/etc/ssh/authorized -o StrictModes=no
copy='/mnt/dfs/the copy'
soon() { for _ in $(seq 90); do "$@" &> /dev/null && return; sleep 2; done; journalctl --no-pager -n 30 -u 'dfs-mirror@*' -u 'dfs-backup@*'; return 1; }
T

say "the first boot"
cat > "$d/etc/boot-test" <<'T'
. /etc/common
systemd-sysusers dfs.conf
dfs init --name-data /data/name --store-data /data/store
mkdir /mnt/dfs/home
echo first > /mnt/dfs/home/f
check "the guide makes a backup" eval 'bash -ex /etc/backup-guide && dfs status | grep "(usb): backed up" || ! journalctl --no-pager -u dfs-backup@usb'
check "the mirror gets a timer" eval 'dfs mirror add ssh://root@host1/mnt/dfs/home "$copy" --every 1s 2>&1 | tee /dev/stderr | grep "the timer"'
echo second > /mnt/dfs/home/f
check "the timer updates it" soon grep second "$copy/f"
mkdir /etc/systemd/system/dfs-backup@usb.timer.d
printf '[Timer]\nOnBootSec=1\nRandomizedDelaySec=0\n' > /etc/systemd/system/dfs-backup@usb.timer.d/now.conf
tar -c -f /data/etc.tar -C /etc dfs fstab passwd group systemd/system/{multi-user.target.wants,timers.target.wants,dfs-backup@usb.timer.d}
systemctl stop 'dfs-mirror@*'
echo third > /mnt/dfs/home/f
systemctl poweroff
T
boot "the guide makes a backup" "the mirror gets a timer" "the timer updates it"

say "its reboot"
keep_etc
cat > "$d/etc/boot-test" <<'T'
. /etc/common
backed_up() { /usr/local/share/dfs/restic-backup usb --no-cache dump latest --path /mnt/dfs/home /mnt/dfs/home/f | grep third; }
check "the mirror is updated" soon grep third "$copy/f"
check "a backup that was due at boot is made" soon backed_up
check "rm ends the timer" eval 'dfs mirror rm "$copy" && ! systemctl list-timers | grep dfs-mirror && ! ls /etc/systemd/system/*/dfs-mirror*'
systemctl poweroff
T
boot "the mirror is updated" "a backup that was due at boot is made" "rm ends the timer"
