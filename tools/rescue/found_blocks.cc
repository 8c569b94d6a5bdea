#include "tools/rescue/found_blocks.h"

#include "common/cluster/replica_rank.h"
#include "nameserver/meta/may_be_behind.h"

#include <algorithm>

namespace dfs {

Uuid FoundBlocks::add(Env& store) {
  // Its blocks are as good without that file, only nobody knows whether it has served.
  if (kj::runCatchingExceptions([&]() { readIdentity(store).wait(scope_); }) != nullptr) {
    writeIdentity(store, {{store.random.next(), 1}, {}}).wait(scope_);
  }
  auto opened = openBlockStore(store, StoreUse::RESCUE).wait(scope_);
  auto identity = KJ_ASSERT_NONNULL(readIdentity(store).wait(scope_));
  stores_.emplace_back(identity.store, kj::mv(opened));
  return identity.cluster;
}

void FoundBlocks::judgeBy(View view, bool isLast) {
  view_ = kj::mv(view);
  viewIsLast_ = isLast;
}

bool FoundBlocks::served(const Uuid& store, ChainId id) const {
  auto chain = view_.chain(id);
  if (chain == nullptr) return true;
  for (auto& m : chain->members) {
    if (view_.nodes.at(m.node).uuid == store)
      return toBeCompared(*chain, m).servedFrom != kMayBeBehind;
  }
  return !viewIsLast_;
}

std::vector<FoundBlocks::Copy> FoundBlocks::copiesOf(BlockId block) {
  std::vector<Copy> copies;
  for (auto& entry : stores_) {
    // A damaged record of an index throws: that store has no copy then.
    (void)kj::runCatchingExceptions([&]() {
      KJ_IF_MAYBE(state, entry.second->find(block))
        copies.push_back(
            {entry.second.get(), *state,
             served(entry.first, block.chain()) && !entry.second->condition().hasLostUpdates});
    });
  }
  auto rank = [](const Copy& c) {
    return ReplicaRank{c.state.at.epoch, c.state.at.version, c.state.doubtful};
  };
  std::stable_sort(copies.begin(), copies.end(),
                   [&](auto& a, auto& b) { return rank(a).outranks(rank(b)); });
  return copies;
}

bool FoundBlocks::has(const Uuid& store) const {
  return std::any_of(stores_.begin(), stores_.end(), [&](auto& one) { return one.first == store; });
}

StoredBlock FoundBlocks::newest(BlockId block) {
  auto copies = copiesOf(block);
  return copies.empty() ? StoredBlock() : copies[0].state;
}

kj::Maybe<BlockId> FoundBlocks::after(BlockId block) {
  kj::Maybe<BlockId> least;
  for (auto& [uuid, store] : stores_) {
    // Likewise: a damaged page hides only that store's blocks.
    (void)kj::runCatchingExceptions([&, &blocks = *store]() {
      for (auto next : blocks.list(block, 1)) least = std::min(next, least.orDefault(next));
    });
  }
  return least;
}

bool FoundBlocks::readInto(FoundBlock& found, const Copy& copy, BlockId block, uint32_t offset,
                           uint32_t bytes) {
  bytes = std::min<uint32_t>(bytes, found.bytes.size() - offset);
  auto unreadable = [](kj::Exception&&) -> Outcome<BlockPiece> { return Errno::CORRUPT; };
  auto piece = copy.store->read(block, offset, bytes).catch_(unreadable).wait(scope_);
  if (!piece.ok() || piece->data.size() != bytes) return false;
  std::copy(piece->data.begin(), piece->data.end(), found.bytes.begin() + offset);
  return true;
}

FoundBlock FoundBlocks::read(BlockId block, uint32_t bytesMax) {
  auto copies = copiesOf(block);
  if (copies.empty()) return {{}, FoundBlock::MISSING};
  for (auto& copy : copies) {
    if (copy.state.doubtful)
      copy.store->accept(block).wait(scope_);  // what a crash has torn was not synced (B4)
  }
  auto& newest = copies[0];
  FoundBlock found{std::vector<kj::byte>(std::min(bytesMax, newest.state.length))};
  if (std::none_of(copies.begin(), copies.end(), [](auto& copy) { return copy.served; }))
    found.doubt = FoundBlock::MAY_BE_OLDER;
  if (readInto(found, newest, block, 0, kBlockBytes)) return found;
  for (uint32_t at = 0; at < found.bytes.size(); at += kUnitBytes) {
    auto good = std::find_if(copies.begin(), copies.end(), [&](auto& copy) {
      return readInto(found, copy, block, at, kUnitBytes);
    });
    auto doubt = good == copies.end()                ? FoundBlock::DAMAGED
                 : good->state.at == newest.state.at ? FoundBlock::NONE
                                                     : FoundBlock::MAY_BE_OLDER;
    found.doubt = std::max(found.doubt, doubt);
  }
  return found;
}

}  // namespace dfs
