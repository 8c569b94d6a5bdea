#!/bin/bash
# `dfs log` says where a file was moved to, but only to those who may see that path.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --closed --stores 1 --mounts 1 --replicas 1
admit_users
W=$M1/work
install -d -o 1501 "$W" "$W/in" "$W/public" "$M1/outside"
install -d -o 1501 -m 711 "$W/private"
mount_restricted /work
user 1501 sh -ec "cd $W/in; touch a b c d; mv a ../public/a2; mv b ../private/b2; mv c ../../outside/c2"
mv "$W/in/d" "$W/in/"$'d\e[2J'
destinations() { user_dfs "$1" log --json "${@:2}" | jq -r '.entries[].movedTo' | paste -sd ' '; } # UID PATH...

ends_with 0 "moved .* by 1501 to $W/public/a2" user_dfs 1502 log "$W/in/a"
ends_with 0 'to /work/in/d\\x1b' ask log /work/in/d
equal "$(destinations 1501 "$W"/in/{a,b,c})" "$W/public/a2 $W/private/b2 $M1/outside/c2"
equal "$(destinations 1502 "$W"/in/{a,b,c})" "$W/public/a2 null $M1/outside/c2"
equal "$(cd "$W/in" && destinations 1502 a)" ../public/a2
equal "$(destinations 1502 "$ROOT"/restricted/in/{a,b})" "$ROOT/restricted/public/a2 null"
ends_with 4 'nothing deleted is kept' user_dfs 1502 log "$ROOT/restricted/in/c"
