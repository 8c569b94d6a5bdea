#pragma once
// Compares the failures that the cluster's hosts and zones let data survive with those that were
// agreed (H15). These are pure functions.
//
// Stores that are away count, since health reports them by itself. Stores that leave do not.

#include "common/cluster/view.h"
#include "nameserver/meta/safety_records.h"

namespace dfs {

struct ProtectionShortfall {
  Redundancy redundancy;
  SurvivedFailures agreed, offered;
};

Protection raisedProtection(const Protection& agreed, const std::set<Redundancy>& inUse,
                            const View& view);
// Has one entry for each of `inUse`: what was agreed, or what the stores offer if that is more.

std::vector<ProtectionShortfall> shortfallsOf(const Protection& agreed, const View& view);

std::string shortfallText(const std::vector<ProtectionShortfall>& shortfalls);
// For example: "data with the code 2+1 survives the loss of 0 zones instead of 1".

}  // namespace dfs
