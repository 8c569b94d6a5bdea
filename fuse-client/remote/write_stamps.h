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
  uint64_t since = 0;
  uint64_t servedFrom = 0;
  auto operator<=>(const BlockStamp&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct WriteStamp {
  // Of one write, for Y3. Equal ones need keeping once.
  ChainId chain;
  uint64_t epoch = 0;
  std::vector<BlockStamp> members;
  auto operator<=>(const WriteStamp&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct Written {
  WriteStamp stamp;
  // With all that was answered on its chain and in its epoch before it was sent.
  bool synced = false;
};

using SyncStamps = std::map<ChainId, std::vector<BlockStamp>>;

bool covered(const WriteStamp& write, const SyncStamps& sync);
// Y3: a member that answered the sync has every write since the write's epoch, because it has served
// since then or was resynced from a member that has.

}  // namespace dfs
