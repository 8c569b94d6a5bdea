// dfs give-up-disk: a person's word that what a store served with last is lost for good.

#include "common/program/command_failure.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/verb.h"

#include <iostream>
#include <memory>

namespace dfs {
namespace {

void confirmGivingUp(const Where& where, const std::string& store) {
  ClusterClient cluster(where);
  auto request = cluster.admin().orderRequest();
  request.setNode(static_cast<uint32_t>(storeCalled(cluster.view(), store).id.value));
  request.setOrder(schema::Admin::Order::GIVE_UP_DISK);
  request.setPlanOnly(true);
  reportOrder(cluster.ask(request.send()), false);
  confirm("Writes that only this disk has will be lost. Give it up?");
}

int run(const Where& where, const std::string& store, bool yes) {
  if (!yes && isOnTerminal()) confirmGivingUp(where, store);
  ClusterClient cluster(where);
  auto request = cluster.admin().giveUpDiskRequest();
  request.setStore(store.c_str());
  auto answer = cluster.ask(request.send());
  if (answer.getErr() == Errno::NO_ENT) {
    failCommand(kExitNotFound, "there is no store \"" + store + "\"; `dfs status` lists them");
  }
  if (answer.getErr() != Errno::OK) {
    failCommand(kExitFailed, "no data waits for the disk of " + store + ": nothing is changed");
  }
  std::cout << "the chains that waited for " << store
            << " continue with the newest remaining data\n";
  return kExitOk;
}

}  // namespace

void addGiveUpDisk(Tool& tool) {
  auto store = std::make_shared<std::string>();
  auto verb = addClusterOptions(
      tool,
      tool.app.add_subcommand("give-up-disk",
                              "Declare a disk with the last current replicas permanently lost"),
      false);
  verb->add_option("store", *store, "Store name or uuid, as shown by `dfs status`")->required();
  auto* yes = verb->add_flag("-y,--yes")->description("Do not ask first on a terminal");
  verb->footer(
      "Blocks whose last current replica was on that disk fall back to the newest remaining data: "
      "a copy\n"
      "of the disk, or older replicas on other stores. Later writes are lost; files may mix old "
      "and\n"
      "new contents. It also ends the wait for a store that chains have resumed without.\n"
      "Example:\n"
      "  dfs give-up-disk store1 --nameserver host1:7400");
  tool.setAction(verb, [&tool, store, yes]() { return run(tool.where, *store, yes->count() > 0); });
}

}  // namespace dfs
