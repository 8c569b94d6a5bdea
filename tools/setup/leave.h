#pragma once
// `dfs leave`: undoes `dfs init` or `dfs join` on this machine.
//
// Thread: main's. Errors: those of common/program/command_failure.h.
// Invariants:
//   1. No data directory is deleted.
//   2. Settings are removed after what they describe, so a repeated run completes an interrupted
//      one.

namespace dfs {

void leaveCluster(bool planOnly, bool noSystemd);

}  // namespace dfs
