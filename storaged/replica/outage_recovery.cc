#include "storaged/replica/outage_recovery.h"

#include <vector>

namespace dfs {

OutageRecovery::OutageRecovery(const ReplicaParts& parts, ReplicaRepair& repair)
    : parts_(parts), repair_(repair) {
  parts_.keeper.onInstall([this]() { viewChanged(); });
}

void OutageRecovery::viewChanged() {
  for (auto chain : parts_.keeper.recovering()) {
    if (running_.insert(chain).second) tasks_.add(recover(chain));
  }
}

Task<void> OutageRecovery::recover(ChainId chain) {
  // Removed from running_ at the end, also if this member has left the chain.
  std::set<NodeId> ahead;
  while (parts_.keeper.recovers(chain)) {
    auto epoch = parts_.keeper.epochOf(chain);
    bool compares = parts_.keeper.compares(chain);
    auto err = Errno::OK;
    if (compares) err = co_await takeNewer(chain, &ahead);
    if (err == Errno::OK) err = co_await recoverBlocks(chain);
    if (err == Errno::OK && compares) err = co_await parts_.store.sync();
    if (!parts_.keeper.recovers(chain)) break;
    if (err != Errno::OK) {
      co_await parts_.env.clock.timer().afterDelay(kj::SECONDS);
    } else if (parts_.keeper.epochOf(chain) == epoch) {
      if (compares) markSynced(parts_, chain);
      parts_.keeper.recovered(chain);
    }
  }
  running_.erase(chain);
  viewChanged();  // the chain may need another recovery by now
}

Task<Errno> OutageRecovery::takeNewer(ChainId chain, std::set<NodeId>* ahead) {
  // `ahead` lives in recover(): the members known to have newer blocks that are not copied yet.
  // Only these are waited for if they go offline.
  std::vector<NodeId> others;
  for (auto& m : parts_.keeper.view().chain(chain)->members) {
    auto node = parts_.keeper.view().node(m.node);
    bool isAwaited = (node != nullptr && node->online) || ahead->count(m.node) != 0;
    if (m.state == MemberState::LAST_SERVING && isAwaited) others.push_back(m.node);
  }
  // Intact replicas first, then torn ones: if this disk was rolled back, synced bytes are nowhere else.
  for (bool acceptTorn : {false, true}) {
    std::vector<NodeId> withTorn;
    for (auto other : others) {
      auto err = co_await takeNewerFrom(chain, other, acceptTorn, ahead);
      if (err == Errno::CORRUPT) {
        withTorn.push_back(other);
        continue;
      }
      if (err != Errno::OK) {
        KJ_LOG(WARNING, "another member's blocks cannot be compared yet", chain, other, err);
        co_return err;
      }
      ahead->erase(other);
    }
    others = kj::mv(withTorn);
  }
  co_return Errno::OK;
}

Task<Errno> OutageRecovery::takeNewerFrom(ChainId chain, NodeId other, bool acceptTorn,
                                          std::set<NodeId>* ahead) {
  // A store that is not admitted (C11) would still list its blocks, perhaps of an outdated disk.
  // Then it would be waited for while it waits for this chain. It answers a fetch with AGAIN.
  auto probe = co_await parts_.client.fetch(other, BlockId(chain, 0), 0, 1);
  if (probe.err == Errno::AGAIN) co_return probe.err;
  auto ranges = co_await parts_.client.differences(other, chain, 0);
  if (!ranges.ok()) co_return ranges.err();
  auto result = Errno::OK;
  for (auto range : *ranges) {
    auto err = co_await takeNewerIn(range, other, acceptTorn, ahead);
    if (err != Errno::OK && err != Errno::CORRUPT) co_return err;
    if (err == Errno::CORRUPT) result = err;
  }
  co_return result;
}

Task<Errno> OutageRecovery::takeNewerIn(IdRange range, NodeId other, bool acceptTorn,
                                        std::set<NodeId>* ahead) {
  uint64_t taken = 0;
  bool left = false;
  while (range.above < range.upTo) {
    auto page = co_await parts_.client.list(other, range.above);
    if (!page.ok()) co_return page.err();
    for (auto& [block, theirs] : page->blocks) {
      range.above = block;
      if (block > range.upTo) break;
      co_await parts_.store.prefetch(block);
      if (!newerThan(block, theirs.state.at)) continue;
      ahead->insert(other);
      auto err = co_await takeBlock(block, theirs.state.at, other, acceptTorn);
      if (err != Errno::OK && err != Errno::CORRUPT) co_return err;
      left = left || err == Errno::CORRUPT;
      taken += err == Errno::OK;
    }
    if (page->atEnd || page->blocks.empty()) break;
  }
  if (taken != 0) KJ_LOG(INFO, "another member had newer blocks", range.upTo.chain(), other, taken);
  co_return left ? Errno::CORRUPT : Errno::OK;
}

bool OutageRecovery::newerThan(BlockId block, BlockVersion at) {
  KJ_IF_MAYBE(ours, parts_.store.find(block)) return older(ours->at, at);
  return true;
}

Task<Errno> OutageRecovery::takeBlock(BlockId block, BlockVersion at, NodeId from,
                                      bool acceptTorn) {
  auto lock = co_await parts_.locks.exclusive(block);
  if (!newerThan(block, at)) co_return Errno::OK;
  auto how = acceptTorn ? Fetch::ACCEPT_TORN : Fetch::VERIFIED;
  auto err = co_await repair_.copyFrom(from, block, at, how);
  // The older bytes here must not stand in for newer ones that are damaged.
  if (err == Errno::CORRUPT && acceptTorn) err = co_await repair_.salvageFrom(from, block, at);
  switch (err) {
    case Errno::CORRUPT:
      if (!acceptTorn) co_return err;
      KJ_LOG(ERROR, "a newer replica of a block is damaged and cannot be used", block, from);
      co_return Errno::OK;
    case Errno::NO_BLOCK:
    case Errno::STALE:
      co_return Errno::OK;  // freed meanwhile
    default:
      co_return err;
  }
}

Task<Errno> OutageRecovery::recoverBlocks(ChainId chain) {
  // A block that cannot be recovered yet does not hold up the others.
  auto result = Errno::OK;
  auto uncertain = parts_.store.uncertain();
  for (auto block : uncertain) {
    if (block.chain() != chain) continue;
    if (!parts_.keeper.recovers(chain)) break;
    auto err = co_await recoverBlock(block);
    if (err == Errno::OK) continue;
    KJ_LOG(WARNING, "an interrupted write to a block cannot be resolved yet", block, err);
    result = err;
  }
  co_return result;
}

Task<Errno> OutageRecovery::recoverBlock(BlockId block) {
  auto lock = co_await parts_.locks.exclusive(block);
  auto stored = parts_.store.find(block).orDefault(StoredBlock());
  if (stored.doubtful) {
    auto err = co_await repair_.copyFromAny(block, stored.at);
    // A member that is online but does not answer may have an intact replica.
    if (err == Errno::AGAIN) co_return err;
    if (err != Errno::OK) {
      KJ_LOG(WARNING, "a torn block is kept as it is: no other member has an intact replica",
             block);
      co_await parts_.store.accept(block);
    }
  }
  KJ_IF_MAYBE(s, parts_.store.find(block)) parts_.store.commit(block, s->at);
  co_return Errno::OK;
}

}  // namespace dfs
