#include "tools/fsck/repair.h"

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/text/name_text.h"
#include "common/text/sentence.h"
#include "tools/rescue/fragment_list.h"

#include <iostream>

namespace dfs::fsck {
namespace {

using schema::StoreAdmin;

StoreAdmin::Client adminOf(ClusterClient& cluster, const NodeInfo& node) {
  return cluster.store(node).adminRequest().send().getAdmin();
}

Task<void> readOne(Env& env, StoreAdmin::Client store, uint64_t key, uint64_t& bad) {
  auto verify = store.verifyRequest();
  verify.setBlock(key);
  auto verified = co_await withTimeout<capnp::Response<StoreAdmin::VerifyResults>>(env, kAnswerMs,
                                                                                   verify.send());
  bad += verified.getErr() == Errno::CORRUPT;
}

Task<void> readAll(Env& env, StoreAdmin::Client store, BadCopies& bad) {
  std::vector<uint64_t> keys;
  FragmentVisitor note = [&keys](auto fragment) { keys.push_back(fragment.getKey()); };
  co_await listFragments(env, store, kAnswerMs, note);
  for (auto key : keys) co_await readOne(env, store, key, bad.fragments);
  for (uint64_t above = 0;;) {
    auto list = store.blocksRequest();
    list.setAbove(above);
    list.setBlocksMax(kInventoryBlocksMax);
    auto listed = co_await withTimeout<capnp::Response<StoreAdmin::BlocksResults>>(env, kAnswerMs,
                                                                                   list.send());
    for (auto block : listed.getBlocks()) {
      above = block.getBlock();
      if (!fromWire(block.getCode())) co_await readOne(env, store, above, bad.replicas);
    }
    if (listed.getAtEnd()) co_return;
    KJ_REQUIRE(listed.getBlocks().size() != 0, "a store's list of blocks breaks off");
  }
}

void reconcile(ClusterClient& cluster, const View& view, const std::set<BlockId>& blocks) {
  std::set<NodeId> failed;
  for (auto block : blocks) {
    auto* head = view.node(view.chains.at(block.chain()).head().orDefault(NodeId()));
    if (head == nullptr || failed.contains(head->id)) continue;
    auto failure = kj::runCatchingExceptions([&]() {
      auto request = adminOf(cluster, *head).reconcileRequest();
      request.setBlock(block.value);
      cluster.ask(request.send());
    });
    KJ_IF_MAYBE(e, failure) {
      std::cerr << "dfs: " << shown(head->name)
                << " has not repaired all fragments: " << sentenceOf(*e) << "\n";
      failed.insert(head->id);
    }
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

BadCopies readAllCopies(ClusterClient& cluster) {
  BadCopies bad;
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
  reconcile(cluster, view, repairs.reconciled);
  discard(cluster, repairs.unnamed, false);
  discard(cluster, repairs.kept, true);
}

}  // namespace dfs::fsck
