#!/bin/sh
# Sets up an unpacked archive of DFS. Run it again after moving the directory.
#
#   setup.sh               makes the programs in bin/ run from here, and changes nothing outside this directory
#   setup.sh --install     also links them into /usr/local/bin, and adds mount helpers, units, man pages and the user dfs
#   setup.sh --uninstall   removes the files that --install has added; data, configuration and the user stay
set -eu
umask 022
system_loader='@loader@' our_glibc='@glibc@' # filled in by archive.sh
self=$(readlink -f "$0")
top=${self%/*}
our_loader=$top/lib/glibc/${system_loader##*/}
cd "$top"

die() { echo "setup.sh: $*" >&2; exit 1; }
usage() { sed -n '2,6s/^# \?//p' "$self"; }
at_least() { [ "$(printf '%s\n' "$1" "$2" | sort -V | head -n 1)" = "$2" ]; } # VERSION MINIMUM
patchelf() { "$our_loader" --library-path "$top/lib:$top/lib/glibc" libexec/patchelf "$@"; }
reload_systemd() { [ ! -d /run/systemd/system ] || systemctl daemon-reload; }
local_files() { (cd local && find . ! -type d); }

# The kernel finds a program's loader by an absolute path. A wrapper that ran the loader would break /proc/self/exe, by which the
# programs start themselves and each other, and LD_LIBRARY_PATH would reach the machine's own programs, such as fusermount3.
relocate() {
  at_least "$(uname -r)" 5.11 || echo "setup.sh: warning: DFS needs the system calls of Linux 5.11, and this is $(uname -r)" >&2
  case $top in *[:\;\$]*) die "the loader cannot search a path with : ; or \$ in it: move $top" ;; esac
  [ -w bin ] || die "$top/bin is not writable"
  loader=$our_loader libraries=$top/lib:$top/lib/glibc
  # The machine's glibc, if it is new enough: its NSS modules may need it, and it gets security updates.
  if at_least "$(getconf GNU_LIBC_VERSION 2> /dev/null)" "$our_glibc"; then loader=$system_loader libraries=$top/lib; fi
  trap 'rm -f bin/.new' EXIT
  for program in bin/*; do
    [ ! -L "$program" ] || continue
    cp "$program" bin/.new # it may be running
    patchelf --set-interpreter "$loader" bin/.new
    patchelf --force-rpath --set-rpath "$libraries" bin/.new # unlike a RUNPATH, this also holds for the libraries' dependencies
    bin/.new --version > /dev/null || die "$program does not run on this machine"
    sync bin/.new
    mv bin/.new "$program"
  done
}

check_system() {
  [ "$(id -u)" -eq 0 ] || die "run it as root"
  [ ! -e /usr/bin/dfs-mount ] || die "a package of DFS is installed: remove it first"
}

check_directory() { # Root will run these programs, and so will the user dfs.
  unsafe=$(find "$top" ! -type l \( ! -user 0 -o -perm /022 \) | head -n 1)
  directory=$top
  while [ -z "$unsafe" ] && [ -n "$directory" ]; do
    unsafe=$(find "$directory" -maxdepth 0 \( ! -user 0 -o -perm /022 -o ! -perm -001 \))
    directory=${directory%/*}
  done
  [ -z "$unsafe" ] || die "$unsafe must be accessible to all and writable by root alone: unpack the archive as root, in /opt"
}

install_files() {
  mkdir -p /usr/local/bin
  ln -sf "$top"/bin/* /usr/local/bin/
  local_files | while read -r file; do # copies: systemd may read them before this directory is mounted
    mkdir -p "/usr/local/${file%/*}"
    cp -Pf "local/$file" "/usr/local/$file"
  done
  for unit in /etc/systemd/system/dfs*.service; do # as a build from source installs them
    [ ! -f "$unit" ] || echo "setup.sh: warning: $unit overrides the archive's unit; remove it unless you want that" >&2
  done
  cp -Pf local/sbin/* /sbin/ # where mount(8) looks
  if command -v systemd-sysusers > /dev/null; then systemd-sysusers dfs.conf; fi
  if command -v systemd-tmpfiles > /dev/null; then systemd-tmpfiles --create dfs.conf; fi
}

remove_files() {
  [ "$(readlink /usr/local/bin/dfs)" = "$top/bin/dfs" ] || die "/usr/local/bin/dfs was not installed from $top"
  for helper in local/sbin/*; do rm -f "${helper#local}"; done
  local_files | while read -r file; do rm -f "/usr/local/$file"; done
  for program in bin/*; do rm -f "/usr/local/$program"; done
}

case $* in
  '')
    relocate
    echo "$(bin/dfs --version) is ready in $top/bin"
    ;;
  --install)
    check_system
    check_directory
    relocate
    install_files
    reload_systemd
    echo "$(bin/dfs --version) is installed: /usr/local/bin links to $top/bin"
    ;;
  --uninstall)
    check_system
    remove_files
    reload_systemd
    ;;
  -h | --help) usage ;;
  *) usage >&2; exit 2 ;;
esac
