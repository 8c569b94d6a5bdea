#include "common/host/serving.h"

#include "common/host/launch.h"
#include "common/host/mount_note.h"
#include "common/status/cluster.h"

#include <filesystem>
#include <fstream>

namespace dfs {
namespace {

constexpr uint32_t kAnswerMs = 1000;
constexpr const char* kClaiming = "SESSIONS_CLAIMING";

}  // namespace

std::string statusPageAt(const std::string& http, uint32_t timeoutMs) {
  auto page = quickGet(http, "/status", timeoutMs);
  std::error_code none;
  std::filesystem::directory_iterator cluster(keyDirectoryInUse(), none);
  for (; page.empty() && !none && cluster != end(cluster); cluster.increment(none)) {
    std::string token;
    std::ifstream(cluster->path() / "status-token") >> token;
    if (!token.empty()) page = quickGet(http, "/status", timeoutMs, token);
  }
  return page;
}

std::string whyNotServing(const std::string& http) {
  if (!quickGet(http, "/readyz", kAnswerMs).empty()) return "";
  auto report = status::tryParse<status::Cluster>(statusPageAt(http, kAnswerMs));
  if (!report || !report->health.state.isReported()) return "it does not answer";
  std::string why;
  bool claiming = false;
  for (auto& issue : report->health.issues) {
    if (!issue.critical) continue;
    if (issue.code == kClaiming) {
      claiming = true;
      continue;
    }
    if (!why.empty()) why += "; ";
    why += issue.what + " (" + issue.effect + ")";
  }
  if (!why.empty()) return why;
  return claiming ? "" : "it has just been started";
}

}  // namespace dfs
