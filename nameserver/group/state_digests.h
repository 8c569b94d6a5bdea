#pragma once
// One member's part in comparing the metadata (N13): reads ranges of records, and sums them at a given entry of the log.
//
// Thread: the loop's. Owner: Member; what it is given outlives it. Its promises may outlive it, and then throw DISCONNECTED.

#include "common/async/task.h"
#include "common/base/env.h"
#include "nameserver/group/damage_alarm.h"
#include "nameserver/group/repair_files.h"

namespace dfs {

struct StatePlace {
  uint8_t table = 0;  // kKvTablesMax: the end
  std::string key = {};
};

struct RangeDigest {
  uint64_t digest = 0;  // 0: unknown
  StatePlace end = {};  // the first record that is not part of it
};

class StateDigests {
 public:
  StateDigests(Env& env, KvReader& kv, DamageAlarm& alarm) : env_(env), kv_(kv), alarm_(alarm) {}
  ~StateDigests() noexcept(false);
  KJ_DISALLOW_COPY(StateDigests);

  void applied(uint64_t index);  // call at the start, and after each entry

  // As the methods of schema::CheckedPeer.
  kj::Promise<uint64_t> prefetch(StatePlace from);
  kj::Promise<RangeDigest> digest(StatePlace from, uint64_t index);
  void outvoted(uint64_t index);
  Repair lastRepair;

  const StatePlace& lastPlace() const { return lastPlace_; }  // where a new leader goes on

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
  std::optional<Waiter> waiter_;  // a leader asks for one at a time
  kj::Canceler reads_;
};

}  // namespace dfs
