#pragma once
// An administrator's page of one directory's quota and snapshot schedules.
//
// Thread: any; values only.

#include "tools/gateway/page/page.h"

namespace dfs::page {

struct FolderSettings {
  struct Schedule {
    uint32_t everySec = 0, keep = 0;  // `keep` is a number of snapshots.
    std::string by;                   // Who has set the schedule, as text to show.
    bool paused = false;              // A retention rule has paused the schedule.
  };

  TreeUsage usage;         // Includes the directory's own limits.
  bool isDefault = false;  // The limits are those that the parent sets for each subdirectory.
  uint64_t eachBytes = 0, eachInodes = 0;
  // The limits that this directory sets for each of its subdirectories. Zero means no limit.

  std::vector<Schedule> schedules;
};

std::string folderSettings(const Context& directory, const FolderSettings& settings);

}  // namespace dfs::page
