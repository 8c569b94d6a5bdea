dfs-nameserver(8)

# NAME

dfs-nameserver - metadata server of a DFS cluster

# SYNOPSIS

*dfs-nameserver* *--data* _DIR_ [_OPTIONS_]

# DESCRIPTION

The name server stores the metadata (namespace, attributes and block lists), tracks client sessions, and decides where blocks are
placed. A cluster is created once, with *--create*; after that the name server is started without this option. It refuses to start
on an empty directory, because a disk that failed to mount looks the same.

Up to seven name servers form a group, of which one is the leader: see GROUPS. *dfs init* and *dfs join* (*dfs*(1)) set all of this up.

A secure cluster admits only machines with a key; see *dfs invite* and *dfs security* in *dfs*(1). An open one authenticates nobody: keep
its ports on a trusted network.

# OPTIONS

*-h*, *--help*
	Print a summary and exit.

*--version*
	Print the version and exit.

*--config* _FILE_
	Read settings from this TOML file instead of /etc/dfs/name.toml; see *dfs.toml*(5).

*--settings* check|show|sample
	Validate the settings, print them with their origins, or print a commented configuration file, and exit. *dfs config* uses this
	option.

*--user* _NAME_
	The user to run as when started by root; see USERS in *dfs.toml*(5).

*--data* _DIR_
	Data directory.

*--create*
	Create a new cluster in _DIR_, which must not hold one.

*--closed*
	With *--create* or *--create-only*: make the cluster secure. This machine's key, and the token for the status pages, are written to
	/etc/dfs/keys or to DFS_KEYS.

*--create-only*
	Create the cluster and exit; for a name server that systemd starts.

*--join* _ADDR_[,...]
	If _DIR_ is empty, join the group of these name servers, waiting until a leader answers. Otherwise the option has no effect. It
	cannot be combined with *--create*.

*--tie-breaker*
	Hand leadership to another member whenever this one is elected. It still stores all metadata.

*--replicas* _N_|auto
	Replicas of each block in a new cluster. For an existing cluster a different value only causes a warning: use *dfs replicas*.

*--durable-names*
	In a new cluster: sync each create, remove and rename to disk before the call returns. By default this happens within a second, or
	on *fsync*(2), as on a local disk. After a power failure on this machine the mounts send their latest changes again; only those of
	mounts that have failed too are lost. A group syncs every change that it receives before it replies.

*--keep-grace* _TIME_
	How long short-lived files and versions are kept before they are pruned (1h); from 1s to 1d.

*--keep-days* _N_
	In a new cluster: days to keep deleted and overwritten files (7); see *dfs-past*(7). *dfs keep* changes it later.

*--nodes-expected* _N_
	Create chains once this many stores have registered.

*--replace-after* _SECONDS_
	When a store has been down this long (60), rebuild its replicas on other stores, if there are more stores than replicas; 0: never.
	The store may return at any time.

*--resume-after* _SECONDS_
	After a power failure, data is unavailable until two of its stores have compared their replicas. When one has waited this long (300), it
	serves alone; 0: only after *dfs node resume*.

*--backup-every* _TIME_
	Interval between metadata backups (1h), like _90s_, _15m_ or _1d_; 0: never. Each backup is written to _backups/_ on three stores,
	in different failure domains where possible. The first is made a minute after startup. If backups take more than 5 % of a core or of a
	disk, *dfs status* notes BACKUP_COSTLY; the interval is kept. Whatever the interval, a backup follows within about an hour of a killed
	*dfs policy apply*, whose replaced blocks are kept until then.

*--backup-dir* _DIR_
	Also write backups to this directory. It should be on another disk, and cannot be on DFS.

*--backups-kept* _N_
	Number of backups to keep in each location (3).

*--listen* _ADDR_[,...]
	Address to listen on: _HOST:PORT_ or _unix:PATH_ (127.0.0.1:7400). _0.0.0.0_ means all addresses of this machine. Its host name may
	resolve to loopback: Debian's /etc/hosts maps it to 127.0.1.1.

*--advertise* _ADDR_[,...]
	The address that others connect to, if it differs from the listening address. A member on another machine cannot join while either
	side advertises only loopback or Unix addresses.

*--http* _ADDR_
	Address for the status pages and metrics (127.0.0.1:7480).

*--id* _NAME_
	Its name in the group, in logs and in the status (name1; with *--join*, the host name).

*--root-uid* _UID_, *--root-gid* _GID_
	Owner and group of a new cluster's root directory.

*--log-level* _LEVEL_
	*debug*, *info*, *warning* or *error*.

*--log-file* _FILE_
	Log to this file instead of stderr.

# GROUPS

A change is committed when a majority of the voters has it on disk. A new member copies the metadata and starts as a standby; the
leader keeps the number of voters odd. Two members are therefore a voter and a standby, and three survive the loss of any one. The
member list is part of the metadata: *dfs group* shows and changes it.

A member whose data directory is damaged stops serving and replaces its data from the others; health then notes NAMESERVER_REPAIRED.
A name server that is alone gives EIO for the damaged part, or exits and says what to do.

```
dfs config init name listen=0.0.0.0:7400 join=host1:7400
systemctl enable --now dfs-nameserver
```

A name server with an emptied directory joins as a new member, and replaces an unreachable one with the same name or address. A
member whose addresses have changed informs the leader, provided it can reach a quorum. Give all members the same settings for
backups and stores: the leader's settings apply.

Mounts, stores and commands discover all members from any one.

# RESTORING METADATA

A member of a group needs no backup while another has the metadata: empty _DIR_ and join again, after *dfs group recover* if the quorum is lost.

If the disks of all name servers are lost, rebuild _DIR_ from a store's directory, from *--backup-dir*, or from a file written by
*dfs dump*, then start the name server:

	dfs load /srv/dfs/store --data _DIR_ --yes

It is then a group of one, which the others join as new members. For a single name server, a copy of _DIR_ made while it was stopped
also works: it learns from clients and stores that the copy is old.

The name server waits about 10 seconds, ends all sessions and continues with identifiers that have never been used. Mounts
reconnect automatically, and their unsynced writes are lost (EIO). Health reports NAMES_PUT_BACK for a week. What has changed since the
backup is affected as follows:

Files that were created
	They are not in the namespace. *dfs fsck* counts their blocks, which the stores keep until *dfs fsck --repair --discard-kept*.

Files that were removed
	They reappear without their data, and *dfs fsck* lists them.

Files that were modified in place
	They may mix old and new contents; *dfs load* and *dfs fsck* list them.

Snapshots that were removed
	They reappear, and their blocks that were overwritten or deleted since return EIO. A rollback reports these files, and
	*dfs fsck --verbose* lists them.

Stores that were added
	Start them too: files whose blocks have moved there return EIO until then. A block that is missing accepts no partial write, because
	it may be on a store that has yet to return: replace or truncate its file.

Stores that were removed
	The cluster waits for them again, until *dfs node remove* _NAME_ *--force --yes*.

Each scrub verifies the backups. A damaged one is renamed to _NAME.damaged_ and a new one is made, unless *--backup-every* is 0; health
warns until then. *dfs load* without *--yes* checks one.

# STATUS PAGES

Over HTTP: /status (JSON), /healthz, /readyz and /metrics (Prometheus). Per store, the metrics have dfs_nameserver_store_latency_seconds,
dfs_nameserver_store_disk_latency_seconds and dfs_nameserver_store_slow; see *dfs status* in *dfs*(1). The cost of background work is in
dfs_nameserver_backup_work_seconds, dfs_nameserver_backup_write_seconds and dfs_nameserver_scan_milliseconds_total.

In a secure cluster /status and /metrics need the header _Authorization: Bearer TOKEN_, with the token from *dfs security token*.

On a follower, /readyz succeeds once it has caught up; without a leader it fails. A member listens, and notifies systemd that it has
started, before there is a quorum.

# SIGNALS

SIGTERM, SIGHUP, SIGINT, SIGQUIT and SIGPWR stop it; a leader first hands over leadership. Everything acknowledged as durable is on
disk at all times.

# EXIT STATUS

*0* stopped on request, *1* failed, *2* usage.

# SEE ALSO

*dfs-storaged*(8), *dfs-mount*(8), *dfs*(1), *dfs.toml*(5)
