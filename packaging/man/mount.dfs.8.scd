mount.dfs(8)

# NAME

mount.dfs - what mount(8) calls for a file system of type dfs

# SYNOPSIS

*mount -t dfs* _SOURCE_ _DIRECTORY_ [*-o* _OPTION_[,...]]

*mount.dfs* _SOURCE_ _DIRECTORY_ [*-sfnvrw*] [*-N* _NAMESPACE_] [*-t* _TYPE_] [*-o* _OPTION_[,...]]

# DESCRIPTION

_SOURCE_ is _HOST_[:_PORT_][,_HOST_[:_PORT_]...][:/_PATH_]: the name servers of the cluster (without a port: 7400), and
the directory of it that is mounted. _unix:/SOCKET_ names a name server on this machine. *none* and *dfs* leave the
cluster to /etc/dfs/client.toml; if that names none either, it is an embedded cluster on this machine (*dfs-mount*(8)).

Any one member of a group of name servers is enough: the mount learns the others, and follows the leader. Naming all lets a machine's first
mount succeed while one is down.

*mount.dfs* is *dfs-mount*(8) under another name.

*-s*
	Pass over options that are not known.

*-f*
	Check all, but do not mount.

*-v*
	Say what is mounted.

*-r*, *-w*
	As *-o ro* and *-o rw*.

*-n*, *-N*, *-t*
	Taken, without effect.

# OPTIONS

*ro*, *rw*
	Read-only: every change fails with EROFS, and nothing is written, access times included.

*snapdir=*_NAME_
	Show history under this name instead of _.snap_, which becomes an ordinary name; "none": do not show it. See *dfs-past*(7).

*subdir=*_PATH_
	Mount this directory; wins over the one in _SOURCE_.

*nameserver=*_ADDRESS_
	One more name server.

*hard*, *soft*, *timeo=*_SECONDS_
	While servers are away calls wait (*hard*, the default), or fail with EIO after so long (*soft*; 30 seconds).

*relatime*, *atime*, *noatime*, *strictatime*
	When reading moves access times: if they are not later than the last change, or a day old (*relatime*, *atime*, the default); never; each time.

*mem=*_SIZE_
	How much memory *dfs-mount* takes at most for what it remembers, with a margin for requests under way: 256M unless told. Half of it is
	for names and attributes; past that it forgets all of them and asks anew. A quarter is for files: where there are more, those that nobody
	has used for a second are given up, and the kernel's pages of them too.
	The last quarter holds unsynced writes; a mount syncs early to stay within it.

*allow_other*
	Everybody may use the mount, as far as modes allow. The default for root.

*suid*, *nosuid*, *dev*, *nodev*, *exec*, *noexec*, *nosymfollow*, *symfollow*
	As on any file system. *suid* and *dev* are the default for root, and for him alone.

*diratime*, *nodiratime*
	Whether reading a directory moves its access time; it does by default.

*sync*, *dirsync*, *async*
	When what this mount makes, removes, renames or gives other attributes is on the name server's disk (in a group: on a majority). With *sync* and *dirsync*: when the
	call returns; with *async*: within a second, or when fsync(2) returns, and until then it may also go with the machine that made it.
	Without any of them the cluster decides, as it was made (*--durable-names* in *dfs-nameserver*(8)). With *sync* the kernel also saves the contents of a file with each write.

*http=*_ADDR_, *data=*_DIR_, *log_file=*_FILE_, *log_level=*_LEVEL_
	As the options of *dfs-mount*(8).

*max_read=*_BYTES_, *auto_unmount*, *debug*, *context=*, *fscontext=*, *defcontext=*, *rootcontext=*
	Passed to FUSE and the kernel.

*remount*
	Change a mount that is there: *ro*, *rw* and the flags from *suid* to *symfollow*. Whatever else would change is refused, and
	so is *rw* for what was mounted read-only: unmount it and mount it anew. Only root may.

*default_permissions*, *defaults*, *auto*, *noauto*, *user*, *users*, *nouser*, *nousers*, *owner*, *noowner*, *group*, *nogroup*,
*nofail*, *\_netdev*, *\_rnetdev*, *comment=*, *x-*..., *X-*..., *helper=*, *uhelper=*, *silent*, *loud*, *norelatime*, *nostrictatime*, *lazytime*, *nolazytime*,
*nomand*, *iversion*, *noiversion*
	Taken: they are for *mount*(8), systemd and people, or say what is so anyway.

Any other word is an error, which names the nearest that there is.

# FSTAB

```
n1,n2,n3:/      /mnt/dfs  dfs  _netdev,nofail                        0 0
n1,n2,n3:/home  /home     dfs  _netdev,noatime,x-systemd.automount   0 0
none            /scratch  dfs  noauto,data=/srv/dfs                  0 0
```

*\_netdev* makes the system wait for the network before it mounts, and unmount before the network goes. With *nofail* a boot
goes on without it. *x-systemd.automount* mounts at the first use, and so starts nothing at boot. *dfs init* and *dfs join*
add a line with all three.

An ordinary user may not mount by fstab's *user* unless the mount point is his own: *fusermount3*(1) refuses others.

# UNMOUNTING

*umount*(8) calls *umount.fuse.dfs*, which is *dfs umount*: it returns when everything is saved, or at once if the same is still mounted
elsewhere (a bind mount, a container).

It fails if something could not be saved. *umount -l* waits too if nothing uses the mount, but for three seconds at most. Given an absolute
path, *umount* waits even where the helper is not installed. systemd waits when it stops a mount unit.

Linux does not tell a FUSE file system of an unmount beforehand. So *fusermount3 -u*, *umount -f* and a direct *umount*(2) return at once, while the
mount's process saves what is left. Run *dfs sync* before them if the machine may lose power right afterwards.

# EXPORTING BY NFS

A mount may be exported again. The kernel's server wants a number for it in *exports*(5), which must stay:

```
/mnt/dfs  10.0.0.0/24(rw,no_subtree_check,fsid=7400)
```

File handles stay good when the mount is started anew, and reach nothing outside of the directory that is mounted.

# EXIT STATUS

As *mount*(8) has it: *0* mounted, *1* incorrect invocation, *32* not mounted.

# SEE ALSO

*dfs-mount*(8), *mount*(8), *fstab*(5), *systemd.mount*(5), *dfs*(1)
