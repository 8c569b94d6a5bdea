#!/bin/bash
# However an object gets into a bucket, it has the replicas of that bucket's policy. A gateway's memory does not grow with an object's size.
# Lost data gets an error that clients do not retry.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/s3.sh"
up --stores 3 --mounts 1 --replicas 2
make_s3_home
serve s3 one
for replicas in 1 2 3; do install -d -o 1500 -g 1500 "$D/with$replicas"; done
for replicas in 1 3; do "$DFS" policy set "$D/with$replicas" --replicas $replicas --yes > /dev/null; done

s3_python python3 - "$URL" "$D" "$GATEWAY" << 'END'
import itertools, json, os, pathlib, re, subprocess, sys
from s3_client import UNSIGNED, Client, Reply, Request, completion
client, home = Client(sys.argv[1]), pathlib.Path(sys.argv[2])
MIB = 1 << 20
data = os.urandom(5 * MIB)

def ok(*args, **options):
    reply = client(*args, **options)
    assert reply.status == 200, reply.body
    return reply

def dfs(*words):
    return subprocess.run([os.environ["DFS"], *words], check=True, stdout=subprocess.PIPE).stdout

def has(replicas, key, contents):
    file = home / key[1:]
    assert file.read_bytes() == contents, key
    counts = {len(block["copies"]) for block in json.loads(dfs("where", "--json", file))["blocks"]}
    assert counts == {replicas}, (key, counts)

def in_parts(key, source, meanwhile=lambda: None):
    query = {"uploadId": ok("POST", key, query={"uploads": ""}).texts("UploadId")[0]}
    sent = ok("PUT", key, data, query={**query, "partNumber": 1}).etag
    copied = ok("PUT", key, query={**query, "partNumber": 2}, headers={"x-amz-copy-source": source}).texts("ETag")[0]
    meanwhile()
    ok("POST", key, completion([sent, copied]), query=query)

for replicas in 1, 2, 3:
    ok("PUT", f"/with{replicas}/d/put", data)
    has(replicas, f"/with{replicas}/d/put", data)
for source, target in itertools.product((1, 2, 3), repeat=2):
    ok("PUT", f"/with{target}/copy{source}", headers={"x-amz-copy-source": f"/with{source}/d/put"})
    has(target, f"/with{target}/copy{source}", data)
    in_parts(f"/with{target}/parts{source}", f"/with{source}/d/put")
    has(target, f"/with{target}/parts{source}", data * 2)
ok("PUT", "/changing")
in_parts("/changing/k", "/with1/d/put", lambda: dfs("policy", "set", home / "changing", "--replicas", "3", "--yes"))
has(3, "/changing/k", data * 2)

def peak_after(pieces):
    request = Request(client, "PUT", "/with1/large", headers={"content-length": str(pieces * len(data))}, form=UNSIGNED)
    connection = request.begin()
    for _ in range(pieces):
        connection.send(data)
    assert Reply(connection.getresponse()).status == 200
    response = Request(client, "GET", "/with1/large").begin().getresponse()
    assert all(response.read(len(data)) == data for _ in range(pieces))
    return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{sys.argv[3]}/status").read_text())[1]) // 1024

small, large = peak_after(40), peak_after(200)
print(f"peak memory: {small} MiB after an object of 200 MiB, {large} MiB after one of 1,000")
assert large < small + 100
END

say "an object whose only replica is lost"
store=$("$DFS" where --json "$D/with1/d/put" | jq -er '.blocks[0].copies[0].store')
dev kill "$store" > /dev/null
until_true 30 ask node remove "$store" --yes --force &> /dev/null || fail "$store cannot be removed"
is_lost() { "$DFS" lost ls "$D/with1" | grep -q d/put; }
until_true 30 is_lost || fail "no loss is listed"
ends_with 0 InvalidObjectState curl -sS -m 100 --aws-sigv4 aws:amz:us-east-1:s3 -u "$ACCESS_KEY:$SECRET_KEY" \
  -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$URL/with1/d/put"
