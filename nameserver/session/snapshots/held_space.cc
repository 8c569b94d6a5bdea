#include "nameserver/session/snapshots/held_space.h"

#include "nameserver/meta/snapshots/preimages.h"

namespace dfs {
namespace {

constexpr uint32_t kPreimagesPerScanStep = 1024, kBlockUsesPerScanStep = 8192;
constexpr uint64_t kRestPerScanStepMs = 250;

}  // namespace

uint64_t HeldSpace::bytesOf(const meta::SnapshotRecord& snapshot) {
  if (snapshot.heldBytes == 0) return 0;
  refreshIfCheap();
  if (finished_.steps == 0) return snapshot.heldBytes;
  auto found = finished_.bytes.find(snapshot.id);
  return found == finished_.bytes.end() ? 0 : found->second;
}

uint64_t HeldSpace::totalBytes() {
  auto store = queries_.store();
  auto bound = meta::snapshotSums(store).heldBytes;
  refreshIfCheap();
  return finished_.steps == 0 ? bound : std::min(bound, finished_.totalBytes);
}

bool HeldSpace::scanSome() {
  if (running_.steps != 0 || (clock_.bootMs() >= nextScanMs_ && isOutdated())) step();
  return running_.steps != 0;
}

bool HeldSpace::isOutdated() {
  return queries_.store().applied().index != finished_.appliedIndex;
}

void HeldSpace::refreshIfCheap() {
  if (running_.steps == 0 && finished_.steps <= 1 && isOutdated()) step();
}

void HeldSpace::step() {
  auto store = queries_.store();
  auto prefix = meta::key(meta::SnapshotKey::OWNED);
  if (running_.steps++ == 0) {
    running_.appliedIndex = store.applied().index;
    running_.next = meta::textOf(prefix);
  }
  auto at = store.from(meta::Table::SNAPSHOT, meta::bytesOf(running_.next));
  uint32_t usesLeft = kBlockUsesPerScanStep;
  for (uint32_t seen = 0; countBlock(store, usesLeft) && meta::hasPrefix(*at, prefix);
       at->next(), ++seen) {
    if (seen == kPreimagesPerScanStep) return;
    running_.next = meta::textOf(at->key()) + '\0';
    auto row = meta::ownedRow(store, at->key());
    if (row && !running_.counted.contains(row->block))
      running_.block =
          BlockCount{row->block, row->holes, meta::textOf(meta::key(row->block.value))};
  }
  if (running_.block) return;
  finished_ = std::exchange(running_, {});
  finished_.counted.clear();
  nextScanMs_ = clock_.bootMs() + finished_.steps * kRestPerScanStepMs;
}

bool HeldSpace::countBlock(meta::Store& store, uint32_t& usesLeft) {
  if (!running_.block) return true;
  auto& block = *running_.block;
  auto at = store.from(meta::Table::BLOCK, meta::bytesOf(block.next));
  for (; meta::hasPrefix(*at, meta::key(block.id.value)); at->next(), --usesLeft) {
    auto k = at->key();
    if (usesLeft == 0) {
      block.next = meta::textOf(k);
      return false;
    }
    if (meta::isPreimageUse(k)) {
      auto& end = block.ends[meta::keyNumber(k, 3)];
      end = std::max(end, meta::decodeNumber(at->value()));
      ++block.preimages;
    } else {
      auto row = store.row(InodeId(meta::keyNumber(k, 1)), meta::keyNumber(k, 2));
      block.endInFiles = std::max<uint64_t>(block.endInFiles, row.orDefault(meta::RowRecord()).end);
    }
  }
  if (block.preimages > 1) running_.counted.insert(block.id);
  auto covered = block.endInFiles;
  for (auto [snapshot, end] : block.ends) {
    if (end <= covered) continue;
    auto bytes = block.holes.allocated(end) - block.holes.allocated(covered);
    running_.bytes[snapshot] += bytes;
    running_.totalBytes += bytes;
    covered = end;
  }
  running_.block.reset();
  return true;
}

}  // namespace dfs
