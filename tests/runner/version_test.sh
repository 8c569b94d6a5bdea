#!/bin/bash
# A program's version names its commit, however the sources came, and a new commit compiles one file. A small project uses DFS's CMake rules.
set -euo pipefail
source=$(realpath "$(dirname "$0")/../..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/a clone/packaging"
cd "$work/a clone"
export GIT_CONFIG_GLOBAL=/dev/null TZ=JST-9

cp -r "$source"/packaging/{cmake,.gitattributes} packaging/
sed "s/^commit='[0-9][^']*'/commit='\$Format:%ct %H\$'/" "$source/packaging/version.sh" > packaging/version.sh # if these sources are an export
printf '%s\n' 'cmake_minimum_required(VERSION 4.4)' 'project(dfs VERSION 1.2.3 LANGUAGES CXX)' 'include(packaging/cmake/version.cmake)' \
  'add_executable(program main.cc)' 'target_link_libraries(program dfs_version)' > CMakeLists.txt
printf '#include <stdio.h>\nnamespace dfs { const char* versionText(); }\nint main() { puts(dfs::versionText()); }\n' > main.cc

equal() { [ "$1" = "$2" ] || { echo "FAILED in line ${BASH_LINENO[0]}: '$1' is not '$2'"; exit 1; }; }
configure() { cmake -B ../build -G Ninja -DCMAKE_CXX_COMPILER="${CXX:-clang++}" "$@" > /dev/null; }
build() { echo "$(cmake --build ../build | grep -c Building) compiled: $(../build/program)"; }
commit() { # HOUR: sets `version`
  GIT_COMMITTER_DATE="2026-01-31T$1:00:00Z" git -c user.name=test -c user.email=test@dfs.example commit -q --allow-empty -m test
  version=1.2.3+git20260131.${1}00.$(git rev-parse HEAD | cut -c 1-7)
}

configure
equal "$(build)" "2 compiled: 1.2.3"
git init -q
git add .
for hour in 09 10; do
  commit $hour
  equal "$(build)" "1 compiled: $version"
done
equal "$(build)" "0 compiled: $version"
configure -DDFS_VERSION=1.2.3+site1
equal "$(build)" "1 compiled: 1.2.3+site1"

git archive --prefix=export/ HEAD | tar -x -C ..
equal "$(bash ../export/packaging/version.sh)" "$version"
mkdir copy # inside another project's repository
cp -r CMakeLists.txt packaging copy/
equal "$(bash copy/packaging/version.sh)" 1.2.3
mkdir ../without-git
ln -s "$(command -v sed)" "$(command -v dirname)" ../without-git/
equal "$(PATH=$work/without-git "$BASH" packaging/version.sh)" 1.2.3
[ "$EUID" -ne 0 ] || chown -R 12345 .
equal "$(bash packaging/version.sh)" "$version"
