#!/bin/bash
# Nothing that is created in or as `.snap` hides the snapshots, and programs that walk the tree do not descend into them.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/http.sh"
up --stores 1 --mounts 2 --replicas 1
admit_users
gateway one
TOKEN=$(ask token create 1002:1002)
mkdir "$ROOT/plain"
"$DFS_MOUNT" "$ROOT/plain" --nameserver "$(member nameservers address)" -o snapdir=none
shows_snapshot() { # DIRECTORY UID...
  for uid in "${@:2}"; do
    for mount in "$M1" "$M2"; do
      equal "$(user "$uid" ls "$mount/$1/.snap" | grep -cx monday) $(user "$uid" cat "$mount/$1/.snap/monday/f")" "1 old"
    done
  done
  equal "$(http "/$1/.snap/monday/f")" old
}
inside=('mkdir .snap/new' 'touch .snap/new' 'ln -s f .snap/new' 'ln f .snap/new' 'mkfifo .snap/new' 'cp f g; mv g .snap' 'chmod 700 .snap'
  'setfattr -n user.a .snap' 'mkdir d; mv -T d .snap' 'cd .snap; seq 300 | xargs touch')
instead=('touch .snap' 'ln -s /tmp .snap')
cd "$M1"
for name in early $(seq -f in%g 0 $((${#inside[@]} - 1))) as0 as1; do
  install -d -o 1001 -g 1001 "t/$name"
  user 1001 sh -c "echo old > t/$name/f"
done
user 1001 sh -c 'mkdir t/early/.snap/monday; echo fake > t/early/.snap/monday/f; echo secret > t/early/.snap/own'
snapshot create . monday

for i in "${!inside[@]}"; do
  say "${inside[i]}"
  user 1001 sh -ec "cd t/in$i; ${inside[i]}"
  shows_snapshot "t/in$i" 0 1001 1002
done
equal "$(find t/in9/.snap -mindepth 1 -maxdepth 1 | wc -l)" 301
for i in "${!instead[@]}"; do
  user 1001 sh -ec "cd $ROOT/plain/t/as$i; ${instead[i]}"
  shows_snapshot "t/as$i" 0 1002
done

say "a name that was there before the snapshot"
shows_snapshot t/early 0 1001 1002
equal "$(user_dfs 1001 cat t/early/.snap/{monday/f,own} | xargs)" "old secret"
ends_with 0 monday user_dfs 1001 ls t/in0/.snap
expect 200 /t/in0/.snap/ && body_has monday
TOKEN=$(ask token create 1001:1001) expect 200 /t/in0/.snap/ && body_has monday && body_has '"new"'
ends_with 1 'No such' user 1002 cat t/early/.snap/own

say "walking the tree"
equal "$(find t | sort)" "$(cd "$ROOT/plain" && find t | sort)"
equal "$(tar -c t/early | tar -xO t/early/.snap/monday/f)" fake
"$DFS" rm -r t/in0
user 1001 rm t/in1/.snap/new
user 1001 rmdir t/in1/.snap
python3 -c 'import shutil; shutil.rmtree("t/in2")'
rm -r t
cd /
"$DFS" umount "$ROOT/plain"
fsck_clean
