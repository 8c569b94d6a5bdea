#!/bin/bash
# Builds DFS and mounts a replicated file system. It needs GCC 16 and CMake 4.4, and Debian 12 or 13 or the libraries in docs/installation.md.
#
#   sudo ./packaging/quickstart.sh /mnt/dfs [DATA-DIRECTORY]
#
# Installs what DFS needs, builds it, installs the programs to /usr/local, and mounts an embedded cluster (a name server and three
# storage daemons on this machine, two copies of everything). Run again, it mounts what is there.
set -euo pipefail

mountpoint=${1:-}
data=${2:-/var/lib/dfs}
if [ -z "$mountpoint" ]; then
  echo "usage: sudo $0 MOUNTPOINT [DATA-DIRECTORY]" >&2
  exit 2
fi
if [ "$(id -u)" -ne 0 ]; then
  echo "$0: run it with sudo: it installs packages and mounts a file system" >&2
  exit 2
fi
mountpoint=$(realpath -m "$mountpoint")
data=$(realpath -m "$data")
source=$(cd "$(dirname "$0")/.." && pwd)
step=starting
say() { step=$*; printf '\n== %s\n' "$*"; }
trap 'echo "$0: stopped: \"$step\" failed (its own message is above)" >&2' ERR

if [ -x /usr/bin/dfs-mount ] && [ ! -e /usr/local/bin/dfs-mount ]; then
  say "using the installed package, which a build in /usr/local would hide (packaging/deb.sh builds a newer one)"
  programs=/usr/bin
else
  say "installing what DFS needs"
  "$source/packaging/install-deps.sh"

  say "building (some minutes the first time)"
  build=$source/build/release # tests/run.sh reuses it
  cmake -S "$source" --preset release -DCMAKE_INSTALL_PREFIX=/usr/local > /dev/null
  cmake --build "$build" --target dfs_programs man
  if [ -n "${SUDO_UID:-}" ]; then chown -R "$SUDO_UID:${SUDO_GID:-$SUDO_UID}" "$source/build"; fi

  say "installing the programs to /usr/local"
  cmake --install "$build" > /dev/null
  # For the units alone: the mount below needs neither.
  if command -v systemd-sysusers > /dev/null; then systemd-sysusers dfs.conf || true; fi
  if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi
  programs=/usr/local/bin
fi

say "mounting"
mkdir -p "$mountpoint" 2>/dev/null || true
if findmnt -n -t fuse.dfs,fuseblk.dfs --mountpoint "$mountpoint" > /dev/null 2>&1 && stat "$mountpoint" > /dev/null 2>&1; then
  echo "$mountpoint is mounted already"
else
  [ -e /dev/fuse ] || modprobe fuse || true
  # Not the cluster that this machine's settings may name.
  DFS_NAMESERVER='' "$programs/dfs-mount" "$mountpoint" --data "$data" --root-uid "${SUDO_UID:-0}" --root-gid "${SUDO_GID:-0}"
fi

cat <<TEXT

$mountpoint is a file system with two copies of every byte.

  try it      cp -a /usr/include $mountpoint/ && diff -r --no-dereference /usr/include $mountpoint/include
  look        sudo dfs status $mountpoint     sudo dfs where $mountpoint/include/stdio.h
  check       sudo dfs fsck $mountpoint
  stop        sudo dfs umount $mountpoint     (the data stays; run this script again to mount it)
  data        $data
  logs        $data/log and /var/log/dfs
TEXT
