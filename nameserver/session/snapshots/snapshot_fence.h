#pragma once
// Moves all chains to new epochs between the removal of a snapshot and the first write into its
// blocks (F13). An older copy of the metadata, which still has the snapshot, can then tell by a
// block's epoch that it was overwritten.
//
// Thread: the loop's. Owner: Sessions, for one term. The constructor's arguments outlive it.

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
  Task<bool> advance();
  // Waits until a snapshot's removal requires it, then moves the chains to new epochs once.

  bool covers(InodeId file);  // Returns whether the file must not be written in place yet.
  Task<void> wait(InodeId file);
  // Waits until the file may be written in place, but for a few seconds at most.
  void protect(InodeId file, std::vector<RowInfo>& rows);
  // While the file is covered, marks its block map entries as shared, so that writes go to new
  // blocks.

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
  Trees advancing_, waiting_;
  // The trees that the current epoch change covers, and those that wait for the next one.
  bool resting_ = false;  // No epoch change is to be expected soon.
  Signal removed_, advanced_;
};

}  // namespace dfs
