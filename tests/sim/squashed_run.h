#pragma once
// Shared code of the seeded runs with a root-squash machine (A22).

#include "tests/sim/run.h"
#include "tests/sim/secure_history.h"
#include "tests/sim/seeds.h"
#include "tests/sim/workload.h"

#include <kj/debug.h>
#include <kj/function.h>

#include <cstdint>

namespace dfs {

inline SimShape squashedShape(uint32_t nameservers) {
  return {.stores = 1,
          .replicas = 1,
          .delaysNames = true,
          .nameservers = nameservers,
          .security = SecurityMode::CLOSED};
}

inline void openRootToAll(SecureHistory& c, uint32_t client) {
  SetAttr set{.mode = true, .to = {.mode = 0777}};
  KJ_REQUIRE(c.get(c.vfs(client).setattr(kRootInode, set, nullptr, {})).ok());
}

// An exception counts as a failure of the run.
inline RunResult runWithJournal(SecureHistory& c, Journal& journal,
                                kj::FunctionParam<void()> steps) {
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&steps]() { steps(); }))
    journal.fail(e->getDescription().cStr());
  return {journal.failures(), journal.lines(), kj::str(c.nameservers(), " name servers").cStr(),
          journal.hash()};
}

// Even seeds have three name servers. Returns the sum of the runs' `count`.
template <typename Run> uint64_t runSquashedSeeds(uint64_t (Run::*count)() const) {
  uint64_t sum = 0;
  auto runOne = [&](uint64_t seed, uint32_t nameservers) {
    Run run(seed, nameservers != 0 ? nameservers : seed % 2 == 0 ? 3 : 1);
    auto result = run.run();
    sum += (run.*count)();
    return result;
  };
  runSeeds(runOne, 4);
  return sum;
}

}  // namespace dfs
