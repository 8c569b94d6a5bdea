#!/bin/bash
# Installs what DFS needs to be built and run, with apt-get; with --tests also the programs that are run on
# mounts by tests/cluster; with --long those of tests/cluster/long besides; with --package only what deb.sh needs;
# with --csi also what the CSI driver needs to be built; with --archive also what archive.sh needs.
# Run as root. Does nothing if all of it is there. Without apt-get it only lists the packages, and CMake finds what is missing.
# GCC and CMake must be there already (install-toolchain.sh).
set -euo pipefail
"$(dirname "$0")/check-toolchain.sh"

to_build=(
  binutils lld ninja-build pkg-config make libc6-dev
  capnproto libcapnp-dev libfuse3-dev liblmdb-dev libxxhash-dev libspdlog-dev libmicrohttpd-dev libjemalloc-dev
  libarchive-dev nettle-dev zlib1g-dev libexpat1-dev libgnutls28-dev libmount-dev libunistring-dev scdoc
  libcli11-dev nlohmann-json3-dev libtomlplusplus-dev libraft-dev libisal-dev
)
packages=(
  "${to_build[@]}"
  # to run
  fuse3 media-types
  # for the tests that come with a build
  libgtest-dev git rsync sqlite3 jq tar attr acl strace libcap2-bin python3 procps e2fsprogs mount util-linux iproute2 curl
)
for_csi=(libgrpc++-dev libprotobuf-dev protobuf-compiler)
case ${1:-} in
  "") ;;
  --csi) packages+=("${for_csi[@]}") ;;
  --archive) packages+=(patchelf) ;;
  --package) packages=("${to_build[@]}" build-essential debhelper) ;;
  --tests | --long)
    packages+=(ed fio vim postgresql nfs-ganesha nfs-ganesha-vfs libnfs-utils strace btrfs-progs xfsprogs zstd flake8 mypy shellcheck)
    packages+=(ccache clang-22 libclang-rt-22-dev)        # for the presets other than release and asan-gcc
    packages+=(clang-tidy-22 libclang-22-dev llvm-22-dev) # for tests/lint.sh and its plugin
    packages+=(clang)                                     # compiles on mounts
    packages+=(litmus davfs2 rclone haproxy nginx-light openssl bash-completion zsh fish patchelf restic openssh-server openssh-client)
    if [ "$1" = --long ] || ! command -v busybox > /dev/null; then packages+=(busybox-static); fi # it replaces the package busybox
    packages+=(python3-kubernetes python3-yaml "${for_csi[@]}" python3-grpcio python3-protobuf)
    command -v kubectl > /dev/null || packages+=(kubectl)
    [ "$1" = --tests ] || packages+=(mmdebstrap podman podman-compose runc netavark aardvark-dns iptables nftables)
    command -v promtool > /dev/null || packages+=(promtool)
    packages+=(chromium chromium-driver python3-selenium unzip libnss-sss)
    packages+=(inotify-tools entr python3-watchdog nodejs)
    packages+=(awscli python3-boto3 s3cmd)
    [ "$1" = --tests ] || packages+=(qemu-system-x86 kmod systemd samba samba-vfs-modules smbclient faketime)
    ;;
  *)
    echo "usage: install-deps.sh [--tests|--long|--package|--csi|--archive]" >&2
    exit 2
    ;;
esac

if ! command -v apt-get > /dev/null; then
  echo "install-deps.sh: there is no apt-get, so nothing is installed. DFS needs the equivalents of: ${packages[*]}" >&2
  exit 0
fi

missing=()
for p in "${packages[@]}"; do
  # It may have been built from source, which will do unless its licence is to be packed.
  if [[ $p = libraft-dev && ${1:-} != --@(package|archive) ]] && pkg-config --exact-version=0.22.1 raft 2> /dev/null; then continue; fi
  state=$(dpkg-query -W -f '${db:Status-Status}' "$p" 2>/dev/null || true)
  [[ $state = installed && ($p != libraft-dev || $(dpkg-query -W -f '${Version}' "$p") = 0.22.*) ]] || missing+=("$p")
done
[ ${#missing[@]} -eq 0 ] && exit 0

if [ "$(id -u)" -ne 0 ]; then
  echo "install-deps.sh: these packages are missing and only root can install them: ${missing[*]}" >&2
  exit 1
fi

export DEBIAN_FRONTEND=noninteractive
apt=(apt-get -o DPkg::Lock::Timeout=600 -o Acquire::Retries=3)
offered() { apt-cache madison "$1" | awk -v prefix="${2:-}" '/Packages$/ && $3 ~ "^" prefix && !n++ { print $3 }' | grep .; } # PACKAGE [VERSION]

add_backports() { # Debian 12's own libraft loses entries; the good one is in its backports, from the mirror this machine uses already.
  local mirror
  mirror=$(apt-get indextargets --format '$(REPO_URI) $(CODENAME) $(ORIGIN)' 'Created-By: Packages' |
           awk '$2 == "bookworm" && $3 == "Debian" && !n++ { print $1 }')
  [ -n "$mirror" ] || return 0
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror bookworm-backports main" \
    > /etc/apt/sources.list.d/dfs-backports.list
  "${apt[@]}" update -q
}

"${apt[@]}" update -q
for i in "${!missing[@]}"; do
  case ${missing[i]} in
    kubectl) offered kubectl > /dev/null || missing[i]=kubernetes-client ;;
    promtool) offered promtool > /dev/null || missing[i]=prometheus ;;
    libraft-dev)
      offered libraft-dev 0.22.1 > /dev/null || add_backports
      raft=$(offered libraft-dev 0.22.1) || {
        echo "install-deps.sh: apt offers no libraft-dev 0.22.1 (Debian 12 has it in bookworm-backports)." \
          "Build libraft from source, or use the archive that docs/installation.md describes" >&2
        exit 1
      }
      missing[i]=libraft-dev=$raft # with its shared library, which apt would not take from backports unasked
      missing+=("$(apt-cache depends "libraft-dev=$raft" | grep -o 'libraft[0-9]\w*' | sed -n 1p)=$raft")
      ;;
  esac
done

case " ${missing[*]} " in
  *" postgresql "*) # the tests make servers of their own: none is to start with the machine
    mkdir -p /etc/postgresql-common/createcluster.d
    echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.d/dfs.conf
    ;;
esac
case " ${missing[*]} " in
  *" nfs-ganesha "*) # likewise; systemctl unmask lets them
    mkdir -p /etc/systemd/system
    for unit in nfs-ganesha.service nfs-ganesha-lock.service nfs-ganesha-config.service rpcbind.service rpcbind.socket; do
      [ -e "/lib/systemd/system/$unit" ] || [ -e "/etc/systemd/system/$unit" ] || ln -sfn /dev/null "/etc/systemd/system/$unit"
    done
    ;;
esac
for p in haproxy nginx prometheus; do # likewise
  [[ " ${missing[*]} " == *" $p"?(-light)" "* ]] || continue
  mkdir -p /etc/systemd/system
  [ -e "/etc/systemd/system/$p.service" ] || ln -sfn /dev/null "/etc/systemd/system/$p.service"
done
if [[ " ${missing[*]} " == *" samba "* ]]; then # likewise
  mkdir -p /etc/systemd/system
  for unit in smbd nmbd samba-ad-dc; do [ -e "/etc/systemd/system/$unit.service" ] || ln -sfn /dev/null "/etc/systemd/system/$unit.service"; done
fi
if [[ " ${missing[*]} " == *" openssh-server "* ]]; then # likewise, by the package's own switch
  mkdir -p /etc/ssh
  echo "The tests of DFS have installed sshd. Remove this file to run it as a service." > /etc/ssh/sshd_not_to_be_run
fi
"${apt[@]}" install -y -q --no-install-recommends "${missing[@]}"
