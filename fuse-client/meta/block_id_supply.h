#pragma once
// Supplies prefetched ids for one kind of new block. It uses the chains round robin, so that the
// blocks of a file lie on different chains. The name server hands out ids of chains that have room;
// the caller uses refused() to report a chain that has filled up since.
//
// Thread: the loop's. Owner: BlockIdCache.
// Invariants:
//   1. An id is given out once, and only under the session to which it was allotted (R3).
//   2. next() and nextForSmallFile() give no id of a chain that is down while another chain serves.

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
    bool small = false;  // The ids are for the first blocks of small files, which go to SSDs (J3).
    auto operator<=>(const Kind&) const = default;  // NOLINT(modernize-use-nullptr)
  };
  BlockIdSupply(Session& session, kj::TaskSet& tasks, Kind kind)
      : session_(session), tasks_(tasks), kind_(kind) {}
  KJ_DISALLOW_COPY(BlockIdSupply);

  struct Fresh {
    BlockId block;
    uint64_t batch;  // The number of the batch in which the id came.
  };
  Task<Outcome<Fresh>> next(kj::Maybe<ChainId> notOn);
  // Fails with NO_SPACE if no chain other than `notOn` has room. Waits while the name server is
  // unreachable.
  Task<Outcome<BlockId>> nextOn(ChainId chain, kj::Function<std::vector<ChainId>()> upcoming);
  // Yields an id on that chain, for the copy of one of its blocks (B7). If the name server must be
  // asked, the request also covers `upcoming`, the chains that will probably be needed next. Fewer
  // than 2 * kIdsPerChain ids are kept per chain.
  kj::Promise<Outcome<Fresh>> nextForSmallFile();
  // Works like next(). Once this mount has written many small files, consecutive files go to one
  // chain, so that a resync finds them side by side (H12).
  void refused(uint64_t batch);
  // Reports that a chain of that batch is full. Other chains may be full too, so the ids of that
  // and all earlier batches are dropped, and the name server is asked again where there is room.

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
  std::deque<Range> runs_;  // For small files. They do not count in `left_`.
  uint32_t filesUntilRunsFetch_ = kBatchMax;
  uint64_t left_ = 0;
  uint64_t batches_ = 0;
  uint64_t avoidedBatch_ = 0;
  // The last batch of which ids were dropped because their chain is down.

  uint32_t batch_ = kBatchMin;
  FifoLock fetching_;
  bool aheadRuns_ = false;
  std::map<ChainId, std::vector<BlockId>> forCopies_;
  // The ids of each chain are in ascending order.

  std::set<ChainId> awaitedChains_;
  FifoLock fetchingForCopies_;
};

}  // namespace dfs
