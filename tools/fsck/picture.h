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
  bool bad = false;  // does not match its sums
  uint32_t length = 0;
  uint32_t intact = 0;  // of a bad one: bytes before the first unit that cannot be repaired
  ErasureCode code = {};
  // Of a cold block. Then `digest` is its manifest's id, and `bad` is the head's finding that it
  // cannot be decoded.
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
  // One look at the whole cluster.
  View view;                                         // with stripes
  std::map<NodeId, std::map<BlockId, Copy>> stores;  // of those that answered
  std::map<BlockId, Named> named;
  std::vector<UsedBlock> used;
  std::set<NodeId> silent;
  std::multimap<BlockId, Fragment> fragments;  // only for `dfs fsck`
  std::set<BlockId> undecodable;  // only for `dfs lost`: as their heads have just found

  std::string nameOf(NodeId id) const;
};

struct Copies {
  // Of one block, by what its chain's members hold.
  uint32_t whole = 0, bad = 0;
  std::set<std::string> badOn, lacking, away;  // stores; of those that are away with the reason
  bool differ = false;
  bool hope = false;                 // one that is away may have a good one
  uint32_t longest = 0, intact = 0;  // bytes, of the best
  uint64_t epoch = 0;                // of the last write
  std::string versions;              // they move while it is being written
  std::optional<Copy> manifest;      // if the first serving member that has the block has it cold
};

Copies copiesOf(const Picture& picture, BlockId block, const ChainInfo& chain);

}  // namespace dfs::fsck
