#!/bin/bash
# Capabilities count over the ids that their user namespace maps, and root has none that it has dropped: in history, and through
# descriptors that were opened before a file was taken away.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --stores 1 --mounts 2 --replicas 1
admit_users
user 1002 unshare --user --map-root-user true || skip "users cannot create namespaces here"
container() { # COMMAND...: as the root of uid 1002's container, whose further ids begin at 100000
  rm -f "$ROOT/mapped"
  setpriv --reuid 1002 --regid 1002 --clear-groups unshare --user \
    sh -c 'until [ -e "$0" ]; do sleep 0.02; done; exec "$@"' "$ROOT/mapped" "$@" &
  local pid=$! map
  until_true 20 eval "[ \"\$(readlink /proc/$pid/ns/user)\" != '$(readlink /proc/self/ns/user)' ]"
  for map in uid_map gid_map; do cat > "/proc/$pid/$map" <<< $'0 1002 1\n1 100000 1000'; done
  touch "$ROOT/mapped"
  wait $pid
}
powerless_root() { setpriv --bounding-set -all --inh-caps -all "$@"; }
reader() { setpriv --reuid 1003 --regid 1003 --clear-groups --inh-caps +dac_read_search --ambient-caps +dac_read_search "$@"; }

cd "$M1"
mkdir -p d/{closed,own}
echo secret | tee d/{withdrawn,deleted,closed/f,own/f,own/program} > /dev/null
chown -R 1001:1001 d
chown -R 100005:100005 d/own
chmod 700 d/own
chmod 600 d/own/f
chmod 4700 d/own/program
setfattr -n user.note -v secret d/withdrawn
setfattr -n trusted.note -v secret d/withdrawn
snapshot create d s
moment=$(date -u +%FT%T.%NZ)
chmod 600 d/{withdrawn,deleted}
chmod 700 d/closed
rm d/deleted d/own/f
for old in d/.snap/s "d/.snap/$moment"; do
  say "$old"
  for name in withdrawn deleted closed/f; do
    ends_with 0 secret reader cat "$old/$name"
    for caller in container powerless_root; do ends_with 1 denied $caller cat "$old/$name"; done
  done
  ends_with 1 denied container getfattr -n user.note "$old/withdrawn"
  ends_with 0 secret container cat "$old/own/f"
  ends_with 0 secret container cat "$old/own/program"
  ends_with 1 denied user 1002 cat "$old/own/f"
done
ends_with 0 trusted.note getfattr -m - d/withdrawn
equal "$(powerless_root python3 -c 'import os; print(os.listxattr("d/withdrawn"))')" "['user.note']"

say "a file that was taken away while it was open"
install -d -m 777 signals
for taker in container:100005 powerless_root:0; do
  install -m 666 -o "${taker#*:}" -g "${taker#*:}" /dev/null taken
  rm -f signals/*
  (until_true 60 test -e "$M2/signals/open" && chown 1001:1001 "$M2/taken" && touch "$M2/signals/taken") &
  ends_with 0 'EPERM EPERM EPERM' "${taker%:*}" /usr/bin/python3 -c '
import errno, os, time
file = os.open("taken", os.O_RDWR)
os.fstat(file)
open("signals/open", "w").close()
while not os.path.exists("signals/taken"):
    time.sleep(0.05)
for call in lambda: os.fchown(file, 0, 0), lambda: os.fchmod(file, 0o4777), lambda: os.utime(file, (1, 1)):
    try:
        call()
    except OSError as error:
        print(errno.errorcode[error.errno], end=" ")'
  equal "$(stat -c '%u %a' taken)" "1001 666"
done

say "overlayfs works with its mounter's capabilities, whatever the caller's are"
mkdir -p upper work "$ROOT"/{merged,lower/shared}
echo old | tee "$ROOT"/lower/shared/{changed,removed} > /dev/null
chown -R 1001:1001 "$ROOT/lower/shared"
chmod -R a+w "$ROOT/lower/shared"
if mount -t overlay overlay -o "lowerdir=$ROOT/lower,upperdir=$M1/upper,workdir=$M1/work" "$ROOT/merged"; then
  extra_cleanup() { umount -l "$ROOT/merged"; }
  powerless_root sh -ec 'cd "$0/shared"; echo new >> changed; rm removed; mkdir made; mv changed made/' "$ROOT/merged"
  equal "$(stat -c %u upper/shared/made/changed) $(xargs < upper/shared/made/changed)" "1001 old new"
fi
