#!/bin/bash
# Fails unless PATH has GCC 16 and CMake 4.4 or later versions, and says how to get them. Scripts call it before they install anything.
set -uo pipefail

at_least() { # VERSION COMMAND...: the first number that COMMAND prints is no lower than VERSION.
  local found
  found=$("${@:2}" 2> /dev/null) && [[ $found =~ [0-9][0-9.]* ]] && printf '%s\n' "$1" "${BASH_REMATCH[0]}" | sort --check=quiet --version-sort
}

missing=
at_least 16 g++ -dumpfullversion || at_least 16 g++-16 -dumpfullversion || missing='GCC 16 (as g++ or g++-16)'
at_least 4.4 cmake --version || missing+="${missing:+ and }CMake 4.4"
[ -n "$missing" ] || exit 0

cat >&2 << TEXT
DFS needs $missing, which PATH does not have: $PATH
To get the toolchain from conda-forge, put micromamba (https://mamba.readthedocs.io) into /usr/local/bin, and run:

  sudo packaging/install-toolchain.sh

docs/installation.md has the details.
TEXT
exit 1
