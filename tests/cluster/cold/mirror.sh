#!/bin/bash
# Converting changes nothing that a snapshot diff or a mirror sees, and cold files can be a mirror's source and its target.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/cold.sh"
. "$here/lib/mirror.sh"
up_machines 3 --replicas 2 --mounts 1
without_ssh
cd "$M1"
create 3 source/{a,b,c,d}
mkdir mirror second
policy set source mirror --cold 2+1 --after 30d --yes
"$DFS" mirror add "$(url "$M1/source")" mirror --no-timer -q
"$DFS" mirror sync mirror -q
snapshot create source before
policy set source mirror --after 0 --yes
await_code 2+1 source/* mirror/*
snapshot create source after
equal "$(fields .path snapshot diff source before after)" ""
blocks() { for file in mirror/*; do "$DFS" where "$file" --json; done | grep -o '"block": *[0-9]*'; }
before=$(blocks)
"$DFS" mirror sync mirror -q
equal "$(blocks)" "$before"

say "a full copy of cold files, and an update of cold files"
"$DFS" mirror add "$(url "$M1/source")" second --no-timer -q
"$DFS" mirror sync second -q
diff -r "$MODEL/source" second
in_both source source edit_files
"$DFS" mirror sync mirror -q
diff -r "$MODEL/source" mirror
same_trees source mirror
cd /
await_consistent
