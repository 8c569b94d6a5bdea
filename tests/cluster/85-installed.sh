#!/bin/bash
# What `cmake --install` installs: programs, man pages that tell of every option and of no other, units, examples, and the names by which
# mount(8) and umount(8) call them. Below another prefix a cluster works, and bash, zsh and fish complete what is typed.
. "$(dirname "$0")/lib.sh"
python3 "$here/../check-man.py" "$DFS_BUILD"
source=$(realpath "$here/../..")
cmake -S "$source" -B "$ROOT/build" -G Ninja -DDFS_TESTS=OFF -DCMAKE_INSTALL_PREFIX=/usr/local > "$ROOT/out" 2>&1 || fail "$(tail "$ROOT/out")"
cmake --build "$ROOT/build" --target man > /dev/null
# As if it were built there.
for program in fuse-client/dfs-mount nameserver/dfs-nameserver storaged/dfs-storaged tools/dfs tools/dfs-http; do
  cp "$DFS_BUILD/$program" "$ROOT/build/$program"
  # The static C++ library names the loader, which every program has anyway.
  ! { ldd -u "$DFS_BUILD/$program" || true; } | grep -v /ld-linux | grep / ||
    fail "$program links a library that it does not use, and the package would depend on it"
done
DESTDIR=$ROOT/system cmake --install "$ROOT/build" > "$ROOT/out" 2>&1 || fail "$(tail "$ROOT/out")"
cd "$ROOT/system"
for file in usr/local/bin/{dfs,dfs-http,dfs-mount,dfs-nameserver,dfs-s3,dfs-storaged} usr/local/share/man/man1/dfs.1 \
  usr/local/share/man/man5/dfs.toml.5 etc/systemd/system/dfs-{http,nameserver,s3,storaged}.service \
  usr/local/share/man/man8/{dfs-http,dfs-mount,mount.dfs,dfs-nameserver,dfs-s3,dfs-storaged}.8 \
  usr/local/lib/{sysusers,tmpfiles}.d/dfs.conf usr/local/share/doc/dfs/examples/{fstab,client.toml,http.toml,name.toml,s3.toml,store.toml}; do
  [ -s "$file" ] || fail "not installed: $file"
done
for helper in mount.dfs mount.fuse.dfs mount.fuseblk.dfs umount.dfs umount.fuse.dfs umount.fuseblk.dfs; do
  [ -L "usr/sbin/$helper" ] && [ -L "usr/local/sbin/$helper" ] || fail "no $helper"
done
ends_with 0 'over S3' usr/local/bin/dfs-s3 --help
ends_with 0 'over HTTP' usr/local/bin/dfs-http --help
[ "$(readlink usr/sbin/mount.dfs)" = /usr/local/bin/dfs-mount ]
[ "$(readlink usr/sbin/umount.fuse.dfs)" = /usr/local/bin/dfs ]
grep -qx 'ExecStart=/usr/local/bin/dfs-storaged --user dfs' etc/systemd/system/dfs-storaged.service || fail "the unit names another program"
grep -qx 'ExecStart=/usr/local/bin/dfs-storaged --user dfs --config /etc/dfs/store-%i.toml' etc/systemd/system/dfs-storaged@.service ||
  fail "no unit for further disks"
! grep -h '^listen' usr/local/share/doc/dfs/examples/*.toml | grep -v '"0.0.0.0:' || fail "on Debian a machine's own name is loopback"
# Another prefix, given at the installation: all lies below it, and names what lies there.
find /etc/systemd/system /usr/sbin -name '*dfs*' -printf '%p %T@\n' | sort > "$ROOT/before"
cmake --install "$ROOT/build" --prefix "$ROOT/prefix" > "$ROOT/out" 2>&1 || fail "$(tail "$ROOT/out")"
find /etc/systemd/system /usr/sbin -name '*dfs*' -printf '%p %T@\n' | sort | cmp - "$ROOT/before" || fail "something lies outside of the prefix"
grep -qx "ExecStart=$ROOT/prefix/bin/dfs-nameserver --user dfs" "$ROOT/prefix/lib/systemd/system/dfs-nameserver.service" || fail "the unit names another program"
[ "$("$ROOT/prefix/sbin/mount.dfs" --version)" = "$("$DFS_MOUNT" --version)" ]
for page in usr/local/share/man/man*/*; do
  [ -z "$(man -l --warnings "$page" 2>&1 > /dev/null)" ] || fail "$page: $(man -l --warnings "$page" 2>&1 > /dev/null | head -3)"
done
# Each line of the example is taken, each setting of the example files known.
grep -v '^#' usr/local/share/doc/dfs/examples/fstab | while read -r what _ _ options _; do
  mkdir -p "$ROOT/m"
  "$DFS_MOUNT" --version > /dev/null
  ln -sf "$(realpath "$DFS_MOUNT")" "$ROOT/mount.dfs"
  "$ROOT/mount.dfs" "$what" "$ROOT/m" -f -o "$options" || fail "the example: $options"
done

say "DESTDIR and a prefix"
DESTDIR=$ROOT/stage cmake --install "$ROOT/build" --prefix /opt/dfs > /dev/null
[ -z "$(find "$ROOT/stage" ! -type d ! -path "$ROOT/stage/opt/dfs/*")" ] || fail "something lies outside of the prefix"
diff <(find "$ROOT/stage" ! -type d -printf '/%P\n' | sort) <(sort "$ROOT/build/install_manifest.txt") || fail "the manifest is wrong"
! grep -rIE --exclude-dir=man "$ROOT|/usr/local|@[a-z]+@" "$ROOT/stage" || fail "these name a wrong place"
[ "$(readlink "$ROOT/stage/opt/dfs/sbin/mount.dfs")" = /opt/dfs/bin/dfs-mount ]

say "a cluster from the prefix"
DFS=$ROOT/prefix/bin/dfs
up --stores 2 --mounts 1
[ "$(pgrep -cf "^$ROOT/prefix/bin/dfs-(nameserver|storaged) ")" = $((GROUP_SIZE + 2)) ] || fail "other programs run: $(pgrep -af "$ROOT/")"
"$ROOT/prefix/sbin/mount.dfs" "$(member nameservers address)" "$ROOT/m" -o "log_file=$ROOT/mount.log"
echo hello > "$ROOT/m/f"
"$ROOT/prefix/sbin/umount.dfs" "$ROOT/m"
[ "$(cat "$M1/f")" = hello ] || fail "the file is not there"
fsck_clean

say "completion"
python3 "$here/lib/completion.py" "$ROOT/prefix"
