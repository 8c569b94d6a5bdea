# shellcheck shell=bash
# What the tests of cold data share. Source it after lib.sh.
. "${here:?}/lib/quota.sh"
. "$here/lib/policy.sh"

MODEL=$ROOT/model # a local directory with what the cluster should hold
mkdir "$MODEL"

up_machines() { up --stores "$1" --hosts "$(seq -s , -f 'host%g' "$1")" "${@:2}"; } # COUNT OPTION...: one store on each
create() { # MIB PATH...: in the model and the first mount
  local path
  for path in "${@:2}"; do
    mkdir -p {"$MODEL","$M1"}/"$(dirname "$path")"
    fill "$MODEL/$path" "$1"
    dd if="$MODEL/$path" of="$M1/$path" bs=1M conv=fsync status=none
  done
}
in_both() { (cd "$MODEL/${2:-}" && "${@:3}") && (cd "$1" && "${@:3}"); } # DIRECTORY ITS-PATH COMMAND...: there and in the model
edit_files() { # changes the files a to c of the current directory, which have over 2 MiB, and copies d
  echo overwritten | dd of=a bs=1000 seek=1500 conv=notrunc,fsync status=none &&
    echo appended >> b && truncate -s 1234567 c && truncate -s 2M c &&
    cp d clone && echo cloned | dd of=clone conv=notrunc,fsync status=none
}
matches_model() { # MOUNT [PATH]: past the kernel's cache
  local file
  while read -r file; do
    dd if="$1/$file" iflag=direct bs=1M status=none | cmp - "$MODEL/$file" || fail "$1/$file differs"
  done < <(cd "$MODEL" && find "${2:-.}" -type f)
}

codes_of() { # FILE...: like "2+1 replicas"
  local file
  for file; do "$DFS" where "$file" --json; done | jq -r '.blocks[] | .cold.code // "replicas"' | sort -u | paste -sd ' '
}
has_code() { [ "$(codes_of "${@:2}")" = "$1" ] || { sleep 0.4; false; }; }
await_code() { until_true 120 has_code "$@" || fail "${*:2}: $(codes_of "${@:2}"), not $1: $("$DFS" policy show "$(dirname "$2")")"; } # CODE FILE...
holder() { "$DFS" where "$1" --json | jq -er "[.blocks[0].cold.fragments[] | select(.position == $2)][-1].store"; } # FILE POSITION
chain_of() { "$DFS" where "$1" --json | jq -r '.blocks[0].copies[].store'; }                                        # FILE

stored_kib() { du -skc "$ROOT"/c/store*/segments | awk 'END { print $1 }'; }
stores_at_most() { (($(stored_kib) <= $1)); }
await_space() { until_true "$1" stores_at_most "$2" || fail "the stores hold $(stored_kib) KiB, over $2"; } # SECONDS KIB
is_consistent() { [[ $(ask fsck) = *" 0 errors, 0 warnings" ]]; }
await_consistent() { until_true 90 is_consistent || fsck_clean; }
damage_store() { # STORE: one unit in each half MiB of its data
  python3 - "$ROOT/c/$1"/segments/* <<'PYTHON'
import os, sys
for path in sys.argv[1:]:
    fd = os.open(path, os.O_RDWR)
    for at in range(0, os.fstat(fd).st_size, 1 << 19):
        if any(os.pread(fd, 16, at)):
            os.pwrite(fd, os.urandom(4096), at)
    os.fsync(fd)
PYTHON
}
