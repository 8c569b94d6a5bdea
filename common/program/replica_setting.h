#pragma once
// The `replicas` setting applies only when a cluster is created. A program that is given it for an
// existing cluster warns if it differs from the cluster's count.
//
// Thread: any.

#include <cstdint>
#include <optional>
#include <string>

namespace dfs {

std::optional<uint32_t> replicaCountAt(const std::string& http);
// Asks the name server's status page, and blocks for a few seconds at most. Returns 0 for "auto",
// and nothing if there is no answer.

std::string ignoredReplicasWarning(uint32_t given, uint32_t actual);
// Returns an empty string if the counts are equal. A count of 0 means "auto".

}  // namespace dfs
