#!/bin/bash
# An upload that does not fit gets 507. What it has written is free again within seconds, as is a file that is deleted.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
mkdir "$ROOT/c"
mount -t tmpfs -o size=300m none "$ROOT/c"
up --stores 1 --replicas 1 --mounts 1
make_home
gateway one
megabytes() { head -c "$1M" /dev/zero | tr '\0' x; }
fits() { until_true 30 answers 201 /fits -T "$ROOT/most" || fail "the space has not come back"; }
megabytes 150 > "$ROOT/most"

expect 507 /huge -T - < <(megabytes 400)
fits
expect 204 /fits -X DELETE
fits
expect 204 /fits -X DELETE
same "$(ls -A "$D")" ""
