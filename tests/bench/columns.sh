# shellcheck shell=bash
# For the gateways' benchmarks, after tests/cluster/lib.sh.

timed() { # COMMAND...: prints its seconds in a column of 13
  local start ms
  sync -f "$ROOT"
  start=$(date +%s%N)
  "$@" > /dev/null
  ms=$((($(date +%s%N) - start) / 1000000))
  printf '%10d.%02d' $((ms / 1000)) $((ms % 1000 / 10))
}
drop_pages() { # of the servers' files
  find "$ROOT" -xdev -type f ! -path "$ROOT/large" | python3 -c '
import contextlib, os, sys
for path in sys.stdin:
    with contextlib.suppress(FileNotFoundError), open(path[:-1]) as f:
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)'
}
