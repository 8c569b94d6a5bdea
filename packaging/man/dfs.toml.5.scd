dfs.toml(5)

# NAME

dfs.toml - settings of the programs of DFS

# DESCRIPTION

Each program reads one TOML file, if it is there: *dfs-nameserver*(8) /etc/dfs/name.toml, *dfs-storaged*(8) /etc/dfs/store.toml,
*dfs-http*(8) /etc/dfs/http.toml, *dfs-mount*(8) and *dfs*(1) /etc/dfs/client.toml. *--config* names another.

A setting of the command line, *--log-level*, is the key *log_level* in the file and *DFS_LOG_LEVEL* in the environment. The
command line wins over the environment, the environment over the file, the file over the default. A key that is not known is an error
that names the nearest one; so is a value of the wrong type.

A list is an array of strings, or one string with commas.

# NAME.TOML

*data*, *replicas*, *http*, *id*, *backup_every*, *backup_dir*, *log_level*, *log_file*
	Strings.

*listen*, *advertise*
	Lists.

*nodes_expected*, *replace_after*, *backups_kept*, *root_uid*, *root_gid*
	Numbers.

*create*, *durable_names*
	True or false; better left to the command line, for a cluster is made once.

# STORE.TOML

*data*, *http*, *name*, *host*, *zone*, *log_level*, *log_file*
	Strings.

*nameserver*, *listen*, *advertise*
	Lists.

*scrub_days*, *repair_share*
	Numbers.

# CLIENT.TOML

*subdir*, *http*, *data*, *log_level*, *log_file*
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

*anonymous_read_only*, *access_log*
	True or false.

# EXAMPLES

```
# /etc/dfs/client.toml
nameserver = ["n1:7400", "n2:7400"]
option = ["noatime"]

# /etc/dfs/store.toml
data = "/srv/dfs/store"
nameserver = "n1:7400"
listen = "host2:7410"
name = "store2"
```

# SEE ALSO

*dfs-nameserver*(8), *dfs-storaged*(8), *dfs-mount*(8), *dfs*(1)
