#!/bin/bash
# A file handle leads to its file or directory when the kernel has forgotten it, when another mount has moved it and after a new start
# of the mount; never to what was removed, nor out of the directory that is mounted. So DFS can be exported by NFS.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 2 --replicas 2

cat > "$ROOT/handle.py" << 'P'
# take PATH HANDLE; open MOUNT HANDLE: says what is there, and where, or the errno's name
import ctypes, errno, os, sys
libc = ctypes.CDLL(None, use_errno=True)
class Handle(ctypes.Structure):
    _fields_ = [('bytes', ctypes.c_uint), ('type', ctypes.c_int), ('handle', ctypes.c_char * 128)]
what, path, file = sys.argv[1:]
if what == 'take':
    h, mount = Handle(128), ctypes.c_int()
    if libc.name_to_handle_at(-100, path.encode(), ctypes.byref(h), ctypes.byref(mount), 0) != 0:
        sys.exit(errno.errorcode[ctypes.get_errno()])
    open(file, 'wb').write(bytes(h))
else:
    h = Handle.from_buffer_copy(open(file, 'rb').read())
    fd = libc.open_by_handle_at(os.open(path, os.O_RDONLY), ctypes.byref(h), os.O_RDONLY)
    if fd < 0:
        print(errno.errorcode[ctypes.get_errno()])
    elif os.path.isdir(f'/proc/self/fd/{fd}'):
        print(os.path.relpath(os.readlink(f'/proc/self/fd/{fd}'), path), *sorted(os.listdir(fd)))
    else:
        print(os.read(fd, 100).decode())
P
take() { python3 "$ROOT/handle.py" take "$1" "$ROOT/$2"; }
forget() { remount_in_kernel "$1"; } # then the kernel keeps nothing that nobody uses, as when memory is short
leads() { # MOUNT HANDLE TO
  local to
  to=$(python3 "$ROOT/handle.py" open "$1" "$ROOT/$2")
  [ "$to" = "$3" ] || fail "$2 leads to: $to; not to: $3"
}

mkdir -p "$M1/top/a/b" "$M1/top/c"
echo -n text > "$M1/top/a/b/f"
echo -n text > "$M1/top/gone"
for i in a/b a/b/f gone; do take "$M1/top/$i" "$(basename $i)"; done
forget "$M1"
leads "$M1" f text
leads "$M1" b "top/a/b f"
say "moved by another mount, which this one has seen, and has not"
mv "$M2/top/a/b" "$M2/top/c/b"
ls "$M1/top/a" "$M1/top/c/b" > "$ROOT/out"
take "$M1/top/c/b" again
rm "$M2/top/gone"
forget "$M1"
leads "$M1" b "top/c/b f"
leads "$M1" again "top/c/b f"
leads "$M1" f text
leads "$M1" gone ESTALE
mv "$M2/top/c/b" "$M2/top/b"
forget "$M1"
leads "$M1" again "top/b f"

say "after a new start, also once the way there has been walked"
timeout 60 "$DFS" umount "$M1"
dev start mount1
for i in 1 2; do
  leads "$M1" again "top/b f"
  leads "$M1" b "top/b f"
  leads "$M1" f text
  leads "$M1" gone ESTALE
  forget "$M1"
  ls "$M1/top/b" > "$ROOT/out"
done
python3 -c "
import sys
h = bytearray(open('$ROOT/f', 'rb').read())
h[12:16] = b'\xff\xff\xff\x7f' # the lower half of the number
open('$ROOT/never', 'wb').write(h)"
leads "$M1" never ESTALE

say "a directory of the cluster alone"
mkdir "$ROOT/sub"
ns=$(python3 -c "import json; print(json.load(open('$ROOT/c/cluster.json'))['nameservers'][0]['address'])")
"$DFS_MOUNT" "$ROOT/sub" --nameserver "$ns" --subdir /top/b
leads "$ROOT/sub" f text
take "$M1/top" outside
leads "$ROOT/sub" outside ESTALE
mv "$M2/top/b/f" "$M2/top/f"
forget "$ROOT/sub"
leads "$ROOT/sub" f ESTALE
ln "$M2/top/f" "$M2/top/b/g"
leads "$ROOT/sub" f text
timeout 60 "$DFS" umount "$ROOT/sub"

if ! command -v ganesha.nfsd > /dev/null || ! command -v nfs-ls > /dev/null; then
  skip_part "no NFS: nfs-ganesha-vfs and libnfs-utils are not installed"
  fsck_clean
  exit
fi
say "an NFS server"
mkdir "$M1/top/many" "$ROOT/nfs"
for i in {1..300}; do echo "$i" > "$M1/top/many/$i"; done
port=$((20000 + RANDOM % 10000))
cat > "$ROOT/nfs/conf" << C
NFS_CORE_PARAM { Bind_addr = 127.0.0.1; NFS_Port = $port; Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false;
                 Allow_Set_Io_Flusher_Fail = true; } # for machines whose root lacks CAP_SYS_RESOURCE
NFSV4 { Graceless = true; RecoveryRoot = "$ROOT/nfs"; }
EXPORT { Export_Id = 1; Path = "$M1/top"; Pseudo = "/x"; Access_Type = RW; Squash = None; SecType = sys; Protocols = 4; Transports = TCP; FSAL { Name = VFS; } }
C
ganesha.nfsd -F -f "$ROOT/nfs/conf" -L "$ROOT/nfs/log" -p "$ROOT/nfs/pid" & server=$!
extra_cleanup() { kill -9 $server 2> /dev/null; }
nfs() { timeout 20 "$1" "nfs://127.0.0.1/x$2?version=4&nfsport=$port" "${@:3}"; }
until_true 20 nfs nfs-ls "" > "$ROOT/out" 2>&1 || { tail "$ROOT/nfs/log"; fail "it does not answer: $(cat "$ROOT/out")"; }
for _ in 1 2; do
  forget "$M1"
  [ "$(nfs nfs-ls /many | wc -l)" -eq 300 ] || fail "not all names: $(nfs nfs-ls /many | head -3)"
  [ "$(nfs nfs-cat /many/7)" = 7 ] || fail "the file says: $(nfs nfs-cat /many/7 2>&1)"
done
kill $server
wait $server || true
fsck_clean
