#!/bin/bash
# How many calls to the name server and to stores ordinary commands cost, as the mount counts them: none may come back unseen. Of 20
# times the median counts, for a mount has work of its own beside them: what is made in a directory that it owns is told in calls for many.
. "$(dirname "$0")/../lib.sh"
[ "${DFS_OPTION:-}" != sync ] || skip "with synced names each change is a call"
[ -z "${DFS_WATCHED:-}" ] || skip "what others look at is told in more calls"
renice -n -15 $$ > /dev/null || true # a command that waits 50 ms for a processor would be charged for the batch that a timer sends
up --stores 2 --mounts 2 --replicas 2

cat > "$ROOT/costs.py" <<'P'
import json, os, statistics, subprocess, sys
mount, settle, worst = sys.argv[1], sys.argv[2:], 0


def counts():
    client = json.loads(os.getxattr(mount, 'user.dfs.stats'))['client']
    return client['name']['calls'], client['stores']['calls']


for line in sys.stdin:
    names, stores, command = line.strip().split(' ', 2)
    spent = []
    for i in range(20):
        if settle:
            subprocess.run(settle, stdout=subprocess.DEVNULL, check=True)
        os.statvfs(mount)  # sends the batch that earlier commands left: on a slow machine it would count for this one
        before = counts()
        subprocess.run(['bash', '-c', command], env={**os.environ, 'M': mount, 'i': str(i)}, stdout=subprocess.DEVNULL, check=True)
        spent.append([after - first for after, first in zip(counts(), before)])
    asked, moved = (statistics.median(each) for each in zip(*spent))
    good = asked <= int(names) and moved <= int(stores)
    print('%s: %g to the name server (at most %s), %g to stores (%s)%s' % (command, asked, names, moved, stores, '' if good else ': TOO MANY'))
    worst |= not good
sys.exit(worst)
P
costs() { python3 "$ROOT/costs.py" "$@" || fail "too many calls"; } # MOUNT [COMMAND to run before each]

mkdir "$M1/d" "$M1/d/sub" "$M1/shared"
setfacl -d -m g:50:rwx "$M1/shared"
# A row closely follows the one that makes its files: a lease that is unused for 30 s is returned, and the next use is a call.
costs "$M1" <<'C'
0 0 mkdir $M/d/d$i
0 0 rmdir $M/d/d$i
0 0 touch $M/d/t$i
0 0 mv $M/d/t$i $M/d/u$i
0 0 mv $M/d/u$i $M/d/sub/
0 0 mv $M/d/sub/u$i $M/d/
0 0 rm $M/d/u$i
0 0 ln -s target$i $M/d/l$i
0 0 readlink $M/d/l$i
0 0 test ! -e $M/d/none$i
0 1 echo text > $M/d/f$i
0 0 stat $M/d/f$i
0 1 cat $M/d/f$i
0 0 chmod 600 $M/d/f$i
0 1 echo text > $M/shared/f$i; chmod 640 $M/shared/f$i
0 1 dd if=/dev/zero of=$M/d/w$i bs=3000 count=10 status=none
C
# Each file is committed by a call some seconds later, which must not count for a later command.
costs "$M1" "$DFS" sync "$M1" <<'C'
12 30 mkdir $M/e$i; for j in {1..60}; do echo $j > $M/e$i/$j; done
C
"$DFS" sync "$M1" > /dev/null
sqlite3 "$M1/d/db" 'create table t (x); insert into t values (1)'
costs "$M1" <<'C'
1 1 for j in {1..50}; do echo 'select * from t;'; done | sqlite3 $M/d/db
C
"$DFS" sync "$M1" > /dev/null
cat "$M2"/d/f* > /dev/null
ls -l "$M2/d" > /dev/null
sleep 1 # the times of access are told
ls -l "$M2/d" > /dev/null
costs "$M2" <<'C'
0 0 stat $M/d/f$i
0 0 ls -l $M/d
0 0 cat $M/d/f$i
C
fetched() { "$DFS" stats "$M2" --json --count 1 | python3 -c 'import json, sys; print(json.load(sys.stdin)["client"]["stores"]["bytesRead"])'; }
before=$(fetched)
mkdir "$M2/copies"
cp "$M2"/d/f* "$M2/copies"
[ "$(fetched)" = "$before" ] || fail "cp fetched files that the kernel has cached"
cmp "$M1/d/f7" "$M1/copies/f7"

mkdir "$M1/large" "$M1/team"
python3 -c 'import os, sys; [os.mknod(f"{sys.argv[1]}/{i}", 0o644) for i in range(20000)]' "$M1/large"
setfacl -dm g:50:rwx "$M1/team"
touch "$M1"/team/{1..20}

# In a tree from before this mount: once it is looked at, a file is read by one call to a store, and once names change there no change is a call.
dev down > /dev/null
up
ls -l "$M1/d" > /dev/null
costs "$M1" <<'C'
0 1 cat $M/d/f$i
0 0 rm $M/d/f$i
0 0 mv $M/d/l$i $M/d/k$i
0 0 mkdir $M/d/n$i
C

# A directory with more files than a mount may lease at once.
name_calls() { "$DFS" stats "$M1" --json --count 1 | python3 -c 'import json, sys; print(json.load(sys.stdin)["client"]["name"]["calls"])'; }
walks() { # MOST COMMAND...
  local spent
  spent=$(name_calls)
  "${@:2}" > /dev/null
  spent=$(($(name_calls) - spent))
  echo "$2: $spent to the name server"
  [ "$spent" -le "$1" ] || fail "too many calls"
}
walks 1200 du "$M1/large"
walks 2500 find "$M1/large" -type f -exec chmod g+w {} +
costs "$M2" <<< "0 0 ls -l $M2/team"
setfacl -m g:51:r "$M1/team/7"
getfacl -pn "$M2/team/7" | grep -q group:51:r || fail "a cached ACL is stale"

# A member of the team needs each ACL. They stay cached when his reads update the access times, and when he adds names.
chmod 755 "$ROOT" "$ROOT/c"
as_member() { setpriv --reuid 1234 --regid 50 --clear-groups "$@"; }
as_member cat "$M1"/team/{1..20}
stat "$M1"/team/{1..20} > /dev/null
walks 5 as_member cat "$M1"/team/{1..20}
setfacl -m g:50:rwx "$M1/team"
walks 30 as_member mkfifo "$M1"/team/p{1..20}

# How often the kernel asks for each of 200 files in a tree: more than twice as often if it went by nothing that it has been told (V4, V5).
cat > "$ROOT/asks.py" <<'P'
import json, os, subprocess, sys
mount, most, command = sys.argv[1], int(sys.argv[2]), sys.argv[3:]
requests = lambda: json.loads(os.getxattr(mount, 'user.dfs.stats'))['requests']
before = requests()
subprocess.run(command, stdout=subprocess.DEVNULL, check=False)
each = {kind: (count - before.get(kind, 0)) / 200 for kind, count in requests().items()}
print(command[0], {kind: round(count, 1) for kind, count in each.items() if count > 0.05}, flush=True)
sys.exit(each['all'] > most)
P
asks() { python3 "$ROOT/asks.py" "$M1" "$@" || fail "the kernel asks too often"; }
mkdir -p "$ROOT/tree/a/b"
for i in {1..200}; do echo "$i" > "$ROOT/tree/a/b/f$i"; done
asks 13 cp -a "$ROOT/tree" "$M1/"
"$DFS" sync "$M1" > /dev/null # the rights of new directories may be on their way (V5)
stat "$M1"/tree{,/a,/a/b} > /dev/null # and get no timeout for their first 20 ms, which is most of what ls takes
sleep 0.1
asks 9 ls -lR "$M1/tree"
asks 3 find "$M1/tree" -newer "$ROOT/tree"
asks 12 diff -r "$ROOT/tree" "$M1/tree"
fsck_clean
