# shellcheck shell=bash
# The record of the checks that a release has passed, in build/passed. An edit starts a new record, unless it is in a document, a benchmark,
# a cluster script, its Python helpers or the simulator: then only the checks that it can affect are forgotten.

fingerprint() { # FIND-TEST...: of what decides the results: those files' contents and modes, and the number of seeds
  {
    echo "${SEEDS:-}"
    find . \( -path './build*' -o -path ./out -o -name .git -o -name __pycache__ -o -name .mypy_cache \) -prune -o \
      -type f "$@" ! -name '*.log' ! -name '*.out' ! -name '*.swp' -printf '%m %p\0' -fprint0 "${results:?}/files" | sort -z
    sort -z "$results/files" | xargs -0 sha256sum
  } | sha256sum | cut -c 1-16
}

forget_if_changed() { # PART FINGERPRINT CHECK...: these are regular expressions, and match under each profile
  local mark="fingerprint of $1:"
  ! grep -qxF "$mark $2" "$passed_before" || return 0
  { echo "$mark .*"; printf '%s( \\(.*\\))?\n' "${@:3}"; } | grep -vxEf - "$passed_before" > "$results/kept"
  echo "$mark $2" | cat "$results/kept" - > "$passed_before"
}

open_record() { # [--restart]
  local script scripts folder folders affected linters='linters on new files'
  local simulator=(-path './tests/sim/*' ! -path './tests/sim/world/*' ! -name '*.md') # all unit tests use the world
  local shared=(! -name '*.md' ! -path './tests/bench/*' ! \( "${simulator[@]}" \))
  scripts=$(cluster_jobs ci,full,workloads,long every | awk '{ print $1 }' | sort -u)
  for script in $scripts; do shared+=(! -path "./tests/cluster/$script.sh"); done
  folders=$(sed -n 's,/.*,,p' <<< "$scripts" | sort -u)
  for folder in $folders; do shared+=(! -path "./tests/cluster/$folder/*.py"); done
  passed_before=build/passed/$(fingerprint "${shared[@]}")
  mkdir -p build/passed
  [ -z "$1" ] || rm -f "$passed_before"
  touch "$passed_before"

  mapfile -t affected < <(scripts_matching '\.md\b')
  forget_if_changed documents "$(fingerprint -name '*.md')" "${affected[@]}"
  forget_if_changed simulator "$(fingerprint "${simulator[@]}")" '\w+ simulator, .*' "$linters"
  forget_if_changed benchmarks "$(fingerprint -path './tests/bench/*' ! -name '*.md')" "$linters"
  for folder in $folders; do
    mapfile -t affected < <(scripts_matching "$folder/[^ ]*\\.py")
    forget_if_changed "the helpers in $folder" "$(fingerprint -path "./tests/cluster/$folder/*.py")" "$folder/.*" "${affected[@]}" "$linters"
  done
  for script in $scripts; do
    forget_if_changed "$script" "$(fingerprint -path "./tests/cluster/$script.sh")" "$script" "$linters"
  done
}
