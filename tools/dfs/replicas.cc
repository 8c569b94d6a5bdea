// dfs replicas: shows or changes how many copies of each block the cluster keeps.

#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "tools/dfs/group_status.h"
#include "tools/dfs/verb.h"

#include <algorithm>
#include <charconv>
#include <iostream>

namespace dfs {
namespace {

struct ReplicasRequest {
  std::string count;
  bool yes = false, force = false;
};

uint8_t parseReplicaCount(const std::string& text) {
  uint8_t count = 0;
  auto end = text.data() + text.size();
  if (std::from_chars(text.data(), end, count).ptr != end || count == 0 || count > kReplicasMax) {
    failCommand(kExitUsage, "the replica count is a number from 1 to " +
                                std::to_string(kReplicasMax) + ", not " + text);
  }
  return count;
}

uint32_t currentReplicas(ClusterClient& cluster) {
  auto status = cluster.status();
  requireLeader(status);
  return status.settings.effectiveReplicas.value();
}

void checkScope(const Where& where, uint8_t wanted, bool lowers) {
  if (!directoryNamed(where)) return;
  auto policy = "`dfs policy set " + where.path + " --replicas " + std::to_string(wanted) + "`";
  if (lowers) {
    failCommand(kExitUsage, "this would lower the count of the whole cluster. For " + where.path +
                                " alone use " + policy +
                                "; for all of it, name the cluster's root");
  }
  std::cerr << "dfs: this sets the count of the whole cluster; " << shown(policy)
            << " sets that of one directory\n";
}

int runReplicas(const Where& where, const ReplicasRequest& asked) {
  if (asked.count.empty()) {
    ClusterClient cluster(where, kGlanceMs);
    std::cout << currentReplicas(cluster) << "\n";
    return kExitOk;
  }
  auto wanted = parseReplicaCount(asked.count);
  ClusterClient cluster(where);
  bool lowers = wanted < currentReplicas(cluster), planOnly = lowers && !asked.yes;
  checkScope(where, wanted, lowers);
  auto request = cluster.admin().orderRequest();
  request.setOrder(schema::Admin::Order::SET_REPLICAS);
  request.setReplicas(wanted);
  request.setForce(asked.force);
  request.setPlanOnly(planOnly);
  auto hasOwnCount = [](auto& chain) { return chain.second.pool.replicas != 0; };
  bool hasOwnCounts = std::ranges::any_of(cluster.view().chains, hasOwnCount);
  auto code = reportOrder(cluster.ask(request.send()), planOnly);
  if (hasOwnCounts)
    std::cout << "directories with a count of their own are not affected; see `dfs policy ls`\n";
  return code;
}

}  // namespace

void addReplicas(Tool& tool) {
  auto asked = std::make_shared<ReplicasRequest>();
  auto verb =
      tool.app.add_subcommand("replicas", "Show or change the number of replicas of each block");
  verb->add_option("count", asked->count, "The new count, from 1 to 7")->type_name("N");
  addClusterOptions(tool, verb, true);
  verb->add_flag("-y,--yes", asked->yes, "Lower the count; without this only the plan is shown");
  verb->add_flag("--force", asked->force,
                 "Raise it even if history expires early, or stores or space are lacking");
  verb->footer(
      "Directories whose policy has a replica count of its own are not affected.\n"
      "Example:\n  dfs replicas 3 /mnt/dfs\n  dfs replicas 2 /mnt/dfs --yes");
  auto sortWords = [&tool, asked]() {
    if (asked->count == "." || asked->count.find('/') != std::string::npos)
      std::swap(asked->count, tool.where.path);
  };
  tool.setAction(
      verb, [&tool, asked]() { return runReplicas(tool.where, *asked); }, sortWords);
}

}  // namespace dfs
