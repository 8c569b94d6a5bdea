#pragma once
// The `replicas` setting applies only when a cluster is created. Programs that get it for an existing one warn if it differs.
//
// Thread: any.

#include <cstdint>
#include <optional>
#include <string>

namespace dfs {

std::optional<uint32_t> replicaCountAt(const std::string& http);
// Asks the name server's status page, and blocks for a few seconds at most. 0: auto. None: no answer.

std::string ignoredReplicasWarning(uint32_t given, uint32_t actual);
// 0: auto. Empty if they are equal.

}  // namespace dfs
