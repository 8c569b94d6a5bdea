#include "tools/dfs/fsck_repair.h"

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/text/name_text.h"
#include "common/text/sentence.h"

#include <iostream>

namespace dfs::fsck {
namespace {

using schema::StoreAdmin;

StoreAdmin::Client adminOf(ClusterClient& cluster, const NodeInfo& node) {
  return cluster.store(node).adminRequest().send().getAdmin();
}

Task<void> readAll(Env& env, StoreAdmin::Client store, uint64_t& bad) {
  for (uint64_t above = 0;;) {
    auto list = store.blocksRequest();
    list.setAbove(above);
    list.setBlocksMax(kInventoryBlocksMax);
    auto listed = co_await withTimeout<capnp::Response<StoreAdmin::BlocksResults>>(env, kAnswerMs,
                                                                                   list.send());
    for (auto block : listed.getBlocks()) {
      auto verify = store.verifyRequest();
      verify.setBlock(above = block.getBlock());
      auto verified = co_await withTimeout<capnp::Response<StoreAdmin::VerifyResults>>(
          env, kAnswerMs, verify.send());
      bad += verified.getErr() == Errno::CORRUPT;
    }
    if (listed.getAtEnd()) co_return;
    KJ_REQUIRE(listed.getBlocks().size() != 0, "a store's list of blocks breaks off");
  }
}

void discard(ClusterClient& cluster, const std::set<BlockId>& blocks, bool kept) {
  auto next = blocks.begin();
  for (size_t left = blocks.size(); left > 0;) {
    auto request = cluster.admin().discardRequest();
    request.setKept(kept);
    auto list =
        request.initBlocks(static_cast<uint32_t>(std::min<size_t>(left, kBlocksPerReclaimMax)));
    for (uint32_t i = 0; i < list.size(); ++i, --left) list.set(i, next++->value);
    cluster.ask(request.send());
  }
}

}  // namespace

uint64_t readAllCopies(ClusterClient& cluster) {
  uint64_t bad = 0;
  kj::Vector<kj::Promise<void>> all;
  auto view = cluster.view();
  for (auto& entry : view.nodes) {
    auto& node = entry.second;
    if (!node.online) continue;
    auto reading = kj::evalNow(
        [&]() -> kj::Promise<void> { return readAll(cluster.env(), adminOf(cluster, node), bad); });
    all.add(reading.catch_([&node](kj::Exception&& e) {
      std::cerr << "dfs: not all replicas on " << shown(node.name)
                << " were read: " << sentenceOf(e) << "\n";
    }));
  }
  kj::joinPromises(all.releaseAsArray()).wait(cluster.scope());
  return bad;
}

void repair(ClusterClient& cluster, const View& view, const Repairs& repairs) {
  for (auto& [copy, from] : repairs.copies) {
    auto request = adminOf(cluster, view.nodes.at(copy.second)).mendRequest();
    request.setBlock(copy.first.value);
    request.setFrom(static_cast<uint32_t>(from.value));
    cluster.ask(request.send());
  }
  discard(cluster, repairs.unnamed, false);
  discard(cluster, repairs.kept, true);
}

}  // namespace dfs::fsck
