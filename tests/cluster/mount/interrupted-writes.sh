#!/bin/bash
# A mount writes again what it has acknowledged (S8): after the stores' machines have rebooted, and after its session has ended while a
# program had stored into a mapping.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
unset DFS_OPTION DFS_WATCHED # The writes must stay unsaved, and a reader would save them.
up --stores 2 --mounts 2 --replicas 2
pid=$(member mounts pid)
extra_cleanup() { kill -CONT "$pid"; }
mapfile -t boot_ids < <(ask status --json | jq -r '.stores[] | "/run/dfs/\(.uuid).since"')
reboot_stores() { # [COMMAND...]: it runs while they are down
  dev kill store1
  dev kill store2
  rm "${boot_ids[@]}"
  if [ $# -gt 0 ]; then "$@" && until_true 60 status_has CHAINS_WAITING && sleep 1; fi
  dev start store1
  dev start store2
}
mkdir "$ROOT/files"
for i in $(seq 20); do head -c $((i * 30000)) /dev/urandom > "$ROOT/files/$i"; done

say "the stores reboot after files were closed, and while one is open"
cp -r "$ROOT/files" "$M1/copy"
exec 3>> "$M1/open"
cat "$ROOT/files/20" >&3
reboot_stores
echo end >&3 || fail "an open file takes no more writes"
sync "$M1/open" || fail "fsync reports a loss"
exec 3>&-
diff -r "$ROOT/files" "$M2/copy" || fail "closed files have lost data"
cmp <(cat "$ROOT/files/20" && echo end) "$M2/open" || fail "the open file has lost data"

say "a snapshot gets the writes that a reboot has interrupted"
mkdir "$M1/kept"
cp "$ROOT/files/1" "$M1/kept"
reboot_stores
until_true 60 healthy || fail "the stores do not return"
"$DFS" snapshot create "$M2/kept" after > /dev/null
cmp "$ROOT/files/1" "$M2/kept/.snap/after/1" || fail "the snapshot lacks a closed file's data"

say "the trash gets the writes of a file that is removed while its stores are down"
"$DFS" keep "$M1/kept" --days 1 > /dev/null
cp "$ROOT/files/2" "$M1/kept"
reboot_stores rm "$M1/kept/2"
until_true 60 healthy || fail "the stores do not return"
"$DFS" trash restore "$M2/kept/2" > /dev/null
cmp "$ROOT/files/2" "$M2/kept/2" || fail "the trash lacks a removed file's data"

say "the session ends while a mapping has unsaved stores"
head -c 8192 /dev/zero | tee "$M1/alone" > "$M1/shared"
"$DFS" sync "$M1"
python3 - "$M1" "$M2" "$pid" << 'PYTHON' || fail "stores into a mapping are lost"
import errno, glob, mmap, os, signal, sys
here, there, mount = sys.argv[1], sys.argv[2], int(sys.argv[3])
alone, shared = (mmap.mmap(os.open(f'{here}/{name}', os.O_RDWR), 0) for name in ('alone', 'shared'))
alone[:4] = shared[:4] = b'mine'
os.kill(mount, signal.SIGSTOP)
try:
    with open(f'{there}/shared', 'r+b', buffering=0) as other:
        other.write(b'your')
        os.fsync(other.fileno())
finally:
    os.kill(mount, signal.SIGCONT)
alone.flush()
try:
    shared.flush()
    sys.exit('msync does not report the conflict')
except OSError as error:
    assert error.errno == errno.EIO, error
contents = [open(path, 'rb').read(4) for name in ('alone*', 'shared*') for path in sorted(glob.glob(f'{there}/{name}'))]
assert contents == [b'mine', b'your', b'mine'], contents
PYTHON
until_true 60 eval '(fsck_clean) > /dev/null 2>&1' || fsck_clean
