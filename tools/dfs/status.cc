#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "tools/dfs/older_daemons.h"
#include "tools/dfs/place.h"
#include "tools/dfs/verb.h"
#include "tools/status/cluster_text.h"

#include <kj/debug.h>

#include <iostream>
#include <memory>

namespace dfs {
namespace {

std::pair<Uuid, std::vector<std::string>> identityOf(const Place& place) {
  // With the addresses: a cluster that was loaded from another's backup has its uuid.
  ClusterClient cluster({"", place.nameservers, ""}, kGlanceMs);
  auto status = cluster.status();
  if (status.nameservers.empty()) return {status.uuid(), {}};
  return {status.uuid(), status.nameservers[0].addresses};
}

int showStatus(const Where& where, bool asJson) {
  ClusterClient cluster(where, kGlanceMs);
  auto json = cluster.statusJson();
  auto report = status::parse<status::Cluster>(json);
  auto notice = olderDaemonsNotice(cluster, report);
  if (notice) report.health.notices.push_back(*notice);
  std::cout << (asJson ? status::withNotice(json, notice) + "\n" : clusterText(report));
  return kExitOk;
}

int showHealth(const Where& where) {
  using status::HealthState;
  status::Health health;
  auto failure = kj::runCatchingExceptions([&]() {
    auto report = ClusterClient(where, kGlanceMs).status();
    if (!report.isHealthKnown()) failCommand(kExitUnreachable, kOnlyAFollowerAnswers);
    health = kj::mv(report.health);
  });
  KJ_IF_MAYBE(e, failure) std::cerr << "dfs: " << sentenceOfFailure(*e) << "\n";
  for (auto& issue : health.issues)
    std::cerr << shown(issue.what + "; " + issue.effect + "; you can: " + issue.advice) << "\n";
  std::cout << (health.state.isReported() ? health.state.name() : "unknown") << "\n";
  if (health.state == HealthState::OK) return 0;
  if (health.state == HealthState::WARN) return 1;
  return health.state == HealthState::CRITICAL ? 2 : 3;
}

}  // namespace

bool inOneCluster(const Place& a, const Place& b) {
  return a.nameservers == b.nameservers || identityOf(a) == identityOf(b);
}

void addStatus(Tool& tool) {
  auto json = std::make_shared<bool>(false);
  auto verb = addClusterOptions(
      tool, tool.app.add_subcommand("status", "Show cluster health, name servers and stores"),
      true);
  verb->add_flag("--json", *json, "Print JSON, the same as the name server's /status");
  verb->footer("Example:\n  dfs status /mnt/dfs\n  dfs status --nameserver host1:7400 --json");
  tool.setAction(verb, [&tool, json]() { return showStatus(tool.where, *json); });
}

void addHealth(Tool& tool) {
  auto verb = addClusterOptions(
      tool,
      tool.app.add_subcommand(
          "health",
          "Print the health in one word; exit code 0 ok, 1 warning, 2 critical, 3 unknown"),
      true);
  verb->footer("Example:\n  dfs health /mnt/dfs || mail -s 'dfs' root");
  tool.setAction(verb, [&tool]() { return showHealth(tool.where); });
}

}  // namespace dfs
