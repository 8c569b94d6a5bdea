#!/bin/bash
# Mounts, stores and `dfs` of release 61c3086, which knows no groups, go on while that release's name server is upgraded, grows to
# three, and then loses its leader again and again for $DFS_SECONDS (120). Each is configured with all three addresses.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$here/lib/group.sh"
. "$here/lib/http.sh"
. "$here/long/workloads.sh"
. "$here/long/old_release.sh"
old=$(old_release 61c3086)

declare -A address pid
for id in name1 name2 name3; do address[$id]=127.0.0.1:$(free_port); done
all=${address[name1]},${address[name2]},${address[name3]}
ask() { "$DFS" "$@" --nameserver "$all"; }
name_server() { # BUILD ID OPTION...
  "$1/nameserver/dfs-nameserver" --data "$ROOT/c/$2" --id "$2" --listen "${address[$2]}" --http "127.0.0.1:$(free_port)" \
    --nodes-expected 3 --log-file "$ROOT/c/log/$2.log" "${@:3}" &
  pid[$2]=$!
  disown $!
}
end_name_server() { # ID SIGNAL
  kill "-$2" "${pid[$1]}"
  until_true 30 has_ended "${pid[$1]}" || fail "$1 does not end"
}
mkdir -p "$ROOT/c/log" "$M1" "$M2"
name_server "$old" name1 --create --replicas 2
for id in store1 store2 store3; do
  "$old/storaged/dfs-storaged" --data "$ROOT/c/$id" --name $id --nameserver "$all" --listen "127.0.0.1:$(free_port)" \
    --log-file "$ROOT/c/log/$id.log" &
done
await_healthy
for m in "$M1" "$M2"; do "$old/fuse-client/dfs-mount" "$m" --nameserver "$all" --log-file "$ROOT/c/log/${m##*/}.log"; done
ends_with 1 "too old" ask group ls
start_workloads "$M1" "$M2"

say "upgrading and growing"
end_name_server name1 TERM
name_server "$DFS_BUILD" name1
await_healthy
ends_with 0 "finalize. raises the format" ask upgrade status
ends_with 0 "nothing was changed: repeat" ask upgrade finalize
ends_with 0 format ask upgrade finalize --yes
for id in name2 name3; do name_server "$DFS_BUILD" $id --join "$all"; done
await_complete 3
ends_with 0 store3 "$old/tools/dfs" status --nameserver "${address[$(a_follower)]}"

kills=0 end=$((SECONDS + ${DFS_SECONDS:-120}))
while [ $SECONDS -lt $end ]; do
  victim=$(leader)
  end_name_server "$victim" KILL
  kills=$((kills + 1))
  sleep 5
  name_server "$DFS_BUILD" "$victim" --join "$all"
  await_complete 3
  await_healthy
  check_workloads
done
say "$kills leaders killed"
finish_workloads
