#!/bin/bash
# The hook of mmdebstrap by which image.sh turns a bare Debian in ROOT into the image.
# IMAGE_NEEDS: packages, as in a Depends field. IMAGE_FILES: a tree to copy in; its dfs.deb, if there is one, is installed.
set -euo pipefail
root=${1:?usage: fill-image.sh ROOT}
cd "$root"

# Volumes outlive images, so the user's number never changes. A new volume takes the owner of its mount point.
echo 'dfs:x:7400:7400:DFS daemons:/nonexistent:/usr/sbin/nologin' >> etc/passwd
echo 'dfs:x:7400:' >> etc/group
install -d -o 7400 -g 7400 -m 700 data backups keys client-keys
mkdir -p mnt/dfs usr/share/dfs

# Debian 12's own libraft loses entries.
printf 'Package: libraft*\nPin: release n=bookworm-backports\nPin-Priority: 990\n' > etc/apt/preferences.d/libraft
APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get --yes -o DPkg::Chroot-Directory="$root" satisfy "$IMAGE_NEEDS"
cp -r "$IMAGE_FILES/." .
chroot . ldconfig
if [ -e dfs.deb ]; then
  chroot . dpkg --install /dfs.deb
  rm dfs.deb
fi
chroot . dpkg-query --show > usr/share/dfs/packages

# What no container needs goes, except for the licences. So does all that tells of the machine that built it.
find usr/share/doc -type f ! -name copyright -delete
find usr/share/doc -xtype l -delete
rm -rf usr/share/{info,lintian,locale,man} usr/lib/*/gconv var/cache/debconf/*
rm -rf usr/bin/perl{,5*} usr/lib/*/perl-base # only the installation of packages uses it
find etc/apt var/log -type f ! -name 00mmdebstrap -delete # that one mmdebstrap removes itself
find var/lib/apt/lists -type f -delete
rm -f etc/hostname etc/resolv.conf

for program in dfs dfs-nameserver dfs-storaged dfs-mount dfs-http dfs-s3; do chroot . "$program" --version; done
[ ! -e usr/bin/dfs-csi ] || chroot . dfs-csi --version
