#!/bin/bash
# The ingest job of docs/watching.md, as printed, handles each file, whatever its name, while it is killed and restarted.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/lib/watch.sh
. "$here/lib/watch.sh"
up --nameservers 1 --stores 1 --mounts 2 --replicas 1
cd "$ROOT"
# shellcheck disable=SC2016 # no expansion is meant
{
  sed -n '/^```python/,/^```/p' "$here/../../docs/watching.md" | sed -e '/^```/d' -e "s|/mnt/dfs|$M2|" > job.py
  mkdir bin
  printf '%s\n' '#!/bin/sh' 'cat > /dev/null; cat "$1" >> ~/ingested || true' > bin/ingest
}
chmod +x bin/ingest
ln -s "$DFS" bin/dfs
start_job() { HOME=$ROOT PATH=$ROOT/bin:$PATH setsid python3 job.py 2>> job.err < /dev/null & job=$!; }
kill_job() { kill -KILL -- "-$job" && { wait "$job" || true; } 2> /dev/null; }
has() { grep -qsx "$1" ingested; }

mkdir -p "$M1/inbox/one" "$M1/inbox/two" "$M1/tree"
echo early > "$M1/inbox/early"
"$DFS" sync "$M1" > /dev/null
start_job
until_true "$PATIENCE" test -s inbox.cursor || fail "no cursor: $(< job.err)"
kill_job

echo latin > "$M1/inbox/"$'caf\xe9'
echo newline > "$M1/inbox/"$'line\n'
echo unfinished > "$M1/inbox/.x.1.dfs-part"
echo inside > "$M1/tree/file"
mv "$M1/tree" "$M1/inbox/"
echo exchanged > "$M1/inbox/one/file"
python3 -c 'import ctypes, sys; sys.exit(ctypes.CDLL(None).renameat2(-100, sys.argv[1].encode(), -100, sys.argv[2].encode(), 2))' \
  "$M1/inbox/one" "$M1/inbox/two"
for round in 1 2 3 4 5; do
  for n in $(seq 20); do echo "$round-$n" > "$M1/inbox/$round-$n"; done
  start_job
  sleep "0.$((2 * round - 1))"
  kill_job || fail "the job has ended: $(< job.err)"
done
start_job
for text in early latin newline inside exchanged {1..5}-{1..20}; do
  until_true "$PATIENCE" has "$text" || fail "$text was not ingested: $(< job.err)"
done
kill_job
! has unfinished || fail "an unfinished upload was ingested"
