#pragma once
// Runs a test for many seeds. These environment variables control it:
//   - DFS_SIM_SEEDS is the number of seeds.
//   - DFS_SIM_SEED runs this seed alone, and prints its journal.
//   - DFS_SIM_FIRST is the first seed (1 by default).
//   - DFS_SIM_NAMESERVERS is the number of name servers in every run.

#include "tests/sim/run.h"

#include <kj/debug.h>

#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <functional>

namespace dfs {

inline uint64_t fromEnvironment(const char* name, uint64_t otherwise) {
  auto value = getenv(name);
  return value == nullptr ? otherwise : strtoull(value, nullptr, 10);
}

inline void quietLog() {
  // Servers and clients log many messages during faults, and these are expected.
  bool loud = getenv("DFS_SIM_LOUD") != nullptr;
  kj::_::Debug::setLogLevel(loud ? kj::LogSeverity::INFO : kj::LogSeverity::FATAL);
}

inline void runSeeds(const std::function<RunResult(uint64_t seed, uint32_t nameservers)>& run,
                     uint64_t seeds = 30) {
  auto* test = testing::UnitTest::GetInstance()->current_test_info();
  quietLog();
  uint64_t only = fromEnvironment("DFS_SIM_SEED", 0);
  uint64_t first = only != 0 ? only : fromEnvironment("DFS_SIM_FIRST", 1);
  uint64_t count = only != 0 ? 1 : fromEnvironment("DFS_SIM_SEEDS", seeds);
  auto nameservers = static_cast<uint32_t>(fromEnvironment("DFS_SIM_NAMESERVERS", 0));
  for (uint64_t seed = first; seed < first + count; ++seed) {
    auto result = run(seed, nameservers);
    if (only != 0) {
      for (auto& line : result.lines) printf("%s\n", line.c_str());
      printf("seed %lu: %s; %lu encodings, %lu virtual ms, trace %016lx\n", seed,
             result.about.c_str(), result.encodings, result.virtualMs, result.trace);
    }
    for (auto& failure : result.failures) {
      ADD_FAILURE() << failure << "\n  " << result.about << "\n  replay: DFS_SIM_SEED=" << seed
                    << " DFS_SIM_NAMESERVERS=" << nameservers
                    << " dfs_sim_test --gtest_filter=" << test->test_suite_name() << "."
                    << test->name();
      if (only == 0) break;
    }
  }
}

}  // namespace dfs
