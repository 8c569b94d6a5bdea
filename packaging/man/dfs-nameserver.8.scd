dfs-nameserver(8)

# NAME

dfs-nameserver - keep the names of a DFS cluster

# SYNOPSIS

*dfs-nameserver* *--data* _DIR_ [_OPTIONS_]

# DESCRIPTION

The name server keeps names, attributes, the lists of blocks and the sessions of clients, and decides where blocks lie. A
cluster is made once, by *--create*; afterwards its name server is started without it. One that finds its directory empty refuses to
start: a disk that failed to mount looks the same.

Up to seven name servers form a group, of which one is the leader: see GROUPS. *dfs init* and *dfs join* (*dfs*(1)) set all of this up.

Nothing here authenticates anybody: keep the ports inside a network that you trust.

# OPTIONS

*-h*, *--help*
	Print a summary and end.

*--version*
	Print the version and end.

*--config* _FILE_
	Settings from this TOML file instead of /etc/dfs/name.toml; see *dfs.toml*(5).

*--settings* check|show|sample
	Check the settings, print them with their origins, or print a commented file, and end. *dfs config* asks this way.

*--user* _NAME_
	As whom it runs when root starts it; see USERS in *dfs.toml*(5).

*--data* _DIR_
	Where it keeps everything.

*--create*
	Make a new cluster in _DIR_, which holds none.

*--create-only*
	The same, and end: for a name server that its unit starts.

*--join* _ADDR_[,...]
	If _DIR_ is empty, join the group of these name servers; it waits until a leader answers. Otherwise it has no effect. Not together with
	*--create*.

*--tie-breaker*
	Hand leadership to another member whenever this one is elected. It still keeps all metadata.

*--replicas* _N_|auto
	Copies of everything in a new cluster.
	For an existing cluster another value only causes a warning: use *dfs replicas*.

*--durable-names*
	In a new cluster: what is made, removed or renamed is on the disk when the call returns. Without it that happens within a second, or with
	*fsync*(2), as on a local disk: a power cut of this machine takes the last names with it, but nothing that was synced. A group
	syncs every change that reaches it before it answers.

*--keep-grace* _TIME_
	How long short-lived files and versions are kept before they are thinned (1h); from 1s to 1d.

*--keep-days* _N_
	In a new cluster: for how long deleted and overwritten files are kept (7); see *dfs-past*(7). *dfs keep* changes it later.

*--nodes-expected* _N_
	Chains are made when so many stores are in.

*--replace-after* _SECONDS_
	A store that is away for so long (60) gets its copies made anew on others, if there are more stores than copies; 0: never. It may come back
	at any time.

*--backup-every* _TIME_
	How often the names are backed up (1h), as _90s_, _15m_ or _1d_; 0: never. A backup goes to _backups/_ of three stores that lie far
	apart. The first is made a minute after the start.

*--backup-dir* _DIR_
	Backups lie there too. It should be on another disk, and cannot be on DFS.

*--backups-kept* _N_
	In each place (3).

*--listen* _ADDR_[,...]
	_HOST:PORT_ or _unix:PATH_ (127.0.0.1:7400). _0.0.0.0_ means all addresses of this machine, whose own name
	may be loopback: Debian's /etc/hosts makes it 127.0.1.1.

*--advertise* _ADDR_[,...]
	What others are told to call, if that is another address. A member on another machine cannot join while either side announces only
	loopback or Unix addresses.

*--http* _ADDR_
	Where the status pages are.

*--id* _NAME_
	Its name in the group, in logs and in the status (name1; with *--join* the host name).

*--root-uid* _UID_, *--root-gid* _GID_
	Who owns a new cluster's root.

*--log-level* _LEVEL_
	*debug*, *info*, *warning* or *error*.

*--log-file* _FILE_
	Instead of stderr.

# GROUPS

A change counts when a majority of the voters has it on disk. A new member copies the metadata and starts as a standby; the leader keeps an odd
number of voters. So two members are a voter and a standby, and three survive the loss of any one. The list of members is part of the data:
*dfs group* shows and changes it. The first join raises the metadata format to 5, which older name servers refuse.

```
dfs config init name listen=0.0.0.0:7400 join=host1:7400
systemctl enable --now dfs-nameserver
```

An emptied directory is a new member, which replaces an unreachable one of the same name or address. A member whose addresses have changed tells
the leader, as long as it can reach a quorum. Give all members the same settings for backups and stores: those of the leader apply.

Mounts, stores and commands learn all members from any one. A follower relays older ones to the leader.

# RESTORING ITS DATA

A member of a group needs no backup while another has the metadata: empty _DIR_ and join again, after *dfs group recover* if the quorum is lost.

If the disks of all name servers are lost, make _DIR_ anew from the directory of a store, from *--backup-dir*, or from a file of *dfs dump*, and start it:

	dfs load /srv/dfs/store --data _DIR_ --yes

It is then a group of one, which others join anew. For a single name server, a copy of _DIR_ that was made while it was stopped does as well:
clients and stores tell it that the copy is old.

It waits for about 10 seconds, ends all sessions and goes on with numbers that were never used: mounts go on by themselves, and what they
had not synced is lost (EIO). Files that were made after the backup are not in the tree; the stores keep their bytes until
*dfs fsck --repair --discard-kept*. *dfs status* says so for a week, and *dfs fsck* counts them. Files that were removed after the backup are back
without their bytes, and *dfs fsck* names them.

Start all stores, also those that came after the backup: files whose blocks have moved there give EIO until then. Stores that were
removed after the backup are waited for again, until *dfs node remove --force*.

Files that were modified in place after the backup may mix old and new contents; *dfs load* and *dfs fsck* list them. A block that is missing
after a load accepts no partial write, because it may be on a store that comes late: replace or truncate its file.

Each scrub verifies the backups. A damaged one is renamed to _NAME.damaged_ and a new one is made, unless *--backup-every* is 0; health
warns until then. *dfs load* without *--yes* checks one.

# STATUS PAGES

Over HTTP: /status (JSON), /healthz, /readyz and /metrics (Prometheus). Per store, the metrics have dfs_nameserver_store_latency_seconds,
dfs_nameserver_store_disk_latency_seconds and dfs_nameserver_store_slow; see *dfs status* in *dfs*(1).

On a follower /readyz means that it has caught up; without a leader it fails. A member listens, and tells systemd that it has started, before there
is a quorum.

# SIGNALS

SIGTERM, SIGHUP, SIGINT, SIGQUIT and SIGPWR end it, a leader after it has handed over; everything that was acknowledged is on disk at any moment.

# EXIT STATUS

*0* ended as asked, *1* failed, *2* usage.

# SEE ALSO

*dfs-storaged*(8), *dfs-mount*(8), *dfs*(1), *dfs.toml*(5)
