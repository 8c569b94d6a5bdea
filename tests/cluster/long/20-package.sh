#!/bin/bash
# The Debian package of the last commit, in chroots of Debian 12 and 13 (or of $DFS_SUITES): it is built and lintian finds nothing;
# three machines run from it, and `dfs join` makes them a group; upgrades from a lower version and from a quickstart install, a purge and a new install restart
# nothing and lose nothing. The first run compiles DFS four times; later ones find that in the chroots (../../chroot.sh).
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
source=$(realpath "$here/../..")
# shellcheck source=tests/chroot.sh
. "$source/tests/chroot.sh"
lower=0.1.9
get='apt-get -y -q --no-install-recommends'

logged() { "$@" > "$ROOT/out" 2>&1 || fail "$*: $(tail -n 40 "$ROOT/out")"; }
on() { # NUMBER COMMAND: as typed on that machine
  nsenter -t "$(cat "$hosts/$1/pid")" -n -m -u -p -r -w "${CLEAN_ENV[@]}" bash -eo pipefail -c "$2"
}
must() { logged on "$@"; }
says() { must "$1" "$2" && { grep -q -- "$3" "$ROOT/out" || fail "host$1: $2: no '$3' in: $(cat "$ROOT/out")"; }; }
extra_cleanup() {
  tail -n 5 "$ROOT"/hosts.*/?/upper/var/log/dfs-*.out 2> /dev/null
  switch_off
}
switch_off() { # who is 1 there takes all others along
  local file
  for file in "$ROOT"/hosts.*/?/pid; do
    [ ! -s "$file" ] || { kill -9 "$(cat "$file")" && rm "$file"; }
  done
  wait
  rm -rf "$ROOT"/hosts.*
}

machine() { # NUMBER CHROOT: hostN at 10.77.0.N, with namespaces of its own; what it changes does not reach the chroot
  local d=$hosts/$1 other
  mkdir -p "$d"/{upper/etc,work,root}
  {
    printf '127.0.0.1\tlocalhost\n127.0.1.1\thost%s.example.org\thost%s\n' "$1" "$1"
    for other in 1 2 3; do [ "$other" = "$1" ] || printf '10.77.0.%s\thost%s\n' "$other" "$other"; done
  } > "$d/upper/etc/hosts"
  cp "$ROOT"/{new,lower}.deb "$here/lib/completion.py" "$d/upper/"
  install -D "$2/bin/systemctl" "$d/upper/usr/lib/systemctl"
  install -D "$here/long/systemctl" "$d/upper/usr/bin/systemctl"
  unshare --net --mount --uts --pid --fork --kill-child sh -ec "
    mount -t overlay -o 'lowerdir=$2,upperdir=$d/upper,workdir=$d/work' overlay '$d/root'
    $ENTER" sh "$d/root" bash -c 'touch /up; while sleep 1000; do :; done' 2> "$d/log" &
  until_true 30 test -e "$d/upper/up" || fail "host$1 does not come up: $(cat "$d/log")"
  pgrep -P $! > "$d/pid"
  must "$1" "hostname host$1; ip link set lo up; mkdir -p /run/systemd/system"
  if [ "$1" = 1 ]; then
    must 1 "ip link add eth0 type bridge"
  else
    nsenter -t "$(cat "$hosts/1/pid")" -n ip link add "to$1" up master eth0 type veth peer name eth0 netns "$(cat "$d/pid")"
  fi
  must "$1" "ip address add 10.77.0.$1/24 dev eth0; ip link set eth0 up"
}
guide() { # PATTERN: the first command of the manual setup that it matches
  awk -v pattern="$1" '/^```/ { code = !code } code && $0 ~ pattern { print; found = 1; exit }
    END { if (!found) print "false the guide no longer has: " pattern }' "$source/docs/manual-setup.md"
}
daemons() { on "$1" "pgrep -a ^dfs- || true"; }
install_deb() { # NUMBER FILE: and no daemon is started, stopped or enabled
  local before
  before=$(daemons "$1" && on "$1" "find /etc/systemd -name 'dfs*' | sort")
  must "$1" "$get install /$2"
  [ "$(daemons "$1" && on "$1" "find /etc/systemd -name 'dfs*' | sort")" = "$before" ] || fail "host$1 had $before, and has $(daemons "$1")"
}
stored() { # NUMBER: all about its data and settings
  on "$1" "find /etc/dfs /srv /var/lib -path '*/dfs/*' -printf '%p %u %g %m %s %T@ %C@\n' | sort"
}
is_well() { [ "$(on "$1" "dfs health /mnt/dfs" 2> /dev/null)" = ok ]; }
well() { until_true 90 is_well "$1" || fail "$(on "$1" "dfs status /mnt/dfs")"; }
write_files() { must "$1" "cp -a /usr/share/common-licenses /bin/bash /mnt/dfs/; dfs sync /mnt/dfs"; }
files_are_there() {
  well "$1"
  says "$1" "diff -r /usr/share/common-licenses /mnt/dfs/common-licenses; cmp /bin/bash /mnt/dfs/bash; dfs fsck /mnt/dfs" " 0 errors"
}
none_is_older() {
  must "$1" "dfs status /mnt/dfs"
  ! grep "older than" "$ROOT/out" || fail "an old program was started again"
}
equip() { # CHROOT: the machines have no way to a mirror
  logged inside "$1" "apt-get update; $get satisfy 'systemd, iproute2, procps, $(dpkg-deb -f "$ROOT/new.deb" Depends)'"
}

build() {
  local builder=$CHROOTS/$suite-builder
  say "$suite: building from a checkout, and a lower version from a URL"
  bootstrap "$suite" > /dev/null
  copy_chroot "$CHROOTS/$suite-base" "$builder"
  [ -e "$builder/opt/dfs-toolchain" ] || "$source/packaging/install-toolchain.sh" "$builder"
  clone_into "$builder" "$source"
  logged inside "$builder" "apt-get update; $get install git ccache; /src/dfs/packaging/deb.sh"
  [ "$(git -C "$builder/src/dfs" status --porcelain --ignored)" = '!! out/' ] || fail "the checkout is not clean"
  cp "$builder"/src/dfs/out/dfs_*.deb "$ROOT/new.deb"
  logged inside "$builder" "$get install lintian; lintian --fail-on error,warning /src/dfs/out/dfs_*.deb"
  logged inside "$builder" "cd /src/dfs; packaging/deb.sh --version $lower file:///src/dfs"
  cp "$builder/src/dfs/out/dfs_$lower"~*.deb "$ROOT/lower.deb"
  [[ $(dpkg-deb -f "$ROOT/new.deb" Depends) != *raft* ]] || fail "libraft is not linked statically"
  ends_with 1 "there is no nothing" inside "$builder" "cd /tmp; /src/dfs/packaging/deb.sh file:///src/dfs nothing"
  ends_with 1 "takes a digit" inside "$builder" "/src/dfs/packaging/deb.sh --version v1"
}

start_and_mount() {
  local n
  must 1 "$(guide 'enable --now dfs-nameserver')"
  for n in 1 2 3; do must $n "$(guide 'enable --now dfs-storaged')"; done
  for n in 1 2 3; do
    must $n "$(guide 'mkdir -p /mnt/dfs$')"
    must $n "$(guide 'mount -t dfs host1:7400:/ ' | grep -o 'mount -t.*')"
  done
}

three_machines() {
  local plain=$CHROOTS/$suite-machine n before
  say "$suite: three machines"
  copy_chroot "$CHROOTS/$suite-base" "$plain"
  equip "$plain"
  logged inside "$plain" "$get install python3 bash-completion zsh fish"
  hosts=$(mktemp -d "$ROOT/hosts.XXXXXX")
  for n in 1 2 3; do
    machine $n "$plain"
    install_deb $n lower.deb
    must $n "$(guide 'config init store')"
  done
  must 1 "$(guide 'config init name')"
  must 1 "$(guide --create-only)"
  start_and_mount
  write_files 1
  files_are_there 3
  must 1 "pgrep -xu dfs dfs-nameserver; pgrep -xu dfs dfs-storaged"

  say "$suite: an upgrade"
  for n in 1 2 3; do install_deb $n new.deb; done
  says 2 "dfs status /mnt/dfs" "older than.*store host1.*store host2.*store host3.*the name server ($lower)"
  files_are_there 2
  must 1 "systemctl restart dfs-nameserver"
  for n in 1 2 3; do
    must $n "systemctl restart dfs-storaged"
    well $n
  done
  none_is_older 2
  must 1 "python3 /completion.py /usr"

  say "$suite: a purge, and a new install"
  for n in 1 2 3; do must $n "dfs umount /mnt/dfs"; done
  must 1 "systemctl stop dfs-storaged dfs-nameserver"
  before=$(stored 1)
  for n in 1 2 3; do
    must $n "$get purge dfs"
    [ -z "$(daemons $n)" ] || fail "still running: $(daemons $n)"
    ! on $n "find /usr /etc/systemd -name 'dfs*' -o -name '*[._]dfs'" | grep . || fail "the purge has left these"
    install_deb $n new.deb
  done
  diff <(echo "$before") <(stored 1) || fail "data or settings were touched"
  start_and_mount
  files_are_there 2

  say "$suite: three name servers"
  says 2 "dfs join host1" "name server host2: joined"
  says 3 "dfs join host1" "tolerates the loss of 1"
  must 3 "pgrep -xu dfs dfs-nameserver; systemctl is-enabled dfs-nameserver"
  must 1 "systemctl stop dfs-nameserver"
  must 3 "cmp /bin/bash /mnt/dfs/bash; touch /mnt/dfs/new"
  switch_off
}

make_quickstart() { # CHROOT
  [ ! -e "$1/.installed" ] || return 0
  copy_chroot "$CHROOTS/$suite-builder" "$1"
  rm "$1"/usr/local/bin/{gcc,g++}-16 # The last release cannot use conda-forge's GCC.
  clone_into "$1" "$source"
  # Without the optimiser it is built sooner.
  logged inside "$1" "cd /src/dfs; git checkout -q 9cc607d; CCC_OVERRIDE_OPTIONS='# O0' packaging/quickstart.sh /mnt/dfs; dfs umount /mnt/dfs"
  touch "$1/.installed"
}

after_quickstart() {
  local old=$CHROOTS/$suite-quickstart n
  say "$suite: after a quickstart install; host1 runs its units, host2 its embedded cluster"
  make_quickstart "$old"
  equip "$old"
  clone_into "$old" "$source"
  hosts=$(mktemp -d "$ROOT/hosts.XXXXXX")
  for n in 1 2; do machine $n "$old"; done
  must 1 "
    mkdir -p /etc/dfs
    echo 'data = \"/srv/name\"' > /etc/dfs/name.toml
    printf '%s\n' 'data = \"/srv/store\"' 'nameserver = \"127.0.0.1:7400\"' > /etc/dfs/store.toml
    sed -i '/^ExecStart/s/$/ --name edited/' /etc/systemd/system/dfs-storaged.service
    DFS_CREATE=true systemctl enable --now dfs-nameserver
    systemctl enable --now dfs-storaged
    mount -t dfs 127.0.0.1:7400:/ /mnt/dfs"
  must 2 "dfs-mount /mnt/dfs"
  for n in 1 2; do write_files $n; done

  install_deb 1 new.deb
  says 1 "$get purge dfs; readlink /usr/sbin/mount.dfs" '^/usr/local/bin/dfs-mount'
  for n in 1 2; do
    install_deb $n new.deb
    grep -q /usr/share/dfs/remove-quickstart "$ROOT/out" || fail "no word of /usr/local: $(cat "$ROOT/out")"
    must $n "/usr/share/dfs/remove-quickstart; /usr/share/dfs/remove-quickstart"
    ! on $n "find /usr/local -name '*dfs*'; find /etc/systemd -name 'dfs*' -xtype l" | grep . || fail "these are left"
    says $n "dfs status /mnt/dfs" "older than.*the name server (0.12.0"
  done
  must 1 "
    test ! -e /etc/systemd/system/dfs-nameserver.service
    systemctl is-enabled dfs-nameserver
    systemctl is-enabled dfs-storaged
    systemctl restart dfs-nameserver dfs-storaged"
  must 2 "dfs umount /mnt/dfs"
  says 2 "/src/dfs/packaging/quickstart.sh /mnt/dfs" "using the installed package"
  for n in 1 2; do
    files_are_there $n
    none_is_older $n
  done
  must 1 "pgrep -u root -f '^/usr/bin/dfs-nameserver --user dfs'; pgrep -f '^/usr/bin/dfs-storaged .*--name edited'"
  switch_off
}

for suite in ${DFS_SUITES:-bookworm trixie}; do
  build
  three_machines
  after_quickstart
done
