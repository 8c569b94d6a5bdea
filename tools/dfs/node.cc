// dfs node: the stores of a cluster; to drain, remove and maintain one, or correct its class.

#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "common/text/time_text.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/group_status.h"
#include "tools/dfs/place.h"
#include "tools/dfs/verb.h"
#include "tools/status/store_text.h"

#include <iostream>

namespace dfs {
namespace {

using Order = schema::Admin::Order;

struct NodeRequest {
  std::string store;
  std::string time = "1h";
  std::string storageClass;
  bool yes = false, force = false, back = false, json = false;
};

int showStores(const Where& where, const NodeRequest& asked, StoreRenderer render) {
  ClusterClient cluster(where, kGlanceMs);
  auto json = cluster.statusJson();
  auto report = status::parse<status::Cluster>(json);
  requireLeader(report);
  auto only = asked.store.empty() ? NodeId() : storeCalled(cluster.view(), asked.store).id;
  if (only) std::erase_if(report.stores, [only](auto& store) { return store.id != only.value; });
  std::cout << (asked.json ? status::storesExcerpt(json, only) + "\n" : render(report.stores));
  return kExitOk;
}

bool needsYes(Order order) {
  return order == Order::DRAIN || order == Order::REMOVE;
}

int give(const Where& where, const NodeRequest& asked, Order order) {
  auto seconds = durationCalled("--for", asked.time);
  if (!seconds) failCommand(kExitUsage, "--for takes a time, as 90s, 15m, 1h or 2d");
  auto storageClass = parseClass(asked.storageClass).value_or(StorageClass::ANY);
  if (order == Order::SET_CLASS && storageClass == StorageClass::ANY)
    failCommand(kExitUsage, "a store's class is ssd or hdd, not " + asked.storageClass);
  bool planOnly = !asked.yes && needsYes(order);
  ClusterClient cluster(where);
  auto request = cluster.admin().orderRequest();
  request.setNode(static_cast<uint32_t>(storeCalled(cluster.view(), asked.store).id.value));
  request.setOrder(order);
  request.setSeconds(*seconds);
  request.setStorageClass(storageClass);
  request.setForce(asked.force);
  request.setPlanOnly(planOnly);
  return reportOrder(cluster.ask(request.send()), planOnly);
}

int resumeChains(const Where& where) {
  ClusterClient cluster(where);
  auto request = cluster.admin().orderRequest();
  request.setOrder(Order::SERVE_ALONE);
  return reportOrder(cluster.ask(request.send()), false);
}

int acceptProtection(const Where& where, bool yes) {
  ClusterClient cluster(where);
  auto order = [&cluster](bool planOnly) {
    auto request = cluster.admin().orderRequest();
    request.setOrder(Order::ACCEPT_PROTECTION);
    request.setPlanOnly(planOnly);
    return cluster.ask(request.send());
  };
  if (!yes) {
    reportOrder(order(true), true, false);
    if (!isOnTerminal()) failCommand(kExitUnsafe, kPlanOnly);
    confirm("Agree to this protection?");
  }
  return reportOrder(order(false), false);
}

}  // namespace

int reportOrder(schema::Admin::OrderResults::Reader answer, bool planOnly, bool hintsAtYes) {
  std::string text = answer.getText();
  if (answer.getErr() == Errno::BUSY) failCommand(kExitUnsafe, text + "; refused without --force");
  if (answer.getErr() != Errno::OK) failCommand(kExitFailed, text);
  std::cout << (planOnly ? "plan: " : "") << shown(text) << "\n";
  if (planOnly && hintsAtYes) sayPlanOnly();
  return kExitOk;
}

void listStores(Tool& tool, CLI::App* verb, StoreRenderer render) {
  auto asked = std::make_shared<NodeRequest>();
  addClusterOptions(tool, verb, false);
  verb->add_option("store", asked->store,
                   "Show only this store; or, with a slash, a path inside a mount of the cluster");
  verb->add_flag("--json", asked->json, "Print JSON");
  tool.setAction(verb, [&tool, asked, render]() {
    if (asked->store.find('/') != std::string::npos)
      tool.where.path = std::exchange(asked->store, "");
    return showStores(tool.where, *asked, render);
  });
}

void addNode(Tool& tool) {
  auto node = tool.addFamily("node", "List, add, drain, remove or maintain stores");
  node->footer(
      "Example:\n"
      "  dfs node add /disk3/dfs; dfs node class host2-c ssd\n"
      "  dfs node drain store4 --yes; dfs node ls; dfs node remove store4 --yes");
  listStores(tool, node->add_subcommand("ls", "Show each store's state, usage and activity"),
             nodeTable);
  addNodeAdd(tool, *node);

  auto asked = std::make_shared<NodeRequest>();
  auto add = [&](const char* name, const char* help, Order order, Order back) {
    auto verb = node->add_subcommand(name, help);
    verb->add_option("store", asked->store, "Name, number or uuid of the store")->required();
    if (order == Order::SET_CLASS)
      verb->add_option("class", asked->storageClass, "ssd or hdd")->required();
    verb->add_flag("-y,--yes", asked->yes,
                   needsYes(order) ? "Proceed; without this only the plan is shown"
                                   : "Accepted, but not required");
    tool.setAction(verb, [&tool, asked, order, back]() {
      return give(tool.where, *asked, asked->back ? back : order);
    });
    return addClusterOptions(tool, verb, true);
  };
  add("class", "Correct the class of a store", Order::SET_CLASS, Order::SET_CLASS)
      ->add_flag("--force", asked->force, "Proceed even if history expires early");
  auto drain = add("drain", "Move all data off a store while it stays online", Order::DRAIN,
                   Order::CANCEL_DRAIN);
  drain->add_flag("--cancel", asked->back, "Cancel the drain");
  drain->add_flag("--force", asked->force,
                  "Let it fill the other stores, even if history expires early");
  add("remove", "Permanently remove a store from the cluster", Order::REMOVE, Order::REMOVE)
      ->add_flag("--force", asked->force,
                 "Remove it even if a last replica is lost, or history expires early");
  auto maintain = add("maintain", "Let a store be down for a while without being replaced",
                      Order::MAINTAIN, Order::END_MAINTENANCE);
  auto time = maintain->add_option("--for", asked->time, "Duration, like 15m or 2d (1h)")
                  ->type_name("TIME");
  maintain->add_flag("--end", asked->back, "End the maintenance")->excludes(time);
  maintain->add_flag("--force", asked->force,
                     "Proceed even if files would be unavailable while it is down");

  auto resume = node->add_subcommand(
      "resume", "After a power failure, go on without waiting for a second store");
  addClusterOptions(tool, resume, true)
      ->add_flag("-y,--yes")
      ->description("Accepted, but not required");
  tool.setAction(resume, [&tool]() { return resumeChains(tool.where); });

  auto* accept = node->add_subcommand(
      "accept", "Agree that data survives fewer failures, after a machine or zone has left");
  addClusterOptions(tool, accept, true)->add_flag("-y,--yes", asked->yes, "Proceed without asking");
  tool.setAction(accept, [&tool, asked]() { return acceptProtection(tool.where, asked->yes); });
}

}  // namespace dfs
