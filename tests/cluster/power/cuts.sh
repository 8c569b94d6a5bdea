#!/bin/bash
# Synced data survives seeded power cuts under ext4, XFS and btrfs, health returns without an operator, and fsck is clean.
# `cuts.sh --help` lists the options of cuts.py; docs/testing.md describes the test.
. "$(dirname "$0")/../lib.sh"
python3 -B "$here/power/cuts.py" "$ROOT" "$@"
