dfs-http(8)

# NAME

dfs-http - serve a DFS cluster over HTTP and WebDAV

# SYNOPSIS

*dfs serve http* [_PATH_] [_OPTIONS_]

*dfs-http* [_PATH_] [_OPTIONS_]

# DESCRIPTION

The gateway gives curl, browsers, file managers, davfs2 and rclone the files of a cluster. It needs no mount. It finds the cluster by
*--root*, a _PATH_ inside a mount, *--nameserver*, /etc/dfs/http.toml or /etc/dfs/client.toml, in that order, and prints its URL.

A client sends a token of *dfs token create* as a Bearer token, or as the Basic password with any user name. It may then do what that
user could do on a mount, within the token's directory. Without TLS, tokens are taken only over loopback, a Unix socket or from a
*--proxy*.

An upload appears whole or not at all, and is on the disk of every copy when it is answered. It replaces a file in one step and keeps
its owner, mode, access list and extended attributes. That needs the right to write both the file and its directory.

Tokens, WebDAV locks and unfinished uploads lie in the directory /.dfs of the cluster, which only root can enter. So any number of
gateways can stand behind a balancer, without sticky sessions. SIGTERM gives the requests under way 20 seconds to finish.

# OPTIONS

*-h*, *--help*
	Print a summary and end.

*--version*
	Print the version and end.

*--config* _FILE_
	Instead of /etc/dfs/http.toml; see *dfs.toml*(5).

*--settings* check|show|sample
	Check the settings, print them with their origins, or print a commented file, and end. *dfs config* asks this way.

*--nameserver* _ADDR_
	HOST:PORT or unix:/path.

*--root* _DIR_
	A cluster of *dfs dev up*.

*--listen* _ADDR_
	IP:PORT or unix:/path (127.0.0.1:7470). Port 0 picks a free one.

*--cert* _FILE_, *--key* _FILE_
	Speak TLS 1.2 or later with this certificate chain and key, both PEM. SIGHUP reads them again for new connections;
	if they cannot be used, the log says why and the old ones stay. SIGHUP never ends the gateway.

*--proxy* _IP_
	A machine that ends TLS for this gateway. It must pass URLs and the Host header on unchanged. May be repeated.

*--anonymous* _USER_
	Serve requests without a token as this user, or as _UID_:_GID_. Never root. An empty Bearer, as Office sends it, is no token.

*--anonymous-path* _DIR_
	Such requests see only this directory of the cluster. The default is the one that _PATH_ names, or else all.

*--anonymous-read-only*
	They may change nothing.

*--anonymous-history*
	They may see old versions and deleted files, also from before the directory was served.

*--umask* _OCTAL_
	Of new files and directories (022).

*--keep-uploads* _TIME_
	A resumable upload that nobody has continued for so long is removed (24h). Give all gateways the same.

*--patience* _SECONDS_
	How long a request waits for a server of the cluster before it gets 503 (20).

*--connections* _N_
	How many are served at once (1500). Others wait, and idle connections are closed to make room for them. One user's requests may take
	three quarters of what other users leave; further ones get 429. Anonymous visitors count as one user, whose share is divided among
	their addresses in the same way.

*--access-log*
	Log the address, user, status, method and URL of each request.

*--log-level* _LEVEL_, *--log-file* _FILE_
	debug, info, warning or error; a file instead of stderr.

# REQUESTS

GET or HEAD /file
	With ranges and conditions. The body is one version of the file. If a program writes to the file meanwhile, other than with O_APPEND, the
	connection is cut short of Content-Length, or the answer is 409. Renaming, removing or replacing it by PUT disturbs no download.

GET /dir/
	All entries as JSON, in no order. If text/html is accepted, a page of 1000 with links to the others, sorted by
	?sort=name|bytes|modified and &order=asc|desc. Each page takes a pass over the whole directory.

PUT or POST /file
	Stores the body; the directory must be there. If-None-Match: \* refuses to replace, If-Match replaces only that version, and
	X-OC-Mtime sets the time.

POST /dir/
	Stores each file of a multipart form. If one fails, those before it stay.

MKCOL, DELETE, MOVE, COPY, PROPFIND, PROPPATCH, LOCK, UNLOCK
	WebDAV classes 1 and 2. DELETE removes a directory with all that is in it. So do MOVE and COPY with a directory at the Destination,
	before they begin, unless Overwrite: F is sent; a COPY that fails later does not put it back. A Destination on another host gets 502.
	If some members cannot be removed or copied, the answer is 207 and lists about 1000 of them at most; *curl -f* and *rclone purge* take that for success.
	A MOVE of a file that you uploaded within the hour, with the default mode, over one beside it counts as saving: owner, mode and ACL stay.
	Setting the property Win32LastModifiedTime sets the modification time.

GET /path?at=_TIME_, GET /file?versions, GET /dir/?deleted
	The past. _TIME_ is like 2026-01-31T12:00Z, or an age like 2h. The two lists have 5000 entries at most.
	Tokens made with *--no-history*, and visitors without *--anonymous-history*, get 403 for these and for ?restore, and 404 for
	.snap/_TIME_.

POST /path?restore&at=_TIME_
	Brings that version back; without a time, what was deleted.

GET /.dfs/, GET /.dfs/status
	Health, stores and space as a page and as JSON, without paths and addresses. Clients are listed only for who sees the whole cluster.

GET /healthz, /readyz, /metrics
	The process answers; the name server has answered within 3 seconds; numbers for Prometheus. They need no token. With one these
	are ordinary file names, and /.dfs/healthz and so on always work.

# RESUMABLE UPLOADS

The protocol is tus 1.0.0 with creation, expiration and termination. POST to the file's URL, or to its directory with a filename in
Upload-Metadata. Any gateway continues the upload. Of a broken connection all that arrived is kept; a killed gateway loses the last
2 seconds and up to 1 MiB more.

```
tus() { curl -sS -u :$token -H 'Tus-Resumable: 1.0.0' "$@"; }
to=$url$(tus -X POST -H "Upload-Length: $(stat -c %s big)" \\
    -w '%header{location}' $url/big)
# Repeat these two after each break:
at=$(tus -I -o /dev/null -w '%header{upload-offset}' $to)
tail -c +$((at + 1)) big | tus -X PATCH -T - -H "Upload-Offset: $at" \\
    -H 'Content-Type: application/offset+octet-stream' $to
```

# LIMITS

A header may have 32 KiB and take 15 seconds; a body of XML, and the properties of one file, 64 KiB. A connection that is silent for 60
seconds is closed. Files are limited by space alone. PROPFIND of a directory needs Depth 0 or 1.

A WebDAV lock lasts an hour at most unless it is refreshed. It binds the clients of all gateways that use that path, but no program
on a mount. A file that such a program has locked cannot be replaced, moved or removed by its name (423).

An ETag changes with the contents. Where a program has set the modification time (*cp -p*, X-OC-Mtime), it also changes with the file's
name, mode or properties, and If-Range needs the ETag instead of a date. A download that falls between two writes of a program gets
the file as it is at that moment, which may be unfinished.

The path of a token's directory, or of *--anonymous-path*, must hold no symbolic link (403).

Symbolic links are followed while they are relative and stay inside the token's directory. PROPFIND lists links to files as files, and
leaves out links to directories and special files. Reading does not move access times.

The name .dfs cannot be used in the top directory; without a token, neither can healthz, readyz and metrics. Names like
._NAME_.dfs-part mark unfinished files: they are not listed and cannot be made.

# EXAMPLES

```
dfs serve http /mnt/dfs &
token=$(dfs token create alice /mnt/dfs/home/alice)
url=http://127.0.0.1:7470
curl -u :$token -T report.pdf $url/
curl -u :$token -F file=@a.jpg -F file=@b.jpg $url/
curl -u :$token -O "$url/report.pdf?at=2h"
rclone copy photos :webdav:photos --webdav-url $url \\
    --webdav-vendor owncloud --webdav-bearer-token $token
```

# SEE ALSO

*dfs*(1), *dfs.toml*(5)
