#!/bin/bash
# The servers are shut down one after another, and the last one does not boot again: the others serve all files (C13).
. "$(dirname "$0")/../lib/machines.sh"
machines 3
servers 3
on host1 "for n in \$(seq 40); do seq 50000 > /mnt/dfs/f\$n; done"
for n in 1 2 3; do on "host$n" "$(documented docs/machines.md '^umount')"; done
for n in 1 2 3; do
  on "host$n" "pkill -x dfs-storaged; pkill -x dfs-nameserver; while pgrep ^dfs- > /dev/null; do sleep 0.1; done"
  crash "host$n"
  [ $n != 1 ] || reports host2 STORE_DOWN
done
for n in 1 2; do on "host$n" "setsid -f dfs-nameserver --user dfs; setsid -f dfs-storaged --user dfs" &> /dev/null; done
becomes host1 "s['ready'] and s['chains']['waiting'] == 0 and s['stores'][2]['state'] == 'offline'"
says host2 "dfs-mount /mnt/dfs --nameserver host1:7400 && timeout 60 cat /mnt/dfs/f* | wc -l" '^2000000$'
