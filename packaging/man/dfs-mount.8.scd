dfs-mount(8)

# NAME

dfs-mount - mount a DFS cluster as a directory

# SYNOPSIS

*dfs-mount* [_OPTIONS_] _MOUNTPOINT_

# DESCRIPTION

*dfs-mount* mounts a DFS cluster, or a directory of it, and goes into the background. It returns 0 only when the mount
answers; otherwise it says why and leaves nothing behind.

Without a name server, in options or configuration, it mounts an _embedded cluster_: a name server and some storage
daemons on this machine, made at the first mount, stopped after the last one; the data stays.

*mount*(8) does the same through *mount.dfs*(8), from a command line or a line of fstab.

# OPTIONS

*-h*, *--help*
	Print a summary and end.

*--version*
	Print the version and end.

*--config* _FILE_
	Settings from this TOML file instead of /etc/dfs/client.toml; see *dfs.toml*(5).

*--settings* check|show|sample
	Check the settings, print them with their origins, or print a commented file, and end. *dfs config* asks this way.

*--nameserver* _HOST:PORT_[,...]
	The name servers of the cluster; any one member of a group is enough. _unix:/PATH_ names a socket. May be repeated.

*--snapdir* _NAME_
	The hidden directory that shows history (_.snap_); *none*: do not show it. See *dfs-past*(7).

*--subdir* _PATH_
	Mount this directory of the cluster. It is the root of the mount: its _.._ is itself, and nothing above can be reached.
	It must be there, and no symbolic link may stand in the path.

*--http* _ADDR_
	Pages of this mount, say on 127.0.0.1:7490: /status (JSON, as of *dfs stats --json*), /healthz, /readyz and /metrics (Prometheus). None
	if empty. Each mount of a machine needs an address of its own.

*--data* _DIR_
	Embedded cluster: where its data lies. By default /var/lib/dfs; for an ordinary user $XDG_DATA_HOME/dfs or
	~/.local/share/dfs.

*--stores* _N_
	Embedded cluster: storage daemons of a new one (3).

*--replicas* _N_
	Embedded cluster: copies of everything of a new one (2; 1 with one store).
	For an existing cluster another value only causes a warning: use *dfs replicas*.

*--root-uid* _UID_, *--root-gid* _GID_
	Embedded cluster: who owns the root of a new one (who mounts it).

*-o*, *--option* _OPTION_[,...]
	Options of the mount, as in fstab: *mount.dfs*(8) lists them.

*-f*, *--foreground*
	Stay in the foreground and log to stderr.

*--log-level* _LEVEL_
	*info*, *warning* or *error*.

*--log-file* _FILE_
	By default /var/log/dfs/mount-....log, named after the mount point; for an ordinary user in ~/.local/state/dfs.

# ORDINARY USERS

Who is not root mounts on a directory of his own, through *fusermount3*(1) (package fuse3), and sees the mount alone,
unless *-o allow_other* is given, which root permits by the line _user_allow_other_ in /etc/fuse.conf. /dev/fuse must be open to
him. Devices and set-id bits have no effect in such a mount.

# AFTER A SUSPEND OR A NETWORK OUTAGE

A mount that is unreachable for 10 seconds while others need its files loses its session and its locks. When it returns, however much later,
it commits what programs had written and not synced. Open files keep working.

It does not commit to a file that somebody has modified or removed since, nor what it wrote while holding a lock, on any file, that
another mount has taken since; shared locks on both sides do not count, nor SQLite's on other databases. It then saves its version beside the file as _NAME_.recovered-_TIME_-_INODE_, or in recovered-_UID_ at the root
of the mount if the directory is gone, and logs both paths. The file's open descriptors report EIO until *fsync*(2).

A program that has lost a lock on a file that it has mapped gets SIGBUS, as for any I/O error there. That ends one with a database in WAL mode.

The copy belongs to the file's owner, and gives others no more access than the file does. It holds the unsynced writes on top of the file's
earlier blocks, including what others have overwritten in those. Blocks that no longer exist, and those of a file larger than 1 GiB, read
as zeros; the log says so.

# FROM AN EMBEDDED CLUSTER TO SEVERAL MACHINES

The daemons of an embedded cluster listen on Unix sockets only, so no other machine can join it. Unmount it and run
*dfs init --open --embedded* _DIR_, which starts ordinary daemons on the same data; then *dfs join* on the other machines.

# THE END OF A MOUNT

*umount*(8) and *dfs umount* unmount; both wait until everything is saved (UNMOUNTING in *mount.dfs*(8)), and until an embedded
cluster has stopped. While programs use the mount they refuse; *umount -l* detaches it at once, and its process goes on until
the last file is closed. What is still mounted elsewhere, as a bind mount or in a container, goes on, and nothing is waited for.

SIGTERM, SIGHUP, SIGINT, SIGQUIT and SIGPWR to the process do as *umount -l*, with 10 seconds for the programs that use it: so the end of
a login session or of the machine loses nothing, if the servers are still there. One more of them, later than two seconds after the first,
gives up the programs, and then what cannot be saved. An embedded cluster hears none of them and ends after its last mount.

# EXIT STATUS

*0* mounted, *2* usage, *32* not mounted.

# FILES

/etc/dfs/client.toml
	Settings.

/var/lib/dfs-client
	The members of the group, for mounting while the configured name servers are down; see *dfs*(1).

/run/dfs/mounts
	One small file for each mount: which cluster it is of.

# SEE ALSO

*mount.dfs*(8), *dfs*(1), *dfs-nameserver*(8), *dfs-storaged*(8), *dfs.toml*(5)
