dfs.toml(5)

# NAME

dfs.toml - settings of the programs of DFS

# DESCRIPTION

Each program reads one TOML file, if it is there: *dfs-nameserver*(8) /etc/dfs/name.toml, *dfs-storaged*(8) /etc/dfs/store.toml,
*dfs-http*(8) /etc/dfs/http.toml, *dfs-mount*(8) and *dfs*(1) /etc/dfs/client.toml. *--config* names another.

A setting of the command line, *--log-level*, is the key *log_level* in the file and *DFS_LOG_LEVEL* in the environment. The
command line wins over the environment, the environment over the file, the file over the default. A key that is not known is an error
that names the nearest one; so is a value of the wrong type.

A list is an array of strings, or one string with commas. For *nameserver* any one member of the group is enough; the others are learned.

*dfs init* and *dfs join* write the files of a machine. *dfs config init* writes a commented file, *dfs config check* tries one, and *dfs config show* says where each value comes from.

# USERS

A name server or store that root starts with *user* gives up root before it listens. The units say *--user dfs*, which wins over
the file: another user needs a drop-in with its own *ExecStart*.

Data that exists is served as its owner, so an upgrade changes nothing about it. To move it from root to *dfs*, as after *dfs load*, stop the daemon and run
*chown -R dfs:* _DIR_. Data of *dfs* is served as *dfs* without the setting too.

New data belongs to the user that is named. It stays root's, with a warning in the log, if there is no such user, if other files lie in
the directory, if a directory above it is closed
to that user, or if the daemon is told a Unix socket or a port below 1024.

That user must be able to write in *backup_dir*, and beside *log_file* if old logs are to be kept.

# NAME.TOML

*data*, *user*, *replicas*, *http*, *id*, *keep_grace*, *backup_every*, *backup_dir*, *log_level*, *log_file*
	Strings.

*listen*, *advertise*, *join*
	Lists. The members of a group are kept in the data, not here: *join* matters only while the data directory is empty.

*tie_breaker*
	True or false.

*nodes_expected*, *replace_after*, *backups_kept*, *keep_days*, *root_uid*, *root_gid*
	Numbers.

*create*, *create_only*, *durable_names*
	True or false; better left to the command line, for a cluster is made once.

# STORE.TOML

*data*, *user*, *http*, *name*, *host*, *zone*, *log_level*, *log_file*
	Strings.

*nameserver*, *listen*, *advertise*
	Lists.

*scrub_days*, *repair_share*
	Numbers.

# CLIENT.TOML

*subdir*, *snapdir*, *http*, *data*, *log_level*, *log_file*
	Strings.

*nameserver*, *option*
	Lists. *dfs*(1) takes *nameserver* from here, too, and heeds nothing else.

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
