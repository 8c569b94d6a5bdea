dfs-storaged(8)

# NAME

dfs-storaged - keep blocks of a DFS cluster

# SYNOPSIS

*dfs-storaged* *--data* _DIR_ *--nameserver* _ADDR_ [_OPTIONS_]

# DESCRIPTION

A storage daemon keeps blocks below one directory, which belongs to it alone. It registers at the name server, which puts it into
chains with others: the members of a chain hold the same blocks. One that was away is brought up block by block; a new one takes
its share of what is there.

In an empty directory a new store begins, unless the cluster misses the store of this name on this host: its disk may not be mounted
yet. Then the daemon says so in its log, as *dfs status* does, and goes on by itself when the disk is there. If that disk is lost, say
so in the directory of the new one, once:

	touch _DIR_/new-store

Nothing here authenticates anybody: keep the ports inside a network that you trust.

# OPTIONS

*-h*, *--help*
	Print a summary and end.

*--version*
	Print the version and end.

*--config* _FILE_
	Settings from this TOML file instead of /etc/dfs/store.toml; see *dfs.toml*(5).

*--settings* check|show|sample
	Check the settings, print them with their origins, or print a commented file, and end. *dfs config* asks this way.

*--user* _NAME_
	As whom it runs when root starts it; see USERS in *dfs.toml*(5).

*--data* _DIR_
	Where blocks lie.

*--nameserver* _ADDR_[,...]
	A name server: _HOST:PORT_ or _unix:/PATH_.

*--listen* _ADDR_[,...]
	Where clients and other stores reach this one (127.0.0.1:7410). _0.0.0.0_ means all addresses of this machine, and
	others are told its name; that name itself may be loopback here: Debian's /etc/hosts makes it 127.0.1.1.

*--advertise* _ADDR_[,...]
	What they are told to call, if that is another address. A name server on another machine refuses a store whose addresses all mean
	loopback.

*--http* _ADDR_
	Status pages and metrics; none if empty.

*--name* _NAME_
	As people call this store.

*--host* _HOST_
	Its failure domain: no two copies of a block lie on one. By default the host's name.

*--zone* _ZONE_
	The failure domain above the host, a rack or a room: no two copies lie in one, where there are enough zones.

*--repair-share* _PERCENT_
	Of the time that copying to other stores and scrubbing get while clients are at work (25). Otherwise they get all of it.

*--scrub-days* _N_
	Every block is read again within so many days (14), slower while clients are served, and a copy that has gone bad is replaced by a good
	one. When one is found, all others are read at once. 0: never.

*--log-level* _LEVEL_
	*debug*, *info*, *warning* or *error*.

*--log-file* _FILE_
	Instead of stderr.

# SEVERAL DISKS

Run one daemon per disk, each with its own name and port. The unit *dfs-storaged@*_DISK_ reads /etc/dfs/store-_DISK_.toml, and starts after
/srv/dfs/_DISK_ is mounted:

```
dfs config init store --file /etc/dfs/store-b.toml \\
    data=/srv/dfs/b/store name=host2-b \\
    listen=0.0.0.0:7411 nameserver=host1:7400
systemctl enable --now dfs-storaged@b
```

The daemons of one machine share its *--host*, so replicas still go to different machines.

# STATUS PAGES

Over HTTP, where *--http* says: /status (JSON), /healthz, /readyz and /metrics (Prometheus). /readyz answers 503 while a chain lacks a
replica because this store still waits or resyncs. After an outage it may need other stores for that, so start them in parallel.

# SIGNALS

SIGTERM, SIGHUP, SIGINT, SIGQUIT and SIGPWR end it. It may be killed at any moment: others hold the same blocks.

# EXIT STATUS

*0* ended as asked, *1* failed, *2* usage.

# SEE ALSO

*dfs-nameserver*(8), *dfs-mount*(8), *dfs*(1), *dfs.toml*(5)
