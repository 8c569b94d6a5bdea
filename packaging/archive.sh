#!/bin/bash
# Builds an archive of DFS with all its libraries, for machines of other distributions, and prints its path.
#
#   packaging/archive.sh [--build DIR] [--out DIR]
#
#   --build DIR   pack this finished build (default: install what is missing, and build this checkout in build/release)
#   --out DIR     default: out/ in this checkout
set -euo pipefail
shopt -s inherit_errexit
umask 022
export LC_ALL=C
here=$(cd "$(dirname "$0")" && pwd)

die() { echo "archive.sh: $*" >&2; exit 1; }
usage() { sed -n '2,7s/^# \?//p' "$0"; }

build='' out=${here%/*}/out
while [ $# -gt 0 ]; do
  case $1:${2:-} in
    --build:?*) build=$2 ;;
    --out:?*) out=$2 ;;
    -h:* | --help:*) usage; exit 0 ;;
    *) usage >&2; exit 2 ;;
  esac
  shift 2
done

give_to_caller() { [ "$EUID" -ne 0 ] || [ -z "${SUDO_UID:-}" ] || chown -R "$SUDO_UID:${SUDO_GID:-$SUDO_UID}" "$1"; } # of sudo

build_checkout() {
  build=$here/../build/release
  "$here/install-deps.sh" --archive
  cmake -S "$here/.." --preset release > /dev/null
  cmake --build "$build" --target dfs_programs man
  give_to_caller "$here/../build"
}

package_of() { # FILE, which dpkg may know with or without /usr
  local path found
  path=$(realpath "$1")
  found=$(dpkg-query --search "$path" 2> /dev/null || dpkg-query --search "${path#/usr}" 2> /dev/null) ||
    die "$1 belongs to no package, so its licence is unknown"
  sed -n '$s/: .*//p' <<< "$found"
}

take_programs() { # Units and completions name /usr/local/bin, where setup.sh puts links.
  DESTDIR=$work/stage cmake --install "$build" --prefix /usr/local --strip > /dev/null
  mv "$work/stage/usr/local/bin" "$top/bin"
  mv "$work/stage/usr/local" "$top/local"
  install -D -t "$top/libexec" "$patchelf"
  packages+=("$(package_of "$patchelf")")
}

take_libraries() {
  local libraries library package directory
  # The archive gets the system's libraries, even if the loader prefers those that came with the compiler.
  libraries=$(LD_LIBRARY_PATH=$(dirname "$(realpath "$loader")") ldd "$top"/{bin,libexec}/*)
  ! grep 'not found' <<< "$libraries" >&2 || die "libraries are missing"
  libraries=$(sed -n 's,^\t[^/]*\(/.*\) (0x.*,\1,p' <<< "$libraries")
  # A machine's NSS modules may load these, and the parts of glibc must all have one version.
  libraries+=$'\n'$(dpkg-query --listfiles "$glibc" | grep -E '/lib(anl|dl|nsl|nss_[a-z]+|pthread|resolv|rt|util)\.so\.[0-9]$')
  while read -r library; do
    package=$(package_of "$library") directory=$top/lib
    [ "$package" != "$glibc" ] || directory+=/glibc
    install -D -t "$directory" "$library"
    packages+=("$package")
  done < <(sort -u <<< "$libraries")
}

take_licences() {
  local package
  for package in "${packages[@]%:*}"; do install -D -m 644 "/usr/share/doc/$package/copyright" "$top/licences/$package"; done
  cp -r /usr/share/common-licenses "$top/licences/"
  {
    sed '/^The programs contain/,$d' "$here/debian/copyright"
    echo "This archive has code of these packages of $(. /etc/os-release && echo "$PRETTY_NAME"). Their notices are in this directory."
    echo
    dpkg-query --show --showformat '${Package;-24} apt-get source ${source:Package}=${source:Version}\n' "${packages[@]}"
    printf '\n%s\n' "The programs also contain libstdc++ and libgcc of GCC 16 (https://gcc.gnu.org), under the licence of the package libstdc++6."
  } > "$top/licences/README"
}

command -v dpkg-query > /dev/null || die "dpkg is missing: the libraries' licences come from its database"
[ -n "$build" ] || build_checkout >&2
[ -x "$build/tools/dfs" ] || die "$build/tools/dfs is missing: build it first"
patchelf=$(command -v patchelf) || die "patchelf is missing: apt-get install patchelf"
loader=$(patchelf --print-interpreter "$build/tools/dfs")
glibc=$(package_of "$loader")
read -ra packages < <(sed -n 's/^BUILT_IN = //p' "$here/debian/rules")

name=dfs-$("$build/tools/dfs" --version | cut -d ' ' -f 2)-$(uname -m)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
top=$work/$name
mkdir "$top"
take_programs
take_libraries
take_licences
sed "s,@loader@,$loader,; s,@glibc@,$(getconf GNU_LIBC_VERSION)," "$here/archive-setup.sh" > "$top/setup.sh"
chmod +x "$top/setup.sh"

tar -czf "$top.tar.gz" -C "$work" --sort=name --owner=0 --group=0 --numeric-owner "$name"
give_to_caller "$top.tar.gz"
[ -d "$out" ] || { mkdir -p "$out" && give_to_caller "$out"; }
mv "$top.tar.gz" "$out/"
echo "$out/$name.tar.gz"
