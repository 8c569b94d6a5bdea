# shellcheck shell=bash
# For tests with the programs of an earlier release. Source it after lib.sh.

old_release() { # COMMIT: prints the directory of its build, which is made once, in build/COMMIT
  local tree=${here:?}/../../build/$1
  if [ ! -e "$tree/built" ]; then
    say "building $1" >&2
    mkdir -p "$tree"
    { git -C "$here/../.." archive "$1" | tar -x -C "$tree"; } || fail "this checkout has no commit $1"
    (cd "$tree" && cmake --preset release && ninja -C build/release dfs dfs-mount dfs-storaged dfs-nameserver) &> "$ROOT/build.log" ||
      fail "$(tail -n 30 "$ROOT/build.log")"
    touch "$tree/built"
  fi
  realpath "$tree/build/release"
}
