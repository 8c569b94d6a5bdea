#pragma once
// Ids for new blocks, fetched ahead, used round robin over chains so that the blocks of a file lie on
// different ones. The name server hands them out where there is room; what has filled since is told by
// refused().
//
// Thread: the loop's. Owner: Client.
// Invariant: an id is given out once, and only under the session that it was handed to (R3).

#include "fuse-client/meta/mutations.h"

#include <deque>
#include <map>
#include <set>

namespace dfs {

class BlockIdCache {
 public:
  BlockIdCache(Session& session, Mutations& mutations, kj::TaskSet& tasks)
      : session_(session), mutations_(mutations), tasks_(tasks) {}
  KJ_DISALLOW_COPY(BlockIdCache);

  struct Fresh {
    BlockId block;
    uint64_t batch;  // in which its id came
  };
  Task<Outcome<Fresh>> next(kj::Maybe<ChainId> notOn);
  // NO_SPACE: no chain has room (or only `notOn`). Waits while the name server is away.
  Task<Outcome<BlockId>> nextOn(ChainId chain, kj::Function<std::vector<ChainId>()> upcoming);
  // For the copy of a block of that chain (B7). If the name server must be asked, it is also asked for the chains that will
  // probably be wanted next. Fewer than 2 * kIdsPerChain are kept for a chain.
  kj::Promise<Outcome<Fresh>> nextForSmallFile();
  // As next(). Once this mount has written many, a run of them goes to one chain, so that a resync finds them side by side (H12).
  void refused(uint64_t batch);
  // A chain of that batch is full, and others may be whose ids came then or before: these are dropped, and the
  // name server is asked where there is room now.
  void discard(std::vector<BlockId> blocks);
  // Written, and never to be published: the name server deletes those that no row names. Else they would take room until the session
  // ends (R3), as they do with an older one.
  uint64_t blocksDiscarding() const { return blocksDiscarding_; }  // not acknowledged yet

 private:
  struct Range {
    ChainId chain;
    uint64_t first;
    uint32_t count;
    uint64_t batch;
  };
  static constexpr uint32_t kFilesPerRun = 64;
  static constexpr uint32_t kRunsPerBatch = 8;
  static constexpr uint32_t kBatchMin = 16;
  static constexpr uint32_t kBatchMax = 256;
  static constexpr uint32_t kIdsPerChain = 16;

  Task<Errno> fetch();
  Task<Errno> fetchOn(ChainId chain, std::vector<ChainId> upcoming);
  kj::Maybe<Fresh> pop(kj::Maybe<ChainId> notOn);
  Task<void> fetchRuns();
  void forgetOldSession();

  Session& session_;
  Mutations& mutations_;
  kj::TaskSet& tasks_;
  uint64_t era_ = 0;
  std::deque<Range> ranges_;
  std::deque<Range> runs_;  // for small files; not part of left_
  uint32_t filesUntilRunsFetch_ = kBatchMax;
  uint64_t left_ = 0;
  uint64_t batches_ = 0;
  uint64_t blocksDiscarding_ = 0;
  uint32_t batch_ = kBatchMin;
  FifoLock fetching_;
  bool aheadRuns_ = false;
  std::map<ChainId, std::vector<BlockId>> forCopies_;  // ascending
  std::set<ChainId> awaitedChains_;
  FifoLock fetchingForCopies_;
};

}  // namespace dfs
