#!/bin/bash
# Walks the table of `dfs help --all`. A command for which a directory only selects the cluster says so or refuses, and one that only shows
# its plan says that on standard error. A row without a test here fails.
. "$(dirname "$0")/../lib.sh"
up --closed --stores 4 --replicas 2 --classes ssd,hdd,hdd,hdd --mounts 1
cd "$M1"
mkdir -p home/alice "$ROOT/sub" "$ROOT/bound"
echo text > home/alice/f
"$DFS_MOUNT" "$ROOT/sub" --nameserver "$(member nameservers address)" --subdir /home
mount --bind home/alice "$ROOT/bound"
"$DFS" help --all | sed 1d > "$ROOT/table"
commands_with() { sed -nE "/$1/ s/  .*//p" "$ROOT/table"; } # PATTERN

say "help"
while read -r -a command; do
  diff <("$DFS" help "${command[@]}") <(exec -a dfs "$DFS" "${command[@]}" --help) || fail "dfs help ${command[*]}"
done < <(commands_with .)
ends_with 2 'no command' "$DFS" help snapshot nothing
ends_with 0 store1 "$DFS" node list "$M1"

say "a directory is not the cluster"
for directory in "$M1/home/alice" "$ROOT/sub" "$ROOT/bound"; do
  ends_with 2 "dfs policy set $directory --replicas 1" "$DFS" replicas 1 "$directory" --yes
  ends_with 2 'dfs invite client --path /home' "$DFS" invite client "$directory"
done
[ "$("$DFS" replicas ./home)" = 2 ] || fail "the count has changed"
ends_with 0 'dfs join' "$DFS" invite client home --path /home
"$DFS" invite client "$M1" &> "$ROOT/said"
"$DFS" scrub start "$M1" &>> "$ROOT/said"
if grep 'whole cluster' "$ROOT/said"; then fail "the root is the whole cluster"; fi
# Arguments with which each changes nothing that matters here. Some are refused afterwards.
declare -A selecting=(
  [invite]='server home' [replicas]='2 home' [fsck]=home [dump]="$ROOT/dump home"
  ['machine revoke']='nobody home' ['machine remove']='nobody home'
  ['security prepare']=home ['security on']=home ['security rotate']=home ['security phrase']=home ['security token']=home
  ['security recover']=home ['node class']='store1 ssd home' ['node drain']='store1 home' ['node remove']='store1 home'
  ['node maintain']='nothing home' ['node resume']=./home ['classes on']=home ['group lead']='nothing home'
  ['node accept']=./home ['group remove']='nothing home' ['group recover']=home ['upgrade finalize']=home ['scrub start']=./home
  ['limit set']='--user 1501 --ops 1000 home' ['limit rm']='--user 1501 home' ['token revoke']='--user 1501:1501 home'
  ['serve http']='home --listen 127.0.0.1:0' ['serve s3']='home --listen 127.0.0.1:0'
)
declare -A planning=(
  [replicas]='1 .' [fsck]='--repair .' ['node drain']='store2 .' ['node remove']='store2 . --force'
  ['machine revoke']='laptop .' ['machine remove']='laptop .' ['group remove']='name3 .' ['trash purge']=.
  [locks]='--break home/alice/f' ['policy apply']=. [load]="$ROOT/dump --data $ROOT/loaded --phrase-file $ROOT/phrase"
  # These need a state that their own tests set up.
  [leave]=setup/machines-come-and-go ['lost rm']=classes/lost-disk ['set-aside drop']=stores/late-store
  ['group recover']=group/group-recover ['upgrade finalize']=compat/older-clusters ['classes on']=setup/several-disks
)

say "plans"
ask invite client 2> /dev/null | DFS_KEYS=$ROOT/laptop.keys "$DFS" join --key-only --name laptop > /dev/null
"$DFS" dump "$ROOT/dump" . > /dev/null
"$DFS" keep . --min-age 0s > /dev/null
echo old > gone
"$DFS" sync .
rm gone
"$DFS" policy set home --replicas 3 --yes > /dev/null
exec {lock}< home/alice/f
flock "$lock"
while read -r command; do
  read -r -a words <<< "$command ${planning[$command]:?add its arguments to this test}"
  [ ! -e "$here/${words[-1]}.sh" ] || continue
  "$DFS" "${words[@]}" > /dev/null 2> "$ROOT/said" < /dev/null || fail "${words[*]}: $(cat "$ROOT/said")"
  grep -q 'nothing was changed' "$ROOT/said" || fail "${words[*]} looks like success"
  if "$DFS" "${words[@]}" --json > "$ROOT/json" 2> /dev/null < /dev/null; then
    jq -e .planOnly "$ROOT/json" > /dev/null || fail "${words[*]} --json looks like success"
  fi
done < <(commands_with '  (asks, or )?plan')
exec {lock}<&-
ends_with 8 'nothing was changed' "$DFS" node accept . < /dev/null

say "the whole cluster"
while read -r command; do
  read -r -a words <<< "$command ${selecting[$command]:?add its arguments to this test}"
  timeout 2 "$DFS" "${words[@]}" > /dev/null 2> "$ROOT/said" < /dev/null || true
  grep -q 'whole cluster' "$ROOT/said" || fail "${words[*]} does not say what it concerns: $(cat "$ROOT/said")"
done < <(commands_with '  cluster')

say "keep asks on a terminal"
ends_with 1 'keeps less' answering n "$DFS" keep home --days 1
[ "$("$DFS" keep home --json | jq '.entries[0].days')" = 7 ] || fail "the rule has changed"
ends_with 0 '' answering n "$DFS" keep home --days 30
ends_with 0 '' answering y "$DFS" keep home --days 1
[ "$("$DFS" keep home --json | jq '.entries[0].days')" = 1 ] || fail "the rule has not changed"

say "slips"
ends_with 0 'has no unit' "$DFS" quota set home --each 50
"$DFS" quota rm home --each > /dev/null
ends_with 4 '' "$DFS" cat home/alice/f --at yesterday
ends_with 4 '' "$DFS" cat home/alice/f --at 2w
"$DFS" snapshot create home yesterday > /dev/null
echo changed > home/alice/f
ends_with 0 '^text' "$DFS" cat home/alice/f --at yesterday
"$DFS" snapshot restore home yesterday > /dev/null
grep -rqa 'audit: .*roll.*/home' "$ROOT/c/log" || fail "the rollback is not in the audit log"
ends_with 5 'joined as a client' env DFS_KEYS="$ROOT/laptop.keys" "$DFS" machine ls --nameserver "$(member nameservers address)"
if grep -E '[A-Z][a-zA-Z]+\.[a-z]+' "$ROOT/said"; then fail "the refusal has an internal name"; fi
