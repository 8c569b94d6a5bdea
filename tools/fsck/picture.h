#pragma once
// The input of `dfs fsck`: the blocks that the stores hold, and those that the metadata references.
//
// Thread: any; values only.

#include "common/cluster/view.h"
#include "nameserver/meta/block_uses.h"

#include <map>
#include <optional>
#include <set>

namespace dfs::fsck {

struct Copy {
  uint64_t epoch = 0;
  uint64_t version = 0;
  bool committed = false;
  uint64_t digest = 0;
  bool bad = false;  // The replica does not match its checksums.
  uint32_t length = 0;
  uint32_t intact = 0;
  // For a bad replica, the bytes before the first unit that cannot be repaired.

  ErasureCode code = {};
  // Set for a cold block. `digest` is then the id of its manifest, and `bad` means that the chain's
  // head has found that it cannot be decoded.

  bool isBadReplica() const { return bad && !code; }
  bool sameAs(const Copy& other) const {
    return epoch == other.epoch && version == other.version && committed == other.committed &&
           digest == other.digest;
  }
};

struct Fragment {
  NodeId node;
  uint64_t manifest = 0;
  uint8_t position = 0;
  bool bad = false;
};

struct Named {
  uint64_t ino;
  uint64_t index;
  schema::Admin::Use use;
  uint32_t end;
};

struct UsedBlock {
  BlockUse row;
  BlockUser user = BlockUser::FILE;
  uint64_t backupEpoch = 0;
  uint64_t overwriteEpoch = 0;
  bool isLive = true;
};

struct Picture {
  // The result of one scan of the whole cluster.
  View view;                                         // It includes the stripes.
  std::map<NodeId, std::map<BlockId, Copy>> stores;  // Only the stores that answered.
  std::map<BlockId, Named> named;
  std::vector<UsedBlock> used;
  std::set<NodeId> silent;
  std::multimap<BlockId, Fragment> fragments;  // Filled only for `dfs fsck`.
  std::set<BlockId> undecodable;
  // The cold blocks that their heads have just failed to decode. Filled only for `dfs lost`.

  std::string nameOf(NodeId id) const;
};

struct Copies {
  // A summary of what the members of a chain hold of one block.
  uint32_t whole = 0, bad = 0;
  std::set<std::string> badOn, lacking, away;
  // Names of stores. In `away`, each comes with the reason.

  bool differ = false;
  bool hope = false;                 // A store that is away may have a good replica.
  uint32_t longest = 0, intact = 0;  // In bytes, each for the replica that has the most.
  uint64_t epoch = 0;                // The epoch of the last write.
  std::string versions;  // The replicas' versions, which change while the block is being written.
  std::optional<Copy> manifest;
  // Set if the first serving member that has the block holds it as a cold block.
};

Copies copiesOf(const Picture& picture, BlockId block, const ChainInfo& chain);

}  // namespace dfs::fsck
