#include "nameserver/session/snapshots/held_space.h"

#include "nameserver/meta/block_claims.h"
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
  uint64_t preimages = 0;
  for (auto& claim : meta::claimsOn(store, block)) {
    if (claim.user.of != meta::BlockUser::SNAPSHOT) continue;
    ++preimages;
    running_.bytes[claim.user.id] += claim.bytes(holes);
    running_.totalBytes += claim.bytes(holes);
  }
  if (preimages > 1) running_.counted.insert(block);
}

}  // namespace dfs
