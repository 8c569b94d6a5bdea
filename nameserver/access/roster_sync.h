#pragma once
// Keeps the network's Trust in step with the replicated roster and authority, on followers too.
//
// Thread: the loop's. Owner: Member. Does nothing on a network that authenticates nobody.

#include "common/async/task.h"
#include "common/base/env.h"
#include "nameserver/meta/queries.h"

namespace dfs {

class RosterSync {
 public:
  RosterSync(Env& env, Queries& queries);
  KJ_DISALLOW_COPY(RosterSync);

  void update();  // Updates at once, instead of at the next poll, which is up to 0.1 s away.

 private:
  Task<void> poll();

  Env& env_;
  Queries& queries_;
  uint64_t version_ = 0;  // The version of the AccessRecord that Trust has.
  kj::Promise<void> polling_ = nullptr;
};

}  // namespace dfs
