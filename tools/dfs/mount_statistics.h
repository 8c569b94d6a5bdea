#pragma once
// What a mount says of itself. It asks no server for that, so it answers while they are away.
//
// Thread: main's.

#include "common/host/mounts.h"
#include "tools/dfs/aside.h"

#include <string>

namespace dfs {

class MountStatistics {
 public:
  explicit MountStatistics(std::string mountpoint, const char* name = kStatisticsName);
  // Asks. For kLockHoldersName, the mount does ask the name server.
  kj::Maybe<std::string> within(uint64_t ms);
  // JSON; null: it has not answered yet. Throws with a sentence if it has none.
  [[noreturn]] void failSilent();

 private:
  const std::string mountpoint_;
  Aside asking_;
};

std::string statisticsOf(const std::string& mountpoint);
// Throws with a sentence, also if the mount has not answered for kGlanceMs.

}  // namespace dfs
