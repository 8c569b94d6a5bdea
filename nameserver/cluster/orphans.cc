// The other half of Reclaim: the comparison of what lies on the daemons with what anybody names.

#include "common/async/retry.h"
#include "nameserver/cluster/reclaim.h"

namespace dfs {
namespace {

constexpr uint64_t kOrphanRoundMs = 600'000;
constexpr size_t kSuspectsMax = 65536;  // of one daemon in one round

}  // namespace

Task<void> Reclaim::runOrphans() {
  uint64_t delayMs = kNodesSettleMs;
  for (;;) {
    co_await env_.clock.timer().afterDelay(delayMs * kj::MILLISECONDS);
    if (!proposer_.leading()) co_return;
    delayMs = paused_ ? kNodesSettleMs : kOrphanRoundMs;
    if (paused_) continue;
    auto work = guarded(orphanRound(), "the search for orphans");
    co_await kj::mv(work);
  }
}

Task<void> Reclaim::orphanRound() {
  std::vector<NodeId> nodes;
  for (auto& [id, node] : members_.view().nodes) {
    if (book_.usable(node)) nodes.push_back(id);
  }
  for (auto node : nodes) {
    if (paused_) co_return;
    auto work = guarded(orphansOf(node), "the search for orphans on one daemon");
    co_await kj::mv(work);
  }
}

kj::Promise<Reclaim::Inventory> Reclaim::inventory(NodeId node, uint64_t above) {
  KJ_IF_MAYBE(control, book_.heard(node).control) {
    auto request = control->inventoryRequest();
    request.setAbove(above);
    request.setBlocksMax(kInventoryBlocksMax);
    return withTimeout(env_, kSessionLeaseMs, kj::Promise<Inventory>(request.send()));
  }
  return KJ_EXCEPTION(DISCONNECTED, "a storage daemon has gone", node);
}

Task<void> Reclaim::clearUnnamed(SessionId session) {
  // What a fenced session wrote and never named.
  auto ranges = state_.blockRanges(session);
  std::set<NodeId> nodes;
  for (auto& range : ranges) {
    auto chain = members_.view().chain(range.first.chain());
    if (chain == nullptr) continue;
    for (auto& m : chain->members) nodes.insert(m.node);
  }
  std::set<BlockId> unnamed;
  for (auto node : nodes) {
    auto info = members_.view().node(node);
    if (info != nullptr && book_.usable(*info)) co_await unnamedAt(node, ranges, &unnamed);
  }
  if (!unnamed.empty()) co_await proposeOrphans({unnamed.begin(), unnamed.end()});
}

Task<void> Reclaim::unnamedAt(NodeId node, std::vector<std::pair<BlockId, BlockId>> ranges,
                              std::set<BlockId>* unnamed) {
  // `unnamed` lives in clearUnnamed, which waits for this.
  uint64_t above = 0;
  bool more = true;
  for (size_t i = 0; i < ranges.size() && more && !paused_;) {
    above = std::max(above, ranges[i].first.value - 1);
    auto answer = co_await inventory(node, above);
    for (auto number : answer.getBlocks()) {
      KJ_REQUIRE(number > above, "a daemon's inventory is out of order", node, number);
      above = number;
      while (i < ranges.size() && ranges[i].second.value < number) ++i;
      if (i == ranges.size()) break;
      if (ranges[i].first.value <= number && state_.isUnnamed(BlockId(number))) {
        unnamed->insert(BlockId(number));
      }
    }
    more = !answer.getAtEnd() && answer.getBlocks().size() != 0;
  }
}

Task<void> Reclaim::orphansOf(NodeId node) {
  std::set<BlockId> before;
  before.swap(suspects_[node]);  // a round that breaks off is no round in a row
  std::set<BlockId> suspects;
  uint64_t above = 0;
  bool more = true;
  while (more && !paused_) {
    auto answer = co_await inventory(node, above);

    Blocks again;
    for (auto number : answer.getBlocks()) {
      KJ_REQUIRE(number > above, "a daemon's inventory is out of order", node, number);
      above = number;
      BlockId block(number);
      if (!state_.mayBeOrphan(block)) continue;
      if (before.count(block) != 0) again.push_back(block);
      if (suspects.size() < kSuspectsMax) suspects.insert(block);
    }
    more = !answer.getAtEnd() && answer.getBlocks().size() != 0;
    if (!again.empty()) co_await proposeOrphans(kj::mv(again));
  }
  suspects_[node] = kj::mv(suspects);
}

Task<void> Reclaim::discard(Blocks blocks, bool kept) {
  Blocks orphans, old;
  for (auto block : blocks) {
    if (state_.mayBeOrphan(block)) orphans.push_back(block);
    if (kept && state_.isKept(block)) old.push_back(block);
  }
  co_await proposeOrphans(kj::mv(orphans));
  if (old.empty()) co_return;
  co_await proposer_.settled();  // a removal that a power cut takes back would need them
  // On every store: their chains may be forgotten too.
  std::map<BlockId, uint32_t> uncounted;
  kj::Vector<kj::Promise<void>> calls;
  for (auto& [id, node] : members_.view().nodes)
    calls.add(guarded(removeAt(id, old, &uncounted), "removal of kept blocks"));
  co_await kj::joinPromises(calls.releaseAsArray());
}

Task<void> Reclaim::proposeOrphans(Blocks blocks) {
  for (size_t from = 0; from < blocks.size() && !paused_; from += kBlocksPerReclaimMax) {
    auto count = std::min<size_t>(kBlocksPerReclaimMax, blocks.size() - from);
    auto message = proposer_.command();
    auto list =
        message->getRoot<schema::Command>().getDo().initDeleteOrphans(static_cast<uint32_t>(count));
    for (uint32_t i = 0; i < count; ++i) list.set(i, blocks[from + i].value);
    auto outcome = co_await proposer_.propose(kj::mv(message));
    KJ_LOG(INFO, "unreferenced blocks will be deleted",
           outcome->getRoot<schema::Outcome>().getCount());
  }
}

}  // namespace dfs
