#pragma once
// Checks that the last good copy of synced data is never overwritten or dropped. It observes what
// the stores do to their blocks, and knows nothing of how they choose among replicas.
//
// A version of a block is *safe* once it is committed, and synced on all serving members. A copy
// *has* the safe version if it is that version or was derived from it by updates. When a store
// replaces or erases such a copy of a block that a file uses, either another store must have such a
// copy that no read has found damaged, or the first store must have set its copy aside.
//
// Thread: the simulator's. Owner: SimCluster; it outlives the stores.

#include "storaged/block/block_store.h"

#include <optional>
#include <set>

namespace dfs {

class SimCluster;

class LastCopyOracle {
 public:
  explicit LastCopyOracle(SimCluster& cluster) : cluster_(cluster) {}
  KJ_DISALLOW_COPY(LastCopyOracle);

  const std::vector<std::string>& violations() const { return violations_; }

  // These methods report events at a store. The wrapper from watchStore() calls most of them.
  using Versions = std::map<BlockId, BlockVersion>;
  void opened(uint32_t store, BlockStore& blocks);
  void diskLost(uint32_t store);
  void updating(uint32_t store, BlockId block, BlockVersion to);
  // The block is about to change, by a write or by an install.

  void changed(uint32_t store, BlockId block, BlockStore& blocks);
  void committed(BlockId block, BlockVersion at);
  Versions unsynced(uint32_t store);
  void synced(uint32_t store, const Versions& versions);
  void foundDamaged(uint32_t store, BlockId block);

 private:
  using Version = std::pair<uint64_t, uint64_t>;  // epoch, version
  struct Copy {
    Version at, durable;
    uint64_t digest = 0;
    bool isDamaged = false;
  };
  struct Block {
    std::map<Version, Version> parents;
    std::set<Version> committed;
    std::optional<Version> safe;
    std::map<uint32_t, Copy> copies;

    bool descends(Version version, Version from) const;
    bool hasSafe(const Copy& copy) const { return safe && descends(copy.at, *safe); }
  };

  void raiseSafe(BlockId id, Block& block, Version candidate);
  void checkDrop(uint32_t store, BlockId id, Block& block, const Copy& dropped);
  bool isSetAside(uint32_t store, BlockId id);

  SimCluster& cluster_;
  std::map<BlockId, Block> blocks_;
  std::map<uint32_t, std::set<BlockId>> unsynced_;
  std::vector<std::string> violations_;
};

kj::Own<BlockStore> watchStore(kj::Own<BlockStore> blocks, uint32_t store, LastCopyOracle& oracle);
BlockStore& unwatched(BlockStore& blocks);
// Returns the store that watchStore() has wrapped, or `blocks` itself if it is no such wrapper.

}  // namespace dfs
