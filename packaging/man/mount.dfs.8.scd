mount.dfs(8)

# NAME

mount.dfs - mount helper for the DFS file system

# SYNOPSIS

*mount -t dfs* _SOURCE_ _DIRECTORY_ [*-o* _OPTION_[,...]]

*mount.dfs* _SOURCE_ _DIRECTORY_ [*-sfnvrw*] [*-N* _NAMESPACE_] [*-t* _TYPE_] [*-o* _OPTION_[,...]]

# DESCRIPTION

_SOURCE_ is _HOST_[:_PORT_][,_HOST_[:_PORT_]...][:/_PATH_]: the name servers of the cluster (default port 7400), and the directory
to mount. _unix:/SOCKET_ is a name server on this machine. *none* and *dfs* select the cluster in /etc/dfs/client.toml or, if that
names none, an embedded cluster on this machine (*dfs-mount*(8)).

Any one member of a group of name servers is enough: the mount discovers the others, and follows the leader. Listing all of them
lets a machine's first mount succeed while one is down.

*mount.dfs* is *dfs-mount*(8) under another name.

*-s*
	Ignore unknown options.

*-f*
	Check everything, but do not mount.

*-v*
	Print what is mounted.

*-r*, *-w*
	Same as *-o ro* and *-o rw*.

*-n*, *-N*, *-t*
	Accepted and ignored.

# OPTIONS

*ro*, *rw*
	Read-only or read-write. On a read-only mount every change fails with EROFS, and nothing is written, not even access times.

*zone=*_NAME_
	Prefer to read from the stores of this zone.

*snapdir=*_NAME_
	Show history under this name instead of _.snap_, which becomes an ordinary name; "none" hides it. See *dfs-past*(7).

*subdir=*_PATH_
	Mount this directory; overrides the one in _SOURCE_.

*nameserver=*_ADDRESS_
	An additional name server.

*hard*, *soft*, *timeo=*_SECONDS_
	While servers are unreachable, calls wait (*hard*, the default) or fail with EIO after the timeout (*soft*; 30 seconds).

*relatime*, *atime*, *noatime*, *strictatime*
	When reading updates the access time: if it is not later than the last change, or is a day old (*relatime*, *atime*, the default);
	never; always.

*mem=*_SIZE_
	Memory limit for the caches of *dfs-mount*, with a margin for requests in progress (256M or 256Mi; 256MB is decimal). Half is for the metadata cache, which
	evicts what was used least recently. An eighth is for the state of files with a lease: above that, those that have been idle for a second
	give it back. An eighth holds read-ahead and small files that were just written.
	The last quarter holds unsynced writes; the mount syncs early to stay
	within it. Each inode that the kernel caches takes about 250 bytes beside that.

*cache=*_DIR_, *cache_size=*_SIZE_
	Keep the contents of files that were read in this directory of a local disk, up to that size (10G), also across mounts and reboots.
	_DIR_ is absolute, and is created if needed; "none" disables the cache. Each use is checked against the stores' checksums, so reads are
	as current as without it, and still need the cluster. Mounts may share a directory and its size. *dfs warm* fills the cache.
	It shrinks to leave a fifth of its disk free, also while no mount uses it; see DISK CACHES in *dfs-mount*(8).
	Its index and its queue of writes take up to three eighths of *mem* in addition.

*notify*, *notify=*_DIR_
	Raise inotify events for the changes of other machines too. The mount finds its programs' watches in /proc. If it cannot see them,
	name each watched tree as _DIR_, a path from the mount's root. A read-only mount raises no events.

*recover*, *recover=*_N_, *norecover*
	After a crash or kill of *dfs-mount*, start a new process that takes over the mount, up to _N_ times a minute (3). Working directories,
	open files and locks keep working, and no acknowledged write is lost. A change that is in progress fails with EIO. This is the default,
	unless *ulimit -f* is below 1 GiB or *mem*. The process that was started supervises another one, which serves the mount. Each inode
	that the kernel caches takes about 150 bytes more.

*allow_other*
	Let all users access the mount, subject to file permissions. The default for root.

*suid*, *nosuid*, *dev*, *nodev*, *exec*, *noexec*, *nosymfollow*, *symfollow*
	As on any file system. *suid* and *dev* are the default for root only.

*diratime*, *nodiratime*
	Whether reading a directory updates its access time; by default it does.

*direct_io*
	Read and write past the kernel's page cache. This rules out a rare kernel race in reads of a file that grows meanwhile. Every read
	goes to the stores, and before Linux 6.6 shared mappings fail with ENODEV.

*parallel_direct_writes*
	Let several threads overwrite one file through O_DIRECT at once, for databases and disk images that one machine uses at a time.
	Asynchronous reads through a writable O_DIRECT descriptor then end at the size that this machine last saw, so call fstat after another
	has extended the file. A large synchronous call goes 1 MiB at a time. No effect before Linux 6.6.

*sync*, *dirsync*, *async*
	When this mount's metadata changes (create, remove, rename, set attributes) reach the name server's disk, or a majority in a group.
	With *sync* and *dirsync*: before the call returns. With *async*: within a second, or before fsync(2) returns; until then a crash of
	the client machine can also lose them. Without any of these, the setting that the cluster was created with applies
	(*--durable-names* in *dfs-nameserver*(8)). With *sync* the kernel also flushes file data on each write.

*http=*_ADDR_, *data=*_DIR_, *log_file=*_FILE_, *log_level=*_LEVEL_
	Same as the options of *dfs-mount*(8).

*max_read=*_BYTES_, *auto_unmount*, *debug*, *context=*, *fscontext=*, *defcontext=*, *rootcontext=*
	Passed to FUSE and the kernel.

*remount*
	Change an existing mount: *ro*, *rw* and the flags from *suid* to *symfollow*. Any other change is refused, and so is *rw* for a
	file system that was mounted read-only: unmount it and mount it again. Only root can remount.

*default_permissions*, *defaults*, *auto*, *noauto*, *user*, *users*, *nouser*, *nousers*, *owner*, *noowner*, *group*, *nogroup*,
*nofail*, *\_netdev*, *\_rnetdev*, *comment=*, *x-*..., *X-*..., *helper=*, *uhelper=*, *silent*, *loud*, *norelatime*, *nostrictatime*, *lazytime*, *nolazytime*,
*nomand*, *iversion*, *noiversion*
	Accepted and ignored: they are meant for *mount*(8), systemd or the administrator, or describe the default.

Any other option is an error, and the message suggests the closest valid one.

# FSTAB

```
n1,n2,n3:/      /mnt/dfs  dfs  _netdev,nofail                        0 0
n1,n2,n3:/home  /home     dfs  _netdev,noatime,x-systemd.automount   0 0
none            /scratch  dfs  noauto,data=/srv/dfs                  0 0
```

*\_netdev* makes the system mount after the network is up, and unmount before it goes down. With *nofail* the boot continues if the
mount fails. *x-systemd.automount* mounts on first access, so nothing is started at boot. *dfs init* and *dfs join* add a line with
all three.

An ordinary user can mount through fstab's *user* option only on a mount point that they own: *fusermount3*(1) refuses others.

# SYNCING

From Linux 6.18 on, *sync*(2) and *syncfs*(2) flush root's mounts. Most kernels pass these calls only to a FUSE file system on a block
device. There a writable mount has the type *fuseblk.dfs* instead of *fuse.dfs*, and takes an empty loop device until it ends. That needs
metadata format 18 and access to loop devices. Name both types in scripts, and in PRUNEFS of *updatedb.conf*(5).

While the servers are down, *syncfs*(2) waits for them if there is something to flush. *sync*(2) gives up after 30 seconds without
progress. A mount whose process is stopped blocks *sync*(2) until it continues or is killed.

A mount that these calls do not reach commits each closed file within a second. *dfs sync* flushes any mount.

# UNMOUNTING

*umount*(8) calls *umount.fuse.dfs* or *umount.fuseblk.dfs*, which are *dfs umount*.
It returns when all writes are flushed, or at once if the file system is
still mounted elsewhere (a bind mount, a container).

It fails if some writes could not be flushed. *umount -l* also waits if the mount is not in use, but for at most three seconds.
Given an absolute path, *umount* waits even if the helper is not installed. systemd waits when it stops a mount unit.
A mount with nothing to flush is unmounted even while its servers are unreachable.

On a mount of the type *fuseblk.dfs*, a direct *umount*(2) flushes as *sync*(2) does. On other mounts that call and *fusermount3 -u*
return at once, as *umount -f* always does,
while the mount's process flushes the remaining writes. Run *dfs sync* before them if the machine may lose power right
afterwards.

# EXPORTING BY NFS

A mount can be re-exported over NFS. The kernel's NFS server needs an fsid for it in *exports*(5), which must not change:

```
/mnt/dfs  10.0.0.0/24(rw,no_subtree_check,fsid=7400)
```

File handles stay valid across restarts of the mount, and give no access outside the mounted directory.

# SELINUX LABELS

Labels are stored and copied like other extended attributes. On a machine without SELinux, reading the label of a file that has none
fails with EOPNOTSUPP instead of ENODATA, so that *ls -l* does not ask for each file's. *ls -Z* may then show "?" for every file after
the first without a label. *getfattr -n security.selinux* shows each one.

# EXIT STATUS

As for *mount*(8): *0* mounted, *1* incorrect invocation, *32* not mounted.

# SEE ALSO

*dfs-mount*(8), *mount*(8), *fstab*(5), *systemd.mount*(5), *dfs*(1)
