#!/bin/bash
# Boots an emulated machine with systemd, for what only a whole machine does: units, automounts, shutdowns.
#
#   machine.sh DIRECTORY [SECONDS]
#
# DIRECTORY/etc    its /etc; what is missing to boot comes from here
# DIRECTORY/usr    lies over this machine's /usr, which it has besides
# DIRECTORY/disk   an image with a file system, mounted at /data: only images stay when it goes off
# DIRECTORY/disk-* further images, if any: /dev/vdb and so on
# MODULES names further kernel modules, and CPUS the number of processors (2).
# /etc/boot-test is run as root once the machine is up. What it prints is printed here. Everything is some ten times slower than here.
set -euo pipefail
d=$(realpath "$1")
seconds=${2:-600}

# Debian's kernel, kept between runs; nothing of it is installed.
kernel=${XDG_CACHE_HOME:-/var/cache}/dfs-boot-test
if ! ls "$kernel"/boot/vmlinuz-* > /dev/null 2>&1; then
  mkdir -p "$kernel"
  cd "$kernel"
  package=$(apt-cache depends linux-image-amd64 | awk '/Depends: linux-image/ {print $2; exit}')
  apt-get -q download "$package" > /dev/null 2>&1
  dpkg-deb --extract "$package"_*.deb .
  rm -- *.deb
fi
version=$(basename "$kernel"/boot/vmlinuz-*)
version=${version#vmlinuz-}
[ -d "$kernel/lib" ] || ln -s usr/lib "$kernel/lib" # of Debian 13
depmod -b "$kernel" "$version" 2> /dev/null

# What runs first: modules, then the new machine's directories, then its systemd.
first=$d/first
rm -rf "$first"
mkdir -p "$first"/{bin,dev,proc,sys,modules,machine,usr,over,etc}
cp "$(command -v busybox)" "$first/bin/"
for module in virtio_pci virtio_blk 9p 9pnet_virtio overlay ext4 crc32c_generic fuse autofs4 ${MODULES:-}; do
  modprobe -d "$kernel" -S "$version" --show-depends "$module" | awk '$1 == "insmod" {print $2}'
done | awk '!seen[$0]++' | while read -r file; do
  case $file in *.xz) xz -dc "$file" ;; *) cat "$file" ;; esac > "$first/modules/$(basename "$file" .xz)"
  basename "$file" .xz >> "$first/modules/order"
done
for file in passwd group nsswitch.conf ld.so.cache fuse.conf login.defs pam.d security dbus-1 alternatives; do
  if [ -e "/etc/$file" ]; then cp -a "/etc/$file" "$first/etc/"; fi
done
ln -s /proc/self/mounts "$first/etc/mtab"
echo 00000000000000000000000000000001 > "$first/etc/machine-id"
cp -a "$d/etc/." "$first/etc/"
mkdir -p "$first/etc/systemd/system/multi-user.target.wants"
cat > "$first/etc/systemd/system/boot-test.service" <<'T'
[Unit]
After=multi-user.target
[Service]
Type=idle
ExecStart=/bin/bash /etc/boot-test
StandardOutput=tty
StandardError=tty
TTYPath=/dev/ttyS0
T
ln -s ../boot-test.service "$first/etc/systemd/system/multi-user.target.wants/"
# As Debian has it: what fstab mounts over the network.
ln -sf /usr/lib/systemd/system/remote-fs.target "$first/etc/systemd/system/multi-user.target.wants/"
for unit in getty.target systemd-firstboot.service systemd-random-seed.service; do ln -s /dev/null "$first/etc/systemd/system/$unit"; done
cat > "$first/init" <<'T'
#!/bin/busybox sh
/bin/busybox --install /bin
export PATH=/bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
while read -r module; do insmod "/modules/$module" || echo "no module $module"; done < /modules/order
mount -t tmpfs -o mode=755 machine /machine
mount -t 9p -o trans=virtio,ro,msize=262144,cache=loose usr /usr
mount -t 9p -o trans=virtio,ro,msize=262144,cache=loose over /over
cd /machine
mkdir -p usr dev proc sys run tmp var/log var/lib var/tmp root home mnt srv data
chmod 1777 tmp var/tmp
for name in bin sbin lib lib64; do ln -s "usr/$name" "$name"; done
ln -s /run var/run
cp -a /etc etc
touch etc/.updated var/.updated
mount -t overlay -o lowerdir=/over:/usr overlay usr
mount -t ext4 /dev/vda data
mount -o move /dev dev
umount /proc /sys
exec switch_root /machine /usr/lib/systemd/systemd
T
chmod +x "$first/init"
(cd "$first" && find . | busybox cpio -o -H newc 2> /dev/null | gzip -1) > "$d/first.gz"

drives=()
for image in "$d/disk" "$d"/disk-*; do
  if [ -e "$image" ]; then drives+=(-drive "file=$image,format=raw,if=virtio"); fi
done
# Not KVM unless asked (ACCEL=kvm): inside a virtual machine /dev/kvm may be there, and its guests never start.
accel=${ACCEL:-tcg,thread=multi}
timeout "$seconds" qemu-system-x86_64 -accel "$accel" -cpu max -smp "${CPUS:-2}" -m 3072 -display none -serial stdio -monitor none \
  -no-reboot -nic none -kernel "$kernel/boot/vmlinuz-$version" -initrd "$d/first.gz" \
  -append "console=ttyS0 quiet panic=-1 no_timer_check mitigations=off systemd.show_status=0" \
  "${drives[@]}" \
  -virtfs local,path=/usr,mount_tag=usr,security_model=none,readonly=on,multidevs=remap \
  -virtfs "local,path=$d/usr,mount_tag=over,security_model=none,readonly=on,multidevs=remap" < /dev/null
