#!/bin/bash
# The commands of docs/encryption.md, under systemd: the disks are unlocked at boot and hold no plain text. The daemon of a disk that stays
# locked does not start and writes nothing, until the recovery key is used.
. "$(dirname "$0")/boot_lib.sh"
export MODULES="dm-crypt xts ecb aesni-intel algif_skcipher" CPUS=1

# Only the emulated machine gets these.
packages=(udev dmsetup cryptsetup-bin libcryptsetup12 libpopt0)
[ -e /usr/lib/systemd/systemd-cryptsetup ] || packages+=(systemd-cryptsetup)
mkdir "$ROOT/packages"
(cd "$ROOT/packages" && apt-get -q download "${packages[@]}") > "$ROOT/apt.log" 2>&1 || fail "$(tail "$ROOT/apt.log")"
for package in "$ROOT"/packages/*.deb; do dpkg-deb --extract "$package" "$ROOT/packages"; done
for part in usr/. bin sbin lib; do
  if [ -e "$ROOT/packages/$part" ]; then cp -a "$ROOT/packages/$part" "$d/usr/"; fi
done
truncate -s 1G "$d"/disk-{b,c,d}
rm -r "$d/etc/dfs"
echo '/data/srv /srv none bind' > "$d/etc/fstab" # the root is in memory, and the mount points must stay immutable across a reboot
give_address
printf '[Manager]\nDefaultDeviceTimeoutSec=10min\nDefaultTimeoutStartSec=10min\n' > "$d/etc/systemd/system.conf" # emulated udev is slow

mkdir "$d/etc/guide"
for block in variables encrypt verify rekey start; do
  sed -n "/^\`\`\`sh $block\$/,/^\`\`\`\$/ { /^\`\`\`/!p }" "$here/../../docs/encryption.md" | grep . > "$d/etc/guide/$block" ||
    fail "the guide has no block $block"
done
grep '^dfs node add /srv/dfs/b/' "$here/../../docs/operations.md" > "$d/etc/guide/add-store"
cat >> "$d/etc/common" <<'T'
unset DFS_NAMESERVER
guide() { bash -ec "$(sed -n "${2:-1}p" /etc/guide/variables; cat "/etc/guide/$1")"; } # BLOCK [DISK-NUMBER]
has_second_store() { for _ in $(seq 90); do dfs status | grep -q 'host1-b  *online' && return; sleep 1; done; return 1; }
T

say "setting up"
cat > "$d/etc/boot-test" <<'T'
. /etc/common
systemd-sysusers dfs.conf
check "three disks are encrypted" eval 'guide encrypt 1 && guide encrypt 2 && guide encrypt 3 > /data/recovery-key'
check "they pass discards on" eval '[ "$(dmsetup table | grep -c allow_discards)" = 3 ]'
check "a cluster starts on them" eval 'dfs init && guide add-store && has_second_store && healthy'
echo confidential-contents > /mnt/dfs/confidential-name
sync /mnt/dfs/confidential-name /mnt/dfs
check "the volumes hold plain text" eval 'grep -rqa confidential-name /var/lib/dfs/name && grep -rqa confidential-contents /srv/dfs'
rm /etc/cryptsetup-keys.d/dfs_store_b.key
tar -c -f /data/etc.tar -C /etc dfs fstab crypttab cryptsetup-keys.d passwd group systemd/system/multi-user.target.wants
systemctl poweroff
T
boot "three disks are encrypted" "they pass discards on" "a cluster starts on them" "the volumes hold plain text"
found=$(tar -c --sparse -C "$d" disk-{b,c,d} | grep -ac confidential-) || true
[ "$found" = 0 ] || fail "a disk holds plain text"

say "a reboot without the third disk's key"
keep_etc
cat > "$d/etc/boot-test" <<'T'
. /etc/common
journalctl -b --no-pager -o short-monotonic _PID=1 | grep -iE "crypt|timed out|failed"
check "two disks are unlocked" test "$(guide verify | grep -c ^/dev/mapper/dfs_)" = 2
check "their daemons run" runs_as dfs dfs-nameserver dfs-storaged
check "the third does not start" eval '! systemctl is-active dfs-storaged@b && ! guide start'
timeout 20 dfs-storaged --config /etc/dfs/store-b.toml
check "its mount point stays empty" eval '! mkdir /srv/dfs/b/other && [ "$(find /srv/dfs/b)" = /srv/dfs/b ]'
check "the recovery key brings it back" eval 'guide rekey 3 < /data/recovery-key && guide start && has_second_store && healthy'
check "the file is there" grep -x confidential-contents /mnt/dfs/confidential-name
systemctl poweroff
T
boot "two disks are unlocked" "their daemons run" "the third does not start" "its mount point stays empty" \
  "the recovery key brings it back" "the file is there"
