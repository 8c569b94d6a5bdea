#pragma once
// At a member of a chain's stripes, executes the calls of the chain's head in the order in which
// they were sent (Z2). Nothing is stored, because no message outlives a connection, and a start
// begins with a new view.
//
// Thread: the loop's. Owner: ColdData.

#include "storaged/chain/view_keeper.h"

namespace dfs {

class CallOrder {
 public:
  explicit CallOrder(ViewKeeper& keeper) : keeper_(keeper) {}
  KJ_DISALLOW_COPY(CallOrder);

  Task<Outcome<kj::Own<FifoLock::Hold>>> enter(RequestContext sender, ChainId id,
                                               uint64_t sequence);
  // Errors: STALE if a later call has entered already; WRONG_EPOCH; WRONG_CLUSTER.

 private:
  struct Chain {
    std::pair<uint64_t, uint64_t> last;  // epoch and sequence
    FifoLock turn;
  };
  ViewKeeper& keeper_;
  std::map<ChainId, Chain> chains_;
};

}  // namespace dfs
