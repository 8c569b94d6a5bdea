#!/bin/bash
# The steps of docs/backups.md bring a destroyed cluster's directory back with its settings: from a restic repository in a directory,
# and from one in an S3 bucket if rclone can serve that (1.65 or later; DFS_RCLONE names another one).
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
command -v restic > /dev/null || skip "restic is not installed"
PATH=$(dirname "$DFS"):$PATH
export DFS_BACKUP_CONFIG_DIR=$ROOT RESTIC_CACHE_DIR=$ROOT/cache
backup() { "$here/../../packaging/restic-backup" "$@"; }
configure() { # NAME LINE...
  { cat "$here/../../packaging/examples/backup.conf"; printf '%s\n' "DIRECTORY=$D" "RESTIC_PASSWORD='a long phrase'" "${@:2}"; } > "$ROOT/backup-$1.conf"
}
D=$M1/home
names=(usb)
configure usb "RESTIC_REPOSITORY=$ROOT/usb"
rclone=${DFS_RCLONE:-rclone}
if "$rclone" serve --help 2> /dev/null | grep -q '^ *s3 '; then
  mkdir -p "$ROOT/s3/bucket"
  "$rclone" serve s3 "$ROOT/s3" --config /dev/null --addr 127.0.0.1:0 --auth-key test-key,test-secret &> "$ROOT/s3.log" &
  until_true 20 grep -q 'http://127' "$ROOT/s3.log" || fail "no S3 server: $(cat "$ROOT/s3.log")"
  configure s3 "RESTIC_REPOSITORY=s3:$(grep -om1 'http://127[0-9.:]*' "$ROOT/s3.log")/bucket" AWS_ACCESS_KEY_ID=test-key \
    AWS_SECRET_ACCESS_KEY=test-secret NO_PROXY=127.0.0.1
  names+=(s3)
else
  skip_part "this rclone has no S3 server"
fi

up --stores 2 --mounts 1
mkdir -p "$D/it's here"
fill "$D/large" 8
echo small > "$D/it's here/small"
ln "$D/large" "$D/it's here/link"
ln -s large "$D/symbolic"
setfattr -n user.colour -v blue "$D/large"
setfacl -m u:1234:r "$D/large"
chown -R 1000:1001 "$D/it's here"
quota "$D/it's here" 1G --inodes 500
snapshot schedule "$D" --every 1d --keep 5
"$DFS" keep "$D/it's here" --days 3 > /dev/null
files=$(manifest "$D") settings=$("$DFS" settings "$D")
equal "$(grep -c '^dfs ' <<< "$settings")" 4 # with the rule that the top inherits

say "the configuration as it may be saved"
configure example "RESTIC_REPOSITORY=$ROOT/example" "RESTIC_PASSWORD='CHANGE THIS'"
ends_with 2 'password of the example' backup example init
RESTIC_PASSWORD='CHANGE THIS' restic init --quiet --repo "$ROOT/example"
ends_with 0 'warning: the password' backup example
ends_with 0 '' backup example check
sed -i $'s/$/\r/; 1s/^/\xef\xbb\xbf/' "$ROOT/backup-example.conf"
backup example > /dev/null
configure stray "RESTIC_REPOSITORY=$ROOT/stray" $'RESTIC_PASSWORD=pasted\r'
RESTIC_PASSWORD=$'pasted\r' restic init --quiet --repo "$ROOT/stray"
ends_with 0 CRLF backup stray snapshots
ends_with 4 'no complete backup' backup stray restore-all "$M1/nothing"
configure dry "RESTIC_REPOSITORY=$ROOT/example" "RESTIC_PASSWORD='CHANGE THIS'" 'BACKUP_OPTIONS=(--dry-run)'
ends_with 1 'lacks the snapshots' backup dry
status_has '(dry): no backup yet' || fail "a run that has saved no file counts"

say "a restore from a damaged repository fails"
find "$ROOT/example/data" -type f -size +1M -delete
ends_with 1 'not restored' backup example restore-all "$M1/damaged"

configure damaged "RESTIC_REPOSITORY=$ROOT/example" "RESTIC_PASSWORD='CHANGE THIS'" "DIRECTORY=$M1/damaged"
ends_with 1 'a restore into .* has failed' backup damaged

say "a restore takes the backup of its own directory, or asks"
other() { configure other "RESTIC_REPOSITORY=$ROOT/other" "DIRECTORY=$(printf %q "$1")"; } # DIRECTORY
other "$M1"
backup other init > /dev/null
for name in first second $'b\xfcro'; do
  mkdir "$M1/$name"
  touch "$M1/$name/file-of-$name"
  other "$M1/$name"
  backup other > /dev/null
done
ends_with 2 'choose one with --from' backup other restore-all "$M1/any"
ends_with 1 'not restored' backup other restore-all --from "$(backup other snapshots --json | jq -r '.[-1].id')" "$M1/misplaced"
other "$M1/first"
backup other restore-all "$M1/again" > /dev/null
equal "$(ls -A "$M1/again")" file-of-first

say "the tokens are in no backup"
ask token create 1234:1234 &> /dev/null
other "$M1"
rm -r "$M1"/{damaged,misplaced}
backup other > /dev/null
equal "$(backup other ls latest --path "$M1" | grep -ac -e /.dfs -e /file-of-second)" 1

say "a missing repository is a failure"
if backup usb; then fail "it succeeds without a repository"; fi
status_has 'off-site /home (usb): no backup yet' || fail "status does not show that"
for name in "${names[@]}"; do
  backup "$name" init > /dev/null
  backup "$name"
  status_has "off-site /home ($name): backed up" || fail "status does not show the backup"
done

for name in "${names[@]}"; do
  say "the cluster is destroyed, and comes back from $name"
  dev down > /dev/null
  rm -rf "$ROOT"/{c,keys,state,cache,phrase}
  up --stores 2 --mounts 1
  ends_with 0 "restored the files and settings of .* to $D" backup "$name" restore-all
  diff <(echo "$files") <(manifest "$D")
  equal "$("$DFS" settings "$D")" "$settings"
  ends_with 8 'not empty' backup "$name" restore-all
  ends_with 2 'not in a mount' backup "$name" restore-all "$ROOT/local"

  say "and with restic's own commands"
  mv "$D" "$D.first"
  backup "$name" restore latest --tag "$name" --path "$D" --target /
  backup "$name" dump latest --tag "$name" --path /dfs-settings.sh /dfs-settings.sh | sh -s "$D"
  diff <(echo "$files") <(manifest "$D")
  equal "$("$DFS" settings "$D")" "$settings"
done

configure slow "RESTIC_REPOSITORY=$ROOT/usb" 'BACKUP_OPTIONS=(--limit-upload 1000)'
is_locked() { [ -n "$(ls "$ROOT/usb/locks")" ]; }
is_uploading() { [ -n "$(find "$ROOT/usb/data" -type f -newer "$D/new" -name '*-tmp-*' -size +64k)" ]; }
start_slow_backup() {
  head -c 30M /dev/urandom > "$D/new"
  backup slow &> "$ROOT/said" &
  until_true 120 is_uploading || fail "the backup does not start: $(cat "$ROOT/said")"
}
say "a backup that is told to stop leaves no lock"
start_slow_backup
kill_matching TERM "dfs snapshot run $D --name slow"
if wait $!; then fail "an interrupted backup has succeeded"; fi
if is_locked; then fail "the repository stays locked"; fi

say "one that is told while restic starts saves nothing"
mkdir "$ROOT/late"
cat > "$ROOT/late/restic" << END
#!/bin/bash
case "\$*" in *--limit-upload*"-- $D") kill -TERM \$PPID; sleep 0.5 ;; esac
exec $(command -v restic) "\$@"
END
chmod +x "$ROOT/late/restic"
saved() { backup usb snapshots --path "$D" --json | jq -r '.[].id'; }
before=$(saved)
if PATH=$ROOT/late:$PATH backup slow &> "$ROOT/said"; then fail "an interrupted backup has succeeded"; fi
equal "$(saved)" "$before"

say "the lock of a killed backup does not fail the next one"
start_slow_backup
kill_matching KILL "^restic backup .*--limit-upload 1000 -- $D"
if wait $!; then fail "a killed backup has succeeded"; fi
is_locked || fail "the test shows nothing"
backup usb

say "nor does the exclusive lock of a killed prune"
backup usb check --read-data --limit-download 100 &> "$ROOT/said" & # takes the same lock, and holds it long enough
until_true 60 grep -q 'load indexes' "$ROOT/said" || fail "the check does not start: $(cat "$ROOT/said")"
kill_matching KILL '^restic check --read-data --limit-download 100$'
if wait $!; then fail "a killed check has succeeded"; fi
is_locked || fail "the test shows nothing"
backup usb > /dev/null

say "a backup waits until another user of the repository has finished"
mkfifo "$ROOT/input"
backup usb backup --quiet --stdin < "$ROOT/input" &
exec 3> "$ROOT/input"
until_true 60 is_locked || fail "the other backup does not start"
backup usb &> "$ROOT/said" 3>&- &
until_true 120 grep -q 'repository is in use' "$ROOT/said" || fail "it does not wait: $(cat "$ROOT/said")"
echo other >&3
exec 3>&-
wait $! || fail "$(cat "$ROOT/said")"

say "a path that is too long keeps no other file out of the backup, which does not count"
half=$(printf /%0250d {1..9})
mkdir -p "$D/deep$half" "$D/deeper$half"
"$DFS" keep "$D/deeper$half" --days 1 > /dev/null
mv "$D/deeper" "$D/deep$half/"
echo saved > "$D/late"
ends_with 3 'name too long' backup usb
grep -q 'left out' "$ROOT/said" || fail "no word of the rule"
equal "$(backup usb dump latest --tag incomplete/usb --path "$D" "$D/late")" saved
ends_with 0 'skipping the incomplete backup' backup usb restore-all "$M1/complete"
[ ! -e "$M1/complete/late" ] || fail "the incomplete backup was restored"
ends_with 3 'files may be missing' backup usb restore-all --from "$(sed -n 's/.*--from \([0-9a-f]*\).*/\1/p' "$ROOT/said")" "$M1/partial"
equal "$(cat "$M1/partial/late")" saved

say "it counts again once that path is excluded"
configure usb "RESTIC_REPOSITORY=$ROOT/usb" "BACKUP_OPTIONS=(--exclude $D/deep --exclude incomplete/torrents)"
backup usb &> "$ROOT/said" || fail "$(cut -c -200 "$ROOT/said")"
equal "$(backup usb dump latest --tag usb --path "$D" "$D/late")" saved
equal "$(backup usb snapshots --tag incomplete/usb --json | jq length)" 0
