#!/bin/bash
# Makes the container image of DFS from Debian's packages and gives it to podman or Docker. It needs no registry. Run it on Debian.
#
#   packaging/image.sh [--deb FILE | --build DIR] [--csi FILE] [--tag NAME] [--engine podman|docker]
#
#   --deb FILE    a package for this machine's release (default: packaging/deb.sh builds one)
#   --build DIR   the programs of a build directory instead
#   --csi FILE    add this build of dfs-csi, the CSI driver, which the package lacks
#   --tag NAME    default: localhost/dfs:latest
#   --engine      default: podman if it is installed, else docker
set -euo pipefail
umask 022
here=$(cd "$(dirname "$0")" && pwd)

die() { echo "image.sh: $*" >&2; exit 1; }
usage() { sed -n '2,10s/^# \?//p' "$0"; }

deb='' build='' csi='' tag=localhost/dfs:latest engine=podman
command -v podman > /dev/null || engine=docker
while [ $# -gt 0 ]; do
  case $1:${2:-} in
    --deb:?*) deb=$2 ;;
    --build:?*) build=$2 ;;
    --csi:?*) csi=$2 ;;
    --tag:?*) tag=$2 ;;
    --engine:podman | --engine:docker) engine=$2 ;;
    -h:* | --help:*) usage; exit 0 ;;
    *) usage >&2; exit 2 ;;
  esac
  shift 2
done
[ -z "$deb" ] || [ -z "$build" ] || die "give --deb or --build, not both"
[ "$(id -u)" -eq 0 ] || die "run it as root"
command -v mmdebstrap > /dev/null || die "mmdebstrap is missing: apt-get install mmdebstrap"
"$engine" info > /dev/null || die "$engine does not answer: install podman or start Docker, and choose one with --engine"

release=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
files=$work/files # copied over the packages
needs='patchelf, media-types'
declare -A libraries=()

take_package() {
  if [ -z "$deb" ]; then
    "$here/deb.sh" | tee "$work/log"
    deb=$here/../out/$(tail -n 1 "$work/log" | sed 's,.*/,,; s,\\,,g') # its last words name the file
  fi
  [ "$(dpkg-deb --field "$deb" Package)" = dfs ] || die "$deb is not a package of DFS: packaging/deb.sh makes one"
  version=$(dpkg-deb --field "$deb" Version)
  needs+=", $(dpkg-deb --field "$deb" Depends | sed 's/systemd | //g')" # its small stand-ins will do
  cp "$deb" "$files/dfs.deb"
}

take_program() { # FILE, and the packages of its libraries
  local library
  [ -x "$1" ] || die "$1 is missing: build it first"
  install -s "$1" "$files/usr/bin/"
  for library in $(objdump -p "$1" | awk '$1 == "NEEDED" { print $2 }'); do libraries["*-linux-gnu/$library"]=; done
}

take_build() {
  local program
  for program in nameserver/dfs-nameserver storaged/dfs-storaged fuse-client/dfs-mount tools/dfs tools/dfs-http; do
    take_program "$build/$program"
  done
  ln -s dfs-http "$files/usr/bin/dfs-s3"
  version=$("$build/tools/dfs" --version | awk '{ print $2; exit }')
  needs+=', fuse3'
}

install -D -t "$files/usr/bin" "$here"/containers/{dfs-container,dfs-node-mount}
install -m 644 -t "$files/usr/bin" "$here/containers/dfs-node-lib.sh"
if [ -n "$build" ]; then take_build; else take_package; fi
if [ -n "$csi" ]; then
  take_program "$csi"
  install -t "$files/usr/bin" "$here"/containers/dfs-csi-{node,holder}
fi
for library in "${!libraries[@]}"; do needs+=", $(dpkg-query --search "$library" | sed -n '1s/:.*//p')"; done

apt-get indextargets --format 'deb $(REPO_URI) $(CODENAME) main' 'Created-By: Packages' 'Component: main' |
  awk -v suites="^$release(-updates|-security|-backports)?\$" '$3 ~ suites' | sort -u > "$work/all.list"
apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' | grep -Ff - "$work/all.list" > "$work/sources.list" ||
  die "apt knows no mirror of Debian $release: run apt-get update, on Debian 12 or 13"

options=(--mode=unshare --variant=essential)
[ "$release" != bookworm ] || options+=(--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr) # or all of Perl comes to do that
IMAGE_FILES=$files IMAGE_NEEDS=$needs FILL=$here/containers/fill-image.sh mmdebstrap "${options[@]}" \
  --aptopt="$(apt-config dump Acquire::http Acquire::https) Acquire::Retries 3;" \
  --customize-hook='"$FILL" "$1"' "$release" "$work/root.tar" "$work/sources.list" > "$work/log" 2>&1 || {
  tail -n 30 "$work/log" >&2
  die "the packages could not be installed; one given with --deb must be built for Debian $release"
}

label='LABEL org.opencontainers.image'
"$engine" import \
  --change 'ENV PATH=/usr/sbin:/usr/bin' --change 'ENV LANG=C.UTF-8' --change 'CMD ["dfs-container", "help"]' \
  --change "$label.title=DFS" \
  --change "$label.description=\"A distributed file system, on Debian $release. /usr/share/dfs/packages lists what is in the image.\"" \
  --change "$label.version=$version" \
  --change "$label.created=$(date -u +%FT%TZ)" \
  "$work/root.tar" "$tag" > "$work/log" 2>&1 || die "$engine did not take the image: $(cat "$work/log")"
echo "$engine has $tag: DFS $version on Debian $release, $(($(stat -c %s "$work/root.tar") / 1000000)) MB"
