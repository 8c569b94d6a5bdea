#!/bin/bash
# The tests of api.py over TLS with a current boto3, which sends checksum trailers. Debian's is too old for that, so it comes from
# conda-forge, unless BOTO3_PYTHON names a Python that has boto3 1.36 or later and awscrt.
. "$(dirname "$0")/../lib.sh"
prefix=/var/tmp/dfs-boto3
python=${BOTO3_PYTHON:-$prefix/bin/python3}
if [ -z "${BOTO3_PYTHON:-}" ] && [ ! -x "$python" ]; then
  command -v micromamba > /dev/null || skip "a current boto3 needs micromamba or BOTO3_PYTHON"
  micromamba create --yes --quiet --prefix $prefix --override-channels -c conda-forge 'boto3>=1.36' awscrt ||
    skip "micromamba cannot install boto3"
fi
. "$here/lib/s3.sh"
"$python" -c 'import awscrt, boto3; assert tuple(map(int, boto3.__version__.split(".")[:2])) >= (1, 36)' || fail "this boto3 is too old"
make_certificate
test_api "$python" "${TLS[@]}"
