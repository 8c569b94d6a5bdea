#pragma once
// Bringing copies in line: the syncing successor of a chain by its predecessor, and this member's own
// uncertain blocks when it has to serve without having been brought up.
//
// Resync (C1, C7): in the ranges of ids whose digests differ (C15), page by page, the successor's inventory beside our own list. A
// block is skipped only if both sides are committed and epoch, version, length and digest are equal.
// Each other one is sent whole under its exclusive turn, so that it is in order with live writes;
// what we do not have is removed there. Then `synced`: the successor syncs its disk and asks to
// serve (Y6). A new epoch starts it over, which is cheap: what is equal is skipped.
// Within a page, blocks go as they lie on the disk; those that share units go one by one in order of
// id, so that each finds the earlier ones there (C14).
// A block that is bad here is repaired first, also from the successor; its lost units go as such (B5).
//
// Recovery: a chain's first member after an outage commits what it has; a doubtful block is taken
// from another registered member that has a whole copy not older, or accepted as it lies (B4). If all
// have lost their memory it first takes from the others that served last what is newer there or
// missing here (C5): its disk may have gone back. Nothing is deleted by that.
//
// Thread: the loop's. Owner: Server. Invariants:
//   1. One resync per chain, for its present epoch and successor.
//   2. At most kResyncChainsAtOnce * kResyncBlocksAtOnce pieces are in flight. A chain that cannot be brought up keeps no other waiting.

#include "storaged/chain/repair_pace.h"
#include "storaged/chain/update.h"

namespace dfs {

class Resync final : private kj::TaskSet::ErrorHandler {
 public:
  Resync(Env& env, ViewKeeper& keeper, BlockStore& store, Forward& forward, Peers& peers,
         BlockTurns& turns, BadBlocks& bad, RepairPace& pace);
  KJ_DISALLOW_COPY(Resync);

  Task<Errno> syncedHere(At at, ChainId chain);
  // From the predecessor: everything was sent. Durable before OK (Y6).
  std::vector<std::pair<ChainId, uint64_t>> asksToServe();
  // (chain, epoch) for the next beat.

  size_t running() const { return running_.size(); }
  uint64_t installedBlocks() const { return installed_; }
  uint64_t skippedBlocks() const { return skipped_; }

 private:
  struct Goal {
    uint64_t epoch = 0;
    NodeId successor;
    bool operator==(const Goal&) const = default;
  };

  void viewChanged();
  kj::Maybe<Goal> goalOf(ChainId chain);
  Task<void> run(ChainId chain, Goal goal);
  Task<Errno> walkInTurn(ChainId chain, Goal goal);
  Task<Errno> walk(ChainId chain, Goal goal);
  Task<Errno> walkRange(ChainId chain, Goal goal, IdRange range);  // CORRUPT as below
  Task<Outcome<BlockPage>> inventory(ChainId chain, Goal goal, IdRange range);
  Task<Errno> sendPage(std::vector<BlockId> blocks, Goal goal);
  Task<Errno> sendInOrder(std::vector<BlockId> blocks, size_t atOnce, Goal goal);
  // CORRUPT: one is bad here; all others were sent.
  Task<void> readAhead(std::vector<BlockId> blocks);
  Task<Errno> sendBlock(BlockId block, Goal goal);
  Task<Errno> sendInTurn(BlockId block, Goal goal, UnitSet lost);
  Task<Errno> removeThere(ChainId chain, Goal goal, kj::Array<BlockId> extras);
  Task<Errno> sayDone(ChainId chain, Goal goal);
  Task<void> recover(ChainId chain);
  Task<Errno> takeNewer(ChainId chain, std::set<NodeId>* ahead);
  Task<Errno> takeNewerFrom(ChainId chain, NodeId other, bool asItLies, std::set<NodeId>* ahead);
  Task<Errno> takeNewerIn(IdRange range, NodeId other, bool asItLies, std::set<NodeId>* ahead);
  // Both: CORRUPT: some of it is in doubt there and was left.
  Task<Errno> takeBlock(BlockId block, BlockVersion at, NodeId from, bool asItLies);
  bool newerThan(BlockId block, BlockVersion at);  // than what is here
  Task<Errno> recoverBlocks(ChainId chain);
  Task<Errno> recoverBlock(BlockId block);
  void taskFailed(kj::Exception&& e) override;

  Env& env_;
  ViewKeeper& keeper_;
  BlockStore& store_;
  Forward& forward_;
  Peers& peers_;
  BlockTurns& turns_;
  BadBlocks& bad_;
  RepairPace& pace_;

  std::map<ChainId, Goal> running_;
  uint32_t walking_ = 0;  // of these
  FifoLock nextToWalk_;
  FifoLock readingAhead_;
  Signal walkEnded_;
  std::set<ChainId> recovering_;
  std::map<ChainId, uint64_t> synced_;  // epoch in which the chain is complete and durable here
  uint64_t installed_ = 0, skipped_ = 0;
  kj::TaskSet tasks_;
};

}  // namespace dfs
