#pragma once
// A Kv in memory that keeps across a crash what a disk may keep: the state of some commit() that
// had been called, and no older one than the last that had resolved. Stricter than OverlayKv where
// callers go wrong: a cursor that is used after a write or commit is an assertion.
//
// Thread: the simulator's. Owner: the process that opened it; its MemoryKvState lives on the
// simulated disk.

#include "common/base/kv.h"
#include "tests/sim/world/flush_faults.h"
#include "tests/sim/world/sim_cpu.h"
#include "tests/sim/world/sim_random.h"
#include "tests/sim/world/virtual_time.h"

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace dfs {

struct MemoryKvState {
  using Key = std::pair<uint8_t, std::string>;
  using Table = std::map<Key, std::string>;
  using Delta = std::map<Key, std::optional<std::string>>;

  Table durable;
  std::deque<Delta> underWay;  // commits that were called and have not resolved, oldest first
  bool full = false;           // the disk says NO_SPACE to commits
  bool open = false;
  SimCpu* cpu = nullptr;          // which spends a microsecond on each search and write
  std::optional<Key> unreadable;  // as a damaged page: whatever reads or changes this record throws
  std::shared_ptr<FlushFaults> faults = std::make_shared<FlushFaults>();
  std::vector<Delta> undo;  // of the commits that are only in the drive's cache, oldest first

  void powerCut(SimRandom& random) {
    crash(random);
    if (undo.empty()) return;
    for (auto lost = random.below(undo.size() + 1); lost > 0; --lost, undo.pop_back())
      change(undo.back());
    undo.clear();
  }
  void crash(SimRandom& random) {
    // Also after a killed process: some of the commits under way have reached the disk, in order.
    size_t kept = random.below(underWay.size() + 1);
    for (size_t i = 0; i < kept; ++i) apply(underWay[i]);
    underWay.clear();
  }
  void apply(const Delta& delta) {
    if (faults->lies) {
      auto& before = undo.emplace_back();
      for (auto& [key, value] : delta) {
        auto found = durable.find(key);
        before[key] = found == durable.end() ? std::nullopt : std::optional(found->second);
      }
    }
    change(delta);
  }
  void change(const Delta& delta) {
    for (auto& [key, value] : delta) {
      if (value) {
        durable[key] = *value;
      } else {
        durable.erase(key);
      }
    }
  }
};

kj::Own<Kv> newMemoryKv(std::shared_ptr<MemoryKvState> state, VirtualTime& time, SimRandom& random);
// Only one at a time for one state.

}  // namespace dfs
