dfs-storaged(8)

# NAME

dfs-storaged - storage daemon of a DFS cluster

# SYNOPSIS

*dfs-storaged* *--data* _DIR_ *--nameserver* _ADDR_ [_OPTIONS_]

# DESCRIPTION

A storage daemon (a _store_) keeps blocks in one directory, which nothing else may use. It registers with the name server, which
assigns it to replication chains with other stores: the members of a chain hold the same blocks. A store that was down resyncs block
by block; a new store receives its share of the existing data.

An empty directory becomes a new store, unless the cluster is missing a store of this name on this host, whose disk may not be
mounted yet. In that case the daemon's log and *dfs status* report it, and the daemon continues as soon as the disk is mounted. If
the disk is lost, confirm this once in the new directory:

	touch _DIR_/new-store

Without *--host*, a store with this machine's key or address counts as on this host, which may have been renamed.

In a secure cluster the machine needs a server key; see *dfs join* in *dfs*(1). An open one authenticates nobody: keep its ports on a
trusted network.

# OPTIONS

*-h*, *--help*
	Print a summary and exit.

*--version*
	Print the version and exit.

*--config* _FILE_
	Read settings from this TOML file instead of /etc/dfs/store.toml; see *dfs.toml*(5).

*--settings* check|show|sample
	Validate the settings, print them with their origins, or print a commented configuration file, and exit. *dfs config* uses this
	option.

*--user* _NAME_
	The user to run as when started by root; see USERS in *dfs.toml*(5).

*--data* _DIR_
	Data directory.

*--nameserver* _ADDR_[,...]
	Name server address: _HOST:PORT_ or _unix:/PATH_.

*--listen* _ADDR_[,...]
	Address to listen on for clients and other stores (127.0.0.1:7410). _0.0.0.0_ means all addresses of this machine, and advertises
	its host name. That name may resolve to loopback locally: Debian's /etc/hosts maps it to 127.0.1.1.

*--advertise* _ADDR_[,...]
	The address that others connect to, if it differs from the listening address. A name server on another machine refuses a store that
	has only loopback addresses.

*--no-local-socket*
	Make programs on this machine use TCP and TLS too. By default, in a secure cluster, they authenticate with TLS on the abstract Unix
	socket @dfs-store/_IP_:_PORT_, named after the listening address, and then transfer data without encryption. Their rights are the
	same either way. The metric dfs_store_local_connections counts these connections. Unless the store runs as root, the sysctl
	net.core.wmem_max limits the socket's buffer, for which it asks 2 MiB.

*--http* _ADDR_
	Address for the status pages and metrics; off if empty.

*--name* _NAME_
	The name of this store in status and commands.

*--host* _HOST_
	Its failure domain: replicas go to different hosts if there are enough hosts. The default is the host name.

*--zone* _ZONE_
	The failure domain above the host, such as a rack or a room. Replicas go to different zones if there are enough zones.

*--class* ssd|hdd|auto
	The kind of its disk. The cluster records it at the store's first start; afterwards only *dfs node class* changes it, and a setting that
	differs is logged. By default it is detected from /sys, through partitions, device mapper (LVM, LUKS), md, loop devices and btrfs: *hdd* if
	any disk rotates, or if none is found, as for ZFS, tmpfs and overlayfs. Virtual disks and RAID controllers often report it wrongly.

*--repair-share* _PERCENT_
	Share of time for copying to other stores and for scrubbing while clients are active (25). On an idle store there is no limit.
	Below 100, converting cold data gets half of this share.

*--scrub-days* _N_
	Verify every block within this many days (14), more slowly while serving clients, and repair bad replicas from good ones. When a bad
	replica is found, all other blocks are verified at once. 0: only on request, or after signs of wide damage (*STORE_UNVERIFIED*).

*--log-level* _LEVEL_
	*debug*, *info*, *warning* or *error*.

*--log-file* _FILE_
	Log to this file instead of stderr.

# SEVERAL DISKS

Run one daemon per disk, each with its own name and port. *dfs init*, *dfs join* and *dfs node add* set that up. The unit
*dfs-storaged@*_DISK_ reads /etc/dfs/store-_DISK_.toml, and starts after /srv/dfs/_DISK_ is mounted. By hand:

```
dfs config init store --file /etc/dfs/store-b.toml \\
    data=/srv/dfs/b/store name=host2-b \\
    listen=0.0.0.0:7411 nameserver=host1:7400
systemctl enable --now dfs-storaged@b
```

The daemons of one machine share its *--host*, so replicas still go to different machines.

The folder _index_ of a stopped store may be moved to an SSD and replaced by a symbolic link. The store is then lost with either disk.

# STATUS PAGES

Over HTTP, at the *--http* address: /status (JSON), /healthz, /readyz and /metrics (Prometheus). /readyz returns 503 while a chain
lacks a replica because this store is still waiting or resyncing. After an outage it may need other stores to resync, so start them
in parallel. In a secure cluster /status and /metrics need the Bearer token from *dfs security token*.

# SIGNALS

SIGTERM, SIGHUP, SIGINT, SIGQUIT and SIGPWR stop it. It may be killed at any time, and recovers from its log at the next start.
Meanwhile other replicas serve its blocks; calls that need a block without another replica wait.

# EXIT STATUS

*0* stopped on request, *1* failed, *2* usage. A store that the cluster refuses, as after *dfs node remove*, exits with 1, or under
systemd with 2, so that it is not restarted.

# SEE ALSO

*dfs-nameserver*(8), *dfs-mount*(8), *dfs*(1), *dfs.toml*(5)
