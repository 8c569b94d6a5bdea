#include "common/program/replica_setting.h"

#include "common/host/serving.h"
#include "common/status/cluster.h"

namespace dfs {

std::optional<uint32_t> replicaCountAt(const std::string& http) {
  constexpr uint32_t kStatusMs = 3'000;
  auto report = status::tryParse<status::Cluster>(statusPageAt(http, kStatusMs));
  return report ? report->settings.replicas : std::nullopt;
}

std::string ignoredReplicasWarning(uint32_t given, uint32_t actual) {
  if (given == actual) return "";
  auto text = [](uint32_t count, const char* zero) {
    return count == 0 ? zero : std::to_string(count);
  };
  return "--replicas " + text(given, "auto") +
         " is ignored: the replica count of this cluster is " + text(actual, "auto") +
         ". To change it: dfs replicas " + text(given, "N");
}

}  // namespace dfs
