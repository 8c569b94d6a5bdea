#pragma once
// What the stores' answers to writes and syncs prove about durability (Y3).
//
// Thread: any; values.

#include "common/base/ids.h"

#include <map>
#include <vector>

namespace dfs {

struct BlockStamp {
  NodeId node;
  uint64_t since = 0;       // The store's boot id (Y8), not a time.
  uint64_t servedFrom = 0;  // The epoch since which the store has every acknowledged write.
  auto operator<=>(const BlockStamp&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct WriteStamp {
  // Identifies the stores that took one write, so that its loss can be detected (Y3). Equal stamps
  // need to be kept only once.
  ChainId chain;
  uint64_t epoch = 0;
  std::vector<BlockStamp> members;
  auto operator<=>(const WriteStamp&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct Written {
  WriteStamp stamp;
  // The update is on disk, and so is everything that its chain had acknowledged in the same epoch
  // before the update was sent.
  bool synced = false;
};

using SyncStamps = std::map<ChainId, std::vector<BlockStamp>>;

bool covered(const WriteStamp& write, const SyncStamps& sync);
// Returns true if the sync proves the write durable (Y3). That needs a member that answered the
// sync and has every write since the write's epoch, because it has served since then or was
// resynced from a member that has.

}  // namespace dfs
