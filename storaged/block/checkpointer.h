#pragma once
// Checkpoints: the index becomes durable, overwritten units reach their places, and dropped space returns.
//
// The steps, and what recovery does after a crash in each:
//   1. the next log is made; intents pause; all is synced   replays the old log
//   2. the index is committed; intents go to the next log   replays both logs, or as in 3
//   3. units are written back                               takes only the units from the old log, and replays the next one
//   4. the old log is retired; dropped places are freed     replays the next log; the next checkpoint frees the rest
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "storaged/block/journal.h"

namespace dfs::block {

class Checkpointer {
 public:
  Checkpointer(StoreParts& parts, Journal& journal) : parts_(parts), journal_(journal) {}
  KJ_DISALLOW_COPY(Checkpointer);

  Task<void> run();
  Task<void> awaitNeededSpace();  // as in BlockStore
  Task<void> awaitNext();         // causes one. It also resolves when the store ends
  Task<void>
  beginConversion();  // the same; that one is the last of format 4. REQUIRES: as for IndexKv::lmdb()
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
  uint64_t begun_ = 0, completed_ = 0;  // checkpoints past step 1; past step 4
  Signal progressed_;
  bool closing_ = false;
  bool beginsConversion_ = false;
  Errno unfinished_ = Errno::OK;  // why one has stopped after step 1: there can be no other
};

}  // namespace dfs::block
