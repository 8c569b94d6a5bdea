#!/bin/bash
# system_headers.sh STAMP DIRECTORY...: rewrites the header STAMP if a file in these directories has changed or gone since the last call.
# Size and mtime count, as they do for clang. New files do not, so installing another library rebuilds nothing.
set -euo pipefail
export LC_ALL=C
stamp=$1 list=$1.list

now=$({ find -L "${@:2}" -type f -printf '%p %s %T@\n' 2> /dev/null || true; } | sort -u)
if [ ! -s "$stamp" ] || [ ! -s "$list" ] || [ -n "$(comm -23 "$list" - <<< "$now")" ]; then
  # With new contents, or ccache could return the old precompiled header.
  echo "#define DFS_SYSTEM_HEADERS 0x$(sha256sum <<< "$now" | cut -c 1-16)" > "$stamp"
fi
cmp -s "$list" - <<< "$now" || { echo "$now" > "$list.new" && mv -f "$list.new" "$list"; }
