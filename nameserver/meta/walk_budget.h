#pragma once
// Bounds the work of one step of the event loop in very deep trees, where each item costs a walk to
// the root (L8).
//
// Thread: the loop's. Owner: a local variable of that step, or CommandPacer. Depths are cached, so
// after a rename they are only estimates.
// The state machine uses WalkBudget from format 14 on, so its constants are part of that format.

#include "nameserver/meta/ancestors.h"

#include <rpc-schema/command.capnp.h>

#include <cstdint>

namespace dfs::meta {

class WalkBudget {
 public:
  static constexpr uint32_t kFreeDepth = 32;
  // Up to this depth, the limits on the number of items suffice.

  static constexpr uint64_t kStepsMax = 8192;

  uint32_t depthOf(Store& store, InodeId directory);  // The root has depth 1.
  void spend(Store& store, InodeId directory);  // Charges the walk for one item in that directory.
  bool isSpent() const { return steps_ >= kStepsMax; }

 private:
  friend class CommandPacer;
  Inherited<uint32_t> depths_;
  uint64_t steps_ = 0;
};

class CommandPacer {
  // Applies a WalkBudget to the commands that a leader has logged and not yet applied. Owner:
  // StateMachine.
 public:
  explicit CommandPacer(Kv& kv) : kv_(kv) {}

  void add(schema::Command::Reader command);
  bool isFull() const { return budget_.isSpent() || budget_.depths_.size() >= kInodesMax; }
  void clear() { budget_ = {}; }

 private:
  static constexpr size_t kInodesMax = 1U << 16;

  Kv& kv_;
  WalkBudget budget_;
};

}  // namespace dfs::meta
