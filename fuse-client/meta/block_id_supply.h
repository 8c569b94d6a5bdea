#pragma once
// The ids for one kind of new blocks, fetched ahead, used round robin over chains so that the blocks
// of a file lie on different ones. The name server hands them out where there is room; what has
// filled since is told by refused().
//
// Thread: the loop's. Owner: BlockIdCache.
// Invariants:
//   1. An id is given out once, and only under the session that it was handed to (R3).
//   2. next() and nextForSmallFile() give none of a chain that is down while another one serves.

#include "common/async/waiting.h"
#include "fuse-client/remote/session.h"

#include <deque>
#include <map>
#include <set>

namespace dfs {

class BlockIdSupply {
 public:
  struct Kind {
    StoragePolicy policy;
    bool small = false;                             // J3
    auto operator<=>(const Kind&) const = default;  // NOLINT(modernize-use-nullptr)
  };
  BlockIdSupply(Session& session, kj::TaskSet& tasks, Kind kind)
      : session_(session), tasks_(tasks), kind_(kind) {}
  KJ_DISALLOW_COPY(BlockIdSupply);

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

  capnp::Request<schema::Session::AllotParams, schema::Session::AllotResults> newRequest(
      schema::Session::Client& session) const;
  bool isAvoided(const Range& range);
  Task<Errno> fetch();
  Task<Errno> fetchOn(ChainId chain, std::vector<ChainId> upcoming);
  kj::Maybe<Fresh> pop(kj::Maybe<ChainId> notOn);
  Task<void> fetchRuns();
  void forgetOldSession();

  Session& session_;
  kj::TaskSet& tasks_;
  const Kind kind_;
  uint64_t era_ = 0;
  std::deque<Range> ranges_;
  std::deque<Range> runs_;  // for small files; not part of left_
  uint32_t filesUntilRunsFetch_ = kBatchMax;
  uint64_t left_ = 0;
  uint64_t batches_ = 0;
  uint64_t avoidedBatch_ = 0;  // the last of which ids were dropped because their chain is down
  uint32_t batch_ = kBatchMin;
  FifoLock fetching_;
  bool aheadRuns_ = false;
  std::map<ChainId, std::vector<BlockId>> forCopies_;  // ascending
  std::set<ChainId> awaitedChains_;
  FifoLock fetchingForCopies_;
};

}  // namespace dfs
