#include "nameserver/session/snapshots/held_space.h"

#include "nameserver/meta/preimages.h"

namespace dfs {
namespace {

constexpr uint32_t kPreimagesPerScanStep = 1024;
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
  for (uint32_t seen = 0; meta::hasPrefix(*at, prefix); at->next(), ++seen) {
    if (seen == kPreimagesPerScanStep) {
      running_.next = meta::textOf(at->key());
      return;
    }
    if (auto row = meta::ownedRow(store, at->key())) countBlock(store, row->block, row->holes);
  }
  finished_ = std::exchange(running_, {});
  finished_.counted.clear();
  nextScanMs_ = clock_.bootMs() + finished_.steps * kRestPerScanStepMs;
}

void HeldSpace::countBlock(meta::Store& store, BlockId block, const HoleMap& holes) {
  if (running_.counted.contains(block)) return;
  std::map<uint64_t, uint64_t, std::greater<>> ends;  // by snapshot
  uint64_t covered = 0, preimages = 0;
  auto prefix = meta::key(block.value);
  for (auto at = store.from(meta::Table::BLOCK, prefix); meta::hasPrefix(*at, prefix); at->next()) {
    auto k = at->key();
    if (meta::isPreimageUse(k)) {
      auto& end = ends[meta::keyNumber(k, 3)];
      end = std::max(end, meta::decodeNumber(at->value()));
      ++preimages;
    } else {
      auto row = store.row(InodeId(meta::keyNumber(k, 1)), meta::keyNumber(k, 2));
      covered = std::max<uint64_t>(covered, row.orDefault(meta::RowRecord()).end);
    }
  }
  if (preimages > 1) running_.counted.insert(block);
  for (auto [snapshot, end] : ends) {
    if (end <= covered) continue;
    auto bytes = holes.allocated(end) - holes.allocated(covered);
    running_.bytes[snapshot] += bytes;
    running_.totalBytes += bytes;
    covered = end;
  }
}

}  // namespace dfs
