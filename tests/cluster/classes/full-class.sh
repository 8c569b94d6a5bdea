#!/bin/bash
# Full SSDs give up their own trash and leave that of the hard disks. Then "auto" spills, a directory that requires SSDs fails at once and
# gets no snapshot, and status, metrics and the gateway's page say which class is full.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
small_disk store1 300M
up --stores 2 --classes ssd,hdd --replicas 1 --mounts 1
make_home
gateway one
cd "$M1"
mkdir fast slow
"$DFS" keep . --min-age 0s > /dev/null
"$DFS" policy set fast --class ssd > /dev/null
"$DFS" policy set slow --class hdd > /dev/null
write() { dd if=/dev/zero of="$1" bs=1M count="$2" conv=fsync status=none; }
reports() { ask status --json | jq -e "$1" > /dev/null; }
in_trash() { "$DFS" trash ls "$1" --json | jq '.entries | length'; }
exports() { grep -q "^dfs_nameserver_$1\$" <<< "$(status_page -f "http://$(of_leader http)/metrics")" || fail "no metric $1"; }

write slow/old 40
write fast/old 60
rm slow/old fast/old
"$DFS" sync .
until_true 30 reports '.counts.orphans == 0' || fail "the files do not reach the trash"

say "the SSD fills up"
n=0
while began=$SECONDS && write "fast/$((++n))" 20 2> "$ROOT/error"; do [ $n -lt 30 ] || fail "the SSD never fills"; done
grep -q "No space" "$ROOT/error" || fail "$(cat "$ROOT/error")"
[ $((SECONDS - began)) -lt 25 ] || fail "the writer has waited for the hard disk's trash"
[ "$(in_trash fast) $(in_trash slow)" = "0 1" ] || fail "$("$DFS" trash ls -r .)"
until_true 20 reports '.classes[1].bytesReclaimable > 0 and .classes[0].bytesReclaimable == 0' || fail "$(ask status --json | jq .classes)"

say "the rest goes on"
for n in {1..20}; do head -c 100k /dev/zero | dd of="small$n" conv=fsync status=none; done
write slow/new 8
ends_with 1 "less than a tenth" "$DFS" snapshot create fast s
"$DFS" snapshot create . s > /dev/null
"$DFS" trash restore slow/old > /dev/null
cmp -n 40M slow/old /dev/zero

say "it is reported"
until_true 10 reports '[.classes[] | [.class, .stores, .separate, .full, .required]] == [["ssd", 1, true, true, true], ["hdd", 1, true, false, true]]' ||
  fail "$(ask status --json | jq .classes)"
reports '.policies.count == 2 and [.policies.directories[].path] == ["/fast", "/slow"]'
status_has '^  ssd .* on 1 store, full$'
status_has '^  /fast  *ssd  *default replicas$'
exports 'class_full{class="ssd"} 1'
exports 'class_full{class="hdd"} 0'
exports 'class_required{class="ssd"} 1'
exports 'policies 2'
exports 'policy_misplaced_bytes 0'
expect 200 /.dfs/ && body_has 'Free on SSDs</h2><strong>Full' && body_has 'Storage policies'
http /.dfs/status -f | jq -e '.classes[0].full and .policies.count == 2 and (.policies | has("directories") | not)' > /dev/null
