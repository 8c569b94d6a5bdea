#!/bin/bash
# `dfs snapshot diff` lists each kind of change in its three forms, and shows a user only what that user could list in the snapshots.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --stores 2 --mounts 1
admit_users
D=$M1/d
changes() { "$@" | sort | tr '\t\n' ' ,'; }
mkdir -p "$D"/{dir,private,sub}
chmod 700 "$D/private"
for name in same written gone mode dir/inside private/secret sub/f; do echo "$name" > "$D/$name"; done
snapshot create "$D" a
overwrite "$D/written"
chmod 600 "$D/mode"
rm "$D/gone"
snapshot create "$D" between
mv "$D/dir" "$D/renamed"
echo more >> "$D/private/secret"
touch "$D/sub/new"$'\n'line
snapshot create "$D" b
snapshot rm "$D" between

equal "$(changes "$DFS" snapshot diff "$D" a a)" ""
equal "$(fields 'select(.type == "file") | .change + ":" + .path | @json' snapshot diff "$D" a b | tr ' ' '\n' | sort | paste -sd ' ')" \
  '"changed:mode" "changed:private/secret" "changed:written" "created:sub/new\nline" "removed:gone"'
ends_with 0 $'^R\tdir\trenamed$' "$DFS" snapshot diff "$D" a b
ends_with 0 $'^+\tgone$' "$DFS" snapshot diff "$D" b a
equal "$("$DFS" snapshot diff "$D/sub" a b -0 | tr '\0\n' '|~')" "M|.|+|new~line|"
ends_with 4 'nope' "$DFS" snapshot diff "$D" a nope

say "an ordinary user"
ends_with 0 written user_dfs 1000 snapshot diff "$D" a b
! grep secret "$ROOT/said" || fail "a name in a private directory is shown"
ends_with 5 '' user_dfs 1000 snapshot diff "$D/private" a b
