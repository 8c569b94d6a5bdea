#!/bin/bash
# Builds the Debian package for the system that it runs on, which must have GCC 16 and CMake 4.4, and offer what debian/control names.
#
#   packaging/deb.sh [--version VERSION]              the last commit of this checkout, into its out/
#   packaging/deb.sh [--version VERSION] URL [REF]    a branch, tag or commit of a git repository, into ./out/
#
# It needs root only to install what the build lacks. Unless told, VERSION is like 0.4.0+git20260131.1200.abc1234, from the commit.
set -euo pipefail
umask 022

usage() { sed -n '2,7s/^# \?//p' "$0"; }
die() { echo "deb.sh: $*" >&2; exit 1; }

version=
while [[ ${1:-} == -* ]]; do
  case $1 in
    -h | --help) usage; exit 0 ;;
    --version)
      version=${2:-}
      [[ $version =~ ^[0-9][0-9A-Za-z.+]*$ ]] || die "--version takes a digit followed by letters, digits, . and +, such as 0.4.0+site1"
      shift 2
      ;;
    *) usage >&2; exit 2 ;;
  esac
done
[ $# -le 2 ] || { usage >&2; exit 2; }
url=${1:-}
ref=${2:-HEAD}

# shellcheck source=/dev/null
. /etc/os-release
system=${ID/#debian/deb}${VERSION_ID:-} # for the package's version, as in deb12 or ubuntu24.04
command -v dpkg > /dev/null || die "dpkg is missing: docs/installation.md describes an archive for systems without it"
command -v git > /dev/null || die "git is missing: apt-get install git ca-certificates"

if [ -n "$url" ]; then
  out=$PWD/out
else
  repository=$(realpath "$(dirname "$0")/..")
  [ -e "$repository/.git" ] || die "$repository is not a git checkout: name the URL of a repository"
  changes=$(git -C "$repository" --no-optional-locks status --porcelain)
  [ -z "$changes" ] || echo "deb.sh: warning: changes that are not committed are left out" >&2
  out=$repository/out
fi

as_caller=() # what it leaves belongs to who typed sudo
[ "$EUID" -ne 0 ] || [ -z "${SUDO_UID:-}" ] || as_caller=(-o "$SUDO_UID" -g "${SUDO_GID:-$SUDO_UID}")
[ -d "$out" ] || install -d "${as_caller[@]}" "$out"
exec 9< "$out"
flock -n 9 || die "another build is using $out: wait for it to end"
work=$out/deb-build # always the same path, so that ccache helps
trap 'rm -rf "$work"' EXIT
rm -rf "$work"
mkdir -p "$work/dfs"

if [ -n "$url" ]; then
  repository=$work/git
  git clone -q --bare -- "$url" "$repository"
fi
commit=$(git -C "$repository" rev-parse -q --verify "$ref^{commit}") || die "there is no $ref: name a branch, tag or commit"
describe() { TZ=UTC git -C "$repository" log -1 --no-show-signature "$@" "$commit"; }
git -C "$repository" archive "$commit" | tar -x --no-same-permissions -C "$work/dfs"
cd "$work/dfs"
[ -d packaging/debian ] || die "$ref has no packaging/debian: name a newer commit of DFS"

if [ -z "$version" ]; then
  version=$(sed -n 's/^project(dfs VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
  version+=+git$(describe --format=%cd --date=format-local:%Y%m%d.%H%M).${commit:0:7}
fi
cp -r packaging/debian debian
cat > debian/changelog << TEXT
dfs ($version~${system//[^a-z0-9.]/}) ${VERSION_CODENAME:-unstable}; urgency=medium

  * Built from commit $commit.

 -- $(sed -n 's/^Maintainer: //p' debian/control)  $(describe --format=%cD)
TEXT

packaging/install-deps.sh --package
if command -v ccache > /dev/null; then # debhelper gives the build a home of its own, where the cache would be lost
  CCACHE_DIR=$(ccache --get-config cache_dir)
  export CCACHE_DIR
fi
DEB_BUILD_OPTIONS=${DEB_BUILD_OPTIONS-terse} dpkg-buildpackage --build=binary --no-sign
install -m 644 "${as_caller[@]}" -t "$out" ../*.deb
printf '\nTo install it:  sudo apt install %q\n' "$out/$(basename ../dfs_*.deb)"
