#!/bin/bash
# What a mirror keeps through switches, refusals and repairs: its settings, its directories, and the rights of those who read its older
# copies. Its source shows that it is mirrored. Both sides are in one cluster.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/mirror.sh"
up --stores 1 --mounts 1
admit_users
without_ssh
A=$M1/home B=$M1/copy
mirror() { "$DFS" mirror "$@"; }
settings() { fields '.source, .everySec, .keep, .bytesPerSec' mirror status "$1"; }
mkdir -p "$A"/{site,team} "$M1"/{other,unfinished}
mkdir -m 700 "$A/private"
echo text | tee "$A"/{site/index,site/old,notes,linked,secret,team/plan} "$M1/other/file" > /dev/null
ln "$A/linked" "$A/second"
chown 0:1500 "$A/team/plan"
chmod 640 "$A/team/plan"
fill "$A/large" 6
mirror add "$(url "$A")" "$B" --every 1h --keep 720 --bwlimit 500M --no-timer -q
chosen=$(settings "$B") first=$(fields .snapshot mirror status "$B")

say "the source shows its mirror"
ends_with 0 '^mirrored /home: mirror' ask status
equal "$(ask status --json | jq -r '.mirrored[].path')" /home
ends_with 0 '^/home .* ago' ask mirror status
ends_with 4 'is mirrored' mirror status "$A"

say "an update changes nobody's access to an older copy before it ends"
mv "$A/secret" "$A/private"
mirror sync "$B" -q
readable() { (cd "$B/.snap/$first" && user 1500 grep -ls text site/{index,old} notes linked second secret team/plan | paste -sd ' ') || true; }
public='site/index site/old notes linked second team/plan'
equal "$(readable)" "$public"
mkdir "$A/new"
mv "$A/site" "$A/www"
mv "$A/notes" "$A/new"
mv "$A/private/secret" "$A/renamed" && mv "$A/renamed" "$A/private/renamed"
rm "$A/second" "$A/www/old"
cp -p "$A/team/plan" "$A/team/saved" && mv "$A/team/saved" "$A/team/plan"
for place in private new team; do # wherever the stream ends, a checkpoint keeps the update from being undone
  truncate -s 4M "$A/$place"/thin{1..17}
  fill "$A/$place/data" 1
done
for bytes in 500000 1500000 2500000; do
  DFS_SSH="python3 $here/lib/stream_fault.py $bytes end $DFS_SSH" ends_with 6 ended mirror sync "$B" --restart
  equal "$(readable)" "$public"
done
equal "$(fields .state mirror status "$B")" interrupted
rm "$A"/*/thin*
mirror sync "$B" --restart -q
equal "$(readable)" "$public"

say "a refused source changes nothing"
copies=$(ls "$B/.snap")
ends_with 8 'no snapshot in common' mirror add "$(url "$M1/other")" "$B" --keep 1 --no-timer
equal "$(settings "$B") $(fields .state mirror status "$B")" "$chosen idle"
equal "$(ls "$B/.snap")" "$copies"
ends_with 1 'no complete copy' mirror add "$(url "$M1/unfinished")" "$M1/unfinished" --no-timer
touch "$M1/unfinished/writable"

say "a switch and the way back, while the first side misses the updates"
mirror demote "$A" "$(url "$B")" --no-timer -q
mirror promote "$B" --planned -q
echo meanwhile > "$B/meanwhile"
ends_with 8 'still writable' mirror promote "$A" --planned
ends_with 0 'every 1h, keeping 720' mirror demote "$B" "$(url "$A")" --no-timer
ends_with 0 'has all that the source had' mirror promote "$A" --planned
equal "$(cat "$A/meanwhile")" meanwhile
mirror sync "$B" -q

say "the settings outlast updates in the other direction"
for pair in "$A $B" "$B $A"; do
  read -r from to <<< "$pair"
  mirror demote "$from" "$(url "$to")" --no-timer -q
  mirror promote "$to" --planned -q
  mirror sync "$from" -q
done
equal "$(settings "$B")" "$chosen"

say "without a common snapshot only the differences are sent, and directories stay"
quota "$B/team" 1G
for name in $(snapshots_of "$A" 'mirror-*'); do snapshot release "$A" "$name" && snapshot rm "$A" "$name" --yes; done
overwrite "$A/large"
rm -r "$A/www"
ends_with 8 'no snapshot in common' mirror sync "$B"
team=$(stat -c %i "$B/team")
[ "$(fields .receivedBytes mirror sync "$B" --yes)" -lt 65536 ] || fail "it sends too much"
same_trees "$A" "$B"
equal "$(stat -c %i "$B/team")" "$team"

say "a promoted directory that follows again without a common snapshot holds nothing for the way back"
mirror promote "$B" --offline
for name in $(snapshots_of "$A" 'mirror-*'); do snapshot release "$A" "$name" && snapshot rm "$A" "$name" --yes; done
mirror demote "$B" "$(url "$A")" --no-timer --yes
same_trees "$A" "$B"
equal "$(snapshots_of "$B" 'mirror-to-*')" ""
fsck_clean
