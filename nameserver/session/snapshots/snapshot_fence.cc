#include "nameserver/session/snapshots/snapshot_fence.h"

#include "nameserver/meta/snapshots/preimages.h"

namespace dfs {
namespace {

constexpr size_t kFencedTreesMax = 64;
constexpr size_t kFencePreimagesMax = 4096;
constexpr uint64_t kFencePollMs = 20;
constexpr uint64_t kFenceWaitMs = 5'000;
constexpr uint64_t kFenceGapInResyncMs = 60'000;

}  // namespace

SnapshotFence::SnapshotFence(Env& env, Queries& queries, StoreAccess& cluster, Fences& fences)
    : env_(env), queries_(queries), cluster_(cluster), fences_(fences) {
  auto store = queries.store();
  auto sums = meta::snapshotSums(store);
  waiting_.all = sums.count < sums.lastId;  // the previous leader may not have finished
}

void SnapshotFence::Trees::add(InodeId top) {
  all |= tops.size() >= kFencedTreesMax;
  if (!all) tops.insert(top);
}

void SnapshotFence::beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next) {
  if (next != nullptr) return;
  if (table == meta::Table::LINK) {
    // It may be leaving a covered tree.
    for (auto* trees : {&advancing_, &waiting_}) {
      if (!trees->empty()) trees->add(InodeId(meta::keyNumber(key, 0)));
    }
  } else if (table == meta::Table::SNAPSHOT &&
             meta::keyNumber(key, 0) == static_cast<uint64_t>(meta::SnapshotKey::RECORD)) {
    noteRemoval(~meta::keyNumber(key, 1));
    removed_.wake();
  }
}

void SnapshotFence::noteRemoval(uint64_t snapshot) {
  // What a newer snapshot contains stays protected, so a schedule rarely moves the chains.
  using namespace meta;
  auto store = queries_.store();
  auto note = [&](InodeId ino) {
    if (store.inode(ino) != nullptr && newestContaining(store, ino) <= snapshot) waiting_.add(ino);
  };
  if (auto record = findSnapshot(store, snapshot)) note(record->directory);
  // Whatever has left the directory since has a new ctime, and so a pre-image.
  auto prefix = key(SnapshotKey::OWNED, snapshot);
  size_t seen = 0;
  for (auto at = store.from(Table::SNAPSHOT, prefix); !waiting_.all && hasPrefix(*at, prefix);
       at->next()) {
    if (static_cast<Table>(keyNumber(at->key(), 3)) == Table::INODE)
      note(InodeId(keyNumber(at->key(), 2)));
    waiting_.all |= ++seen > kFencePreimagesMax;
  }
}

Task<bool> SnapshotFence::advance() {
  if (advancing_.empty()) {
    while (waiting_.empty()) co_await removed_.next();
    std::swap(advancing_, waiting_);
  }
  co_await fences_.advanceEpochs(EpochScope::ALL_CHAINS);
  auto view = cluster_.view().version;
  while (!storesHave(view)) co_await env_.clock.sleep(kFencePollMs);
  advancing_ = {};
  advanced_.wake();
  // Each move restarts the resyncs, which a stream of removals must not starve.
  resting_ = true;
  KJ_DEFER(resting_ = false);
  for (auto untilMs = env_.clock.bootMs() + kFenceGapInResyncMs;
       isResyncing() && env_.clock.bootMs() < untilMs;)
    co_await env_.clock.timer().afterDelay(kj::SECONDS);
  co_return false;
}

bool SnapshotFence::isResyncing() {
  for (auto& [id, chain] : cluster_.view().chains) {
    for (auto& member : chain.members) {
      if (member.state == MemberState::SYNCING) return true;
    }
  }
  return false;
}

bool SnapshotFence::storesHave(uint64_t view) {
  // A store takes writes in the old epoch until it has the new view or its lease has ended (C4).
  for (auto& node : cluster_.nodes()) {
    if (node.viewInstalled < view && cluster_.view().node(node.id)->online) return false;
  }
  return true;
}

bool SnapshotFence::covers(InodeId file) {
  for (auto* trees : {&advancing_, &waiting_}) {
    if (trees->all) return true;
    for (auto top : trees->tops) {
      if (top == file || queries_.mayBeBelow(file, top)) return true;
    }
  }
  return false;
}

Task<void> SnapshotFence::wait(InodeId file) {
  auto& timer = env_.clock.timer();
  auto deadline = timer.now() + kFenceWaitMs * kj::MILLISECONDS;
  // Two moves cover all removals up to now.
  for (int moves = 0; moves < 2 && !resting_ && covers(file); ++moves)
    co_await advanced_.next().exclusiveJoin(timer.atTime(deadline));
}

void SnapshotFence::protect(InodeId file, std::vector<RowInfo>& rows) {
  if (!covers(file)) return;
  for (auto& row : rows) row.shared = true;
}

}  // namespace dfs
