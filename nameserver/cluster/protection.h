#pragma once
// Compares the failures that the cluster's hosts and zones let data survive with those that were
// agreed (H15). These are pure functions.
//
// Stores that are down count, since health reports them separately. Stores that are leaving the
// cluster do not count.

#include "common/cluster/view.h"
#include "nameserver/meta/safety_records.h"

namespace dfs {

struct ProtectionShortfall {
  Redundancy redundancy;
  SurvivedFailures agreed, offered;
};

Protection raisedProtection(const Protection& agreed, const std::set<Redundancy>& inUse,
                            const View& view);
// Returns one entry for each of `inUse`, with the agreed protection, or with what the stores offer
// if that is more.

std::vector<ProtectionShortfall> shortfallsOf(const Protection& agreed, const View& view);

std::string shortfallText(const std::vector<ProtectionShortfall>& shortfalls);
// For example: "data with the code 2+1 survives the loss of 0 zones instead of 1".

}  // namespace dfs
