#pragma once
// What `dfs policy` says about tolerated failures and cold data.
//
// Thread: any; pure.

#include "fuse-client/vfs/policies.h"
#include "tools/files/report.h"

namespace dfs {

struct Tolerance {
  uint8_t disks = 0, hosts = 0, zones = 0;  // How many of each may be lost.
  bool hasZones = false;

  explicit Tolerance(const PolicyOutlook& of)
      : disks(of.diskFailures),
        hosts(of.hostFailures),
        zones(of.zoneFailures),
        hasZones(of.hasZones) {}
  Tolerance(const PolicyOutlook& replicas, const ColdOutlook& cold);
  // The tolerance of data that has stayed unchanged, and so is cold if a rule applies.

  bool isBelow(Tolerance other) const {
    return disks < other.disks || hosts < other.hosts || zones < other.zones;
  }
  std::string text() const;  // For example "the loss of 2 disks or 1 machine".
};

// These two return whole lines, or nothing if there is neither a cold rule nor cold data:
std::string coldOutlookText(const PolicyPlan& plan);
std::string coldProgressText(const DirectoryPolicy& found);

std::string coldFigures(const DirectoryPolicy& found);
// Returns the progress in a few words, or nothing if there is neither a cold rule nor cold data.

void addColdOutlook(const PolicyPlan& plan, JsonObject& record);
void addColdProgress(const DirectoryPolicy& found, JsonObject& record);

}  // namespace dfs
