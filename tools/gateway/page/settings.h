#pragma once
// An administrator's page of one directory's quota and snapshot schedules.
//
// Thread: any; values only.

#include "tools/gateway/page/page.h"

namespace dfs::page {

struct FolderSettings {
  struct Schedule {
    uint32_t everySec = 0, keep = 0;
    std::string by;
    bool paused = false;
  };

  TreeUsage usage;
  bool isDefault = false;  // the limits are those that its parent sets for each subdirectory
  uint64_t eachBytes = 0, eachInodes = 0;  // those that it sets itself; 0: none
  std::vector<Schedule> schedules;
};

std::string folderSettings(const Context& directory, const FolderSettings& settings);

}  // namespace dfs::page
