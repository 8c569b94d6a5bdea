#pragma once
// The workloads of `dfs bench`: one process, ordinary system calls, on any file system.
//
// Thread: main's; everything here blocks. Errors: those of common/program/command_failure.h.
// Invariant: all files are created in one new directory, which is removed at the end, even after an
// error or SIGINT.

#include <functional>
#include <string>

namespace dfs {

struct BenchOptions {
  std::string directory;
  double seconds = 4;  // After this time, a workload starts no further operation.
};

struct BenchResult {
  const char* name;   // for programs
  const char* title;  // for people
  double rate;
  const char* unit;
};

void runBenchWorkloads(const BenchOptions& options,
                       const std::function<void(const BenchResult&)>& report);

}  // namespace dfs
