#!/bin/bash
# S3's operations on two gateways, compared with a mount (api.py). ONLY='Listings Objects.test_ranges' runs some.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/s3.sh"
/usr/bin/python3 -c 'import boto3' 2> /dev/null || skip "python3-boto3 is not installed"
test_api /usr/bin/python3
