#pragma once
// Counts the files that have lost bytes (B5), by comparing each row with what the serving members of
// its chain can read.
//
// Nothing is stored. A chain is checked after each start, when its epoch or its lost blocks change,
// every ten minutes, and repeatedly while it has damage. A chain that cannot be checked keeps its
// last result. The audit rests several times as long as it works.
//
// Thread: the loop's. Owner: Admin; what it is given outlives it.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "nameserver/cluster/cluster.h"
#include "nameserver/meta/block_uses.h"

namespace dfs {

class DamageAudit {
 public:
  DamageAudit(Env& env, Kv& kv, Cluster& cluster);
  KJ_DISALLOW_COPY(DamageAudit);

  kj::Promise<void> catchUp();
  // Resolves when the chains that have changed are checked, or after half a second.

  size_t damagedFiles() const { return count(&Result::files); }
  void amendHealth(std::vector<HealthSentence>& all);
  // Adds FILES_DAMAGED and the notices HISTORY_DAMAGED and FILES_UNCHECKED. Removes BLOCKS_LOST if
  // no file needs the lost bytes.

 private:
  using Blocks = std::set<BlockId>;
  struct Result {
    uint64_t epoch = 0;  // 0: never checked
    uint64_t atMs = 0;
    Blocks reported;                   // as lost, by the stores
    std::set<InodeId> files, history;  // at most kDamagedPerChainMax each
  };
  struct Suspect {
    BlockUse use;
    uint32_t intact = 0;  // bytes, in the best replica so far
  };

  Task<void> run();
  std::vector<std::pair<ChainId, Blocks>> due(bool onlyChanged);  // each with its reported blocks
  std::vector<NodeId> servers(ChainId chain);       // empty unless all of them are reachable
  Task<void> check(ChainId chain, Blocks reported);
  Task<void> ask(NodeId node, const Blocks& reported, std::vector<Suspect>& suspects);
  // Removes those that are intact there; throws without an answer. check() owns the references.
  size_t count(std::set<InodeId> Result::*which) const;

  Env& env_;
  Kv& kv_;
  Cluster& cluster_;
  std::map<ChainId, Result> results_;
  Signal wanted_, roundEnded_;
  kj::Promise<void> running_;
};

}  // namespace dfs
