#!/bin/bash
# A copy that lacks files passes for no complete one, shows nobody more than the source did, and its marks do not spread.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/mirror.sh"
. "$here/lib/http.sh"
command -v restic > /dev/null || skip "restic is not installed"
extra_cleanup() { disown -a; stop_standby; }
up --stores 2 --replicas 1 --mounts 1
standby_dev up --closed --stores 1
without_ssh
printf '#!/bin/bash\n[[ ${*: -1} != */c/mount1* ]] || export DFS_KEYS=%q\nexec %q "$@"\n' "$DFS_KEYS" "$DFS_SSH" > "$ROOT/either-site"
chmod +x "$ROOT/either-site"
DFS_SSH=$ROOT/either-site
H=$M1/home
write_all() { for i in {1..12}; do echo "$2" > "$1$i"; done; sync "$1"*; } # PREFIX TEXT
mkdir -p "$H/public" "$M1/good"
mkdir -m 700 "$H/private"
write_all "$H/private/f" secret
standby mirror add "$(url "$H")" "$S/home" --no-timer -q
write_all "$H/private/f" redacted
mv "$H"/private/f* "$H/public"
write_all "$H/public/new" new
"$DFS" dev kill --root "$ROOT/c" store2 > /dev/null
until_true 60 ask node remove store2 --force --yes &> /dev/null || fail "the store cannot be removed"
lists_losses() { "$DFS" lost ls "$M1" 2> /dev/null | grep -q '^lost'; }
until_true 60 lists_losses || fail "no file is lost"

say "a partial copy"
ends_with 3 'public/f' standby mirror sync "$S/home"
partial=$(snapshots_of "$S/home" 'partial-*')
grep -rqs secret "$S/home/public" || fail "no previous contents were kept"
if setpriv --reuid 1501 --regid 1501 --clear-groups grep -rs secret "$S/home"; then fail "private contents are exposed"; fi
warns() { [[ $(standby status "$S") == *MIRROR_PARTIAL* ]]; }
until_true 20 warns || fail "health does not warn"
ends_with 1 'first restore or remove' standby mirror verify "$S/home"
standby mirror add "$(url "$S/home")" "$S/chained" --no-timer -q &> /dev/null || true
ends_with 1 'first restore or remove' standby mirror verify "$S/chained"

say "its backup, and copies"
printf '%s\n' "DIRECTORY=$S/home" RESTIC_PASSWORD=phrase "RESTIC_REPOSITORY=$ROOT/restic" > "$ROOT/backup-usb.conf"
usb() { PATH=$(dirname "$DFS"):$PATH DFS_BACKUP_CONFIG_DIR=$ROOT RESTIC_CACHE_DIR=$ROOT/cache on_standby "$here/../../packaging/restic-backup" usb "$@"; }
usb init > /dev/null
ends_with 3 'a mirror lacks files' usb
mkdir -p "$S/restored/public"
write_all "$S/restored/public/new" good
ends_with 3 'public/new' standby cp -r "$S/home/.snap/$partial/public" "$S/restored"
[ -z "$(find "$S/restored" -type l)" ] || fail "a placeholder has replaced a file"
gateway gateway "$M1"
TOKEN=$("$DFS" token create 1501:1501 "$M1")
echo good > "$M1/good/f1"
chown -R 1501 "$M1/good"
chmod 777 "$M1"
answers 409 /home/public/ -X COPY -H "Destination: $URL/good/" || fail "the copy was not refused"
grep -q good "$M1/good/f1" || fail "a folder with lost files has replaced another"

say "files that root copies back are mirrored again"
for file in "$H"/public/*; do
  cat "$file" &> /dev/null || { rm "$file"; [ -L "$S/home/public/${file##*/}" ] || cp -a "$S/home/public/${file##*/}" "$file"; }
done
for _ in 1 2; do
  for file in "$H"/public/*; do echo more >> "$file"; done
  standby mirror sync "$S/home" -q
  diff -r "$H" "$S/home"
done
standby mirror verify "$S/home" -q
usb > /dev/null

say "a schedule whose owner may no longer set it is restored as root's"
install -d -o 1502 "$M1/project"
"$DFS" snapshot schedule "$M1/project" --every 1h --keep 3 --owner 1502 > /dev/null
"$DFS" settings "$M1/project" > "$ROOT/settings.sh"
PATH=$(dirname "$DFS"):$PATH ends_with 0 'so root does' sh "$ROOT/settings.sh" "$M1/good"
ends_with 0 '1h' "$DFS" snapshot schedule "$M1/good"
