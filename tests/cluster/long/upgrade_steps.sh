# shellcheck shell=bash
# The steps of an upgrade under load, from the previous release. $DFS_OLD_BUILD may name its build. Source it after lib.sh.
. "${here:?}/lib/group.sh"
. "$here/lib/cold.sh"
. "$here/lib/mirror.sh"
. "$here/long/workloads.sh"

build_old_release() { # Prints the directory of its build, which is made once, in build/COMMIT.
  local commit=9cc607d
  local tree=$here/../../build/$commit
  if [ ! -e "$tree/built" ]; then
    say "building $commit" >&2
    mkdir -p "$tree"
    { git -C "$here/../.." archive $commit | tar -x -C "$tree"; } || fail "this checkout has no commit $commit"
    (cd "$tree" && CFLAGS=--sysroot=/ CXXFLAGS=--sysroot=/ cmake --preset release -DDFS_TESTS=OFF &&
      ninja -C build/release dfs dfs-mount dfs-storaged dfs-nameserver) &> "$ROOT/build.log" ||
      fail "$(tail -n 30 "$ROOT/build.log")"
    touch "$tree/built"
  fi
  realpath "$tree/build/release"
}
old=${DFS_OLD_BUILD:-$(build_old_release)}

as_old() { DFS=$old/tools/dfs DFS_MOUNT=$old/fuse-client/dfs-mount "$@"; }
upgrade_status() { ask upgrade status --json | jq -r "$1"; }

start_old_group() { # with the files kept/*, and a cluster of the same release that mirrors them
  as_old up --closed --nameservers 3 --stores 4 --mounts 2 --replicas 2
  mkdir "$M1/work"
  create 3 kept/{a,b,c,d,changing}
  as_old standby_dev up --closed --stores 1
  start_sshd
  as_old authorize old "$M1/kept"
  authorize new "$M1/kept"
  DFS_SSH=$(ssh_with old)
  export DFS_SSH
  as_old standby mirror add "$(url "$M1/kept")" "$S/kept" --no-timer -q
}

declare -A expected
change_file() { echo "$1" | dd of=changing bs=1000 seek=$((${#expected[@]} * 100)) conv=notrunc,fsync status=none; }
nothing_is_lost() { # STEP
  local name
  say "checking: $1"
  await_complete 3
  await_healthy
  snapshot create "$M1/kept" "$1"
  expected[$1]=$(manifest "$M1/kept")
  in_both "$M1/kept" kept change_file "$1"
  for name in before "$1"; do is_unchanged "$name"; done
  matches_model "$M2"
  as_old standby mirror sync "$S/kept" -q
  same_trees "$M2/kept" "$S/kept"
  check_workloads
}
is_unchanged() { diff <(echo "${expected[$1]}") <(manifest "$M2/kept/.snap/$1") || fail "the snapshot $1 has changed"; }

upgrade_daemon() { # ID
  terminate "$1"
  dev start "$1"
  equal "$(readlink "/proc/$(of "$1" pid)/exe" | grep -c "^$old/")" 0
}
finish_upgrade() {
  local name
  restart_leader
  nothing_is_lost failed-over
  finish_workloads
  for name in "${!expected[@]}"; do is_unchanged "$name"; done
}
