#!/bin/bash
# clang-tidy, flake8, shellcheck and mypy on the files that have come since linters run here (older ones are left as they are).
#
#   tests/lint.sh [FILE...]    all of them, or those among these. Paths count from the top of the tree
set -uo pipefail
since=189463b
cd "$(dirname "$0")/.." || exit 1
build=$PWD/build/lint
if ! git cat-file -e "$since" 2> /dev/null; then
  echo "SKIPPED: this is no clone with its history: nothing tells which files are new"
  exit 77
fi
# Renames are followed commit by commit: a file that has changed much and moved since is still an old one.
for file; do [ -f "$file" ] || { echo "usage: tests/lint.sh [FILE...]: $file is no file"; exit 2; }; done
mapfile -t new < <(
  {
    git ls-tree -r --name-only "$since" | sed 's/^/old\t/'
    git log --reverse --format= --name-status --diff-filter=R -M "$since..HEAD"
    git diff --name-status --diff-filter=R -M HEAD
    git -c core.quotePath=off --literal-pathspecs ls-files --cached --others --exclude-standard -- "$@" | sed 's/^/now\t/'
  } | awk -F '\t' '$1 == "old" { old[$2] } $1 ~ /^R/ && $2 in old { old[$3] } $1 == "now" && !($2 in old) { print $2 }'
)

source_including() { # HEADER: its own source, or else any, perhaps by way of other headers
  local users
  [ ! -f "${1%.h}.cc" ] || { echo "${1%.h}.cc"; return; }
  users=$(git grep --untracked -lF "#include \"$1\"") || return 0
  grep -m 1 '\.cc$' <<< "$users" || source_including "$(head -n 1 <<< "$users")"
}

sources=() headers=() scripts=() python=() typed=()
for file in "${new[@]}"; do
  [ -f "$file" ] || continue
  case $file in
    *.cc) sources+=("$file") headers+=("$file") ;;
    *.h)
      headers+=("$file")
      # A header is checked through a source that includes it, which may not be among the named files.
      [ $# -eq 0 ] || mapfile -t -O ${#sources[@]} sources < <(source_including "$file")
      ;;
    *.py)
      python+=("$file")
      case $file in tests/*) ;; *) typed+=("$file") ;; esac
      ;;
    *.sh) scripts+=("$file") ;;
    *) ! head -c 64 "$file" | grep -qa '^#!.*sh$' || scripts+=("$file") ;;
  esac
done

tidy() { # FILE...: as one source, for nearly all the time goes into the libraries' headers; in halves where their own names collide
  local others=("${@:2}") said
  # jemalloc with large pages saves a sixth of the time.
  said=$(LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=thp:always,dirty_decay_ms:-1 \
    clang-tidy-22 --quiet "--load=$plugin" -p "$build" --header-filter=. "--line-filter=[${lines#,}]" \
    --extra-arg=-I/usr/include/fuse3 "--extra-arg=-isystem$llvm/include" --extra-arg=-Wno-everything --extra-arg=-Wreserved-identifier \
    "${others[@]/#/--extra-arg=-include$PWD/}" "$1" 2> /dev/null) && return 0
  if [ $# -gt 1 ] && [[ $said == *clang-diagnostic-error* ]]; then
    echo "slower, in halves: $(grep -m2 clang-diagnostic-error <<< "$said")"
    tidy "${@:1:$#/2}" && tidy "${@:$#/2+1}"
  else
    echo "${said:-clang-tidy has failed on $*}"
    return 1
  fi
}
by_component() { # stdin: sources. Those of a component on one line, its tests on another; the longest lines first
  awk -F/ '{
    key = $2 == "gateway" || $2 == "csi" ? $2 : $1
    if ($1 == "tests" && !/_test.cc$/) key = $2 == "bench" ? $0 : $2 # separate programs
    if (/_test.cc$/) key = key " tests " ($2 == "meta" || $2 == "session" ? $2 : "") # their fixtures have the names of others
    of[key] = of[key] " " $0
  } END { for (key in of) print length(of[key]) of[key] }' | sort -rn | cut -d' ' -f2-
}

check_scripts() { # Against lib.sh without its functions, which shellcheck would analyse again for each of 200 scripts
  mkdir -p "$build/outline/subject"
  sed -E '/^\w+\(\) \{ [^#]/d; /^\w+\(\) \{/,/^\}/d' tests/cluster/lib.sh > "$build/outline/lib.sh"
  shellcheck -S warning -x -P "$build/outline:$build/outline/subject:SCRIPTDIR:tests/cluster" "${scripts[@]}"
}

prepare_tidy() { # A compile command for each file, the generated and precompiled headers, and the plugin
  local source=tests/lint/tidy_scope.cc
  llvm=$(realpath "$(dirname "$(realpath "$(command -v clang-tidy-22)")")/..")
  # Not by their links in /usr/bin: clang-tidy looks for the compiler's configuration file beside that name.
  CC=$llvm/bin/clang CXX=$llvm/bin/clang++ cmake -S . -B "$build" -G Ninja -DDFS_CSI=ON -DCMAKE_UNITY_BUILD=OFF > /dev/null || return
  ninja -C "$build" generated/tools/csi/csi.pb.h \
    {rpc-schema/CMakeFiles/dfs_{schema,test_headers},tests/CMakeFiles/dfs_posix_tests}.dir/cmake_pch.hxx.pch > "$build.log" 2>&1 || { tail -n 20 "$build.log"; return 1; }
  plugin=$build/tidy_scope-$(cat "$source" <(clang-tidy-22 --version) | cksum | cut -d ' ' -f 1).so
  [ -e "$plugin" ] || "$llvm/bin/clang++" -std=c++23 -shared -fPIC -isystem "$llvm/include" "$source" -o "$plugin"
}

bad=0
if [ ${#scripts[@]} -gt 0 ]; then check_scripts || bad=1; fi
if [ ${#python[@]} -gt 0 ]; then flake8 --max-line-length 140 "${python[@]}" || bad=1; fi
if [ ${#typed[@]} -gt 0 ]; then mypy --ignore-missing-imports "${typed[@]}" || bad=1; fi
if [ ${#sources[@]} -gt 0 ]; then
  # What it finds in a new header counts, in an older one not.
  lines=$(printf ',{"name":"%s"}' "${headers[@]}")
  prepare_tidy || exit 1
  export -f tidy
  export build lines llvm plugin
  printf '%s\n' "${sources[@]}" | sort -u | by_component | xargs -L 1 -P "$(nproc)" bash -c 'tidy "$@"' tidy || bad=1
fi
echo "${#new[@]} new files looked at"
exit $bad
