# shellcheck shell=bash
# `tests/run.sh changed`: runs what affected.py selects for the edited files, in the dev build.

changed_files() { # [BASE]: since that commit; by default those not yet committed, or else those of the last commit
  local files git=(git -c core.quotePath=off)
  files=$("${git[@]}" diff --name-only --no-renames "${1:-HEAD}" -- && "${git[@]}" ls-files --others --exclude-standard) || return
  if [ -n "${1:-}$files" ]; then echo "$files"; else "${git[@]}" diff --name-only --no-renames HEAD^ --; fi
}

skipped() { check "$1" bash -c 'echo "SKIPPED: $0"; exit 77' "$2"; } # NAME REASON

selected() { sed -n "s/^$1 //p" "${results:?}/selected"; } # KIND: one a line

select_tests() { # [BASE]
  changed_files "$1" | python3 tests/runner/affected.py > "$results/selected" || return
  sed '/^unit /s,/[^/]*$,,' "$results/selected" | awk '{ of[$1] = of[$1] " " $2 } END { for (kind in of) print kind ":" of[kind] }' | sort
}

selected_unit_programs() {
  local source
  for source in $(selected unit); do
    grep -rlF "/$source" build/dev/test-sources || check "a test program is built from $source" false >&2
  done | sed 's,.*/,,' | sort -u
}

seed_program() { # KIND
  case $1 in
    ColdSteps) echo dfs_sim_cold_test ;;
    Suspensions) echo dfs_sim_classes_test ;;
    Changes) echo dfs_sim_trees_test ;;
    *) echo dfs_sim_seeds_test ;;
  esac
}

selected_simulator_programs() {
  local kind
  selected histories | sed 's/.*/dfs_sim_&_test/'
  for kind in $(selected seeds); do seed_program "$kind"; done
}

selected_simulator_jobs() {
  local name
  for name in $(selected seeds); do seed_jobs dev "$(seed_program "$name")" "${SEEDS:-4}" "$name"; done
  for name in $(selected histories); do history_jobs dev "dfs_sim_${name}_test" 4; done
}

selected_cluster_jobs() {
  local script
  for script in $(selected script); do
    if [ "$script" = ci ]; then cluster_jobs ci first; else cluster_jobs ci,full,workloads first "tests/cluster/$script.sh"; fi
  done | awk '!seen[$0]++'
}

run_changed() { # [BASE]
  local units=() targets=() files=() clusters computing scripts name
  part='sources and tooling' check "selection" select_tests "$1" || return
  # shellcheck disable=SC2046
  static_checks $(selected check | grep -vx man)

  if [ -n "$(selected unit)" ]; then
    part='build dev' check "configure dev" cmake --preset dev --log-level=WARNING || return
    mapfile -t units < <(selected_unit_programs)
  fi
  clusters=$(selected_cluster_jobs)
  if [ -n "$clusters" ] && [ "$(id -u)" -ne 0 ]; then
    skipped "cluster scripts" "they mount file systems: run this with sudo"
    clusters=
  fi
  for name in $(selected script | grep -xFf <(cluster_jobs long first | cut -f 1)); do
    skipped "$name" "it has tier long: run it with tests/run.sh one $name"
  done
  mapfile -t scripts < <(awk 'NF { print $1 }' <<< "$clusters")
  mapfile -t targets < <({ selected target; selected_simulator_programs; targets_of_scripts "${scripts[@]}"; } | sort -u)
  targets+=("${units[@]}")
  [ ${#targets[@]} -eq 0 ] || built dev "${targets[@]}" || return

  [ -z "$(selected check | grep -x man)" ] || man_pages build/dev
  mapfile -t files < <(selected lint)
  [ ${#files[@]} -eq 0 ] || linters "${files[@]}" &
  [ -z "$clusters" ] || COHERENCE_ROUNDS=${COHERENCE_ROUNDS:-300} run_cluster_jobs dev <<< "$clusters" &
  [ ${#units[@]} -eq 0 ] || UNIT_SEEDS=2 unit_jobs dev "${units[@]}" | part='unit tests' side_by_side
  computing=$(selected_simulator_jobs)
  [ -z "$computing" ] || part=simulator side_by_side <<< "$computing"
  wait
}
