#!/bin/bash
# A cold listing brings the attributes of a small directory's entries, and those of a large one's only once they are looked up.
. "$(dirname "$0")/../lib.sh"
up --stores 1 --mounts 1 --replicas 1
mkdir "$M1/small" "$M1/large" "$ROOT/new"
touch "$M1"/small/{1..100} "$M1"/large/{1..2000}
"$DFS" umount "$M1" > /dev/null # a listing omits the attributes of files that another mount holds
"$DFS_MOUNT" "$ROOT/new" --nameserver "$(member nameservers address)" --log-file "$ROOT/c/log/new.log" -o noatime

python3 - "$ROOT/new" << 'END'
import json, os, sys
os.chdir(sys.argv[1])
def calls():
    return json.loads(os.getxattr('.', 'system.dfs.stats'))['client']['name']['calls']
def cost(work):
    before = calls()
    work()
    return calls() - before
def names(directory):
    return [f'{directory}/{name}' for name in os.listdir(directory)]
os.stat('small')
assert cost(lambda: [os.stat(path) for path in names('small')]) <= 1
os.stat('large')
assert cost(lambda: names('large')) <= 2
large = names('large')
assert len(set(large)) == 2000
assert cost(lambda: os.stat(large[0])) > 0, 'its attributes came with the names'
END
