// The other half of Reclaim: blocks that lie on the daemons and that nobody names.

#include "nameserver/cluster/reclaim.h"
#include "nameserver/cluster/store_blocks.h"

namespace dfs {

Task<void> Reclaim::clearUnnamed(SessionId session) {
  // What a fenced session wrote and never named.
  auto ranges = state_.blockRanges(session);
  std::set<NodeId> nodes;
  for (auto& range : ranges) {
    auto chain = publisher_.view().chain(range.first.chain());
    if (chain == nullptr) continue;
    for (auto& m : chain->members) nodes.insert(m.node);
  }
  std::set<BlockId> unnamed;
  for (auto node : nodes) {
    auto info = publisher_.view().node(node);
    if (info != nullptr && registry_.usable(*info)) co_await unnamedAt(node, ranges, &unnamed);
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
    auto inventory = co_await askInventory(env_, registry_.liveness(node).control, BlockId(above),
                                           kInventoryBlocksMax);
    for (auto block : inventory.blocks) {
      above = block.value;
      while (i < ranges.size() && ranges[i].second < block) ++i;
      if (i == ranges.size()) break;
      if (ranges[i].first <= block && state_.isUnnamed(block)) unnamed->insert(block);
    }
    more = !inventory.atEnd;
  }
}

schema::Registry::Fate Reclaim::fateOf(BlockId block) {
  using Fate = schema::Registry::Fate;
  // Only named blocks are encoded, so it does not matter if this one is in a session's range.
  if (state_.isUnnamed(block)) return Fate::FREED;
  auto freed = state_.reclaims(BlockId(block.value - 1), 1);
  if (!freed.empty() && freed[0].block == block) return Fate::FREED;
  return state_.isKept(block) ? Fate::KEPT : Fate::NAMED;  // also one that was never handed out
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
  for (auto& [id, node] : publisher_.view().nodes)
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
