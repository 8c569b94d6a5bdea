#pragma once
// Sends one attempt of a block update to the head of its chain. Only this class knows the three
// write RPCs:
//
//   write        one plain update
//   writeSmall   a batch of plain updates
//   update       a batch of updates of any kind
//
// Thread: the loop's. Owner: StoreWriter; the constructor's arguments outlive it.

#include "common/async/batcher.h"
#include "common/cluster/block_update.h"
#include "fuse-client/remote/request_window.h"
#include "fuse-client/remote/store_calls.h"
#include "fuse-client/remote/write_stamps.h"

namespace dfs {

class UpdateSender {
 public:
  UpdateSender(Session& session, StoreCalls& calls, const RequestWindow& window);
  KJ_DISALLOW_COPY(UpdateSender);

  struct Reply {
    Errno err = Errno::OK;
    std::vector<BlockStamp> members;  // Sorted.
    bool hasHeadroom = false;
    bool synced = false;
  };
  kj::Promise<Reply> send(const ChainInfo& chain, const BlockUpdate& update,
                          kj::ArrayPtr<const uint64_t> sums, uint64_t sequence, bool isFirstTry);
  // Small first attempts are batched. Throws DISCONNECTED if the head is unreachable or the chain's
  // epoch ends.
  // REQUIRES: the chain has a head; `update` and `sums` outlive the promise.

 private:
  struct Attempt {
    // The update and the checksums live as long as somebody waits for the reply.
    schema::StorageDaemon::Client head;
    uint64_t epoch;
    const BlockUpdate* update;
    kj::ArrayPtr<const uint64_t> sums;
    uint64_t sequence;
  };
  void fill(schema::Write::Builder write, const Attempt& one);
  kj::Promise<Reply> sendOne(Attempt& one);
  kj::Promise<std::vector<Reply>> sendBatch(std::vector<Attempt*> all);

  Session& session_;
  StoreCalls& calls_;
  const RequestWindow& window_;

  Batcher<std::vector<NodeId>, Attempt, Reply> batches_;
  // Keyed by the update's path through the chain, head first.
};

}  // namespace dfs
