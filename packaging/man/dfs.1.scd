dfs(1)

# NAME

dfs - administer a DFS cluster and access its files

# SYNOPSIS

*dfs* _COMMAND_ [_OPTIONS_]

# DESCRIPTION

The cluster is selected by *--root*, *--nameserver*, a path inside a mount, DFS_NAMESERVER in the environment, or *nameserver* in
/etc/dfs/client.toml, in this order.

*-h*, *--help*
	Print a summary of *dfs* or of a command, and exit.

*--version*
	Print the version and exit.

All commands take the next two options, except *init*, *join*, *leave*, *node add*, *load*, *rescue*, *stats*, *bench*, *why*, *sync*, *warm*, *umount*,
*remount*, *dev*, *config*, *help* and *version*:

*--root* _DIR_
	The cluster created by *dfs dev up --root* _DIR_.

*--nameserver* _HOST:PORT_[,...]
	A name server of the cluster. Any member of a group will do: the others are discovered from it and cached (see *FILES*).

In a secure cluster, commands need this machine's key, which only root can read. A path inside a mount selects that mount's key.

For some commands a path only selects the cluster. Given any directory but the cluster's root, also as a mount point, those that change or
serve more than that directory say so. *dfs replicas* then refuses to lower the count, and *dfs invite client* refuses without *--path*.

A command that only shows its plan says "nothing was changed" on standard error, and has the key _planOnly_ in JSON. The word list is accepted
for each ls.

# DFS HELP [COMMAND...]

Describes a command, as its *--help* does.

*--all*
	List all commands. SCOPE says what a path means: _path_, it acts only there; _report_ and _cluster_, it selects the cluster. The last
	column says what the command does without its option for consent, where _plan_ exits with 0.

# DFS INIT

Creates a secure cluster on this machine: writes the configuration in /etc/dfs, starts a name server and a store for each disk, and mounts. It prints
the recovery phrase (see *DFS SECURITY*), and a command with which two more servers can join within an hour. It needs root, and first checks ports, disks, FUSE and the machine's address. If a step fails or a
signal arrives, the changes are rolled back. It never creates a cluster on a machine that has the configuration or data of another
(exit code 8).

With systemd, the units are enabled and a line is added to /etc/fstab. Without it, the daemons run as background processes with logs
in /var/log/dfs and pid files in /run/dfs. Repeating the command starts whatever is not running. Existing settings are kept; an
option that contradicts them is an error.

*--open*
	Create an open cluster: there is no authentication, and anyone who can reach the ports can read and change all data. It is also
	needed to repeat the command for such a cluster.

*--advertise* _HOST_
	The name or IP address at which other machines reach this one. The default is the address of its host name or, if that is loopback,
	of the interface with the default route.

*--zone* _NAME_
	This machine's rack, room or site. Replicas are spread over zones, and a mount prefers to read in its own.

*--name* _NAME_
	The name of this machine's name server, store and failure domain. The default is the host name.

*--port* _PORT_
	The name server's port (7400). The stores use _PORT_+10, _PORT_+11 and so on, and the status pages _PORT_+80 on loopback.

*--name-data* _DIR_, *--store-data* _DIR_
	Directories for metadata (/var/lib/dfs/name) and file data (/srv/dfs/store). Each must be empty or not exist, and have 256 MiB free.
	Existing metadata, as after *dfs load*, is used only if its directory is given here. A directory is refused (exit code 8) if
	/etc/fstab has a disk for it that is not mounted.

	Repeat *--store-data* for each disk, up to 60. The stores are called _NAME_, _NAME_-b, _NAME_-c and so on; the second has the file
	/etc/dfs/store-b.toml and the unit *dfs-storaged@b*. Each store's class is detected and printed; _DIR_*:ssd* or _DIR_*:hdd* sets it. A
	directory that exists under the whole name, or a name that ends in a slash, is taken literally. Two stores on one file system get a warning.

	A repeated command starts all stores in /etc/dfs, named or not, and warns of those whose disk is missing. It adds stores for further
	directories only if it also names that of the first store; otherwise use *dfs node add*.

*--mount* _DIR_, *--no-mount*
	Where to mount (/mnt/dfs); or do not mount.

*--no-systemd*
	Start background processes even if systemd is running.

*--replicas* _N_
	Replicas of each block. The default is 1, and 2 as soon as there is a second store.

*--embedded* _DIR_
	Convert the embedded cluster in _DIR_, with its files and stores, instead of creating a cluster. Unmount it first. It becomes
	secure unless *--open* is given.

# DFS JOIN [INVITATION|HOST]

Adds this machine to a secure cluster with an _INVITATION_ from *dfs invite*. Without an argument the invitation is read from standard
input, which keeps it out of the process list and the shell's history. Spaces and line breaks in it are ignored. With a client
invitation the machine only mounts. One that is used up, expired or mistyped gives exit code 5.

The invitation is spent after the checks that need no key. If a later step fails, the key stays, and the same command can be repeated
at any time. A server keeps its working key, and so does a client that is invited again with the same rights. With other rights it gets a
new key, the old one is revoked, and its mount is made again. Under another name, or if it has a session at another address, the old key
stays valid, since the machine may be a clone. A clone of a running server is refused (exit code 8). A reinstalled server that takes over or
replaces its store revokes its previous key, unless that is in use. Other keys with its name are reported.

For an open cluster, or on a machine that has its key, _HOST_[:_PORT_] names a name server; several may be given, separated by commas.
After the cluster has moved, this tells the machine the new addresses, and updates *advertise* in its settings.

It works like
*dfs init*, and also checks that this machine can connect to every daemon. If the cluster then cannot connect to the new daemons,
they are removed again. It starts the stores and mounts. It also runs a name server if the cluster has fewer than three, or has an
unreachable one with this machine's name, which is replaced. It waits up to 10 seconds for missing replicas to reach a new store.

If this machine's name server is no longer a member, its data is renamed to _DIR.removed_, and it either joins as a new member or is
disabled, by the same rule. On a machine that is already set up, the daemons are started even if _HOST_ is down or there is no
leader; without a leader the exit code is 6.

*--advertise* _HOST_, *--name* _NAME_, *--zone* _NAME_, *--port* _PORT_, *--name-data* _DIR_, *--store-data* _DIR_, *--mount* _DIR_, *--no-mount*, *--no-systemd*
	As for *dfs init*. The default address is the one from which this machine reaches the cluster.

*--with-nameserver*, *--no-nameserver*
	Run a name server, or do not, regardless of how many there are.

*--new-key*
	Replace this machine's key even if it works. The old one is revoked, and the mount is made again.

*--tie-breaker*
	Run only a name server that hands over leadership: the third vote for a cluster of two machines.

*--no-store*
	Run no store.

*--new-store*
	Replace the cluster's store of this name, whose disk is lost. Without this option an empty directory is treated as a disk that is
	not mounted. If several stores lack their data, name the lost ones with *--store-data*.

*--key-only*
	Only get the key. Without root it is saved in your own key directory (see *FILES*). This is implied while the cluster is being
	converted.

# DFS LEAVE

Takes this machine out of its cluster: unmounts, waits until its data has moved to other stores, and removes its stores, name server and
key. Units and lines of _/etc/fstab_ are disabled, settings are renamed to _FILE.removed_, and data directories stay. Repeat it after an
interruption. It first checks that no mount is in use, except one that has another inside it.
It exits with 8 rather than lose a last replica or the quorum.

*-y*, *--yes*
	Proceed; without this only the plan is shown.

*--no-systemd*
	As for *dfs init*.

# DFS INVITE ROLE [PATH]

Prints the *dfs join* command with which a machine can join this secure cluster. Whoever has it can join, so keep it secret. _ROLE_ is
*server*, for a machine that may run name servers and stores and administer the cluster, or *client*. A client without restrictions is
trusted with all data. A restricted one cannot see the cluster's status. This command, *dfs machine* and *dfs security* need a server.

*--path* _DIR_
	Limit the client to this directory, given from the cluster's root. The client sees it as /.

*--read-only*
	Let the client only read.

*--as* _UID_:_GID_
	Treat all users of the client as this one.

*--root-squash*
	Treat the client's root as nobody. This prevents accidents only: root can act as any other user.

*--count* _N_; *--for* _TIME_
	How many machines can join with it (1); for how long it is valid (1h).

# DFS MACHINE

Manages the machines of a secure cluster. A path inside a mount may follow each command.

*dfs machine ls* [*--json*]
	Show each machine's name, id, role, sessions, stores and restrictions. Revoked machines stay listed.

*dfs machine revoke* _NAME_|_ID_ [*--force*] [*--keep-key*]
	Permanently refuse the machine's key and end its sessions; writes that it has not synced are lost. It can join again with a new
	invitation. Its name servers leave the group. Refused (exit code 8) for this machine itself, if the group would lose its quorum, and
	without *--force* if it holds a last replica.

	A server may know the cluster's key, so revoking one rotates that key and prints a new recovery phrase, unless *--keep-key* is given.

*dfs machine remove* _NAME_
	Remove a machine for good, also from an open cluster: its stores, which are drained first if they run, its name server, and its
	key. Repeat it after an interruption. Refused (exit code 8) if a last replica or the quorum would be lost.

*-y*, *--yes*
	Proceed. Without this, *revoke* and *remove* only show their plan.

# DFS SECURITY

Converts an open cluster and manages the keys of a secure one. Each command is safe to repeat, and waits up to 30 seconds for a new
leader. A path inside a mount may follow.

The _recovery phrase_ spells the cluster's key, which backups do not contain. It is needed by *dfs load* and *dfs security recover*, and
gives access to all data. Keep it secret, and outside the cluster.

*dfs security status* [*--json*]
	Show the mode (open, converting or closed) and, during a conversion, what does not use a key yet.

*dfs security prepare*
	Begin the conversion, while the cluster stays online and open. This machine gets its key, and the commands for the other servers and
	clients are printed. Running programs notice their key within seconds.

*dfs security on* [*--force*]
	End the conversion, and print the recovery phrase. Refused (exit code 8) while a name server, store or client has not used a key;
	*--force* locks out such stores and clients, which lose what they have not synced.

*dfs security rotate*
	Replace the cluster's key, and print the new recovery phrase. Machines keep their own keys. Unused invitations become void.

*dfs security phrase*
	Print the current recovery phrase.

*dfs security token* [*--new*]
	Print the token that /status and /metrics need, as _Authorization: Bearer TOKEN_. With *--new* it is replaced first.

*dfs security recover* [*--name* _NAME_] [*--force*]
	Read the recovery phrase from standard input, and give this machine a server key, as after the loss of /etc. A key that works is
	kept. If no name server answers to confirm the phrase, an existing key is replaced only with *--force*.

# DFS STATUS [PATH]

Shows health, security mode and stores. For each issue it gives the problem (*CRITICAL* if data or service is unavailable, otherwise *WARN*), its
effect, what the cluster is doing and what you can do. A *NOTE* reports routine activity, such as a drain; health stays ok.

With several name servers it lists each one's role, state and lag, and how many more of them may fail. Without a quorum it shows what
one member sees, and the issue *NO_QUORUM*.

*space* is what *df* reports: the file data that fits with all its replicas on different stores, hosts and zones. Stores on one file
system count it once.

For each store, *latency* is the mean delay of its heartbeats over 5 seconds (network and process), and *disk* the time of a small synced
write, measured every 5 seconds. *STORE_SLOW* names a store where either is repeatedly above 100 ms and five times that of the others.

*--json*
	Print JSON, as the name server that answers has it. A follower's has no *chains*, and its health covers only itself.

# DFS HEALTH [PATH]

Prints one word for scripts, and exits with *0* ok, *1* warning, *2* critical or *3* unknown. Issues are printed on stderr.
Only the leader can say ok: if just a follower answers, the health is unknown.

# DFS WHERE PATH

Shows a file's policy and its blocks, each with its chain, its pool (class/replicas), and the stores that hold it. A block whose pool does
not meet the policy is marked MISPLACED. With *--root* or *--nameserver* the path is relative to the
cluster's root. Data that has not been synced yet is not shown, nor are files in .snap. A symbolic link at the end of the path is not followed.

A cold block has a second line with its code and the store for each fragment. Only a server's key can ask for that; with a client's,
such a block is marked "may be cold".

*--json*
	Print JSON.

# DFS FSCK [PATH]

Checks the namespace, block lists and stored blocks for consistency. Without *--repair* it changes nothing and reads no file data,
so it reports only the damaged replicas that a read or a scrub has found. A problem that many blocks share is reported once, with a
count. Exit codes are as for *fsck*(8): *0* no errors, *1* errors were corrected, *4* errors, *8* the check failed. A bad or missing
replica is only a warning if a good one exists. So is a bad or missing fragment of a cold block, while the block can be decoded or a
store that may have fragments is down.

Lost data reads as EIO until it is overwritten or truncated, and health is critical (FILES_DAMAGED) while any file has lost data.
Overwrite it in whole, aligned units of 4 KiB, or replace the file: a write that shares a unit with bytes that remain lost fails
with EIO, as most appends do. A loss that affects only deleted files or old versions is a note, not an error.

After *dfs load*, each file that was modified in place since the backup is a warning, until these blocks are written again or the file is
replaced.

Damage in a snapshot is listed as _DIR_/.snap/_NAME_/_PATH_, and is an error until that snapshot is removed.

*--repair*
	Read every replica, rebuild bad, missing and differing ones from the newest good one, and delete unreferenced blocks. A file with a
	block that has no good replica is listed, and kept. Fragments are read and rebuilt too, parity included, and unused ones are deleted.

*-y*, *--yes*
	Proceed. Without this, *--repair* only shows its plan.

*--discard-kept*
	With *--repair*: also delete the blocks of files that were lost when the metadata was restored. *dfs rescue* can extract them first.
	Data that was appended to blocks after the restored copy was made is freed too.

*-v*, *--verbose*
	List each affected block and its file.

*--json*
	Print JSON.

# DFS LOST

Lists and removes the files that have lost data, in the whole cluster or below _DIR_. Paths begin with _DIR_ as given, or else at the
cluster's root. Summaries go to standard error. It needs a server's key, and reads no file data.

*dfs lost ls* [_DIR_]
	List the names, up to 256 for each file, with its unreadable bytes.
	A file is _lost_ if all stores that could have the data have answered, and _unavailable_ if
	one is down. Removing that store by force (*dfs node remove*) turns the second into the first. It is _set-aside_ while a store keeps
	another version of the missing data (*dfs set-aside*). Snapshots with lost data are named at the end.

*dfs lost rm* [_DIR_] [*-y*|*--yes*]
	Remove the lost files permanently, with their readable parts, and purge the lost files and versions from the trash. Without *--yes* it
	asks on a terminal, and otherwise only shows the list. Unavailable and set-aside files, files that change meanwhile, names outside _DIR_ and snapshots
	stay. So do intact older versions, with their deleted file. The exit code is *3* if only some files could be removed.

*--json*
	Print entries with *path*, *state* (lost, unavailable, set-aside or removed), *in* (files, history or snapshot), *ino* and *bytes*.

*-0*, *--null*
	Print only the paths of lost files, unescaped and each ended by NUL.

# DFS SET-ASIDE

A store that returns late after a power failure sets aside its version of each block that may have a write which the cluster lacks
(VERSIONS_SET_ASIDE). A store that has undone an unreadable last write lists the block as rolled back (FILES_ROLLED_BACK); those bytes
are gone. Stores that are down are named and skipped; if one does not answer, the exit code is 3.

*dfs set-aside ls* [*--json*]
	List the blocks, with their files and offsets. The JSON entries have *state* (set-aside or rolled-back), *store*, *path*, *ino*,
	*offset* and *block*.

*dfs set-aside extract* _DIR_ [*--blocks*]
	Create the local directory _DIR_, for you alone. _DIR_/_STORE_/files/_PATH_ is the file as it is now, with that store's versions in
	place of the cluster's blocks. A version that is not wholly in such a file goes to _DIR_/_STORE_/blocks, as do all with *--blocks*. The exit code
	is 3 if parts were unreadable, and 4 if nothing is set aside.

*dfs set-aside drop* [*-y*|*--yes*]
	Delete the versions that it lists, permanently. Without *--yes* it asks on a terminal, and otherwise only shows the plan.

*--only* _PATH_
	Only this file, or the files below this directory; from the cluster's root, as *ls* shows them. *drop* keeps a version whose
	block is shared with a file elsewhere, and then exits with 3.

# DFS NODE

Manages the stores. _STORE_ is a name, a number or a uuid; a path inside a mount may follow.

*dfs node add* _DIR_[*:ssd*|*:hdd*] [*--name* _NAME_] [*--port* _PORT_] [*--new-store*] [*--no-systemd*]
	Add a store to this machine, which must be in the cluster, as *dfs init* does for each disk. It gets the next unused name and port,
	and the host, zone and network addresses of the machine's first store. Data is rebalanced to it. It needs root, is rolled back if a step
	fails, and is safe to repeat. *--new-store* replaces the store that was in _DIR_, whose disk is lost.

*dfs node class* _STORE_ *ssd*|*hdd* [*--force*]
	Correct its class, which was recorded at its first start. Where classes are in use, its data is exchanged for that of the new class.
	Refused (exit code 8) without *--force* if a class would then be so full that history expires early.

*dfs node ls* [_STORE_] [*--json*]
	Show each store's class, usage and activity: the data left to move, the estimated time, and the reason if nothing is moving.

*dfs node drain* _STORE_ [*--cancel* | *--force*]
	Move its data to other stores while it stays online. The drain continues across restarts. With *--cancel* the store stays, and
	receives its share of the data again. A drain waits rather than leave other stores less than an eighth free. With *--force* it fills
	them, even if history expires early. The plan says where the data goes, whether it fits, and how much history it costs.

*dfs node remove* _STORE_ [*--force*]
	Permanently remove it from the cluster; its disk is refused from then on. Replicas that it still held are rebuilt. Refused (exit
	code 8) while it holds a last replica, replicas that are yet to be compared after a power failure, or set-aside versions; *--force*
	discards them. A running store also needs *--force* if history would expire early for the rebuild; the plan says how much.
	It is also refused if files would then depend on stores in maintenance.

*dfs node accept*
	Agree that data survives the loss of fewer machines or zones than before some left. This ends PROTECTION_DEGRADED. It takes no _STORE_.
	It shows the plan and asks; without a terminal it needs *--yes* (exit code 8).

*dfs node resume*
	After a power failure, let the stores that are up serve alone, instead of waiting for a second one to compare with. It takes no _STORE_.

*dfs node maintain* _STORE_ [*--for* _TIME_ | *--end*] [*--force*]
	Let it be down this long (1h; at most 30d) without being replaced. Refused (8) without *--force* if files would be unavailable
	meanwhile. Other stores in maintenance count as down for this.

*-y*, *--yes*
	Proceed. Without this, *drain*, *remove* and *accept* only show their plan.

# DFS CLASSES [PATH]

Shows the stores, hosts and space of each storage class, and whether classes are in use: small files then go to SSDs, and large ones to hard
disks. That needs stores of each class on enough hosts and zones for all replicas. Sizes are of file data, at the cluster's replica count.

*--json*
	Print JSON: *classes* as in *dfs status --json*, *usesClasses* and *inEffect*.

*dfs classes on* [*-y*|*--yes*] [*--force*]
	Turn classes on, for good, in a cluster that was created without them; new ones start with them. It shows how much data will move, and
	asks. Without a terminal it proceeds only with *--yes*. Refused (exit code 8) without *--force* while the class of a store is not known,
	or if a class would be so full that history expires early.

# DFS GROUP

Manages the name servers. They replicate the metadata, elect a leader, and serve while a majority of the voters is running: three
tolerate one failure, five tolerate two. The leader keeps the number of voters odd, so one member of two, four or six is a standby.
_NAME_ is a name or an id; a path inside a mount may follow. *dfs join* and *dfs-nameserver*(8) add members.

*dfs group ls* [*--json*]
	Show each member's role, state and lag, and how many more failures the group tolerates.

*dfs group lead* _NAME_
	Make this member the leader. Refused (exit code 8) if it is unreachable or behind. A leader that is asked to stop hands over
	automatically.

*dfs group remove* _NAME_
	Permanently remove it from the group; stop it afterwards. Refused (8) if the rest would have no quorum. This is not needed to
	replace a lost member: a new one with the same name or address takes its place.

*dfs group recover*
	Use this when a majority of the voters is permanently lost. The reachable member with the newest log becomes the only name server.
	Changes that only the lost members had are gone, even synced ones, so first try to start one of them. Refused (8) while a quorum is
	reachable.

	First stop any other member that still runs: two groups for one cluster would damage its files. Keep the recovered one running when
	missing machines return; their old group halts for good once it reaches it. Run *dfs join* on each machine that is to be a member
	again, which sets its old data aside, and then *dfs fsck*.

	It also resolves *GROUP_MUST_RECOVER*: a client or store has seen a later state than the group has, as after all members were
	restored from an old copy. The group then keeps its members, and the changes in between are lost.

*-y*, *--yes*
	Proceed. Without this, *remove* and *recover* only show their plan.

# DFS UPGRADE

To upgrade without an outage, install the new version and restart one daemon at a time, name servers first, each when *dfs health* says ok.

Programs work with those of the previous release, and you can go back to it until *finalize*. The first start raises older metadata to
that release's format, which cannot be undone. docs/releases.md lists the formats.

*dfs upgrade status* [*--json*]
	Show the version of each name server, store and gateway, the metadata format, and the remaining steps. Also list the mounts
	of older versions, among the first 1,000 sessions (JSON: *olderMounts*).

*dfs upgrade finalize*
	Raise the format to the highest that all name servers support. This cannot be undone. Refused (exit code 8) while one is
	unreachable.

*-y*, *--yes*
	Proceed. Without this, *finalize* only shows its plan.

# DFS REPLICAS [N] [PATH]

Prints the number of replicas of each block, or changes it to _N_ (1 to 7) while the cluster is online. The change covers existing
data, runs in the background and continues across restarts. After an increase, *dfs health* warns until all replicas exist.
Directories whose policy has a count of its own (*dfs policy*) are not affected.

A surplus replica is deleted only while _N_ others are in service and not known to be damaged. Run a scrub before going down to 1.
The count is part of the metadata: *dfs load* restores the count of the backup.

*-y*, *--yes*
	Lower the count. Without this only the plan is shown. Not needed to raise it.

*--force*
	Raise the count even if history expires early for it, or the stores in service are too few or too small. Without this, that is
	refused (exit code 8), and the copying waits rather than leave less than an eighth of the space free. To let such a copy go on, repeat
	the command with this option. The command says how much history it costs.

# DFS SCRUB

Each store reads all its blocks within its period (*dfs-storaged*(8)), and repairs bad replicas in units of 4 KiB. Each round also verifies
the metadata backups.

*dfs scrub status* [_STORE_] [*--json*]
	Show each store's progress, how many replicas it has repaired since it started, and how many are still bad.

*dfs scrub start* [_STORE_]
	Start a scrub now, as fast as client load allows.

# DFS DUMP FILE [PATH]

Writes a metadata backup to _FILE_, or to standard output (*-*), while the cluster is online. It is a consistent snapshot of the
namespace, attributes and block lists. File data stays on the stores.

*--to-stores*
	Run the scheduled backup (*dfs-nameserver*(8)) now, instead of writing _FILE_.

# DFS LOAD BACKUP...

Restores a name server's data directory from the newest intact backup among these files, store directories or backup directories.
RESTORING METADATA in *dfs-nameserver*(8) describes what happens to later changes.

With *--yes* it lists the files that were modified in place since the backup began, using the
directories of stopped stores among _BACKUP_, and running stores, which are contacted at their addresses in the backup. *dfs fsck*
lists all of them once the cluster runs.

A secure cluster's backup needs the latest recovery phrase, which is read from standard input. If this machine has no server key that
works with it, one is made. The status token is replaced, and unused invitations become void. Later revocations are taken from the
stores' directories among _BACKUP_. A backup from before the conversion is loaded as secure if this machine's key, such a directory or
one of these options shows that the cluster is; the other machines then join again.

*--phrase-file* _FILE_
	Read the recovery phrase from this file.

*--new-key*
	Give the cluster a new key, because the phrase is lost. All data is kept, and the other machines join again with new invitations.

*--data* _DIR_
	Data directory for the name server; it must be empty or not exist.

*-y*, *--yes*
	Restore the backup. Without this it is only verified.

# DFS RESCUE

Extracts all files from the disks of a stopped cluster, with owners, modes, times, links and extended attributes. It needs no key. The disks are only
read, and may be mounted read-only. The newest replica of each block is used, and its bad parts are read from another. Incomplete
files are listed, have zeros in place of the missing data, and cause exit code 3. Blocks that the metadata does not reference become
files in _dfs-loose-blocks_. Deleted files and old versions are skipped. With metadata from a backup, files that were modified in
place since are also listed (exit code 3). Cold blocks are decoded from their fragments: with 4+2, any four suffice.

*--data* _DIR_...
	The data directories of the stores and the name server. Without the latter, the newest backup on the stores is used.

*--backup* _FILE_
	Read the metadata from this backup.

*--to* _DIR_
	Output directory; it must be empty or not exist.

# DFS TOP [PATH]

Shows operations and bytes per second by machine, user and program, the busiest first, for mounts and gateways. On a terminal it refreshes
every second; otherwise it prints one report. Operations are all requests but reads and writes; what the kernel answers from its caches is
not counted. In a secure cluster it needs root on an unrestricted machine; in an open one, other users see their own programs.

*--by* _program_|_user_|_machine_
	What to sum by. By machine, the calls that reach the name server are shown too.

*-n*, *--count* _N_
	Print _N_ reports, one a second.

*--json*
	Print each report as one line of JSON: rows (with userLimit and machineLimit), omittedClients (beyond the 128 busiest, or 32 of a
	machine), and uncounted and olderClients, which are always empty.

# DFS LIMIT

Caps what *dfs top* counts, for a user on all machines together or for all users of a machine. Mounts, gateways and file commands obey by
making those programs wait. It needs root, or the owner of the cluster's root directory, on an unrestricted machine.

*dfs limit set* {*--user* _USER_ | *--machine* _NAME_} [*--ops* _N_] [*--read* _SIZE_] [*--write* _SIZE_] [*--for* _TIME_] [_PATH_]
	Sets rates per second, like 500 or 20M, in place of all earlier ones. _USER_ is a name or uid, and _NAME_ is as in *dfs top*.
	*--calls* is the same as *--ops*. Without *--for* the limit stays until it is removed.

*dfs limit ls* [_PATH_]
	Lists the limits in force.

*dfs limit rm* {*--user* _USER_ | *--machine* _NAME_} [_PATH_]
	Removes one. The exit code is 4 if there is none.

*--json*
	Print the limits that were set, listed or removed (uid, user, machine, operationsPerSec, bytesReadPerSec, bytesWrittenPerSec and
	expires, each null if absent), and olderClients, which is always empty.

# DFS STATS PATH

Shows the I/O statistics of the mount that contains _PATH_, every second: kernel requests, cache hits, calls to the name server and
to stores, bytes read and written, and the chain or server that the mount is waiting for. With a disk cache it also shows the
bytes read from it, its size, and why it does not work, if so. It contacts no server.

*-n*, *--count* _N_
	Exit after this many lines.

*--json*
	Print one JSON object per line, with totals since the mount started.

# DFS BENCH DIR

Measures one process on the file system that contains _DIR_: sequential and random I/O on a large file, synced appends, and creating,
examining, renaming and removing small files. The large file is synced within the time of its writes, and read past the kernel's
cache; the stores' caches are not emptied. The data of small files is written back in the background.

It writes up to 1 GiB and 20,000 small files, less where space is short, into a new directory below _DIR_, and removes that again.
With history enabled they may stay in the trash for a while. _DIR_ need not be in DFS, so other file systems can be compared.

*--seconds* _N_
	Longest time for each of the nine workloads (4).

*--json*
	Print JSON: _results_ lists _name_, _rate_ and _unit_.

# DFS WHY PID|PATH

Explains what blocked calls in a mount are waiting for: an unresponsive server, another machine whose lease on the file is being
recalled, or a lock. It covers the calls of a process, or the calls on a path, on anything below it and on the directories leading
to it. While the name server is unreachable, all calls of the mount are shown. Users, and root on a restricted machine, are told
who holds the locks that they wait for themselves.

*--json*
	Print JSON.

# DFS LOCKS [PATH]

Lists the *flock*(2) and *fcntl*(2) locks that programs hold or wait for: call, kind, range, process, start time, user, host and
mount, and path. Given a file, it shows the locks on that file; given a directory or no path, all locks in the cluster. With *--root*
or *--nameserver* the path is relative to the cluster's root. After a restart of the name server, times count from the restart.

*--json*
	Print JSON.

*--break*
	Release the locks that are held on the file _PATH_, and write that to the audit log. In a secure cluster this needs a server's
	key. Each holder gets EIO through its descriptor until it locks again or closes it. An unresponsive mount loses its session.
	The exit code is 1 if a lock has changed hands since it was shown, 7 if its mount has not released it yet (it still may),
	and 3 if only some locks were broken.

*--pid* _PID_
	Break only the locks of this process.

*-y*, *--yes*
	Do not ask first. Without a terminal and without this option, the locks are only shown.

*--force*
	End the session of a mount that keeps the lock for more than 12 seconds. All its programs lose their locks.

# DFS PUT SOURCE TARGET

Copies a file, a directory (*-r*) or standard input (*-*) into a cluster, without a mount. _TARGET_ is _HOST:PORT_:/_PATH_, as in
*mount.dfs*(8), a path inside a mount, or otherwise a path from the cluster's root. If it is a directory, a file is copied into it
under its own name. With *-r* the target becomes a directory with the contents of the source.

A file that is replaced keeps its owner, group, mode, ACL and extended attributes, but not its set-id bits; you must own it or have
write permission. A source that changes while it is read is not copied, and the command fails; one that has only grown, like a log,
is copied with a warning.

Without *-p*, a new copy never grants more access than its source: if the source has an ACL or belongs to another group, the copy's
mode is reduced. With *-p* the mode holds for whichever group the copy gets, as with *cp -p*. A file that *--resume* skips keeps
all its attributes, also if the source's have changed. Permissions are checked as on a mount; absolute symbolic links are not followed.

A file appears under its name only when it is complete and on disk on all its replicas. Until then it has a hidden name ending in
_.dfs-part_ in the same directory, and is removed if the command fails or is interrupted (except by SIGKILL).

*-r*, *--recursive*
	Copy a directory's contents recursively. Anything other than files, directories and symbolic links is skipped and reported.

*-p*, *--preserve*
	Preserve modes, times, extended attributes and hard links, owner and group where permitted, and with the group its ACLs. Set-id bits
	of another owner or group are dropped. A file that is replaced, and a directory that exists already, only get mode and times, less the
	permissions that the source's ACL denies. Unless you own such a file or are root, it also keeps its mode and ACL.

*--resume*
	Keep partial copies if the command is interrupted, and resume them on the next run if the source has not changed; the end of the
	partial copy is compared first. Existing files with the same size and time are skipped. Preserves times.

*-q*, *--quiet*
	Do not show progress. Progress is shown only on a terminal.

# DFS GET SOURCE TARGET

Copies a file or a directory (*-r*) from a cluster to this machine, or to standard output (*-*). It otherwise works like *dfs put*.

Each copy is one consistent version of its source. If the source is written to meanwhile, other than with O_APPEND, the copy starts
over; it fails after four tries, or if a part has already gone to standard output. If you cannot give a new file the owner or group
of the one it replaces, the finished download is copied into that file in place; this last step is not atomic.

*-r*, *--recursive*; *-p*, *--preserve*; *--resume*; *-q*, *--quiet*
	As with *dfs put*, but *-p* preserves only modes and times, as for a file that is replaced.

*--at* _TIME_
	Copy the state at this time (see *HISTORY*).

# FILES WITHOUT A MOUNT

The commands from *ls* to *snapshot* accept _PLACE_ arguments, all in one cluster, written like the target of *dfs put*.
They act with the permissions that you would have on a mount. Symbolic links that are absolute or lead out of the tree are not
followed. If one argument or entry fails, the others are still tried: the exit code is 3 if some succeeded, otherwise that of the
first failure.

Other users cannot redirect root, here or in *put* and *get*, also in local paths. Root does not follow their symbolic links (exit
code 5), except to read something that belongs to the link's owner; a local link into a mount is refused even then. Below a directory that
others can write, the same applies to root's own links, unless they are relative and have no "..". Name the real path instead. For every user, the same
applies to rollbacks and to changes of quotas, schedules and existing snapshots. Root's copy of a link that is absolute or has ".." keeps
the original's owner.

Bytes of a name that are not UTF-8 or not printable are shown as \\xHH. *--json* prints {"schema":1,"entries":[...]} with one entry
per line and times in UTC; there, a byte that is not UTF-8 is the character U+EF00 plus that byte. Other times are local unless they
end in Z.

# DFS LS [PLACE...]

Lists directories, sorted by name. The default is the working directory if it is in a mount, otherwise the cluster's root.

*-l*, *--long*; *-H*, *--human-readable*
	Show mode, links, owner, group, size and time; show sizes like 1.5 GiB.

*-a*, *--all*
	Include names that begin with a dot.

*-R*, *--recursive*; *-d*, *--directory*
	List subdirectories recursively; list only the directory itself.

*-t*; *-S*
	Sort newest first; sort largest first.

*--at* _TIME_
	List the state at this time.

*--json*
	Print JSON: all names, with their attributes.

# DFS CAT PLACE...

Writes files to standard output. If a file is written to meanwhile, its output ends early and the command fails.

*--at* _TIME_
	Print the contents at this time.

# DFS INFO PLACE...

Shows type, size, permissions, times, ACL and the names of extended attributes. Symbolic links are not followed.

*--at* _TIME_; *--json*
	Show the state at this time; print JSON.

# DFS CP SOURCE... TARGET

Copies within a cluster. If the target is a directory, the sources are copied into it under their own names. Files of 256 KiB and
more share their blocks with the source, so the copy uses no space until one of the two is written. Each file is copied atomically,
as one consistent version; the copy fails if the source is written to during each of four tries. A file that is overwritten keeps
its owner, mode, ACL and attributes; its other hard links keep the old contents. Existing directories keep their permissions.

*-r*, *-R*, *--recursive*
	Copy directories recursively, up to 512 levels deep. Symbolic links are copied as links.

*-p*, *--preserve*
	Preserve times, modes, ACLs, user attributes and hard links, and owner and group where permitted. A directory gets these once it is
	filled. Below a default ACL it is private until then, and stays so if the copy is interrupted or runs out of space: remove it before you
	repeat the command. The same holds for *dfs restore*.

*-a*, *--archive*
	Same as both options above.

*-f*, *--force*
	Replace a file even without write permission on it. If you do not own it either, none of its attributes are kept.

*-n*, *--no-clobber*
	Do not overwrite existing files.

*-T*, *--no-target-directory*
	Treat _TARGET_ as the new name, even if it is a directory.

*--at* _TIME_
	Copy the sources as they were at this time.

*-q*, *--quiet*; *-v*, *--verbose*
	Do not show progress on a terminal; print each entry on stderr.

# DFS MV SOURCE... TARGET

Renames each source, or moves it into a directory, atomically.

Between different storage policies it copies instead, as *dfs cp -rp* does, and then removes the source. The copy gets its name only when
it is complete; if it fails, nothing is moved. Files that change meanwhile stay at the source, and the exit code is 3. As with *mv*(1),
a program that has a file open goes on writing to the removed one. A directory with a policy of its own is always renamed.
The copy's directories are private until they get their owners and permissions, just after it has its name. If you interrupt that step, or
one of the source has been removed or renamed meanwhile, set these yourself.

*-n*, *--no-clobber*; *-T*, *--no-target-directory*; *-q*, *--quiet*; *-v*, *--verbose*
	As with *dfs cp*.

*-f*, *--force*
	Has no effect: the command never prompts.

# DFS RM PLACE...

Removes files, and symbolic links themselves. It refuses the root, "." and "..".

*-r*, *-R*, *--recursive*; *-d*, *--dir*
	Remove directories recursively, up to 512 levels deep; remove empty directories.

*-f*, *--force*
	Ignore missing files.

*-q*, *--quiet*; *-v*, *--verbose*
	As with *dfs cp*.

# DFS MKDIR PLACE...

Creates directories.

*-p*, *--parents*
	Create missing parents. An existing directory is not an error.

*-m*, *--mode* _MODE_
	The mode, in octal; the umask does not apply.

# DFS WATCH PLACE

Prints the changes that any machine makes in a directory tree, one per line, until it is interrupted: created, written, closed, moved,
exchanged, changed, removed, or rescan if changes were missed and the directory must be listed again. After closed, the file is complete on
every machine. It prints only names that you could list. If the directory is removed or moved, the exit code is 4.

*--since* _CURSOR_
	Resume after the line that carried this cursor.

*--once*
	Exit when no change is left to print.

*--cursors*
	Start each line with its cursor. With *--json* every line has one.

# HISTORY

The commands from *trash* to *keep* work on deleted files and old versions. *dfs-past*(7) says what is kept, for how long, and who may
read and restore it.

_TIME_ is 2026-01-31, 2026-01-31T12:00 or "2026-01-31 12:00:30.25" in local time, the same with Z or +01:00, @SECONDS since 1970, or an
age like 90s, 2h or 3d by this machine's clock. In a mount, _DIR_/.snap/_TIME_ is the directory as it was, read-only; ages do not work
there. *--at* also accepts the name of a snapshot of an existing directory on the path; of several with that name, the nearest counts.
Unless a snapshot has that name, it accepts yesterday (24 hours ago) and ages like 2w.

Other users cannot read root's key for a secure cluster, nor access the sockets of an embedded or dev cluster that root has started. Given paths inside one mount, the mount
runs *trash*, *log*, *restore*, *keep*, *ls*, *cat*, *info*, *du*, *quota*, *policy* and *snapshot* (except *run*) on their behalf,
with their permissions and without showing progress,
up to 8 at a time per user. Once 32 are running, only users with none running can start one, up to 128. A *subuid*(5) range counts
as one user. Other commands that contact such a cluster need root.

# DFS TRASH

*dfs trash ls* [_PLACE_...] [*-R* | *--recursive*]
	List what was deleted at and below a path, newest first. A deleted tree is one line, except with *-R* or *--json*.

*dfs trash restore* _PLACE_... [*--to* _PLACE_] [*--all*]
	Restore a deleted file or tree, and the deleted directories above it; for an existing directory, restore what was deleted in it.
	This undoes the last removal (THE TRASH in *dfs-past*(7)); *--all* restores everything that is kept. Nothing is overwritten.

*dfs trash purge* _PLACE_... [*--before* _TIME_] [*-y* | *--yes*]
	Permanently remove your deleted files *and old versions* at and below a path; as root, those of all users. Without *--yes* it only
	shows its plan. *dfs-past*(7) says which related files go with one.

*-q*, *--quiet*; *-v*, *--verbose*; *--json*
	As with *dfs restore*.

# DFS LOG PLACE...

Lists the versions of a file, which may be deleted, newest first. The first column is the _TIME_ to use for reading or restoring
each version. A file that was moved is shown with its new path (*movedTo* in JSON), if that is inside the mount and the user may list the
directories that lead to it.

*--json*
	Print JSON.

# DFS RESTORE PLACE...

Restores a file or a whole tree to an earlier state. Unchanged files are left alone, and files added since are kept. A file that is
overwritten keeps its current permissions, unless it is a different file with a different owner, and its newer contents are kept as
a version.

*--at* _TIME_
	The time or snapshot to restore to. Required.

*--to* _PLACE_
	Restore to this new path instead, which gives exactly the tree of that time.

*-q*, *--quiet*; *-v*, *--verbose*; *--json*
	Show no progress or summary; print each entry on stderr; print JSON.

# DFS KEEP DIR...

Shows the retention rule for a directory and everything below it. With options, the directory's owner sets the rule.

*--days* _N_
	Retention in days, like 30 or 30d, at most 3660. 0 keeps nothing.

*--min-age* _DURATION_
	Keep versions that existed for less than _DURATION_ only for the grace period, an hour. 0s keeps everything, including temporary
	files.

*--inherit*
	Remove the directory's own rule, so that the parent's rule applies.

*--enforce*, *--no-enforce*
	For administrators. Below an enforced rule, only another enforced rule can keep more; existing rules that do are overridden. Users cannot
	take snapshots of any part of the tree, and their schedules pause; existing snapshots stay. Without either option that is left as it is.

*-y*, *--yes*
	Do not ask on a terminal before setting a rule that keeps less.

*--json*
	Print JSON.

# DFS DU [PLACE...]

Shows the allocated bytes and the number of inodes below each directory, or of a file. One replica is counted, and a file with hard
links once; history and snapshots are not. The name server keeps these totals, so the time does not depend on the size of the tree.
Where it has none (below .snap, or while it is still counting), the command says so on stderr and walks the tree.

*-b*, *--bytes*
	Show sizes in bytes.

*-d*, *--depth* _N_
	Also show subdirectories, down to _N_ levels.

*--by-user*
	Sum by owner, the largest first. This walks the tree.

*--history*
	Sum the trash and old versions below the directory instead, by owner. Only an administrator sees those of other users. The time
	grows with the history of the whole cluster.

*--json*
	Print JSON: path, bytes, inodes (with *--history*: entries), and by owner uid and user.

# DFS QUOTA

A quota limits what *dfs du* counts in a directory tree. Calls that would exceed it fail with EDQUOT. Quotas nest, and hard links
cannot cross the border of one. Only an _administrator_ changes them: root or the owner of the cluster's root directory, on an
unrestricted machine.

*dfs quota set* _DIR_... [*--each*] [_SIZE_] [*--inodes* _N_]
	Sets limits. An omitted limit is kept, and *none* removes one. _SIZE_ is bytes, or like 10G, 10 GiB or 1.5t (powers of 1024) or
	500MB (powers of 1000); with several directories it needs a unit. _N_ is like 500000 or 500k. A limit may be below the current usage.
	With *--each* the limits are the default for every subdirectory without a quota of its own, also for future ones.

*dfs quota get* [_DIR_...]
	Shows the directory's usage and limits, then each enclosing quota, nearest first.
	A byte limit also limits metadata, such as names and extended attributes; that is shown once half is used, and always with *--json*.

*dfs quota ls* [_DIR_...]
	Lists the quotas at and below the directory, on directories that you can list. Usage may lack the writes of the last five seconds.

*dfs quota rm* _DIR_... [*--each*]
	Removes both limits, or with *--each* the default. The exit code is 4 if there were none.

*--json*
	Print JSON: path, bytes, inodes, limitBytes and limitInodes (0: none), enclosing, and complete (false while still counting).
	default says that the limits are the parent's eachLimitBytes and eachLimitInodes.

# DFS POLICY

A storage policy sets the replica count and the class of disks for a directory tree; the nearest one applies. Between different policies
*rename*(2) and *link*(2) fail with EXDEV, so *mv*(1) copies. *set*, *rm* and *apply* are for administrators, as with *dfs quota*.

*dfs policy set* _DIR_... [*--replicas* _N_|*default*] [*--class* *ssd*|*hdd*|*auto*] [*--cold* *hdd*|_K_+_M_|*off*] [*--after* _DURATION_] [*-y*]
	Sets the policy for data that is written from now on. An omitted option is copied from the policy that applies there now. *default*
	follows *dfs replicas*. *auto* puts files of up to 256 KiB on SSDs and larger ones on hard disks, and spills from a full class into the
	other. Prints the usable space, the failures that the data survives, and an upper bound of the data that is not converted yet.
	Refuses what the stores cannot meet (exit code 1). Asks before it lowers redundancy; without a terminal that needs *--yes* (exit code 8).

	*--cold* applies to files, also existing ones, whose ctime is older than *--after* (30d). The cluster moves their blocks to hard disks,
	or encodes them in _K_ data and _M_ parity fragments (2+1 to 8+3), which survive _M_ failures. Blocks of up to 256 KiB, and sparse or partly
	shared ones, keep their replicas. A write, *off* or *rm* brings the replicas back. A difference in these two options causes no EXDEV.

*dfs policy show* [_DIR_...]
	Shows the policy that applies, the directory that has it, space and tolerated failures, and the misplaced data under that policy as
	of the leader's last scan. Also what is cold, what waits and why, and the space saved.

*dfs policy ls* [_DIR_...]
	Lists the policies at and below the directory, on directories that you can reach. Those that the stores can no longer meet are
	explained on stderr.

*dfs policy rm* _DIR_... [*-y*]
	Removes the directory's own policy, and asks as *set* does. The exit code is 4 if it has none.

*dfs policy apply* _DIR_ [*-y*] [*--force*] [*--round* _SIZE_] [*-q*|*--quiet*] [*-v*|*--verbose*]
	Rewrites the misplaced blocks of the files below _DIR_, online, each to its file's policy. Contents and times stay. It shows a plan and
	asks; without a terminal or *--yes* it stops there. A second run skips what is in place. Exit code 3: the files named on stderr were
	skipped. Snapshots and old versions keep the old blocks, and copies stop sharing blocks.

	If the cluster has history, it skips the files for which less than an eighth of the space would stay free. With *--force* it converts
	them, and history may expire early; the plan says how much.

	Older metadata backups lose the converted files. So it takes a backup first, and keeps the old blocks of each round until it has taken
	another, also when it is interrupted. A round is _SIZE_ (256G), and at most a quarter of the free space. If no backup can be taken, as
	with a client's key, it refuses (exit code 8) or stops; *--force* goes on regardless.

*dfs policy wait* _DIR_ [*--timeout* _DURATION_]
	Waits until no file below _DIR_ is misplaced, and the chains of their pools have all replicas in service. Exit code 1: files are
	misplaced, and no *apply* has been running for 3 seconds. Exit code 7: the timeout has passed, or without one, an hour without progress.
	A walk of the tree that has begun is finished first. A restricted machine sees only misplaced files, and waits while they get fewer.
	It also waits until no data is due to become cold or to return to replicas, under any policy that applies in _DIR_. If they have
	cold data, all of the cluster's stripes must be known to be complete, which a restricted machine does not check.

*--json*
	Print JSON, and never ask. *set*, *rm*, *show*, *ls*: path, replicas (0: the cluster's count), class, obstacle. All but *ls*:
	effectiveReplicas, bytes, bytesFree, diskFailures, hostFailures, and with zones zoneFailures. *set*, *rm*: unconvertedBytesMax. *show*, *ls*: misplacedBytes,
	underReplicatedBytes, scanned (false: these may be too low). *show*: default, own, source.
	*apply*, *wait*: path, and of the misplaced data files, bytes and underReplicatedBytes. *apply*: convertedFiles, convertedBytes,
	skipped, skippedPaths (the first 1,000). *wait*: met, incompleteChains, awaitsStripes, applyRunning, coldBytes, dueBytes.

	For cold data, *set*, *rm*, *show*, *ls*: cold, afterSec. All but *ls*, unless it is off: coldSpaceBytes, coldSpaceBytesFree,
	coldDiskFailures, coldHostFailures, coldZoneFailures, nameServerFailures, canHeal, coldObstacle. *show*, *ls*: coldBytes, savedBytes, waitingBytes,
	returningBytes, recentBytes, openBytes, skippedBytes, heldUpBy, countedAgoMs (later changes may be missing).

# DFS SNAPSHOT

A snapshot is an atomic, read-only copy of a directory tree, at _DIR_/.snap/_NAME_. It is kept until it is removed, even if _DIR_ is
deleted. The directory's owner can take one; where a quota or an enforced retention rule applies to any part of the tree, only an administrator can.

*dfs snapshot create* _DIR_ _NAME_
	Takes a snapshot. _NAME_ is a file name that is not a valid _TIME_. A warning names the files whose latest writes it lacks, because
	their stores are down: up to 32, and other users' files only for an administrator. In JSON: suspendedFiles, suspendedPaths.

*dfs snapshot ls* [_DIR_...]
	Lists the snapshots at and below the directory, and the enclosing ones that contain it, oldest first. SIZE is that of the tree.
	HELD is the data that neither files, history nor a newer snapshot use; shared blocks count once. It is measured in the background, like
	the sizes of snapshots and history in *dfs status*; until then, a block of 4 MiB counts whole even if only 4 KiB of it were overwritten.

*dfs snapshot rm* _DIR_ _NAME_ [*-f* | *--force*] [*-y* | *--yes*]
	Permanently removes a snapshot of _DIR_ itself. Its creator or an administrator can do that. It refuses one that is held, and
	without *--force* one that a restore or a copy is using; *ls* shows these as STATE held and in-use. Typed on a terminal
	without either option, it asks first; as a step of a script it does not.

*dfs snapshot hold* _DIR_ _NAME_, *dfs snapshot release* _DIR_ _NAME_
	Protects a snapshot from *rm* and from its schedule, or ends that. Only an administrator can release an administrator's hold.

*dfs snapshot restore* _DIR_ _NAME_ [*--to* _PLACE_] [*-n* | *--dry-run*] [*-f* | *--force*] [*-q* | *--quiet*] [*-v* | *--verbose*]
	Makes _DIR_, or the new or empty directory _PLACE_, equal to _DIR_ in the snapshot, which may be an enclosing one. Files that are
	removed or replaced go to the history. This is not atomic: stop programs that use the directory first. Missing parents of _DIR_
	are created with mode 0700. What you could not put back is kept and reported. Deleted directories get their quotas and schedules
	back, or these are reported as gone. *--dry-run* lists what would be created, replaced, updated (a directory's attributes) and
	removed. A terminal shows the progress. If another user may have changed which snapshot _NAME_ means, by taking one or by renaming
	a directory, the exit code is 8; *--force* uses the nearest snapshot of that name.

*dfs snapshot schedule* _DIR_ [*--every* _DURATION_] [*--keep* _N_ [*--owner* _USER_] | *--off*]
	Shows the schedules, or sets the one for an interval like 15m, 1h or 7d, which keeps its newest _N_ snapshots. *--off* ends that
	schedule, or all without *--every*; their snapshots stay. With *--owner*, root sets it in the name of the directory's owner.

*dfs snapshot diff* _DIR_ _A_ _B_ [*-0* | *--null*]
	Lists what differs in _DIR_ from snapshot _A_ to snapshot _B_, as far as you could list it in them. A line has a mark and a path,
	separated by a tab: *+* created, *-* removed, *M* changed, or *R* renamed, with the old and the new path. *-0* ends each field with a NUL
	byte, and prints names as they are. In JSON the keys are _change_, _path_, _type_, _from_, _contents_ and _attributes_.

*dfs snapshot run* _DIR_ [*--overdue* _DURATION_] [*--name* _NAME_] [*--on-success* _SCRIPT_] *--* _COMMAND_...
	Takes a snapshot of _DIR_, which must be in a mount, and runs _COMMAND_, which sees it read-only in place of _DIR_, with the usual inode
	numbers. Then removes the snapshot, and returns the command's exit code. With *--overdue*, *dfs status* warns whenever no run of that
	_NAME_ (backup) has succeeded for so long; *--forget*, in place of a command, ends that. If _DIR_ or a directory above it is renamed or
	removed meanwhile, the command gets SIGTERM and the exit code is 1. *sh*(1) runs _SCRIPT_ last, on the live files, and only if all
	has gone well; its exit code is then that of the run. See docs/backups.md.

*--json*
	Print JSON.

# DFS SETTINGS DIR

Prints the storage policies, quotas, snapshot schedules and retention rules at and below _DIR_ as a script, and for the cluster's root the load limits.
Run *sh* _FILE_ _COPY_ *policies* before the files are restored, and *sh* _FILE_ _COPY_ afterwards. For administrators.

# DFS MIRROR

Keeps _DIR_ a read-only copy of a directory in another cluster, which it pulls over *ssh*(1). _SOURCE_ is
*ssh://*[_USER_*@*]_HOST_[*:*_PORT_]*/*_PATH_. DFS_SSH replaces the command *ssh*. For administrators; docs/mirrors.md is the guide.

*dfs mirror add* _SOURCE_ _DIR_ [*--every* _DURATION_] [*--keep* _N_] [*--bwlimit* _SIZE_] [*--no-timer*]
	Makes the new or empty _DIR_ a mirror, or changes a mirror's settings, and updates it. It is due every 15 minutes and keeps 96 copies,
	unless told otherwise. _SIZE_ is in bytes per second. Root's command enables dfs-mirror@.timer for a _DIR_ in a mount, unless *--no-timer*.
	If a new _SOURCE_ refuses or cannot be reached, nothing is changed.

*dfs mirror status* [_DIR_]
	Shows a mirror's source, state, lag and last error, or lists all. The state is idle, updating, interrupted, failed or demoted.
	The list also has the directories of this cluster that are mirrored (with *--json*, *dfs status* has them); for one of these as _DIR_ it says so, and exits with 4.

*dfs mirror sync* _DIR_ [*--due*] [*--restart*] [*--full*] [*--bwlimit* _SIZE_] [*-y* | *--yes*]
	Updates it. *--due* does nothing before its interval is over, or 5 minutes after a failure, or while another update runs. *--restart*
	discards an interrupted update, and *--full* compares all files with the source's and repairs them. So does an update without a common
	snapshot, or after *dfs load*; only what differs is sent. A malformed stream is refused with exit code 8.

*dfs mirror verify* _DIR_
	Reads the last copy and the source's snapshot whole. Lists differences, and exits with 1 if there are any.

*dfs mirror promote* _DIR_ [*--offline* | *--planned*]
	Makes it an ordinary, writable directory with the contents of its last copy. If the source was demoted, a last update comes first.
	With *--planned* it fails unless the source is read-only and _DIR_ can read all of its files. If undoing half an update needs data that is
	lost, this and *rm* leave those files out, list them, and exit with 3.

*dfs mirror demote* _DIR_ [_SOURCE_] [*-y* | *--yes*]
	Makes _DIR_ read-only, and a mirror of _SOURCE_ as soon as that is writable or follows a third directory. It takes the settings of
	*add*; by default a former mirror gets its own back. If _DIR_ has changes that
	_SOURCE_ lacks, it lists them and exits with 8; *--yes*, here or for *sync*, keeps them in the held snapshot diverged-_TIME_.
	It warns of each client that it has evicted with unsaved work in _DIR_.

*dfs mirror rm* _DIR_ [*--offline*]
	Ends the mirror, and removes its snapshots at the source. _DIR_ keeps its last copy and its own snapshots.

*dfs mirror serve* _DIR_
	The source's side, on standard input and output. As the forced command of an SSH key, it confines that key to _DIR_.

*--offline*
	Do not contact the source.

*--json*, *-q*, *--quiet*
	Print JSON; print only errors, and no progress.

# DFS WARM PATH...

Reads these files and trees into the disk cache of their mount (*cache=* in *mount.dfs*(8)), and shows a progress bar on a terminal. What is
cached and unchanged is not fetched again. It has the caller's rights, and follows no symbolic links within a tree. It exits with 1, before
reading anything, if they exceed *cache_size*; and with 3 if a file cannot be read or the cache has not taken everything.

*-q*, *--quiet*
	Print only errors.

# DFS SYNC PATH

Flushes all writes of the mount that contains _PATH_ to stable storage. It also works on mounts that *sync*(1) does not reach; see
SYNCING in *mount.dfs*(8).

# DFS REMOUNT MOUNTPOINT

Replaces a running mount's program by the installed *dfs-mount*. Open and deleted files, mappings, locks, lock waits, working
directories and unsynced writes survive. The mount keeps its process id and options; its counters start at zero. Root and the user who
mounted it can do this. To change options, see *mount.dfs*(8).

The old program keeps serving, and the exit code is 1, if the new one cannot reach the cluster, cannot read the mount's state or needs
other FUSE settings, or if calls in progress do not end within 5 seconds. New calls wait meanwhile.

*--all*
	Instead of _MOUNTPOINT_: every mount of this machine that you may remount. The exit code is 3 if only some were replaced.

*--program* _FILE_
	Run this program instead of the *dfs-mount* beside *dfs*. It must not be stored on DFS.

# DFS UMOUNT MOUNTPOINT

Unmounts, and waits until all writes are flushed, unless the file system is still mounted elsewhere (a bind mount, a container).
Unmounting the last mount of an embedded cluster stops the cluster and waits for its daemons; the data is kept. The exit code is 1
if some writes could not be flushed.

*--lazy*
	Detach it now even if it is in use; it is unmounted when the programs are done.

# DFS GIVE-UP-DISK STORE

Declares the disk that _STORE_ last used permanently lost. *dfs status* lists the stores whose disks the cluster is waiting for:
they are down, or have returned with an older disk (a restored copy). Blocks whose last complete replica was on that disk fall back
to the newest remaining data, on an older disk of that store or on other stores. Later writes are lost, and files may mix old and
new contents. It also ends the wait for a store that chains have resumed without (STORE_UNCOMPARED), and gives up the versions that
it has set aside (VERSIONS_SET_ASIDE).
If the store is in service, or no data is waiting for it, nothing is changed.

*-y*, *--yes*
	Do not ask first. It asks only on a terminal.

# DFS SERVE

*dfs serve http* [_PATH_] [_OPTIONS_]
	Serves the cluster over HTTP and WebDAV until stopped by a signal. This runs *dfs-http*(8), whose page explains the options:
	*--root*, *--nameserver*, *--listen*, *--cert*, *--key*, *--proxy*, *--anonymous*, *--anonymous-path*, *--anonymous-read-only*,
	*--anonymous-history*,
	*--umask*, *--keep-uploads*, *--patience*, *--connections*, *--access-log*, *--log-level*, *--log-file*, *--config*, *--settings*, *--version*.

*dfs serve s3* [_PATH_] [_OPTIONS_]
	The same for S3. This runs *dfs-s3*(8), which has the same options except those for anonymous requests.

# DFS TOKEN

A token gives access to every gateway of the cluster (*dfs-http*(8)) as one user, never as root. Root manages all tokens. The owner
of the cluster's root directory manages the tokens for that same user.

*dfs token create* _USER_ [_PATH_] [*--path* _DIR_] [*--read-only*] [*--no-history*] [*--admin* | *--s3* [*--json*]] [*--for* _TIME_]
	Create a token and print it. It is shown only once: the cluster stores only its hash. _USER_ is a user of this machine, whose
	account the token follows (see *dfs-http*(8)), or fixed ids as _UID_:_GID_[,_GID_...]. The token sees one directory as /: _DIR_, relative to the cluster's root;
	otherwise _PATH_, in a mount; otherwise the whole cluster. With *--for* it expires after a time like 12h or 90d. With *--no-history*
	it can neither see nor restore old versions and deleted files. With *--admin*, which needs the whole cluster as its directory, it also
	shows the load and edits quotas, snapshot schedules and limits; for files it keeps the permissions of _USER_.

	With *--s3* it is a key pair that works only with *dfs-s3*(8), and is printed as a profile for ~/.aws/config, or with *--json* as
	accessKey and secretKey. Its buckets are the subdirectories of its directory. The cluster stores its secret in clear, for root alone.

*dfs token ls* [_PATH_] [*--json*]
	List each token's id, user, permissions, dates and directory. The groups in the JSON are those that it was created with.
	A token that a user has created at a gateway also has a parent and a label. An S3 key pair has s3 among its permissions, and an
	accessKey in the JSON.

*dfs token revoke* _ID_ [_PATH_]
	Once this returns, no gateway accepts the token, and uploads, archives and listings in progress fail. The download of a single file
	runs to completion. The token itself, or either half of an S3 key pair, may be given as _ID_.
	Its logins, and the tokens that were created with it, end too.

*dfs token revoke* *--user* _USER_ [_PATH_]
	Revoke all tokens that were created for the name _USER_, even if the account is gone, and all others with its uid. A number
	selects all tokens with that uid. The exit code is 4 if there is none.

*dfs token export-expiry*
	As root: write the dates on which local accounts expire to /run/dfs/account-expiry, for a gateway that may not read /etc/shadow.

# DFS DEV

Runs a cluster of real processes on this machine, for development and testing. Each command takes *--root* _DIR_, the directory that
holds the whole cluster.

*dfs dev up*
	Create a cluster, or restart its stopped processes. *--nameservers* _N_ (1 to 7), *--stores* _N_, *--mounts* _N_ (at DIR/mount1 ...)
	and *--replicas* _N_ set its size. An existing cluster keeps its replica count, with a warning if _N_ differs. It grows to a
	higher *--nameservers* while it runs.

	*--classes* _LIST_ and *--hosts* _LIST_ give each store in turn a class and a pretended host, and are repeated as needed. Three hybrid
	machines are *--stores 6 --classes ssd,hdd --hosts a,a,b,b,c,c*.

	With *--closed* the new cluster is secure, and its processes authenticate with TLS. They share one key, in DFS_KEYS if that is set and
	otherwise in _DIR_/keys. The token for the status pages is in the file _status-token_ beside the key. Its stores are reached
	through their local sockets, unless they are started with DFS_NO_LOCAL_SOCKET=true in the environment (*dfs-storaged*(8)).

*dfs dev down*
	Unmount and stop the cluster; its data is kept.

*dfs dev status*
	Show which processes are running.

*dfs dev kill*, *dfs dev stop*, *dfs dev cont* _ID_
	Send SIGKILL, SIGSTOP or SIGCONT to one process: _name1_, _store2_, _mount1_ ...

*dfs dev start* [*--new*] _ID_
	Restart a process that has exited. *--new* creates a new store in place of one whose data is lost. A name server of a group whose
	directory is empty joins as a new member without this option.

# DFS CONFIG

Manages this machine's configuration (*dfs.toml*(5)). _ROLE_ is *name*, *store*, *client*, *http* or *s3*; *--file* _FILE_ replaces its
file in /etc/dfs.

*dfs config check* [_ROLE_]
	Validate each program's file, with the current environment. The exit code is 2 if one is invalid. Nothing is started. Without a
	role, the files of *dfs-storaged@* units are checked too.

*dfs config show* [_ROLE_]
	Show each value and where it comes from: the default, a line of the file, or an environment variable.

*dfs config init* _ROLE_ [_KEY_=_VALUE_...]
	Write a file that explains every setting and sets the given ones. An existing file is replaced only with *--force*; *--file -*
	prints it.

*dfs config data-dirs*
	List the directories in which the servers that /etc/dfs configures keep data and backups. A systemd generator hides these from the gateway.

# DFS VERSION

Prints the version: the release, followed by the time (UTC) and id of the commit that was built.

*--json*
	Print JSON.

# FILE NAMES

Names of files and mount points are byte strings. On a terminal and in logs, control characters and invalid UTF-8 are shown as
_\\xHH_. In the JSON of *--json* and of the status pages, each byte that is not part of valid UTF-8 becomes the character U+EF00
plus that byte (U+EF80 to U+EFFF). So does each byte of these characters themselves, so every name can be decoded. In Python:

```
b"".join(bytes([ord(c) - 0xEF00]) if 0xEF80 <= ord(c) <= 0xEFFF else c.encode() for c in text)
```

# FILES

/etc/dfs/keys/_CLUSTER_/
	This machine's key for a secure cluster, in _machine.json_, and on some servers the token for status pages, in _status-token_. Ordinary
	users keep their own keys in ~/.config/dfs/keys. DFS_KEYS selects another directory, except for *dfs init* and a full *dfs join*.

/var/lib/dfs-client/group-\*.json
	A cache of the name servers that this machine has discovered, so that commands, mounts and gateways can start while the configured
	ones are down. Ordinary users also read these files, and write their own to ~/.local/state/dfs. DFS_STATE_DIR selects another
	directory. The files may be deleted.

# EXIT STATUS

*0* ok, *1* failed, *2* usage, *3* partial: some entries failed, *4* not found, *5* denied, *6* the cluster is unreachable, *7*
timeout, *8* refused as unsafe; if *--force* overrides that, the message says so. A command interrupted by a signal terminates with
that signal. No command waits indefinitely while servers are down.

# SEE ALSO

*dfs-mount*(8), *mount.dfs*(8), *dfs-nameserver*(8), *dfs-storaged*(8), *dfs-past*(7), *dfs.toml*(5)
