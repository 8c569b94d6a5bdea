dfs-csi(8)

# NAME

dfs-csi - provide Kubernetes volumes on a DFS cluster

# SYNOPSIS

*dfs-csi* *--controller*|*--node* _NAME_ *--socket* _PATH_ *--nameserver* _ADDR_ [_OPTIONS_]

# DESCRIPTION

*dfs-csi* is a driver for the Container Storage Interface (CSI), version 1. A volume is a directory of the cluster whose quota is the
volume's size. Any number of nodes can write to it.

The controller creates, expands, clones and deletes volumes and their snapshots. It needs neither root nor a mount; in a secure
cluster it needs an unrestricted client key. Run one for each *--directory*. The node plug-in runs as root on Linux 5.12 or later. It
starts a *dfs-mount*(8) for each volume in use, and bind-mounts that for each pod. These mounts prefer to read in the zone that
the environment variable *DFS_ZONE* names. They have the option *recover* unless the volume has *norecover*.

The parameters *replicas* (a number), *class* (*ssd*, *hdd* or *auto*), *cold* (*hdd*, *off* or a code like *4+2*) and *after* (like *30d*)
of a StorageClass give each new volume a storage policy, as
*dfs policy set* does, before it gets any data. One that is omitted comes from the policy of *--directory*. If the stores cannot meet
them, CreateVolume fails with RESOURCE_EXHAUSTED, and GetCapacity reports 0.

Neither service keeps state of its own, and either may be killed at any time. SIGTERM gives calls in progress 5 seconds to finish.

The Debian package does not contain this program. docs/kubernetes.md says how to build and deploy it, and lists the parameters of a
StorageClass.

# OPTIONS

*-h*, *--help*
	Print a summary and exit.

*--version*
	Print the version and exit.

*--config* _FILE_
	Read settings from this TOML file; by default none is read. See DFS-CSI in *dfs.toml*(5).

*--settings* check|show|sample
	Validate the settings, print them with their origins, or print a commented configuration file, and exit.

*--socket* _PATH_
	Unix socket to listen on. Only the same user can connect.

*--controller*
	Serve the Controller service.

*--node* _NAME_
	Serve the Node service, as the node of this name. May be combined with *--controller*.

*--registration-socket* _PATH_
	A second socket, in the kubelet's plugins_registry directory. It tells the kubelet to call the path of *--socket*.

*--nameserver* _ADDR_[,...]
	The name servers of the cluster: _HOST:PORT_ or _unix:/PATH_.

*--directory* _PATH_
	Directory of the cluster that holds the volumes (/volumes). It is created with mode 0700. The controller and the nodes must agree.

*--driver-name* _NAME_
	Name of the driver in Kubernetes (csi.dfs).

*--mount-command* _PROGRAM_[,_ARG_...]
	Run this instead of *dfs-mount*, with the same arguments. In a container it must start the mount outside of that, or the mount
	ends with the container.

*--timeout* _SECONDS_
	How long a call waits for the cluster before it fails with UNAVAILABLE (60). Volume statistics wait as long as the mount does.

*--log-level* _LEVEL_
	*debug*, *info*, *warning* or *error*. The log goes to stderr.

# EXIT STATUS

*0* stopped by a signal, *1* failed, *2* usage.

# SEE ALSO

*dfs*(1), *dfs-mount*(8), *mount.dfs*(8), *dfs.toml*(5)
