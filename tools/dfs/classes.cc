// dfs classes: the stores and space of each storage class, and turning classes on (J2).

#include "common/program/command_failure.h"
#include "common/text/size_text.h"
#include "common/text/table_text.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/group_status.h"
#include "tools/dfs/verb.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <iostream>

namespace dfs {
namespace {

struct ClassesRequest {
  bool json = false, yes = false, force = false;
};

std::string classesTable(const std::vector<status::ClassSpace>& classes) {
  std::vector<Cells> rows{{"CLASS", "STORES", "HOSTS", "SIZE", "FREE"}};
  for (auto& one : classes) {
    rows.push_back({one.name, std::to_string(one.stores), std::to_string(one.hosts),
                    sizeText(one.bytes), sizeText(one.bytesFree) + (one.full ? " (full)" : "")});
  }
  return tableText(std::move(rows));
}

bool areClassesOn(const status::Cluster& report) {
  requireLeader(report);
  return report.settings.usesClasses.value_or(false);
}

bool placesByClass(const View& view) {
  auto isMixed = [](auto& chain) { return chain.second.pool == PoolId(); };
  return !view.chains.empty() && std::ranges::none_of(view.chains, isMixed);
}

const char* classesStateText(bool isOn, bool isInEffect, size_t classes) {
  if (!isOn)
    return "Classes are off: files without a policy go to all stores. See `dfs classes on`.";
  if (isInEffect) return "Classes are in use: small files go to SSDs, large ones to hard disks.";
  if (classes < 2) return "Classes are on, and take effect once there are stores of both.";
  return "Classes are on, and take effect once each has enough stores, hosts and zones for all "
         "replicas.";
}

int showClasses(const Where& where, const ClassesRequest& asked) {
  ClusterClient cluster(where, kGlanceMs);
  auto json = cluster.statusJson();
  auto report = status::parse<status::Cluster>(json);
  bool isOn = areClassesOn(report);
  bool isInEffect = isOn && placesByClass(cluster.view());
  if (asked.json) {
    auto classes = nlohmann::json::parse(json).value("classes", nlohmann::json::array());
    nlohmann::json out{
        {"schema", 1}, {"classes", classes}, {"usesClasses", isOn}, {"inEffect", isInEffect}};
    std::cout << out.dump(2) << "\n";
  } else {
    std::cout << classesTable(report.classes) << "\n"
              << classesStateText(isOn, isInEffect, report.classes.size()) << "\n";
  }
  return kExitOk;
}

int turnClassesOn(const Where& where, const ClassesRequest& asked) {
  auto order = [&](bool planOnly) {
    ClusterClient cluster(where);  // anew: the leader may have changed during the question
    auto request = cluster.admin().orderRequest();
    request.setOrder(schema::Admin::Order::USE_CLASSES);
    request.setForce(asked.force);
    request.setPlanOnly(planOnly);
    return reportOrder(cluster.ask(request.send()), planOnly, !isOnTerminal());
  };
  if (areClassesOn(ClusterClient(where).status())) {
    std::cout << "the cluster uses classes already\n";
    return kExitOk;
  }
  if (asked.yes) return order(false);
  auto code = order(true);
  if (!isOnTerminal()) return code;
  confirm("Turn storage classes on?");
  return order(false);
}

}  // namespace

void addClasses(Tool& tool) {
  auto asked = std::make_shared<ClassesRequest>();
  auto verb = tool.app.add_subcommand("classes", "Show the space on SSDs and on hard disks");
  addClusterOptions(tool, verb, true);
  verb->add_flag("--json", asked->json, "Print JSON");
  verb->footer("Example:\n  dfs classes /mnt/dfs\n  dfs classes on");
  auto on = verb->add_subcommand("on", "Put small files on SSDs and large ones on hard disks");
  addClusterOptions(tool, on, true);
  on->add_flag("-y,--yes", asked->yes, "Proceed without asking");
  on->add_flag("--force", asked->force,
               "Proceed even if a store's class is not known, or history expires early");
  tool.setAction(verb, [&tool, asked]() { return showClasses(tool.where, *asked); });
  tool.setAction(on, [&tool, asked]() { return turnClassesOn(tool.where, *asked); });
}

}  // namespace dfs
