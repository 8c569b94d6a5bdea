#!/bin/bash
# With the nginx settings of docs/s3.md, signatures, odd keys, multipart uploads and all user metadata pass the proxy.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/s3.sh"
. "$here/lib/nginx.sh"
/usr/bin/python3 -c 'import boto3' 2> /dev/null || skip "python3-boto3 is not installed"
up --stores 1 --replicas 1 --mounts 1
make_s3_home
serve s3 gateway --proxy 127.0.0.1
settings=$(grep -o 'ignore_invalid_headers[^`]*' "$here/../../docs/s3.md")
start_nginx "/^server {/a $settings"
head -c 20M /dev/urandom > "$ROOT/large"

s3_python python3 - "$URL" "$CURL_CA_BUNDLE" "$ROOT/large" << 'END'
import os, sys, boto3
s3 = boto3.client("s3", "us-east-1", endpoint_url=sys.argv[1], verify=sys.argv[2],
                  aws_access_key_id=os.environ["ACCESS_KEY"], aws_secret_access_key=os.environ["SECRET_KEY"])
s3.create_bucket(Bucket="bucket")
metadata = {"a_b.c": "d", **{f"{n:03}": "value" for n in range(80)}, "long": "x" * 1300}
s3.put_object(Bucket="bucket", Key="a b/%41+?", Body=b"small", Metadata=metadata, ContentDisposition="y" * 3000)
reply = s3.get_object(Bucket="bucket", Key="a b/%41+?")
assert (reply["Body"].read(), reply["Metadata"]) == (b"small", metadata), reply
s3.upload_file(sys.argv[3], "bucket", "large")
END
printf small | cmp - "$D/bucket/a b/%41+?"
cmp "$ROOT/large" "$D/bucket/large"
