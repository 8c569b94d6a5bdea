#pragma once
// Numbers the updates of blocks, and retries each until the head of its chain gives a final answer.
//
// Thread: the loop's. Owner: StorageClient; the constructor's arguments outlive it.
// Invariant: a write keeps its request id while its chain serves, and the ids of requests in flight
// stay within kBlockWindow (C6).

#include "common/cluster/block_update.h"
#include "fuse-client/remote/request_window.h"
#include "fuse-client/remote/store_calls.h"
#include "fuse-client/remote/store_room.h"
#include "fuse-client/remote/update_sender.h"

namespace dfs {

class StoreWriter {
 public:
  StoreWriter(Env& env, Session& session, StoreCalls& calls, StoreRoom& room);
  KJ_DISALLOW_COPY(StoreWriter);

  Task<Outcome<Written>> write(BlockUpdate update, std::optional<StoragePolicy> newUnder = {});
  // The update's data must live until the task resolves. The caller must send only one update at a
  // time for a block. Pass `newUnder` if no block map has the block yet, so that any chain of that
  // policy would do.
  // REQUIRES: the task is not dropped while somebody may write the block again.
  // Errors: NO_SPACE means that nothing was done. So does NO_BLOCK, which is caused by lost bytes
  // (B5, H6). NOT_SUP means that the update met lost data, and plain updates must do its work.
  // AGAIN, only with `newUnder`, means that the block's chain is down and another one serves; the
  // update may still happen, so the block must be given up.

  bool idle() const { return numberingEra_ != session_.era() || window_.underWay() == 0; }
  uint64_t nextRequest() const { return numberingEra_ == session_.era() ? window_.next() : 1; }
  void continueAt(uint64_t nextRequest) {
    numberingEra_ = session_.era();
    window_.beginAnew(nextRequest);
  }

 private:
  Env& env_;
  Session& session_;
  StoreCalls& calls_;
  StoreRoom& room_;
  uint64_t numberingEra_ = 0;
  RequestWindow window_{kBlockWindow};
  UpdateSender sender_;
};

}  // namespace dfs
