#!/bin/bash
# Installs conda-forge's GCC 16 and CMake 4.4 with micromamba, for systems that lack them. The system's own compiler stays the default.
#
#   sudo packaging/install-toolchain.sh [ROOT]    ROOT is a chroot to install into
set -euo pipefail
umask 022
root=${1:-}
prefix=/opt/dfs-toolchain

micromamba create --yes --quiet --prefix "$root$prefix" --relocate-prefix $prefix --override-channels --channel conda-forge gxx=16 cmake=4.4
# sudo searches this directory before /usr/bin.
ln -sf $prefix/bin/{cmake,ctest} "$root/usr/local/bin/"
ln -sf $prefix/bin/gcc "$root/usr/local/bin/gcc-16"
ln -sf $prefix/bin/g++ "$root/usr/local/bin/g++-16"
