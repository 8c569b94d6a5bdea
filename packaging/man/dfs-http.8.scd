dfs-http(8)

# NAME

dfs-http - serve a DFS cluster over HTTP and WebDAV

# SYNOPSIS

*dfs serve http* [_PATH_] [_OPTIONS_]

*dfs-http* [_PATH_] [_OPTIONS_]

# DESCRIPTION

The gateway serves the files of a cluster to curl, browsers, file managers, davfs2 and rclone. It needs no mount. It selects the
cluster by *--root*, a _PATH_ inside a mount, *--nameserver*, /etc/dfs/http.toml or /etc/dfs/client.toml, in that order, and prints
its URL.

A client sends a token from *dfs token create* as a Bearer token, or as the Basic password with any user name. It then has that
user's permissions, within the token's directory. Without TLS, tokens are accepted only over loopback, a Unix socket or from
a *--proxy*.

An upload is atomic, and is on disk on every replica when it is acknowledged. It replaces a file in one step and preserves its
owner, mode, ACL and extended attributes. This requires write permission on both the file and its directory.

Tokens, logins, WebDAV locks and unfinished uploads are stored in the cluster's directory /.dfs, which only root can enter. Any number of
gateways can therefore run behind a load balancer, without sticky sessions. SIGTERM gives requests in progress 20 seconds to finish.

# OPTIONS

*-h*, *--help*
	Print a summary and exit.

*--version*
	Print the version and exit.

*--config* _FILE_
	Read settings from this file instead of /etc/dfs/http.toml; see *dfs.toml*(5).

*--settings* check|show|sample
	Validate the settings, print them with their origins, or print a commented configuration file, and exit. *dfs config* uses this
	option.

*--nameserver* _ADDR_
	Name server address: HOST:PORT or unix:/path.

*--root* _DIR_
	The directory of a cluster created by *dfs dev up*.

*--listen* _ADDR_
	Address to listen on: IP:PORT or unix:/path (127.0.0.1:7470). Port 0 picks a free port.

*--cert* _FILE_, *--key* _FILE_
	Enable TLS 1.2 or later with this certificate chain and key, both PEM. SIGHUP reloads them for new connections; if they are
	unusable, the log says why and the old ones stay in use. SIGHUP never stops the gateway.

*--proxy* _IP_
	A proxy that terminates TLS for this gateway. It must forward URLs and the Host header unchanged, and should use HTTP/1.1. Its
	X-Forwarded-For appears in the audit lines of failed logins. May be repeated.

*--anonymous* _USER_
	Serve requests without a token as this user, or as _UID_:_GID_; never as root. An empty Bearer token, which Office sends, counts as
	no token.

*--anonymous-path* _DIR_
	Limit anonymous requests to this directory of the cluster. The default is the directory that _PATH_ names, or else the whole
	cluster.

*--anonymous-read-only*
	Make anonymous access read-only.

*--anonymous-history*
	Let anonymous requests see old versions and deleted files, including those from before the directory was served.

*--umask* _OCTAL_
	Umask for new files and directories (022).

*--keep-uploads* _TIME_
	Remove a resumable upload that has been idle this long (24h), and an unfinished file that a dead gateway has left. Use the same value on all gateways.

*--patience* _SECONDS_
	How long a request waits for the cluster before it fails with 503 (20).

*--connections* _N_
	Maximum number of concurrent connections (1500). Further ones wait, and idle connections are closed to make room for them. One
	user's requests may use three quarters of what other users leave free; further requests get 429. Anonymous visitors count as one
	user, whose share is divided among their addresses in the same way.

*--access-log*
	Log the address, user, status, method and URL of each request.

*--log-level* _LEVEL_, *--log-file* _FILE_
	The level is debug, info, warning or error. The file replaces stderr.

# ACCOUNTS

On a gateway that has the site's accounts, a token that was created for a user name follows that account within a minute. It has the
account's current groups, and gets 401 once the account has expired, or the name is gone or has another uid. An upload, archive or listing in progress fails if
the account goes or loses a group. While the user database does not answer, such tokens get 503. A name given to *--anonymous* is
followed too. The cache of SSSD or nscd adds to that minute.

Expiry is taken from /etc/shadow, or from /run/dfs/account-expiry if the gateway may not read that. *dfs-account-expiry.timer* writes
this file every 20 seconds, with *dfs token export-expiry*. A locked password alone ends no token.

A gateway has the site's accounts once a token for an ordinary user (uid 1000 or above, except nobody and dfs) was created on its machine,
or names an account that the machine has with the same uid. That is remembered in the cluster, for the machine's id and host name. The
token of a system account that such a machine lacks keeps its ids, unless it was created there.

On any other gateway, as in a container, a token keeps the ids that it was created with. So does a token for _UID_:_GID_, everywhere.
Use *dfs token revoke --user* when somebody leaves.

Pages take users' names from the gateway's user database and from the tokens. Anonymous visitors see only uids.

# REQUESTS

GET or HEAD /file
	Supports ranges and conditional requests. The body is one consistent version of the file. If a program writes to the file meanwhile,
	other than with O_APPEND, the connection is closed before Content-Length is reached, or the response is 409. Renaming or removing
	the file, or replacing it by PUT, does not affect a download.

GET /dir/
	Returns all entries as JSON, unsorted. If text/html is accepted, returns a page of 1000 entries with links to the other pages,
	sorted by ?sort=name|bytes|modified and &order=asc|desc. Each page scans the whole directory. With ?filter=_TEXT_ the pages have only
	names that contain the text, in any case and with composed or decomposed accents.

GET /dir/?find=_TEXT_
	The names in and below the directory that contain the text, compared as by ?filter, as JSON or a page. With a \* for any text, the whole
	name must match. It skips what the user may not list, follows no symbolic link, and takes &at=. It stops after 500 matches, 200,000 entries or 20
	seconds, and then says so ("more" in JSON). A user may run up to four searches at once (429).

GET or POST /dir/?archive[=zip|tar]
	Streams the directory as an uncompressed archive; with &at= or below .snap, as it was then. The default is ZIP, or tar above 100,000
	entries. Up to 1000 fields name=_NAME_ (or hex= and the name in hexadecimal), in the query of a GET or the form body of a POST, select
	entries. Symbolic links are stored as links, hard links as copies. Unreadable entries and special files are named in a last member,
	DFS-ERRORS.txt. The connection is cut if a file changes while it is sent, if data is unavailable, or if the index of a ZIP exceeds 64 MiB
	(100 bytes and the path for each entry).

PUT or POST /file
	Stores the body; the directory must exist. If-None-Match: \* refuses to replace, If-Match replaces only that version, and X-OC-Mtime
	sets the modification time.

POST /dir/
	Stores each file of a multipart form. If one fails, the files before it are kept.

MKCOL, DELETE, MOVE, COPY, PROPFIND, PROPPATCH, LOCK, UNLOCK
	WebDAV classes 1 and 2. DELETE removes a directory recursively.
	MOVE and COPY first do the same to a directory at the Destination,
	unless Overwrite: F is sent; a COPY that fails later does not restore it. A Destination on another host gets 502. If some members
	cannot be removed or copied, the response is 207 and lists at most about 1000 of them; *curl -f* and *rclone purge* treat that as
	success. If you uploaded a file within the last hour with the default mode and MOVE it over another file in the same directory, this
	counts as saving: the target's owner, mode and ACL are preserved. Setting the property Win32LastModifiedTime sets the modification
	time.

GET /path?at=_TIME_, GET /file?versions, GET /dir/?deleted
	History. _TIME_ is like 2026-01-31T12:00Z, or an age like 2h, 2w or yesterday. The two lists have at most 5000 entries. As JSON,
	?deleted has the directory's own entries; its page also has those below. Tokens created
	with *--no-history*, and visitors without *--anonymous-history*, get 403 for these requests and for ?restore, and 404
	for .snap/_TIME_. A version that was moved has its new path (movedTo in JSON), if that is inside the token's directory and
	the user may list it.

POST /path?restore&at=_TIME_
	Restores that version; without a time, restores what was deleted.

GET /dir/?snapshots, GET /dir/.snap/_NAME_/path, GET /path?at=_NAME_
	List the snapshots that contain the directory, as JSON or a page, and read one. Of two with the same name, ?at= takes that of the nearer
	directory; ?at-hex= takes the name in hexadecimal.
	POST with ?restore to either form copies the path back, and removes nothing. All snapshot requests need access to history.
	If a restore cannot bring back a quota, a schedule or an owner, the header DFS-Warning says so, percent-encoded.
	The list includes the user's snapshots of deleted directories below; ?at= and ?remove-snapshot take their former paths.

POST /dir/?create-snapshot=_NAME_, POST /dir/?remove-snapshot=_NAME_
	Create (201) or remove (204) a snapshot of this directory, with the permissions that *dfs snapshot* requires.
	Where a deleted directory left one of the same name, add &id= with the list's snapshotId. Until then that one's url is null.
	Removing one that the list shows as held or pinned (in use) is 409.

GET /dir/?quotas
	The 1000 fullest quotas at and below the directory, as JSON or a page.

GET /.dfs/traffic
	The samples behind the graphs of the status page, as JSON: throughput and mean latency at the stores, every 5 seconds for an hour.

GET /.dfs/, GET /.dfs/status
	Health, stores and space, as a page and as JSON, without paths and addresses. Clients are listed only to users who see the whole
	cluster. In a secure cluster anonymous visitors cannot see it.

GET /healthz, /readyz, /metrics
	Liveness; readiness (the name server has answered within 3 seconds); Prometheus metrics. They need no token. With a token these are
	ordinary file names; /.dfs/healthz and so on always work. In a secure cluster the metrics need the token from
	*dfs security token*.

# LOGINS AND TOKENS

Fields are sent as a URL-encoded form. Unknown ones get 400.

POST /.dfs/login, POST /.dfs/logout
	Exchange the field token for a cookie that all gateways accept for 30 days, and end that login. A token has at most 32 logins; a further
	one ends the oldest. A change with the cookie needs an Origin or Sec-Fetch-Site header for this origin. Browsers get the login form
	instead of a Basic challenge. /?basic sends the challenge, for a cluster that is too full to store a login.
	A page that was loaded with another token than that of the present login can change nothing, nor log out (409).

POST /.dfs/tokens
	Create a token (201). The optional fields are label (64 bytes), path (within the caller's directory), for (like 90d), and write, history
	and admin (yes or no). What is omitted is inherited, except admin. More than the caller's token has is 403. A token from
	*dfs token create* may have four levels of descendants with 100 on each, and any other token 10 on each level below it (409).
	Expired ones make room.

GET /.dfs/tokens, DELETE /.dfs/tokens/_ID_
	List the caller's token and its descendants, and revoke one with its own descendants. A read-only token cannot revoke itself.

# ADMINISTRATION

These need a token from *dfs token create --admin*. They, and ?quotas, then reach every directory, by a path without symbolic links.

GET /.dfs/load[?by=program|user|machine], GET /.dfs/limits
	The load and the limits, as JSON or a page.

GET /.dfs/locks
	Up to 1000 file locks, as a page or as the JSON of *dfs locks*.

POST /.dfs/limits
	Replace the limit of the field user or machine with the rates ops, read and write. It expires after the field for, if given. A lone
	ops=none removes it. The field machine-hex takes a machine's name in hexadecimal.

GET /dir/?settings
	The directory's usage, quota and snapshot schedules, as JSON or a page.

POST /dir/?set-quota
	Set bytes (like 10G), inodes or both; with each=yes, for each subdirectory. An omitted limit is kept, and none removes one.
	A small number without a unit is taken as bytes, with a DFS-Warning.
	Gateways serialize these requests, but a *dfs quota set* of the other limit at the same moment can undo one, or be undone.

POST /dir/?set-schedule
	Set a schedule from the fields every (like 1h) and keep; keep=none ends it.

# RESUMABLE UPLOADS

The protocol is tus 1.0.0 with the creation, expiration and termination extensions. POST to the file's URL, or to its directory with
a filename in Upload-Metadata. Any gateway can continue the upload. If the connection breaks, all data received is kept; if the
gateway is killed, the last 2 seconds and up to 1 MiB more are lost.

```
tus() { curl -sS -u :$token -H 'Tus-Resumable: 1.0.0' "$@"; }
to=$url$(tus -X POST -H "Upload-Length: $(stat -c %s big)" \\
    -w '%header{location}' $url/big)
# Repeat these two after each interruption:
at=$(tus -I -o /dev/null -w '%header{upload-offset}' $to)
tail -c +$((at + 1)) big | tus -X PATCH -T - -H "Upload-Offset: $at" \\
    -H 'Content-Type: application/offset+octet-stream' $to
```

# QUOTAS

A request that would exceed a quota gets 507, before the body is read if it announces a file of more than 64 KiB. Replacing a file needs
room for both versions. A COPY or restore of a tree that runs out of room keeps the files that it has completed.

A resumable upload begins only if it fits together with the other unfinished ones in that quota. If other writers take the room meanwhile,
its last PATCH gets 507 and can be resumed later.

A MOVE into or out of a quota gets 409 if it contains hard links, or if the Destination would have to be deleted first. The properties
quota-available-bytes and quota-used-bytes give the figures of *df*(1) for each directory.

# STORAGE POLICIES

A file is stored as the policy of its directory says. Where that differs from the policy of the cluster's top directory, the last PATCH
of a resumable upload copies the whole file, so allow it the time.

A MOVE between different policies copies, and then removes the source, as *dfs mv* does. If the copy fails, neither name changes. Files
that change meanwhile stay at the source, with 207 or 409.

# LIMITS

A request header is limited to 32 KiB and 15 seconds. An XML body, and the properties of one file, are limited to 64 KiB. A
connection that is idle for 60 seconds is closed. File size is limited only by free space and quotas. PROPFIND of a directory needs Depth 0 or
1.

A WebDAV lock lasts at most an hour unless it is refreshed. It applies to the clients of all gateways that use that path, but not to
programs on a mount. A file that such a program has locked cannot be replaced, moved or removed by its name (423).

An ETag changes with the contents. If a program has set the modification time (*cp -p*, X-OC-Mtime), it also changes with the file's
name, mode or properties, and If-Range needs the ETag instead of a date. A download between two writes of a program gets the file as
it is at that moment, which may be incomplete.

The path of a token's directory, or of *--anonymous-path*, must not contain a symbolic link (403). If that directory is renamed or removed,
requests get 404 until there is one at its path again.

?restore and ?remove-snapshot follow no symbolic link that another user could have placed.

Symbolic links are followed if they are relative and stay inside the token's directory. PROPFIND lists links to files as files, and
omits links to directories and special files. Reading does not update access times.

The name .dfs is reserved in the top directory; without a token, so are healthz, readyz and metrics. Names like ._NAME_.dfs-part
mark unfinished files: they are not listed and cannot be created.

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

*dfs*(1), *dfs-s3*(8), *dfs.toml*(5)
