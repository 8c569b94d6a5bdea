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
  fragments_.add(identity.store, *stores_.back().second);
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

bool FoundBlocks::isSealed(const FragmentSet& set) const {
  auto* chain = view_.chain(set.manifest.block.chain());
  auto* stripe = chain == nullptr ? nullptr : chain->stripe(set.manifest.code);
  auto counts = [&](const FragmentSet::Fragment& fragment) {
    if (stripe == nullptr) return !viewIsLast_;
    for (auto& member : stripe->members) {
      auto* node = view_.node(member.node);
      if (node != nullptr && node->uuid == fragment.holder && member.position == fragment.position)
        return !member.isStale;
    }
    return !viewIsLast_;
  };
  Positions sealed;
  for (auto& fragment : set.fragments) {
    if (fragment.isSealed && counts(fragment)) sealed.set(fragment.position);
  }
  return sealed.count() >= set.manifest.code.data;
}

BlockVersion FoundBlocks::Copy::contents() const {
  if (!cold) return state.at;
  return {cold->manifest.tag.epoch, cold->manifest.tag.version - 1};
}

std::vector<FoundBlocks::Copy> FoundBlocks::recordsOf(BlockId block) {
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
  return copies;
}

std::vector<FoundBlocks::Copy> FoundBlocks::copiesOf(BlockId block) {
  auto copies = recordsOf(block);
  auto sets = fragments_.setsOf(block);
  for (auto& copy : copies) {
    if (auto manifest = Manifest::decode(copy.state.label))
      copy.cold = sets.try_emplace(manifest->id(), FragmentSet{*manifest}).first->second;
  }
  // Fragments rank below their tag: a write that interrupted the conversion has that version too.
  for (auto& [id, set] : sets) {
    Copy copy{nullptr, {.length = set.manifest.length}, false, kj::mv(set)};
    copy.state.at = copy.contents();
    copies.push_back(kj::mv(copy));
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
  auto least = fragments_.after(block);
  for (auto& [uuid, store] : stores_) {
    // Likewise: a damaged page hides only that store's blocks.
    (void)kj::runCatchingExceptions([&, &blocks = *store]() {
      for (auto next : blocks.list(block, 1)) {
        if (!isFragmentKey(next)) least = std::min(next, least.orDefault(next));
      }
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

UnitSet FoundBlocks::readUnits(FoundBlock& found, const Copy& copy, BlockId block,
                               const UnitSet& wanted) {
  bool wantsAll = wanted.count() == unitsUpTo(found.bytes.size());
  if (wantsAll && readInto(found, copy, block, 0, kBlockBytes)) return wanted;
  UnitSet filled;
  for (auto unit : unitsIn(wanted))
    filled[unit] = readInto(found, copy, block, unit * kUnitBytes, kUnitBytes);
  return filled;
}

UnitSet FoundBlocks::decodeUnits(FoundBlock& found, const FragmentSet& set, const UnitSet& wanted) {
  auto decoded = decodeFragments(set, scope_);
  UnitSet filled;
  for (size_t unit : unitsIn(wanted & decoded.good)) {
    auto at = unit * kUnitBytes, end = std::min(at + kUnitBytes, found.bytes.size());
    if (end > decoded.bytes.size()) break;
    std::copy_n(&decoded.bytes[at], end - at, &found.bytes[at]);
    filled.set(unit);
  }
  return filled;
}

FoundBlock FoundBlocks::read(BlockId block, uint32_t bytesMax) {
  auto copies = copiesOf(block);
  if (copies.empty()) return {{}, FoundBlock::MISSING};
  for (auto& copy : copies) {
    if (copy.state.doubtful && !copy.cold)
      copy.store->accept(block).wait(scope_);  // what a crash has torn was not synced (B4)
  }
  auto& newest = copies[0];
  FoundBlock found{std::vector<kj::byte>(std::min(bytesMax, newest.state.length))};
  auto provesNewest = [&](const Copy& copy) {
    return copy.served ||
           (copy.cold && copy.contents() == newest.contents() && isSealed(*copy.cold));
  };
  if (std::ranges::none_of(copies, provesNewest)) found.doubt = FoundBlock::MAY_BE_OLDER;
  auto wanted = unitRange(0, unitsUpTo(found.bytes.size()));
  std::set<uint64_t> decoded;
  for (auto& copy : copies) {
    if (wanted.none()) break;
    if (copy.cold && !decoded.insert(copy.cold->manifest.id()).second) continue;
    auto filled =
        copy.cold ? decodeUnits(found, *copy.cold, wanted) : readUnits(found, copy, block, wanted);
    if (filled.any() && copy.contents() != newest.contents())
      found.doubt = FoundBlock::MAY_BE_OLDER;
    wanted &= ~filled;
  }
  if (wanted.any()) found.doubt = newest.cold ? FoundBlock::UNDECODABLE : FoundBlock::DAMAGED;
  return found;
}

}  // namespace dfs
