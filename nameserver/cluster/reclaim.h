#pragma once
// What is left behind: rows of removed inodes, freed blocks, what ended sessions were given and never
// named, and blocks that were found to be nobody's (R3, R4).
//
// Thread: the loop's. Owner: the cluster. Invariants:
//   1. A freed block is deleted on the daemons when its ReclaimGrace is over; at once while a daemon
//      of its chain or of its stripes has less than twice its reserve.
//   2. It leaves `reclaim` when every member of its chain has deleted it that may serve without being brought up first. Who is away
//      loses it when it is brought up.
//   3. An orphan is deleted by a command that decides for itself; here candidates are passed on.
//   4. Paused (S5): nothing is proposed and nothing deleted.
//   5. The loop gets its turn after each page of freed blocks.

#include "common/async/background_tasks.h"
#include "nameserver/cluster/cluster_state.h"
#include "nameserver/cluster/proposer.h"
#include "nameserver/cluster/reclaim_grace.h"
#include "nameserver/cluster/view_publisher.h"

namespace dfs {

class Reclaim final {
 public:
  Reclaim(Env& env, ClusterState& state, Proposer& proposer, StoreRegistry& registry,
          ViewPublisher& publisher);
  KJ_DISALLOW_COPY(Reclaim);

  void pause(bool pause) { paused_ = pause; }
  bool isPaused() const { return paused_; }
  Task<void> discard(std::vector<BlockId> blocks, bool kept);  // as Admin.discard
  schema::Registry::Fate fateOf(BlockId block);                // by what has been applied (Z7)
  uint64_t bytesJustDeleted();
  // An upper bound of the space that the stores have freed, but may not have reported.

 private:
  using Blocks = std::vector<BlockId>;

  Task<void> runFreed();
  kj::Promise<void> guarded(kj::Promise<void> work, kj::StringPtr what);

  Task<void> freedRound();
  Task<void> trimRound();
  Task<void> endedRound();
  bool mayFence(SessionId session, uint64_t view, bool old);
  Task<void> clearUnnamed(SessionId session);
  Task<void> forget(SessionId session);
  Task<void> deleteFreed();
  bool waitsForGrace();
  Blocks nextDue();  // of one page; moves the cursor
  bool isShortOfSpace(NodeId node);
  bool isShortOfSpace(const ChainInfo& chain);
  bool allHere(const ChainInfo& chain);
  bool isOut(const ChainMember&
                 member);  // it has to be brought up before it serves again, and is not there
  Task<void> removeEverywhere(Blocks blocks);
  Task<void> removeAt(NodeId node, Blocks blocks, std::map<BlockId, uint32_t>* missing);

  Task<void> unnamedAt(NodeId node, std::vector<std::pair<BlockId, BlockId>> ranges,
                       std::set<BlockId>* unnamed);
  Task<void> proposeOrphans(Blocks blocks);

  Env& env_;
  ClusterState& state_;
  Proposer& proposer_;
  StoreRegistry& registry_;
  ViewPublisher& publisher_;
  bool paused_ = false;
  BlockId above_;              // where the walk over freed blocks stands; zero: none is under way
  bool hasMoreFreed_ = false;  // the next round follows at once
  ReclaimGrace grace_;
  size_t inGrace_ = 0;  // blocks that the current or the last walk has left for later
  uint64_t walkEndedMs_ = 0;
  uint64_t deletedBytes_ = 0, deletedReportedMs_ = 0;  // bootMs: heartbeats have shown them by then
  struct Ended {
    uint64_t seenMs;  // bootMs
    uint64_t view;    // in which it is dead
  };
  std::map<SessionId, Ended> ended_;  // bounded
  BackgroundTasks tasks_{"block deletion has stopped until the next election"};
};

}  // namespace dfs
