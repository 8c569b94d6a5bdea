#pragma once
// Takes checkpoints. In each, the index becomes durable, overwritten units reach their places, and
// dropped space is freed.
//
// The steps, and what recovery does after a crash in each:
//   1. The next log is made, intents pause, and everything is synced. Recovery replays the old log.
//   2. The index is committed, and intents go to the next log. Recovery replays both logs or, if
//      the commit was durable, acts as in step 3.
//   3. Units are written back. Recovery takes only the units from the old log, and replays the next
//      log.
//   4. The old log is retired, and dropped places are freed. Recovery replays the next log, and the
//      next checkpoint frees the rest.
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "storaged/block/journal.h"

namespace dfs::block {

class Checkpointer {
 public:
  Checkpointer(StoreParts& parts, Journal& journal) : parts_(parts), journal_(journal) {}
  KJ_DISALLOW_COPY(Checkpointer);

  Task<void> run();
  Task<void> awaitNeededSpace();  // See BlockStore.
  Task<void> awaitNext();
  // Causes a checkpoint and waits for it. Also resolves when the store closes or fails.
  Task<void> beginConversion();
  // Like awaitNext(), and that checkpoint is the last of format 4.
  // REQUIRES: as for IndexKv::lmdb().
  bool isClosing() const { return closing_; }
  Task<Errno> close();
  // This takes the last checkpoint. After NO_SPACE, the next start completes it.

 private:
  Task<Errno> checkpoint();
  Task<Errno> prepareLog();
  void recordSpace();
  Meta metaAfter(uint64_t oldLog) const;
  Task<Errno> complete(kj::Promise<Errno> committed, uint64_t oldLog);
  Task<void> waitForRoom();

  StoreParts& parts_;
  Journal& journal_;
  FifoLock turn_;
  uint64_t begun_ = 0, completed_ = 0;
  // The number of checkpoints that are past step 1, and past step 4.
  Signal progressed_;
  bool closing_ = false;
  bool beginsConversion_ = false;
  Errno unfinished_ = Errno::OK;
  // Why a checkpoint has stopped after step 1. No further checkpoint is possible then.
};

}  // namespace dfs::block
