# shellcheck shell=bash
# What the tests of quotas and snapshots share. Source it after lib.sh.

MIB=$((1 << 20))
equal() { [ "$1" = "$2" ] || fail "line ${BASH_LINENO[0]}: '$1' is not '$2'"; }
fields() { "$DFS" "${@:2}" --json | jq -r ".entries[] | $1" | paste -sd ' '; } # FILTER ARGUMENT...: on one line
usage() { fields '.bytes, .inodes' du "$1"; }
quota() { "$DFS" quota set "$@" > /dev/null; }
snapshot() { "$DFS" snapshot "$@" > /dev/null; }
fill() { dd if=/dev/urandom of="$1" bs=$MIB count="$2" iflag=fullblock status=none; } # FILE MIB
overwrite() { echo "$RANDOM in place" | dd of="$1" bs=100 seek=1 conv=notrunc status=none; }
exceeds() { ends_with 1 'quota exceeded' "$@"; }
manifest() { python3 "$(dirname "${BASH_SOURCE[0]}")/../../compat/tree.py" manifest "$1"; }
checksum() { (cd "$1" && find . -type f -print0 | xargs -0 -P 16 -n 32 cksum | sort | sha256sum); }
audited() { until_true 20 grep -qa "audit: .*$1" "$ROOT"/c/log/* || fail "no audit line '$1'"; }
reload_metadata() { # from a backup
  ask dump "$ROOT/names.dump" > /dev/null
  dev down > /dev/null
  rm -r "$ROOT"/c/name?
  load_backup "$ROOT/names.dump" --data "$ROOT/c/name1" --yes > /dev/null
  up
}

admit_users() {
  umask 022
  chmod 755 "$ROOT" "$ROOT/c"
  cp "$DFS" "$ROOT/dfs"
}
user() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; } # UID COMMAND...
user_dfs() { user "$1" "$ROOT/dfs" "${@:2}"; }                        # through a deputy
mount_restricted() { # PATH: at $ROOT/restricted
  ask invite client --path "$1" 2> /dev/null | DFS_KEYS=$ROOT/restricted.keys "$DFS" join --key-only --name restricted > /dev/null
  mkdir "$ROOT/restricted"
  DFS_KEYS=$ROOT/restricted.keys "$DFS_MOUNT" "$ROOT/restricted" --nameserver "$(member nameservers address)" \
    --log-file "$ROOT/c/log/restricted.log"
}
