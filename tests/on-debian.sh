#!/bin/bash
# Proves the README's two commands in a chroot of a Debian release, from a clean clone:
#
#   sudo tests/on-debian.sh trixie [quickstart|short|tests|all]
#
# short, which runs every night, is the quickstart with the unit tests, POSIX and coherence. The chroot is kept between runs (chroot.sh).
# It gets its toolchain from this machine's micromamba.
set -euo pipefail
suite=${1:?usage: sudo tests/on-debian.sh SUITE [quickstart|short|tests|all]}
part=${2:-all}
source=$(cd "$(dirname "$0")/.." && pwd)
[ "$(id -u)" -eq 0 ] || { echo "$0: run it as root" >&2; exit 2; }
. "$source/tests/chroot.sh"

root=$CHROOTS/$suite
bootstrap "$suite"
copy_chroot "$root-base" "$root"
"$source/packaging/install-toolchain.sh" "$root"
clone_into "$root" "$source"

if [ "$part" != tests ]; then
  inside "$root" '
    /src/dfs/packaging/quickstart.sh /mnt/dfs
    cp -a /usr/include /mnt/dfs/
    diff -r --no-dereference /usr/include /mnt/dfs/include
    dfs fsck /mnt/dfs
    dfs umount /mnt/dfs
    /src/dfs/packaging/quickstart.sh /mnt/dfs
    diff -r --no-dereference /usr/include /mnt/dfs/include
    rm -rf /mnt/dfs/include
    dfs umount /mnt/dfs'
  echo "quickstart works on $suite"
fi
if [ "$part" = short ]; then
  inside "$root" 'cd /src/dfs && tests/run.sh unit && tests/run.sh one 20-two-mounts &&
    tests/run.sh one 80-posix && tests/run.sh one 80-posix-other-callers && tests/run.sh one 80-posix-on-a-local-disk'
elif [ "$part" != quickstart ]; then
  inside "$root" /src/dfs/tests/run.sh
fi
