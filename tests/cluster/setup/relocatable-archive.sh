#!/bin/bash
# The archive of packaging/archive.sh, with its units and man pages, in a root that has no shared library at all: it runs from any
# directory, joins a secure cluster as a server, and mounts. $DFS_USERLAND names a distribution's root file system to copy and use instead.
. "$(dirname "$0")/../lib/machines.sh"
busybox=$(command -v busybox) && ! ldd "$busybox" &> /dev/null && command -v patchelf > /dev/null || skip "needs busybox-static and patchelf"
archive=$("$source/packaging/archive.sh" --build "$DFS_BUILD" --out "$ROOT/out")
name=$(basename "$archive" .tar.gz) version=$("$DFS" --version) bare=$ROOT/bare

say "as an ordinary user, with this machine's glibc"
tar -xf "$archive" -C "$ROOT"
chown -R 1234 "$ROOT/$name"
ends_with 0 "$version is ready" setpriv --reuid 1234 --regid 1234 --clear-groups "$ROOT/$name/setup.sh"
ends_with 0 "libgnutls.* => $ROOT/$name/lib/" ldd "$ROOT/$name/bin/dfs"
also_said 'libc.so.6 => /\(usr/\)\?lib'
ls "$ROOT/$name"/licences/{README,libc6,libfuse3*,libraft-dev,patchelf,common-licenses/LGPL-2.1} > /dev/null

say "moved to another root"
machines 2
servers 1
[ -z "${DFS_USERLAND:-}" ] || cp -a "$DFS_USERLAND" "$bare"
mkdir -p "$bare"/{bin,busybox,dev,etc,opt,proc,run,sbin,tmp,var/log}
cp "$busybox" "$bare/busybox/"
for applet in $(busybox --list | grep -vx busybox); do ln -s busybox "$bare/busybox/$applet"; done
[ -e "$bare/bin/sh" ] || ln -s /busybox/sh "$bare/bin/"
cp "$ROOT/host2/etc/hosts" "$bare/etc/"
printf '%s\n' root:x:0:0::/root:/bin/sh alice:x:1234:1234::/:/bin/sh > "$bare/etc/passwd"
on host2 "mount --bind $bare $bare && mount -t proc proc $bare/proc && mount --rbind /dev $bare/dev && mount --bind /var/log $bare/var/log"
inside() { on host2 "env -i PATH=/usr/local/bin:/usr/bin:/bin:/sbin:/busybox $(command -v chroot) $bare /bin/sh -ec ${1@Q}"; }

mv "$ROOT/$name" "$bare/opt/a:b"
ends_with 1 'cannot search' inside "/opt/a:b/setup.sh"
ends_with 1 'writable by root alone' inside "/opt/a:b/setup.sh --install"
ends_with 0 "$version is installed" inside "mv /opt/a:b '/opt/d f s'; chown -hR 0 /opt; '/opt/d f s/setup.sh' --install"
for unit in "$bare"/usr/local/lib/systemd/system/dfs-{http,s3}.service; do
  ends_with 0 "${version#dfs }" inside "$(sed -n 's/^ExecStart=//p' "$unit") --version"
done

say "joining and mounting"
ends_with 0 mounted inside "dfs join $(invite host1 server)"
members_are host1 host1 host2
settles host1
status_is host1 "len(s['stores']) == 2 and all(n['version'] == '${version#dfs }' for n in s['nameservers'])"
inside "cp /busybox/busybox /mnt/dfs/file; chown 1234 /mnt/dfs/file"
on host1 "cmp $busybox /mnt/dfs/file"
ends_with 0 alice inside "dfs ls -l /mnt/dfs"
inside "mkdir /mnt/other; /sbin/mount.dfs host1:/ /mnt/other; cmp /busybox/busybox /mnt/other/file; /sbin/umount.dfs /mnt/other"

say "an upgrade beside the running programs, and an embedded cluster"
tar -xf "$archive" -C "$bare/opt"
inside "/opt/$name/setup.sh --install; cmp /busybox/busybox /mnt/dfs/file; dfs umount /mnt/dfs"
inside "dfs-mount /mnt/other --config /dev/null --data /srv/embedded; echo hello > /mnt/other/file; dfs umount /mnt/other"

ends_with 1 'not installed from' inside "'/opt/d f s/setup.sh' --uninstall"
inside "/opt/$name/setup.sh --uninstall"
! (cd "$bare" && find usr/local sbin/ ! -type d | grep -w '_\?dfs') || fail "these were not removed"
