// dfs scrub: how far the stores are with reading their blocks again, and a round at once.

#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "tools/dfs/verb.h"
#include "tools/status/store_text.h"

#include <iostream>

namespace dfs {
namespace {

constexpr uint64_t kReportedMs = 1'500;
// Until the name server has heard of it, so that `dfs scrub status` shows this round.

int start(const Where& where, const std::string& store) {
  ClusterClient cluster(where);
  auto view = cluster.viewWithStripes();
  auto inUse = storesInUse(view);
  auto only = store.empty() ? NodeId() : storeCalled(view, store).id;
  size_t begun = 0, failed = 0;
  for (auto& entry : view.nodes) {
    auto& node = entry.second;
    if (only ? node.id != only : !inUse.contains(node.id)) continue;
    auto failure = kj::runCatchingExceptions([&]() {
      if (!node.online) failCommand(kExitUnreachable, "it is offline");
      cluster.ask(cluster.store(node).adminRequest().send().getAdmin().scrubRequest().send());
      std::cout << shown(node.name) << " is scrubbing\n";
    });
    KJ_IF_MAYBE(e, failure)
      std::cerr << "dfs: " << shown(node.name) << ": " << sentenceOfFailure(*e) << "\n";
    ++(failure == nullptr ? begun : failed);
  }
  cluster.pause(kReportedMs);
  return failed == 0 ? kExitOk : begun == 0 ? kExitUnreachable : kExitPartial;
}

}  // namespace

void addScrub(Tool& tool) {
  auto scrub = tool.addFamily("scrub", "Verify stored blocks and repair bad replicas");
  scrub->footer(
      "Each store also scrubs automatically, once per --scrub-days.\n"
      "Example:\n"
      "  dfs scrub start store2; dfs scrub status");
  listStores(tool, scrub->add_subcommand("status", "Show each store's scrub progress and results"),
             scrubTable);
  auto store = std::make_shared<std::string>();
  auto verb = scrub->add_subcommand("start", "Start a scrub now, as fast as client load allows");
  verb->add_option("store", *store, "Only this store");
  addClusterOptions(tool, verb, true);
  auto sortWords = [&tool, store]() {
    if (store->find('/') != std::string::npos) tool.where.path = std::exchange(*store, "");
  };
  tool.setAction(
      verb, [&tool, store]() { return start(tool.where, *store); }, sortWords);
}

}  // namespace dfs
