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

  void update();  // now, and not only within a tenth of a second

 private:
  Task<void> poll();

  Env& env_;
  Queries& queries_;
  uint64_t version_ = 0;  // of the AccessRecord that Trust has
  kj::Promise<void> polling_ = nullptr;
};

}  // namespace dfs
