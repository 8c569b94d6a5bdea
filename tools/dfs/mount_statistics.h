#pragma once
// Reads the statistics that a mount reports about itself. The mount needs no server for them, so it
// answers even while the servers are unreachable.
//
// Thread: main's.

#include "common/host/mounts.h"
#include "tools/dfs/aside.h"

#include <string>

namespace dfs {

class MountStatistics {
 public:
  explicit MountStatistics(std::string mountpoint, const char* name = kStatisticsName);
  // Starts the query. For kLockHoldersName, the mount does ask the name server.
  kj::Maybe<std::string> within(uint64_t ms);
  // Waits up to `ms`, and returns the JSON, or null if the mount has not answered yet. Throws with
  // an error message if the attribute cannot be read.
  [[noreturn]] void failSilent();

 private:
  const std::string mountpoint_;
  Aside asking_;
};

std::string statisticsOf(const std::string& mountpoint);
// Throws with an error message if the statistics cannot be read, or if the mount does not answer
// within kGlanceMs.

}  // namespace dfs
