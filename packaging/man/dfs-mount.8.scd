dfs-mount(8)

# NAME

dfs-mount - mount a DFS cluster as a directory

# SYNOPSIS

*dfs-mount* [_OPTIONS_] _MOUNTPOINT_

# DESCRIPTION

*dfs-mount* mounts a DFS cluster, or one of its directories, and continues in the background. It returns 0 only once the mount
responds; otherwise it prints the reason and cleans up.

If neither the options nor the configuration give a name server, it mounts an _embedded cluster_: a name server and several storage
daemons on this machine. They are created at the first mount and stopped after the last unmount; the data is kept.

*mount*(8) does the same through *mount.dfs*(8), from the command line or from fstab.

# OPTIONS

*-h*, *--help*
	Print a summary and exit.

*--version*
	Print the version and exit.

*--config* _FILE_
	Read settings from this TOML file instead of /etc/dfs/client.toml; see *dfs.toml*(5).

*--settings* check|show|sample
	Validate the settings, print them with their origins, or print a commented configuration file, and exit. *dfs config* uses this
	option.

*--nameserver* _HOST:PORT_[,...]
	The name servers of the cluster; any one member of a group is enough. _unix:/PATH_ names a socket. May be repeated.

*--zone* _NAME_
	Prefer to read from the stores of this zone. The default is that of a store on this machine.

*--cache* _DIR_, *--cache-size* _SIZE_
	As the options *cache* and *cache_size* of *mount.dfs*(8), which take precedence.

*--snapdir* _NAME_
	Name of the hidden history directory (_.snap_); *none* disables it. See *dfs-past*(7).

*--subdir* _PATH_
	Mount this directory of the cluster. It becomes the root of the mount: its _.._ is itself, and nothing above it can be reached. It
	must exist, and its path must not contain a symbolic link.

*--http* _ADDR_
	Address for this mount's status pages, such as 127.0.0.1:7490: /status (the JSON of *dfs stats --json*), /healthz, /readyz and
	/metrics (Prometheus). Off if empty. Each mount on a machine needs its own address. In a secure cluster /status and /metrics need
	the Bearer token from *dfs security token*.

*--data* _DIR_
	Data directory of the embedded cluster. The default is /var/lib/dfs; for an ordinary user, $XDG_DATA_HOME/dfs or ~/.local/share/dfs.

*--stores* _N_
	Number of storage daemons in a new embedded cluster (3).

*--replicas* _N_
	Replicas of each block in a new embedded cluster (2; 1 with one store). For an existing cluster a different value only causes a
	warning: use *dfs replicas*.

*--root-uid* _UID_, *--root-gid* _GID_
	Owner and group of the root directory of a new embedded cluster (the user who mounts it).

*-o*, *--option* _OPTION_[,...]
	Mount options, as in fstab; see *mount.dfs*(8).

*-f*, *--foreground*
	Stay in the foreground and log to stderr.

*--log-level* _LEVEL_
	*info*, *warning* or *error*.

*--log-file* _FILE_
	The default is /var/log/dfs/mount-....log, named after the mount point; for an ordinary user it is in ~/.local/state/dfs.

# ORDINARY USERS

Users other than root mount on a directory that they own, through *fusermount3*(1) (package fuse3), and need access to /dev/fuse.
Only that user can see the mount, unless *-o allow_other* is given, which root permits with the line _user_allow_other_ in
/etc/fuse.conf. Device files and set-id bits have no effect in such a mount.

# AFTER A SUSPEND OR A NETWORK OUTAGE

A mount that is unreachable for the session timeout (see docs/consistency.md) while other clients need its files
loses its session and its locks. When it reconnects, however much later, it commits the writes that programs had not synced.
Open files keep working.

It does not commit writes to a file that has been modified or removed since. Nor does it commit writes made while holding a lock, on
any file, that another mount has taken since; shared locks on both sides do not count, nor do SQLite's locks on other databases. In
these cases it saves its version next to the file as _NAME_.recovered-_TIME_-_INODE_, or in recovered-_UID_ at the root of the mount
if the directory refuses it, or else on this machine's disk (see FILES), and logs both paths. The file's open descriptors report EIO
until *fsync*(2).

Removals and renames that it had not sent are dropped and logged. New files appear under their final names, or as
_NAME_.recovered-_TIME_-_INODE_ where that would replace a file.

A program that has lost a lock on a file that it has mapped gets SIGBUS, as for any I/O error in a mapping. This terminates a
program that uses a database in WAL mode.

The recovered copy belongs to the file's owner, and gives others no more access than the file does. If the cluster refuses that, as
under root squash, it is private to the user who made the writes, and has the earlier blocks only if all users could read them. It contains the unsynced writes
on top of the file's earlier blocks, including what others have overwritten in those blocks. Blocks that no longer exist, and the
earlier blocks of a file larger than 1 GiB, read as zeros; the log reports this.

If a copy with scattered writes does not fit into a quota, the writes alone are saved, as _NAME_.writes.recovered-_TIME_-_INODE_. Each is a
line "data _OFFSET_ _LENGTH_" followed by its bytes, or a line "zero _OFFSET_ _LENGTH_". To apply them to a copy of the file:

```
while read -r kind offset length; do
	case $kind in
	data) head -c "$length" ;;
	zero) head -c "$length" /dev/zero ;;
	esac | dd of=COPY bs=1M seek="$offset" oflag=seek_bytes conv=notrunc
done < NAME.writes.recovered-TIME-INODE
```

# FROM AN EMBEDDED CLUSTER TO SEVERAL MACHINES

The daemons of an embedded cluster listen on Unix sockets only, so no other machine can join it. Unmount it and run
*dfs init --embedded* _DIR_, which starts a secure cluster on the same data and prints the *dfs join* command for the other machines.

# UNMOUNTING

*umount*(8) and *dfs umount* both wait until all writes are flushed (see UNMOUNTING in *mount.dfs*(8)) and an embedded cluster has
stopped. They fail while the mount is in use; *umount -l* detaches it at once, and its process runs until the last file is closed.
If the file system is still mounted elsewhere, as a bind mount or in a container, it keeps running and the command does not wait.
If the mount's file in /run/dfs/mounts is missing, *dfs umount* flushes first, and leaves it mounted if that takes over a minute.

SIGTERM, SIGHUP, SIGINT, SIGQUIT and SIGPWR act like *umount -l*, and give programs that use the mount 10 seconds. A logout or
shutdown therefore loses nothing, provided the servers are still reachable. A second signal, more than two seconds after the first,
ends the wait for the programs, which then get errors. Once that wait is over, one more signal abandons writes that cannot be flushed.
An embedded cluster does not receive these signals;
it stops after its last mount.

# DISK CACHES

A mount with a disk cache starts a small process, *dfs-cache-trim*, which shrinks the cache when other programs fill its disk. That
process outlives the mount, and ends when the cache is empty or removed. After a reboot, *dfs-cache-trimmer.service* does the same for
root's caches.

Without systemd, run *dfs-mount --trim-caches* _DIR_ at boot as the cache's owner, where _DIR_ is that of *cache=*. It runs until it is
killed.

# EXIT STATUS

*0* mounted, *2* usage, *32* not mounted.

# FILES

/etc/dfs/client.toml
	Configuration.

/var/lib/dfs-caches
	Links to root's disk caches, for *dfs-cache-trimmer.service*.

/var/lib/dfs-client
	The cached list of name servers, for mounting while the configured ones are down; see *dfs*(1).

/var/lib/dfs-client/recovered
	Unsynced writes that the cluster has refused. For a user's own mount, ~/.local/state/dfs/recovered.

/run/dfs/mounts
	One small file per mount, which tells its cluster while the mount does not answer.

# SEE ALSO

*mount.dfs*(8), *dfs*(1), *dfs-nameserver*(8), *dfs-storaged*(8), *dfs.toml*(5)
