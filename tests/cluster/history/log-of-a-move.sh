#!/bin/bash
# `dfs log` and the gateway say where a file was moved to, but only to those who may see that path.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/http.sh"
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

gateway one
served() { # UID DIRECTORY-OF-THE-TOKEN PATH
  TOKEN=$(ask token create "$1:$1" --read-only --path "$2") http "$3/{a,b,c}?versions" -f | jq -r '.entries[].movedTo' | paste -sd ' '
}
equal "$(served 1501 / /work/in)" '/work/public/a2 /work/private/b2 /outside/c2'
equal "$(served 1501 /work /in)" '/public/a2 /private/b2 null'
equal "$(served 1502 /work /in)" '/public/a2 null null'
equal "$(served 1501 /work/in '')" 'null null null'
TOKEN=$(ask token create 1501:1501 --path /work) expect 200 '/in/d?versions' -H 'Accept: text/html'
body_has '<a href="/in/d%1B%5B2J?versions"><bdi>/in/d\x1b[2J<'
mv "$W/public" "$M1/outside"
equal "$(served 1501 /work /in)" 'null /private/b2 null'
