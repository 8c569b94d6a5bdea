#!/bin/bash
# `dfs top` and the metrics name the machine, user and program that cause load: on a mount, on a restricted one and through a gateway,
# also under a new leader. Users and restricted machines are told nothing.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/http.sh"
up --closed --stores 1 --mounts 1 --replicas 1
admit_users
install -d -m 1777 "$M1/work"
make_home
mount_restricted /work
gateway one
head -c 1M /dev/urandom > "$D/f"
hostile=$'\e[2J"x\\'
cp /usr/bin/dash "$ROOT/$hostile"

until_stopped() { while [ -e "$ROOT/busy" ]; do "$@" || sleep 0.1; sleep 0.05; done &> /dev/null; }
touch "$ROOT/busy"
# shellcheck disable=SC2016
until_stopped user 1501 "$ROOT/$hostile" -c 'for _ in $(seq 200); do : > "$0"; done' "$M1/work/f" &
until_stopped user 1502 dd if=/dev/zero of="$ROOT/restricted/zeros" bs=1M count=2 conv=notrunc &
until_stopped http /f &

has_row() { ask top --json "${@:2}" | jq -e --arg hostile "$hostile" "any(.rows[]; $1)" > /dev/null; } # CONDITION OPTION...
shows() { until_true 60 has_row "$@" || fail "no row with $1: $(ask top "${@:2}")"; }
# shellcheck disable=SC2016
all_are_named() {
  shows '.uid == 1501 and .program == $hostile and .operationsPerSec > 10 and .bytesWrittenPerSec == 0'
  shows '.machine == "restricted" and .uid == 1502 and .program == "dd" and .bytesWrittenPerSec > 100000'
  shows '.uid == 1500 and .program == "dfs-http" and .bytesReadPerSec > 100000'
}

say "programs, users and machines"
all_are_named
shows '.uid == 1502 and (has("machine") | not)' --by user
shows '.machine == "restricted" and .callsPerSec > 0 and (has("uid") | not)' --by machine
escaped() { ask top | grep -qF '\x1b[2J'; }
until_true 60 escaped || fail "the table shows $(ask top | cat -v)"
[ "$(ask top --json -n 2 | wc -l)" = 2 ]
ends_with 2 'not in' ask top --by colour

say "metrics"
status_page -f "http://$(of_leader http)/metrics" > "$ROOT/metrics"
if { promtool check metrics < "$ROOT/metrics" 2>&1 || true; } | grep -i 'error\|client_'; then fail "the metrics are malformed"; fi
grep -q '^dfs_nameserver_client_written_bytes_total{machine="restricted",uid="1502"} [1-9]' "$ROOT/metrics"
grep -q '^dfs_nameserver_client_calls_total{machine="restricted"} [1-9]' "$ROOT/metrics"

say "only administrators"
ends_with 5 '' user_dfs 1501 top "$M1"
ends_with 5 '' "$DFS" top "$ROOT/restricted"

say "a new leader"
restart_leader
all_are_named

say "idle programs disappear"
rm "$ROOT/busy"
idle() { ask top --json | jq -e 'all(.rows[]; .uid == 0)' > /dev/null; }
until_true 60 idle || fail "$(ask top)"
