# shellcheck shell=bash
# For tests that boot a machine with systemd (machine.sh), in place of lib.sh. It is host1, has the build installed in /usr/local, and is
# described by the directory $d.
. "$(dirname "$0")/../lib.sh"
d=$ROOT/machine
mkdir -p "$d"/etc/dfs "$d/installed"
DESTDIR=$d/installed cmake --install "$DFS_BUILD" --prefix /usr/local > "$ROOT/install.log" || fail "$(tail "$ROOT/install.log")"
mv "$d/installed/usr" "$d/usr"
cp -a "$d/installed/etc" "$d/"
truncate -s 3G "$d/disk"
mkfs.ext4 -q "$d/disk"
printf '127.0.0.1\tlocalhost\n127.0.1.1\thost1\n' > "$d/etc/hosts"
echo host1 > "$d/etc/hostname"

cat > "$d/etc/common" <<'T'
export PATH=/usr/local/bin:/usr/local/sbin:/usr/bin:/usr/sbin DFS_NAMESERVER=host1:7400
check() { # CLAIM COMMAND...
  local claim=$1 start=$SECONDS
  shift
  if "$@"; then echo "passed: $claim ($((SECONDS - start)) s)"; else echo "FAILED: $claim ($((SECONDS - start)) s)"; fi
}
runs_as() { # USER UNIT...
  local unit
  for unit in "${@:2}"; do [ "$(ps -o user= -p "$(systemctl show --value -p MainPID "$unit")")" = "$1" ] || return 1; done
}
healthy() { for _ in $(seq 90); do [ "$(timeout 10 dfs health 2>&1)" = ok ] && return; sleep 1; done; timeout 10 dfs status; return 1; }
T
boot() { # CLAIM...: of /etc/boot-test
  local claim
  "${here:?}/long/machine.sh" "$d" 900 > "$ROOT/boot.log" 2>&1 || { tail -n 60 "$ROOT/boot.log"; fail "the machine did not go off by itself"; }
  grep -aE '^(passed:|FAILED:|dfs-.*service)' "$ROOT/boot.log" || true
  for claim; do grep -aqF "passed: $claim" "$ROOT/boot.log" || { tail -n 60 "$ROOT/boot.log"; fail "$claim"; }; done
}
give_address() { # 192.0.2.1, before the network counts as online
  mkdir -p "$d/etc/systemd/system/multi-user.target.wants"
  printf '%s\n' '[Unit]' Before=network-online.target '[Service]' Type=oneshot 'ExecStart=ip address add 192.0.2.1/32 dev lo' \
    > "$d/etc/systemd/system/address.service"
  ln -s ../address.service "$d/etc/systemd/system/multi-user.target.wants/"
}
keep_etc() { # what the last boot has packed into /data/etc.tar is in /etc from now on
  e2fsck -fy "$d/disk" > /dev/null 2>&1 || true # the disk was not unmounted
  debugfs -R 'cat etc.tar' "$d/disk" 2> /dev/null | tar -x --numeric-owner -C "$d/etc" --exclude boot-test.service
}
