#!/bin/bash
# The CSI driver serves the calls of the sidecars and the kubelet, on a secure cluster and with a client key: csi.py has the claims.
# Arguments select tests, as for Python's unittest.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
[ -x "$DFS_BUILD/tools/dfs-csi" ] || fail "dfs-csi is not built: configure with -DDFS_CSI=ON"
up --closed --stores 2 --classes ssd,hdd --mounts 1 --replicas 2
ask invite client 2> /dev/null | DFS_KEYS=$ROOT/client-keys "$DFS" join --key-only > /dev/null
protoc -I "$here/../.." --python_out "$ROOT" "$here"/../../tools/csi/*.proto

NAMESERVER=$(name_servers address | paste -sd ,)
export ROOT NAMESERVER DFS_BUILD
PYTHONPATH=$ROOT python3 -B "$here/csi/csi.py" --failfast "$@"
fsck_clean
