#!/bin/bash
# Once a user's append has cleared the set-id bits of another's file, he may link it (fs.protected_hardlinks), however long the stores take.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
chmod 755 "$ROOT"
up --stores 1 --mounts 1 --replicas 1
chmod 755 "$ROOT/c"
mkdir -m 777 "$M1/shared"
install -m 4666 /dev/null "$M1/shared/file"
echo text > "$M1/shared/other" # the store reports its free space, so that later writes may return early
sync "$M1"/shared/*
dev stop store1
(sleep 2 && dev cont store1) &
setpriv --reuid 1000 --regid 1000 --clear-groups python3 - "$M1/shared" <<'PYTHON' || fail "the link was refused"
import os, sys
os.chdir(sys.argv[1])
with open('file', 'ab', 0) as file:
    file.write(b'first')
    file.write(b'second')
    os.link('file', 'link')
PYTHON
wait $!
[ "$(stat -c '%a %h %s' "$M1/shared/link")" = '666 2 11' ] || fail "$(stat "$M1/shared/link")"
