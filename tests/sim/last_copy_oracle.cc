#include "tests/sim/last_copy_oracle.h"

#include "tests/sim/sim_cluster.h"

namespace dfs {

bool LastCopyOracle::Block::descends(Version version, Version from) const {
  while (version.second > from.second) {
    auto parent = parents.find(version);
    if (parent == parents.end()) return false;
    version = parent->second;
  }
  return version == from;
}

void LastCopyOracle::opened(uint32_t store, BlockStore& blocks) {
  // What a crash has taken is not the store's doing.
  for (auto& [id, block] : blocks_) {
    auto copy = block.copies.find(store);
    auto at = blocks.find(id).orDefault(StoredBlock()).at;
    Version now{at.epoch, at.version};
    if (copy != block.copies.end() && copy->second.at == now) continue;
    block.copies.erase(store);
    if (at.version == 0) continue;
    block.copies[store] = {now, {}, blocks.digest(id)};
    unsynced_[store].insert(id);
  }
}

void LastCopyOracle::diskLost(uint32_t store) {
  for (auto& entry : blocks_) entry.second.copies.erase(store);
}

void LastCopyOracle::updating(uint32_t store, BlockId id, BlockVersion to) {
  if (isFragmentKey(id)) return;  // fragment_oracle.h
  auto& block = blocks_[id];
  auto copy = block.copies.find(store);
  if (copy != block.copies.end() && copy->second.at.second < to.version)
    block.parents.try_emplace({to.epoch, to.version}, copy->second.at);
}

void LastCopyOracle::changed(uint32_t store, BlockId id, BlockStore& blocks) {
  if (!blocks_.contains(id)) return;
  auto& block = blocks_.at(id);
  auto before = block.copies.extract(store);
  auto stored = blocks.find(id).orDefault(StoredBlock());
  if (stored.at.version != 0) {
    block.copies[store] = {{stored.at.epoch, stored.at.version},
                           before ? before.mapped().durable : Version(),
                           blocks.digest(id)};
    unsynced_[store].insert(id);
    if (stored.committed) block.committed.insert(block.copies[store].at);
    if (block.hasSafe(block.copies[store])) return;
  }
  if (before && block.hasSafe(before.mapped()) && !before.mapped().isDamaged)
    checkDrop(store, id, block, before.mapped());
}

void LastCopyOracle::checkDrop(uint32_t store, BlockId id, Block& block, const Copy& dropped) {
  auto leader = cluster_.leader();
  if (!leader || !cluster_.member(*leader)->queries().isNamed(id)) return;
  for (auto& [other, copy] : block.copies) {
    if (!copy.isDamaged && (block.hasSafe(copy) || copy.digest == dropped.digest)) return;
  }
  block.safe.reset();
  if (isSetAside(store, id)) return;
  violations_.push_back(cluster_.storeName(store) + " has dropped the last good copy of block " +
                        std::to_string(id.value) + " of chain " + std::to_string(id.chain().value) +
                        ", version " + std::to_string(dropped.at.second) + ", at " +
                        std::to_string(cluster_.world.time.nowNs() / 1'000'000) + " ms");
}

bool LastCopyOracle::isSetAside(uint32_t store, BlockId id) {
  auto name = kj::str("/set-aside/", kj::hex(id.value), "-");
  return std::ranges::any_of(cluster_.machineOf(cluster_.storeName(store)).disk.files(),
                             [&](auto& path) { return path.find(name.cStr()) != path.npos; });
}

void LastCopyOracle::committed(BlockId id, BlockVersion at) {
  if (!blocks_.contains(id)) return;
  auto& block = blocks_.at(id);
  block.committed.emplace(at.epoch, at.version);
  raiseSafe(id, block, {at.epoch, at.version});
}

LastCopyOracle::Versions LastCopyOracle::unsynced(uint32_t store) {
  Versions versions;
  for (auto id : unsynced_[store]) {
    auto& copies = blocks_.at(id).copies;
    if (copies.contains(store)) versions[id] = {copies[store].at.first, copies[store].at.second};
  }
  std::erase_if(unsynced_[store], [&](BlockId id) { return !versions.contains(id); });
  return versions;
}

void LastCopyOracle::synced(uint32_t store, const Versions& versions) {
  for (auto [id, at] : versions) {
    auto& block = blocks_.at(id);
    auto copy = block.copies.find(store);
    if (copy == block.copies.end()) continue;
    copy->second.durable = {at.epoch, at.version};
    if (copy->second.at == copy->second.durable) unsynced_[store].erase(id);
    raiseSafe(id, block, copy->second.durable);
  }
}

void LastCopyOracle::raiseSafe(BlockId id, Block& block, Version candidate) {
  auto isDurable = [&](const auto& copy) { return block.descends(copy.second.durable, candidate); };
  if (!block.committed.contains(candidate) || std::ranges::none_of(block.copies, isDurable)) return;
  // Writes on top of a disk that went back do not make up for what another store still has.
  auto hasSafe = [&](const auto& copy) { return block.hasSafe(copy.second); };
  if (std::ranges::any_of(block.copies, hasSafe) && !block.descends(candidate, *block.safe)) return;
  auto leader = cluster_.leader();
  if (!leader) return;
  auto& view = cluster_.member(*leader)->leader()->cluster->view();
  auto* chain = view.chain(id.chain());
  if (chain == nullptr || chain->servingCount() == 0) return;
  for (auto& m : chain->members) {
    auto isItsCopy = [&](const auto& copy) {
      return cluster_.storeName(copy.first) == view.nodes.at(m.node).name && isDurable(copy);
    };
    if (m.state == MemberState::SERVING && std::ranges::none_of(block.copies, isItsCopy)) return;
  }
  block.safe = candidate;
}

void LastCopyOracle::foundDamaged(uint32_t store, BlockId id) {
  if (blocks_.contains(id) && blocks_.at(id).copies.contains(store))
    blocks_.at(id).copies.at(store).isDamaged = true;
}

}  // namespace dfs
