dfs.toml(5)

# NAME

dfs.toml - configuration files of the DFS programs

# DESCRIPTION

Each program reads one TOML file, if it exists: *dfs-nameserver*(8) /etc/dfs/name.toml, *dfs-storaged*(8) /etc/dfs/store.toml,
*dfs-http*(8) /etc/dfs/http.toml, *dfs-s3*(8) /etc/dfs/s3.toml, *dfs-mount*(8) and *dfs*(1) /etc/dfs/client.toml.
*--config* selects another file. The daemons of an
embedded cluster and of *dfs dev* read none.

A command-line option such as *--log-level* is the key *log_level* in the file and *DFS_LOG_LEVEL* in the environment. The command
line overrides the environment, which overrides the file, which overrides the default. An unknown key is an error, and the message
suggests the closest valid one. A value of the wrong type is also an error.

A list is an array of strings, or one comma-separated string. For *nameserver* any one member of the group is enough; the others are
discovered. In a file its port may be left out, and is then 7400.

*dfs init* and *dfs join* write a machine's files. *dfs config init* writes a commented file, *dfs config check* validates one, and
*dfs config show* shows where each value comes from.

# USERS

A name server or store that root starts with *user* drops root privileges before it listens. The systemd units pass *--user dfs*,
which overrides the file: another user needs a drop-in with its own *ExecStart*.

Existing data is served as its owner, so an upgrade does not change it. To move it from root to *dfs*, as after *dfs load*, stop the
daemon and run *chown -R dfs:* _DIR_. Data owned by *dfs* is served as *dfs* even without the setting.

New data belongs to the configured user. It stays owned by root, with a warning in the log, if there is no such user, if the
directory contains other files, if that user cannot access a directory above it, or if the daemon is configured with a Unix socket
or a port below 1024.

That user needs write permission in *backup_dir*, and in the directory of *log_file* if old logs are to be kept.

# NAME.TOML

*data*, *user*, *replicas*, *http*, *id*, *keep_grace*, *backup_every*, *backup_dir*, *log_level*, *log_file*
	Strings.

*listen*, *advertise*, *join*
	Lists. The members of a group are stored in the metadata, not here: *join* matters only while the data directory is empty.

*tie_breaker*
	True or false.

*nodes_expected*, *replace_after*, *backups_kept*, *keep_days*, *root_uid*, *root_gid*
	Numbers.

*create*, *create_only*, *closed*, *durable_names*
	True or false. These are better given on the command line, because a cluster is created only once.

# STORE.TOML

*data*, *user*, *http*, *name*, *host*, *zone*, *class*, *log_level*, *log_file*
	Strings.

*nameserver*, *listen*, *advertise*
	Lists.

*scrub_days*, *repair_share*
	Numbers.

*no_local_socket*
	True or false.

# CLIENT.TOML

*subdir*, *snapdir*, *zone*, *http*, *data*, *log_level*, *log_file*
	Strings.

*nameserver*, *option*
	Lists. *dfs*(1) also reads *nameserver* from this file, and ignores the other keys.

*stores*, *replicas*, *root_uid*, *root_gid*
	Numbers.

*foreground*
	True or false.

# HTTP.TOML

*listen*, *cert*, *key*, *root*, *anonymous*, *anonymous_path*, *umask*, *keep_uploads*, *log_level*, *log_file*
	Strings.

*nameserver*, *proxy*
	Lists.

*patience*, *connections*
	Numbers.

*anonymous_read_only*, *anonymous_history*, *access_log*
	True or false.

# S3.TOML

The keys of http.toml, except those that begin with *anonymous*.

# DFS-CSI

*dfs-csi*(8) reads a file only if *--config* names one.

*socket*, *node*, *registration_socket*, *directory*, *driver_name*, *log_level*
	Strings.

*nameserver*, *mount_command*
	Lists.

*timeout*
	A number.

*controller*
	True or false.

# EXAMPLES

```
# /etc/dfs/client.toml
nameserver = ["n1:7400", "n2:7400"]
option = ["noatime"]

# /etc/dfs/store.toml
data = "/srv/dfs/store"
nameserver = "n1:7400"
listen = "0.0.0.0:7410"
name = "store2"
```

# SEE ALSO

*dfs-nameserver*(8), *dfs-storaged*(8), *dfs-mount*(8), *dfs*(1)
