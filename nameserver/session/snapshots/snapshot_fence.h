#pragma once
// Moves all chains to new epochs between the removal of a snapshot and the first write into its
// blocks (F13). An older copy of the metadata, which still has the snapshot, can then tell by a
// block's epoch that it was overwritten.
//
// Thread: the loop's. Owner: Sessions, for one term; what it is given outlives it.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "nameserver/cluster/cluster_roles.h"
#include "nameserver/meta/keys.h"

#include <set>

namespace dfs {

class SnapshotFence {
 public:
  SnapshotFence(Env& env, Queries& queries, StoreAccess& cluster, Fences& fences);
  KJ_DISALLOW_COPY(SnapshotFence);

  void beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next);
  Task<bool> advance();  // waits until there is a reason, then moves the chains once

  bool covers(InodeId file);      // it must not be written in place yet
  Task<void> wait(InodeId file);  // until it may, or for a few seconds
  void protect(InodeId file, std::vector<RowInfo>& rows);
  // Marks them as shared while it is covered, so that writes go to new blocks.

 private:
  struct Trees {
    std::set<InodeId> tops;  // directories or files
    bool all = false;

    bool empty() const { return !all && tops.empty(); }
    void add(InodeId top);
  };
  void noteRemoval(uint64_t snapshot);
  bool storesHave(uint64_t view);
  bool isResyncing();

  Env& env_;
  Queries& queries_;
  StoreAccess& cluster_;
  Fences& fences_;
  Trees advancing_, waiting_;  // for the move under way; for the next
  bool resting_ = false;       // no move is to be expected soon
  Signal removed_, advanced_;
};

}  // namespace dfs
