#!/bin/bash
# The steps of docs/backups.md bring a destroyed cluster's directory back with its settings: from a restic repository in a directory,
# and from one in an S3 bucket if rclone can serve that (1.65 or later; DFS_RCLONE names another one).
. "$(dirname "$0")/lib.sh"
. "$here/quota_lib.sh"
command -v restic > /dev/null || skip "restic is not installed"
PATH=$(dirname "$DFS"):$PATH
export DFS_BACKUP_CONFIG_DIR=$ROOT RESTIC_CACHE_DIR=$ROOT/cache
backup() { "$here/../../packaging/restic-backup" "$@"; }
configure() { # NAME LINE...
  { cat "$here/../../packaging/examples/backup.conf"; printf '%s\n' "DIRECTORY=$D" "${@:2}"; } > "$ROOT/backup-$1.conf"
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
pkill -TERM -f "dfs snapshot run $D --name slow"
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
pkill -KILL -f "^restic backup .*--limit-upload 1000 -- $D"
if wait $!; then fail "a killed backup has succeeded"; fi
is_locked || fail "the test shows nothing"
backup usb

say "nor does the exclusive lock of a killed prune"
backup usb check --read-data --limit-download 100 &> "$ROOT/said" & # takes the same lock, and holds it long enough
until_true 60 grep -q 'load indexes' "$ROOT/said" || fail "the check does not start: $(cat "$ROOT/said")"
pkill -KILL -f '^restic check --read-data --limit-download 100$'
if wait $!; then fail "a killed check has succeeded"; fi
is_locked || fail "the test shows nothing"
backup usb > /dev/null

say "a rule on a path that is too long keeps no file out of the backup"
half=$(printf /%0250d {1..9})
mkdir -p "$D/deep$half" "$D/deeper$half"
"$DFS" keep "$D/deeper$half" --days 1 > /dev/null
mv "$D/deeper" "$D/deep$half/"
echo saved > "$D/late"
backup usb &> "$ROOT/said" || grep -q 'name too long' "$ROOT/said" || fail "$(cut -c -200 "$ROOT/said")"
grep -q 'left out' "$ROOT/said" || fail "no word of the rule"
equal "$(backup usb dump latest --tag usb --path "$D" "$D/late")" saved
