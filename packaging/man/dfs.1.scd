dfs(1)

# NAME

dfs - look after a DFS cluster, and copy files into and out of it

# SYNOPSIS

*dfs* _VERB_ [_OPTIONS_]

# DESCRIPTION

A cluster is found by *--root*, *--nameserver*, a path inside a mount, DFS_NAMESERVER in the environment, or *nameserver* in
/etc/dfs/client.toml, in this order.

*-h*, *--help*
	Print a summary, of *dfs* or of a verb, and end.

*--version*
	Print the version and end.

These are common to the verbs that ask a cluster:

*--root* _DIR_
	The cluster that *dfs dev up --root* _DIR_ made.

*--nameserver* _HOST:PORT_[,...]
	A name server of the cluster. Any member of a group will do: the others are learned from it, and remembered (see *FILES*).

# DFS INIT

Creates a cluster with this machine as its first: writes the settings in /etc/dfs, starts a name server and a store, mounts, and prints the
command for the next machine. It needs root, and checks ports, disks, FUSE and the machine's address first. If a step fails or a signal comes,
the changes are undone. It never creates a cluster on a machine that has settings or data of another (exit code 8).

With systemd the units are enabled, and /etc/fstab gets a line. Without it the daemons are background processes with logs in /var/log/dfs and
pid files in /run/dfs. Repeating the command starts what is not running. Settings that exist are kept; an option that contradicts them is an error.

*--open*
	Required: nobody is authenticated, and whoever reaches the ports can read and change all data.

*--advertise* _HOST_
	The name or IP address by which other machines call this one. By default the address that its host name stands for, unless that is
	loopback; else that of the interface with the default route.

*--name* _NAME_
	Of its name server and store, and its failure domain. By default the host name.

*--port* _PORT_
	Of the name server (7400). The store takes _PORT_+10, and the status pages _PORT_+80 on loopback.

*--name-data* _DIR_, *--store-data* _DIR_
	For the metadata (/var/lib/dfs/name) and the contents of files (/srv/dfs/store). Each is missing or empty, with 256 MiB free. Metadata
	that is there already, as after *dfs load*, is used only if it is named here.

*--mount* _DIR_, *--no-mount*
	Where to mount (/mnt/dfs), or not at all.

*--no-systemd*
	Start background processes although systemd runs.

*--replicas* _N_
	Of each block. By default 1, and 2 as soon as there is a second store.

*--embedded* _DIR_
	Create nothing, and take over the embedded cluster in _DIR_ with its files and stores. Unmount it first.

# DFS JOIN HOST

Adds this machine to the cluster that has a name server at _HOST_[:_PORT_]; several may be given, with commas. It works like *dfs init*, and also
checks that this machine can call every daemon. If the cluster then cannot call the new daemons, they are removed again. It starts a store and mounts. It runs a name server too if
the cluster has fewer than three, or an unreachable one of this machine's name, which is replaced.

If this machine's name server is no longer a member, its data is renamed to _DIR.removed_, and it joins anew or is disabled by the same rule.
On a machine that is set up, the daemons are started even while _HOST_ is down or there is no leader; without a leader the exit code is 6.

*--advertise* _HOST_, *--name* _NAME_, *--port* _PORT_, *--name-data* _DIR_, *--store-data* _DIR_, *--mount* _DIR_, *--no-mount*, *--no-systemd*
	As above. The default address is the one from which this machine reaches the cluster.

*--with-nameserver*, *--no-nameserver*
	Run a name server, or none, however many there are.

*--tie-breaker*
	Run only a name server, which hands leadership on: the third vote for a cluster of two machines.

*--no-store*
	Run no store.

*--new-store*
	The cluster knows a store of this name, and its disk is lost. Without this an empty directory is taken for a disk that is not mounted.

# DFS STATUS [PATH]

Health and stores, in sentences: what is wrong (*CRITICAL*: data or service is not there; else *WARN*), what it means, what is being
done and what you can do. A *NOTE* tells of work that is no trouble, such as a drain; it leaves the health ok.

With several name servers it lists each one's role, state and lag, and how many more of them may fail. Without a quorum it shows what
one member sees, and the issue *NO_QUORUM*.

*space* is what *df* reports: the file data that fits with all its replicas on different stores, hosts and zones. Stores on one file
system count it once.

For each store, *latency* is the mean delay of its heartbeats over 5 seconds (network and process), and *disk* the time of a small synced
write, measured every 5 seconds. *STORE_SLOW* names a store where either is repeatedly above 100 ms and five times that of the others.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

*--json*
	One object for programs.

# DFS HEALTH [PATH]

One word for scripts, and as exit code: *0* ok, *1* warning, *2* critical, *3* unknown. What is wrong stands on stderr.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS WHERE PATH

The blocks of a file, their chains, and the daemons that hold them. With *--root* or *--nameserver* the path is one from the cluster's
root. What has not been synced yet is not shown.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

*--json*
	One object for programs.

# DFS FSCK [PATH]

Compares names, lists of blocks and what the daemons hold. Without *--repair* it changes nothing, and reads no file: of damaged copies
it tells those that a read or a scrub has found. What many blocks have in common is told once, with their number. Exit codes as
*fsck*(8): *0* no errors, *1* errors were corrected, *4* errors, *8* the check failed. A bad or missing copy beside a good one is a
warning, no error.

Lost bytes read as EIO until they are overwritten or cut off, and health is critical (FILES_DAMAGED) while a file has any. Overwrite them in
whole, aligned units of 4 KiB, or replace the file: a write that shares a unit with bytes that stay lost fails with EIO, as most appends do.
A loss that affects only deleted files or old versions is a note, not an error.

After *dfs load*, each file that was modified in place since the backup is a warning, until these blocks are written again or the file is
replaced.

*--repair*
	Read every copy, make bad, missing and differing ones anew from the newest good one, and delete blocks that nothing names. A file
	with a block of which no good copy is left is named, and stays.

*-y*, *--yes*
	Do it. Without this *--repair* shows its plan.

*--discard-kept*
	With *--repair*: also delete the blocks of files that went when the names were restored. *dfs rescue* can copy them out before.

*-v*, *--verbose*
	Each block with its file.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

*--json*
	One object for programs.

# DFS NODE

The stores. _STORE_ is a name, a number or a uuid; a path inside a mount may follow. A new store needs no command.

*dfs node ls* [_STORE_] [*--json*]
	What each holds and what it is at: what is left to move, for how long, and the reason if nothing moves.

*dfs node drain* _STORE_ [*--cancel*]
	Move its data to other stores while it serves. That goes on across restarts. *--cancel*: it stays, and takes its share again.

*dfs node remove* _STORE_ [*--force*]
	Take it out of the cluster for good; its disk is refused from then on. Copies that it still had are made anew. Refused (exit code 8)
	while it holds a last copy, which *--force* gives up.

*dfs node maintain* _STORE_ [*--for* _TIME_ | *--end*] [*--force*]
	It may be away for so long (1h; 30d at most) without being replaced. Refused (8) without *--force* if files would wait for it.

*-y*, *--yes*
	Do it. Without this *drain* and *remove* show their plan.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS GROUP

The name servers. They keep copies of the metadata, elect a leader, and serve while most voters are running: three tolerate one failure,
five two. The leader keeps the number of voters odd, so one member of two, four or six is a standby. _NAME_ is a name or an id; a path
inside a mount may follow. *dfs join* and *dfs-nameserver*(8) add members.

*dfs group ls* [*--json*]
	Each member's role, state and lag, and how many more failures the group tolerates.

*dfs group lead* _NAME_
	Make this member the leader. Refused (exit code 8) if it is unreachable or behind. A leader that is asked to stop hands over by
	itself.

*dfs group remove* _NAME_
	Take it out of the group for good; then stop it. Refused (8) if the rest would have no quorum. To replace a lost member there is no
	need for this: a new one with the same name or address takes its place.

*dfs group recover*
	For when most voters are lost for good. The reachable member with the newest log becomes the only name server. Changes that only
	the lost members had are gone, even synced ones, so first try to start one of them. Refused (8) while a quorum answers.

	All other members must be stopped and stay off: two groups for one cluster would damage its files. Afterwards run *dfs fsck*, and
	let each of them join again with an emptied data directory.

	It is also the answer to *GROUP_MUST_RECOVER*: a client or store has seen a later state than the group has, as after all members were
	restored from an old copy. The group then keeps its members, and the changes in between are lost.

*-y*, *--yes*
	Do it. Without this *remove* and *recover* show their plan.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS UPGRADE

To upgrade without an outage, install the new version and restart one daemon at a time, name servers first, each when *dfs health* says ok.
Until it is finalized the metadata keeps its format, and the old version can be put back.

*dfs upgrade status* [*--json*]
	The version of each name server, store and gateway, the metadata format, and what is left to do.

*dfs upgrade finalize*
	Raise the format to the highest that all name servers read. There is no way back. Refused (exit code 8) while one is unreachable.

*-y*, *--yes*
	Do it. Without this *finalize* shows its plan.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS REPLICAS [N] [PATH]

Prints the number of copies that the cluster keeps of each block, or changes it to _N_ (1 to 7) while the cluster is online. The change
covers existing data, runs in the background and continues across restarts. After a raise, *dfs health* warns until all copies exist.

A surplus copy is deleted only while _N_ others are in service and not known to be damaged. Run a scrub before going down to 1. The count
is part of the metadata: *dfs load* restores that of the backup.

*-y*, *--yes*
	Lower the count. Without this only the plan is shown. Not needed to raise it.

*--force*
	Raise it although the stores in service are too few or too small. Without this that is refused (exit code 8).

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS SCRUB

Each store reads all its blocks within its period (*dfs-storaged*(8)), and repairs bad replicas in units of 4 KiB. Each round also verifies
the metadata backups.

*dfs scrub status* [_STORE_] [*--json*]
	How far each is, how many copies it has mended since its start, and how many are still bad.

*dfs scrub start* [_STORE_]
	A round now, as fast as clients let it.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS DUMP FILE [PATH]

Writes a backup of the names to _FILE_, or to standard output (*-*), while the cluster serves: names, attributes and lists of blocks as of
one moment. The contents of files stay on the stores.

*--to-stores*
	Instead of _FILE_: make the regular backup (*dfs-nameserver*(8)) now.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS LOAD BACKUP...

Makes a name server's directory out of a backup: the newest whole one of these files, or in these directories of stores or of backups.
*dfs-nameserver*(8) says what happens when it is started there.

Files that were modified in place since the backup began may mix old and new contents. With *--yes* they are listed, from the directories
of stopped stores among _BACKUP_ and from running stores, which are called at their addresses in the backup. *dfs fsck* lists all of them
once the cluster runs. Backups made by older releases lack the information for this.

*--data* _DIR_
	For the name server; empty, or not there yet.

*-y*, *--yes*
	Do it. Without this the backup is only checked.

# DFS RESCUE

Copies all files out of the disks of a cluster that does not run, with owners, modes, times, links and extended attributes. The disks are
only read, and may be mounted read-only. Of each block the newest copy is taken, and a bad part of it from another. Files that are not
whole are named, have zeros there, and make the exit code 3. Blocks that the names do not know become files in _dfs-loose-blocks_.
Deleted files and old versions are left out. With metadata from a backup, files that were modified in place since are named too (exit code 3).

*--data* _DIR_...
	The directories of the stores, and that of the name server. Without the latter the newest backup on the stores is taken.

*--backup* _FILE_
	Take the names from this backup.

*--to* _DIR_
	Where the files go; empty, or not there yet.

# DFS STATS PATH

What the mount in which _PATH_ lies is at, a line for each second: how many requests the kernel has sent, how many questions were
answered from what the mount remembers, calls to the name server and to stores, bytes read and written, and the chain or server that it
waits for. It asks no server.

*-n*, *--count* _N_
	End after so many lines.

*--json*
	One object for programs on each line, with counts since the mount began.

# DFS WHY PID|PATH

What calls of a process wait for that hang in a mount, or calls about a path, what is below it, and the directories on the way to it: a
server that does not answer, another machine that has the file to itself and is asked for it, or somebody's lock. While the name server does
not answer, all calls of the mount are told.

*--json*
	One object for programs.

# DFS LOCKS [PATH]

The locks of *flock*(2) and *fcntl*(2) that programs hold or wait for: call, kind, range, process, since when, host and mount, path. The
path of a file shows those of that file; a directory, or none, all of the cluster. With *--root* or *--nameserver* the path is one from
the cluster's root. After a restart of the name server times count from there.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

*--json*
	One object for programs.

# DFS PUT SOURCE TARGET

Copies a file, a directory (*-r*) or standard input (*-*) into a cluster, without a mount. _TARGET_ is _HOST:PORT_:/_PATH_, as in
*mount.dfs*(8), a path inside a mount, or otherwise a path from the cluster's root. A directory takes a file under its own name. With
*-r* the target becomes a directory that holds what the source holds.

A file that is replaced keeps its owner, group, mode, access list and extended attributes, but not its set-id bits; you must own it or
be allowed to write it. A source that changes while it is read is not copied, and the command fails; one that has grown, like a log,
is copied with a warning.

Nobody may do more with a new copy than with its source: where the source has an access list, or belongs to another group, the copy's mode
says less. What a mount would refuse its user is refused here too; absolute symbolic links are not followed.

A file appears under its name when all of it is there and on the disks of its copies, never half. What is under way has a hidden name that
ends in _.dfs-part_ beside it, and is removed if the command fails or is interrupted (but by SIGKILL).

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

*-r*, *--recursive*
	A directory, so that its copy holds what it holds. What is neither file, directory nor symbolic link is left out and named.

*-p*, *--preserve*
	Modes and times become those of the source, but for set-id bits of another owner and what an access list takes back.
	A file that is replaced keeps its owner and group; unless it is yours or you are root, its mode and access list too.

*--resume*
	Keep what was copied if the command is interrupted, and go on from there when it is repeated, if the source has not
	changed; the end of what is there is compared first. Files that are there with the same size and time are passed over. Keeps times.

*-q*, *--quiet*
	No progress. It is shown on a terminal only.

# DFS GET SOURCE TARGET

Copies a file or a directory (*-r*) of a cluster to this machine, or to standard output (*-*). All as with *dfs put*.

Each copy is one version of its source. If that is written to meanwhile, other than with O_APPEND, the copy starts over, and fails after four
tries or if a part has gone to standard output already. Where you cannot give a new file the owner or group of the one it replaces, the
finished download is copied into that file in place; this last step is not atomic.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

*-r*, *--recursive*; *-p*, *--preserve*; *--resume*; *-q*, *--quiet*
	As with *dfs put*.

*--at* _TIME_
	As it was then (see *THE PAST*).

# FILES WITHOUT A MOUNT

The verbs from *ls* to *keep* take places as *dfs put* does, several at once, all in one cluster. They act with the rights that you would
have through a mount. Symbolic links that are absolute or lead out of the tree are not followed. If one place or entry fails the others are
still tried: the exit code is 3 if some went well, else that of the first failure.

Bytes of a name that are not UTF-8 or not visible are printed as \\xHH. *--json* prints {"schema":1,"entries":[...]} with one entry a line
and times in UTC; there a byte that is not UTF-8 is the character U+EF00 plus that byte. Other times are local unless they end in Z.

# DFS LS [PLACE...]

Lists directories by name. Without a place: the working directory if it is in a mount, else the cluster's root.

*-l*, *--long*; *-H*, *--human-readable*
	With mode, links, owner, group, size and time; with sizes like 1.5 GiB.

*-a*, *--all*
	Also names that begin with a dot.

*-R*, *--recursive*; *-d*, *--directory*
	Also all directories below; only the directory itself.

*-t*; *-S*
	Newest first; largest first.

*--at* _TIME_
	As it was then.

*--json*
	For programs: all names, with their attributes.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS CAT PLACE...

Writes files to standard output. If a file is written to meanwhile, its output ends early and the command fails.

*--at* _TIME_
	As they were then.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS INFO PLACE...

Kind, size, rights, times, access list and the names of extended attributes. A symbolic link is described itself.

*--at* _TIME_; *--json*
	As it was then; for programs.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS CP SOURCE... TARGET

Copies within a cluster. A target that is a directory takes the sources under their own names. Files of 256 KiB and more share their
blocks with the source, so the copy takes no room until one of the two is written. Each file appears as one whole version or not
at all; one that is written to during four tries fails. One that is overwritten keeps its owner, mode, access list and attributes;
its other hard links keep the old contents. Directories that are there already keep their rights.

*-r*, *-R*, *--recursive*
	Directories with all that is in them, down to 512 levels. Symbolic links are copied as links.

*-p*, *--preserve*
	Times, modes, access lists, attributes of users and hard links become those of the source; owner and group where you may give them.

*-a*, *--archive*
	Both of these.

*-f*, *--force*
	Replace a file even if you may not write it. If it is not yours either, nothing of it stays.

*-n*, *--no-clobber*
	Replace nothing.

*-T*, *--no-target-directory*
	_TARGET_ is the new name, even if it is a directory.

*--at* _TIME_
	The sources as they were then.

*-q*, *--quiet*; *-v*, *--verbose*
	No progress on a terminal; name each entry on stderr.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS MV SOURCE... TARGET

Renames, or moves into a directory, each source in one step.

*-n*, *--no-clobber*; *-T*, *--no-target-directory*; *-q*, *--quiet*; *-v*, *--verbose*
	As with *dfs cp*.

*-f*, *--force*
	Has no effect: it never asks.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS RM PLACE...

Removes files, and symbolic links themselves. It refuses the root, "." and "..".

*-r*, *-R*, *--recursive*; *-d*, *--dir*
	Also directories with all that is in them, down to 512 levels; also empty directories.

*-f*, *--force*
	What is not there is no error.

*-q*, *--quiet*; *-v*, *--verbose*
	As with *dfs cp*.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS MKDIR PLACE...

Makes directories.

*-p*, *--parents*
	Those above it too. One that is there is no error.

*-m*, *--mode* _MODE_
	In octal, whatever the umask.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# THE PAST

What is deleted, replaced by a rename, or emptied and written anew is kept: for 7 days, unless *dfs keep* says otherwise. What is changed
in place (appends, databases, disk images) leaves no version, and what existed for less than a minute is thinned after an hour. When space
runs short, the oldest goes early.

_TIME_ is 2026-01-31, 2026-01-31T12:00 or "2026-01-31 12:00:30.25" in local time, the same with Z or +01:00, @SECONDS since 1970, or an
age like 90s, 2h or 3d by this machine's clock. In a mount, _DIR_/.snap/_TIME_ is the directory as it was, read-only; ages do not work
there.

Restoring is copying out of the past, and needs no root: you must be allowed to read what was, and to write where it goes. What comes
back has its mode, access list and attributes; files have their times too, and lose set-id bits. It belongs to you, or to its old owner
if root restores.

The sockets of an embedded or dev cluster that root has started are closed to other users. Given paths inside one mount, the mount runs
*trash*, *log*, *restore*, *keep*, *ls*, *cat* and *info* for them, with their rights and without showing progress: 8 at a time for a
user. Once 32 run, only users who have none get one, up to 128. A range of *subuid*(5) counts as one user.
Other verbs that ask the cluster need root there.

# DFS TRASH

*dfs trash ls* [_PLACE_...] [*-R* | *--recursive*]
	What was deleted at and below a place, newest first. A deleted tree is one line, but with *-R* or *--json*.

*dfs trash restore* _PLACE_... [*--to* _PLACE_] [*--all*]
	Brings back a deleted file or tree, and the deleted directories above it; of a directory that is there, what was deleted in it.
	A tree comes back as it was when deleted; otherwise it takes the last run of deletions without a pause of over a minute (*dfs-past*(7)).
	*--all* takes all that is kept. Nothing is overwritten.

*dfs trash purge* _PLACE_... [*--before* _TIME_] [*-y* | *--yes*]
	Gives up your deleted files *and old versions* at and below a place for good; as root, everybody's. Without *--yes* it shows its plan.
	Purging a file covers its earlier names too, and the deleted backup and swap files of editors.

*-q*, *--quiet*; *-v*, *--verbose*; *--json*
	As with *dfs restore*.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS LOG PLACE...

The versions of a file, newest first, also of a deleted one. The first column is the _TIME_ by which to read or restore each.

*--json*
	For programs.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS RESTORE PLACE...

Brings a file or a whole tree back as it was. Files that have not changed are left alone, and what has been added since stays. A file
that is overwritten keeps today's rights, unless it is another file of another owner, and its newer contents are kept as a version.

*--at* _TIME_
	As it was then. Required.

*--to* _PLACE_
	Under this new name instead: exactly the tree of that time.

*-q*, *--quiet*; *-v*, *--verbose*; *--json*
	No progress and no summary; name each entry on stderr; for programs.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS KEEP DIR...

Shows what is kept in a directory and below. With options its owner sets that.

*--days* _N_
	For so long, 3660 at most. 0 keeps nothing.

*--min-age* _DURATION_
	What existed for less is kept only for the grace period, an hour. 0s keeps everything, temporary files too.

*--inherit*
	Drop the directory's own rule: that of the one above holds.

*--json*
	For programs.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS SYNC PATH

Saves everything that was written through the mount in which _PATH_ lies. *sync*(1) does not reach a FUSE file system.

# DFS UMOUNT MOUNTPOINT

Unmounts, and waits until everything is saved, unless the same is still mounted elsewhere (a bind mount, a container). The last mount of an embedded cluster stops it and waits for its daemons; the data stays.
Exit code 1 if something could not be saved.

*--lazy*
	Detach it now although programs use it; it ends when they are done.

# DFS GIVE-UP-DISK STORE

Says that the disk which _STORE_ served with last is lost for good. *dfs status* names the stores whose disks are waited for: they are
away, or came back with an older disk (a restored copy). Blocks of which it had the last whole copy go on with the newest that is left, on
an older disk of that store or on other stores. What was written since is gone, and files may mix old and new. While the store is in
service, or nothing waits for it, nothing is changed.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS SERVE

*dfs serve http* [_PATH_] [_OPTIONS_]
	Serves the cluster over HTTP and WebDAV until a signal ends it. This runs *dfs-http*(8), whose page explains the options:
	*--root*, *--nameserver*, *--listen*, *--cert*, *--key*, *--proxy*, *--anonymous*, *--anonymous-path*, *--anonymous-read-only*,
	*--anonymous-history*,
	*--umask*, *--keep-uploads*, *--patience*, *--connections*, *--access-log*, *--log-level*, *--log-file*, *--config*, *--settings*, *--version*.

# DFS TOKEN

A token lets its holder use every gateway of the cluster (*dfs-http*(8)) as one user, never as root. Root manages all tokens. The owner
of the cluster's root directory manages those of that same user.

*dfs token create* _USER_ [_PATH_] [*--path* _DIR_] [*--read-only*] [*--no-history*] [*--for* _TIME_]
	Prints a new token, this once: the cluster keeps only its hash. _USER_ is a user of this machine, with the groups that it has now,
	or _UID_:_GID_[,_GID_...]. The token sees one directory as /: _DIR_, counted from the cluster's root; else _PATH_, in a mount;
	else the whole cluster. With *--for* it expires after a time like 12h or 90d. With *--no-history* it can neither see nor
	restore old versions and deleted files; gateways older than this option refuse such a token.

*dfs token ls* [_PATH_] [*--json*]
	The id, user, rights, dates and directory of each.

*dfs token revoke* _ID_ [_PATH_]
	Once this returns no gateway accepts the token, and uploads under way fail. Downloads under way go on to their end. The token
	itself may stand for _ID_.

*--root* _DIR_, *--nameserver* _HOST:PORT_
	As above.

# DFS DEV

A cluster of real processes on this machine, to try and to test. Each verb takes *--root* _DIR_, where everything of it lies.

*dfs dev up*
	Make a cluster, or start again what does not run of one. *--nameservers* _N_ (1 to 7), *--stores* _N_, *--mounts* _N_ (at DIR/mount1 ...),
	*--replicas* _N_: its shape. An existing cluster keeps its replica count, with a warning if _N_ differs. It grows to
	a higher *--nameservers* while it runs.

*dfs dev down*
	Unmount and stop all of it; the data stays.

*dfs dev status*
	Which processes run.

*dfs dev kill*, *dfs dev stop*, *dfs dev cont* _ID_
	SIGKILL, SIGSTOP and SIGCONT to one process: _name1_, _store2_, _mount1_ ...

*dfs dev start* [*--new*] _ID_
	Run one again that has ended. *--new*: a store whose data is lost begins as a new one. A name server of a group whose
	directory is empty joins as a new member without it.

# DFS CONFIG

The settings of this machine (*dfs.toml*(5)). _ROLE_ is *name*, *store*, *client* or *http*; *--file* _FILE_ stands for its file in /etc/dfs.

*dfs config check* [_ROLE_]
	Whether each program would take its file, with the environment as it is. Exit code 2 if not. Nothing is started. Without a role also the
	files of *dfs-storaged@* units.

*dfs config show* [_ROLE_]
	Each value, and where it comes from: the default, a line of the file, or a variable.

*dfs config init* _ROLE_ [_KEY_=_VALUE_...]
	Writes a file that explains every setting, with these in force. One that is there is replaced only with *--force*; *--file -* prints it.

# DFS VERSION

Which DFS this is.

*--json*
	One object for programs.

# NAMES

Names of files and mount points are bytes. On a terminal and in logs, control characters and what is no UTF-8 are shown as _\\xHH_. In
the JSON of *--json* and of the status pages each byte that is no part of valid UTF-8 is the character U+EF00 plus that byte (U+EF80 to
U+EFFF), and so is each byte of these characters themselves, so every name can be had back. In Python:

```
b"".join(bytes([ord(c) - 0xEF00]) if 0xEF80 <= ord(c) <= 0xEFFF else c.encode() for c in text)
```

# FILES

/var/lib/dfs-client/group-\*.json
	The name servers that this machine has learned of, so that commands, mounts and gateways start while the configured ones are down.
	Ordinary users read these too, and write their own to ~/.local/state/dfs. DFS_STATE_DIR names another directory. They may be deleted.

# EXIT STATUS

*0* ok, *1* failed, *2* usage, *3* partial: some entries failed, *4* not found, *5* denied, *6* the cluster is unreachable, *7* timeout, *8* refused
as unsafe; where *--force* overrides that, the message says so. A command that a signal ends dies of it. No command waits for ever while servers are away.

# SEE ALSO

*dfs-mount*(8), *mount.dfs*(8), *dfs-nameserver*(8), *dfs-storaged*(8), *dfs.toml*(5)
