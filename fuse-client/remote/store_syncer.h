#pragma once
// Syncs chains at each of their members. Concurrent syncs share their calls to a store.
//
// Thread: the loop's. Owner: StorageClient; the constructor's arguments outlive it.
// Invariant: a chain counts as synced only when every serving member of its epoch has answered.

#include "common/async/background_tasks.h"
#include "fuse-client/remote/store_calls.h"
#include "fuse-client/remote/write_stamps.h"

#include <memory>

namespace dfs {

class StoreSyncer final {
 public:
  StoreSyncer(Env& env, Session& session, StoreCalls& calls)
      : env_(env), session_(session), calls_(calls) {}
  KJ_DISALLOW_COPY(StoreSyncer);

  Task<Outcome<SyncStamps>> sync(std::vector<ChainId> chains);
  // Resolves when all writes that these chains acknowledged before this call are on every serving
  // member's disk.

 private:
  struct SyncOne {
    Errno err = Errno::IO;
    uint64_t since = 0;  // The store's boot id (Y8), not a time.
    std::map<ChainId, uint64_t> servedFrom;
  };
  using SharedSync = std::shared_ptr<const SyncOne>;  // Thousands may wait for the same answer.
  struct SyncBatch {
    // The contents of one call to a store. A sync that arrives while a call is in flight joins the
    // next batch.
    std::map<ChainId, uint64_t> chains;
    std::vector<kj::Own<kj::PromiseFulfiller<SharedSync>>> waiters;
  };
  struct Syncing {
    bool underWay = false;
    kj::Own<SyncBatch> next;
  };

  kj::Promise<SharedSync> syncNode(NodeId node,
                                   const std::vector<std::pair<ChainId, uint64_t>>& chains);
  Task<void> runSyncs(NodeId node, Syncing& syncing);
  Task<SyncOne> syncCall(NodeId node, std::map<ChainId, uint64_t> chains);

  Env& env_;
  Session& session_;
  StoreCalls& calls_;
  std::map<NodeId, Syncing> syncing_;
  BackgroundTasks tasks_{"work with the storage daemons failed"};
};

}  // namespace dfs
