dfs-s3(8)

# NAME

dfs-s3 - serve a DFS cluster over S3

# SYNOPSIS

*dfs serve s3* [_PATH_] [_OPTIONS_]

*dfs-s3* [_PATH_] [_OPTIONS_]

# DESCRIPTION

The gateway serves the files of a cluster to S3 clients. It needs no mount. It selects the cluster by *--root*, a _PATH_ inside a mount,
*--nameserver*, /etc/dfs/s3.toml or /etc/dfs/client.toml, in that order, and prints its URL.

A client signs its requests with a key pair from *dfs token create --s3*. It then has that user's permissions, and follows the account
as ACCOUNTS in *dfs-http*(8) describes. The buckets are the subdirectories of the key's directory, except those whose names begin with
a dot, have control characters or are not UTF-8. They are addressed by path, as /_BUCKET_/_KEY_. Without TLS, requests are accepted only
over loopback, a Unix socket or from a *--proxy*.

An upload is atomic, and is on disk on every replica when it is acknowledged. It replaces a file in one step and preserves its owner, mode
and ACL. This requires write permission on both the file and its directory.

Key pairs and unfinished uploads are stored in the cluster's directory /.dfs, which only root can enter. The secrets lie there in clear.
Any number of gateways can run behind a load balancer, without sticky sessions. SIGTERM gives requests in progress 20 seconds to finish.

*dfs-s3* is a symbolic link to *dfs-http*(8), which serves S3 when the name by which it is called begins with "dfs-s3".

# OPTIONS

*-h*, *--help*
	Print a summary and exit.

*--version*
	Print the version and exit.

*--config* _FILE_
	Read settings from this file instead of /etc/dfs/s3.toml; see *dfs.toml*(5).

*--settings* check|show|sample
	Validate the settings, print them with their origins, or print a commented configuration file, and exit. *dfs config* uses this
	option.

*--nameserver* _ADDR_
	Name server address: HOST:PORT or unix:/path.

*--root* _DIR_
	The directory of a cluster created by *dfs dev up*.

*--listen* _ADDR_
	Address to listen on: IP:PORT or unix:/path (127.0.0.1:7471). Port 0 picks a free port.

*--cert* _FILE_, *--key* _FILE_
	Enable TLS 1.2 or later with this certificate chain and key, both PEM. SIGHUP reloads them for new connections; if they are
	unusable, the log says why and the old ones stay in use. SIGHUP never stops the gateway.

*--proxy* _IP_
	A proxy that terminates TLS for this gateway. It must forward URLs and the Host header unchanged, and should use HTTP/1.1. Its
	X-Forwarded-For appears in the audit lines of failed logins. May be repeated.

*--umask* _OCTAL_
	Umask for new files and directories (022).

*--keep-uploads* _TIME_
	A multipart upload that begins on this gateway is removed this long after its last part (24h). So is an unfinished file that it leaves
	when it dies.

*--patience* _SECONDS_
	How long a request waits for the cluster before it fails with 503 (20).

*--connections* _N_
	Maximum number of concurrent connections (1500). Further ones wait, and idle connections are closed to make room for them. One
	user's requests may use three quarters of what other users leave free; further requests get 503 SlowDown.

*--access-log*
	Log the address, user, status, method and URL of each request. The query of a presigned URL is left out.

*--log-level* _LEVEL_, *--log-file* _FILE_
	The level is debug, info, warning or error. The file replaces stderr.

# SIGNATURES AND CHECKSUMS

Requests need Signature Version 4, in the Authorization header or as a presigned URL, for any region. The signature must cover Host and
the x-amz- headers. A body may be signed as a whole, unsigned, or in signed or unsigned chunks with a checksum trailer.

Content-MD5 and the checksums CRC32, CRC32C, CRC64NVME, SHA1 and SHA256 are verified before an upload counts. They are not stored with
the object.

# CALLS

ListBuckets, CreateBucket, HeadBucket, GetBucketLocation, DeleteBucket
	The location is always us-east-1. A new bucket's name has 3 to 63 small letters, digits, dots and hyphens. A bucket that has only
	directories, and no folder objects, counts as empty.

GetObject, HeadObject
	With one range, conditions and the response- parameters. The body is one version of the file: if a program writes to it meanwhile,
	other than with O_APPEND, the connection is closed early. An object has one part. Its ETag is no MD5, and ends in -1.

PutObject, CopyObject
	If-None-Match: \* refuses to replace, and If-Match replaces only that version. A copy shares the blocks of its source where it can.
	Content-Type, Content-Encoding, Content-Disposition, Content-Language, Cache-Control, Expires and x-amz-meta- headers are stored in the
	attribute user.s3.metadata. They count only while the file keeps its size and modification time.

DeleteObject, DeleteObjects
	With If-Match or an ETag, only that version is deleted. The file goes to the trash like any other.

ListObjects, ListObjectsV2
	They list files, symbolic links to files in the bucket, and folder objects. They omit .snap, unfinished files, what lies in directories
	that the user may not list, and, without encoding-type=url, names that are not UTF-8. Any gateway can continue a listing. In a directory
	of more than 10,000 entries, later pages may miss names that were created after the first.

CreateMultipartUpload, UploadPart, UploadPartCopy, ListParts, CompleteMultipartUpload, AbortMultipartUpload, ListMultipartUploads
	An upload belongs to its user, and any gateway can continue it. A part is accepted only if it fits in the quota together with all
	unfinished uploads there. The ETag of an uploaded part is its MD5; that of a copied part is not.

GetBucketVersioning, GetObjectTagging
	The answer is always empty.

GET /.dfs/healthz, /.dfs/readyz, /.dfs/metrics
	As in *dfs-http*(8). They need no signature.

Any other call, parameter or x-amz- header gets 501. Those that ask for the default are accepted, such as the ACLs private and
bucket-owner-full-control, the storage class STANDARD, and the version null. An ACL header does not override *--umask*.

# KEYS

A key is a path below its bucket. It cannot begin with /, nor have //, NUL, or . or .. between slashes. Reads follow symbolic links that
are relative and stay inside the bucket. An upload or a delete replaces or removes the link itself, and gets KeyConflict below a link.
Keys in .snap are read-only, and hidden from a key pair with *--no-history*. Names like
._NAME_.dfs-part mark unfinished files, and cannot be created.

An upload creates the directories that its key implies. A delete removes them once they are empty, unless their owner, permissions,
attributes or settings were changed. A key that ends in / is a folder object: a directory that is listed as an object, stays when it is
empty, and holds no data. The attribute user.s3.folder marks both kinds.

# ERRORS

Errors are S3's XML documents, whose message says what is wrong. These codes are not Amazon's, or have further causes here:

400 InvalidArgument, KeyTooLongError
	The key cannot be a path.

403 AccessDenied
	The file's permissions or a read-only key pair forbid it, or the request came over plain HTTP.

403 InvalidAccessKeyId
	The key pair is unknown, revoked or expired, or its account has ended.

409 KeyConflict
	A name would be both a file and a directory, as with the keys a and a/b.

409 OperationAborted
	A WebDAV client, or a program on a mount, has locked the file.

409 InvalidObjectState
	The source of a copy has lost data.

503 SlowDown, ServiceUnavailable
	The user has too many requests, the file keeps changing, or the cluster has not answered within *--patience*. Try again.

507 QuotaExceeded, InsufficientStorage
	A quota or the cluster is full. Replacing an object needs room for both versions.

# LIMITS

A new key is UTF-8 and has at most 1,024 bytes, with 255 between two slashes. Existing files are reached by keys of up to 4,095 bytes. User
metadata is limited to 2 KiB, and all stored headers to 8 KiB. An object's size is limited only by free space and quotas.

A multipart upload has up to 10,000 parts of at most 5 GiB; all but the last need 5 MiB. A page of a listing has up to 1,000 entries, and
DeleteObjects takes 1,000 keys. A directory can be listed if its names take at most 256 MiB.

A request header is limited to 32 KiB and 15 seconds, and an XML body to 2 MiB. A connection that is idle for 60 seconds is closed. The
client's clock may differ by 15 minutes. A presigned URL lasts at most 7 days, and no longer than its key pair.

# EXAMPLES

```
dfs serve s3 /mnt/dfs &
dfs token create alice /mnt/dfs/home/alice --s3 >> ~/.aws/config
aws --profile dfs --endpoint-url http://127.0.0.1:7471 s3 ls
```

# SEE ALSO

*dfs*(1), *dfs-http*(8), *dfs.toml*(5)
