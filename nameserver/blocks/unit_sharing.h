#pragma once
// Finds out who else uses the units of some blocks, through other blocks that share them (B7).
//
// Thread: the loop's. The arguments that are references outlive the promise.
// Invariant: it may miss a user, but names none that the stores and the metadata did not show.

#include "common/async/task.h"
#include "common/base/unit_set.h"
#include "nameserver/cluster/cluster_roles.h"
#include "nameserver/meta/queries.h"
#include "nameserver/meta/snapshots/block_claims.h"

#include <functional>

namespace dfs {

struct Sharers {
  std::map<BlockId, std::map<BlockId, UnitSet>> of;  // As NodeControl.sharers reports them.
  bool complete = true;                              // If false, asking again may tell more.
};
using AskSharers = std::function<kj::Promise<Sharers>(std::vector<BlockId>)>;
Task<Sharers> askSharers(Env& env, StoreAccess& cluster, std::vector<BlockId> blocks);
// Asks the heads of the blocks' chains.

struct SharedBlock {
  struct Use {
    meta::BlockUser user;
    BlockId through;
    UnitSet units;
  };

  BlockId id;
  HoleMap holes;
  std::vector<meta::BlockClaim> claims;  // Not empty.
  UnitSet inSnapshots;
  std::vector<Use> others = {};

  UnitSet countedElsewhere(meta::BlockUser user) const;
};

Task<bool> findOtherUses(Clock& clock, Queries& queries, const AskSharers& ask,
                         std::vector<SharedBlock>& blocks);
// Fills `others`, and adds to `inSnapshots`, in short steps. Returns whether all answers were
// complete.

}  // namespace dfs
