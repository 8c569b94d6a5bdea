#!/bin/bash
# An existing build follows an upgrade of system headers that are dated before it, as dpkg dates them, both without ccache and with it.
# A small project uses DFS's CMake rules, and a private directory of system headers.
set -euo pipefail
source=$(realpath "$(dirname "$0")/../..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir include
export CPLUS_INCLUDE_PATH=$work/include CCACHE_DIR=$work/cache

{
  sed '/^include(packaging.cmake.dfs/q' "$source/CMakeLists.txt"
  echo 'add_library(dfs_schema STATIC schema.cc)
        target_precompile_headers(dfs_schema PRIVATE <prelude.h> <library.h>)
        add_library(dfs_cold_headers STATIC schema.cc)
        target_compile_options(dfs_cold_headers PRIVATE -Og)
        target_precompile_headers(dfs_cold_headers PRIVATE <prelude.h> <library.h>)
        dfs_program(program main.cc)
        add_executable(plain main.cc)'
} > CMakeLists.txt
ln -s "$source/packaging" .
touch schema.cc
printf '#include <library.h>\n#include <stdio.h>\nint main() { printf("%%d", version()); }\n' > main.cc

fail() { cat log; echo "FAILED with ccache $mode: $*"; exit 1; }
install_header() { # VERSION YEAR
  printf '#pragma once\ninline int version() { return %s; }\n' "$1" > include/library.h
  touch -d "$2-01-01" include/library.h
}
builds() { # VERSION
  cmake --build build &> log || fail "version $1 does not build"
  [ "$(build/program) $(build/plain)" = "$1 $1" ] || fail "a program was not rebuilt for version $1"
}

for mode in off on; do
  launcher=OFF
  [ $mode = off ] || launcher=$(command -v ccache) || { echo "SKIPPED: ccache is not installed"; break; }
  install_header 1 2001
  cmake -B build -G Ninja "-DDFS_CCACHE=$launcher" &> log || fail "cmake"
  builds 1
  install_header 1 2002 # most headers of an upgrade change only their date
  echo "// edited with ccache $mode" >> main.cc
  builds 1
  install_header 2 2003
  builds 2
  install_header 1 2001
  cmake -B build &> log # as both of the README's commands do
  builds 1
  touch "include/another-$mode.h"
  builds 1
  ! grep -q Building log || fail "a new library has caused a rebuild"
done
