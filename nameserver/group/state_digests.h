#pragma once
// One member's part in comparing the metadata (N13). It reads ranges of records, and computes their
// digests at a given log entry.
//
// Thread: the loop's. Owner: Member. The constructor's arguments outlive this object. Its promises
// may outlive it, and then throw DISCONNECTED.

#include "common/async/task.h"
#include "common/base/env.h"
#include "nameserver/group/damage_alarm.h"
#include "nameserver/group/repair_files.h"

namespace dfs {

struct StatePlace {
  uint8_t table = 0;  // The value kKvTablesMax marks the end of the metadata.
  std::string key = {};
};

struct RangeDigest {
  uint64_t digest = 0;  // Zero means unknown.
  StatePlace end = {};  // The first record after the range.
};

class StateDigests {
 public:
  StateDigests(Env& env, KvReader& kv, DamageAlarm& alarm) : env_(env), kv_(kv), alarm_(alarm) {}
  ~StateDigests() noexcept(false);
  KJ_DISALLOW_COPY(StateDigests);

  void applied(uint64_t index);  // Call this at the start, and after each applied entry.

  // These implement the methods of schema::CheckedPeer.
  kj::Promise<uint64_t> prefetch(StatePlace from);
  kj::Promise<RangeDigest> digest(StatePlace from, uint64_t index);
  void outvoted(uint64_t index);
  Repair lastRepair;

  const StatePlace& lastPlace() const { return lastPlace_; }
  // Returns where this member resumes the pass if it becomes the leader.

 private:
  struct Waiter {
    StatePlace from;
    uint64_t index;
    kj::Own<kj::PromiseFulfiller<RangeDigest>> done;
  };
  RangeDigest sum(StatePlace from, size_t bytes);
  Task<uint64_t> readInSteps(StatePlace from);

  Env& env_;
  KvReader& kv_;
  DamageAlarm& alarm_;
  uint64_t applied_ = 0;
  StatePlace lastPlace_;
  std::optional<Waiter> waiter_;  // A leader asks for one digest at a time.
  kj::Canceler reads_;
};

}  // namespace dfs
