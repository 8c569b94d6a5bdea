// A copy by reference (G7): rows of one file become rows of another, or of the same one elsewhere.
// Their blocks have one name more; `shared` stands in both rows, and nobody writes in place there.

#include "common/base/limits.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/policy.h"
#include "nameserver/meta/quotas/quota.h"
#include "nameserver/meta/snapshots/snapshot_tree.h"

#include <algorithm>

namespace dfs::meta {
namespace {

bool within(const Inode& file, uint64_t first, uint64_t count) {
  // Neither past what a file may have nor past what a number can say.
  uint64_t blocksMax = (kFileBytesMax - 1) / file.blockBytes + 1;
  return count <= blocksMax && first <= blocksMax - count;
}

Errno check(const Inode& from, const Inode& to, schema::Clone::Reader r) {
  for (auto file : {&from, &to}) {
    if (file->directory()) return Errno::IS_DIR;
    if (file->kind != Kind::FILE) return Errno::INVAL;
  }
  auto count = r.getCount();
  if (from.blockBytes != to.blockBytes || count == 0 || count > kRowsPerTrim) return Errno::INVAL;
  if (r.getSize() > kFileBytesMax) return Errno::TOO_LARGE;
  if (!within(from, r.getFromFirst(), count) || !within(to, r.getToFirst(), count)) {
    return Errno::TOO_LARGE;
  }
  bool apart =
      r.getFromFirst() + count <= r.getToFirst() || r.getToFirst() + count <= r.getFromFirst();
  if (from.ino == to.ino && r.getSnapshot() == 0 && !apart) return Errno::INVAL;
  if (fromWire(r.getMtime()).nsec >= 1'000'000'000) return Errno::INVAL;
  return Errno::OK;
}

kj::Maybe<Inode> sourceOf(Store& store, schema::Clone::Reader r) {
  InodeId ino(r.getFrom());
  if (r.getSnapshot() == 0) return store.anyInode(ino);
  SnapshotTree tree(store, r.getSnapshot());
  if (auto inode = tree.inode(ino); inode && tree.contains(ino)) return kj::mv(*inode);
  return nullptr;
}

std::vector<IndexedRow> clonedRows(Store& store, const Inode& from, const Inode& to,
                                   schema::Clone::Reader r) {
  // As they will stand in `to`, which has its new size.
  auto first = r.getFromFirst();
  std::vector<IndexedRow> rows, clones;
  if (r.getSnapshot() != 0) {
    rows = SnapshotTree(store, r.getSnapshot()).rows(from, first, r.getCount(), kRowsPerTrim);
  } else {
    rows = rowsIn(store, from.ino, first, first + r.getCount(), kRowsPerTrim);
    std::erase_if(rows, [&](auto& one) { return deadRow(store, from, one.index, one.row); });
  }
  for (auto& source : rows) {
    auto index = source.index - first + r.getToFirst();
    auto start = index * to.blockBytes;
    if (start >= to.size) break;
    auto end = static_cast<uint32_t>(std::min<uint64_t>(source.row.end, to.size - start));
    clones.push_back({index, {source.row.block, end, true, to.cuts, source.row.holes.below(end)}});
  }
  return clones;
}

}  // namespace

Errno applyClone(Context& c, schema::Clone::Reader r, Answer& out) {
  auto from = sourceOf(c.store, r);
  auto maybeTo = c.store.inode(InodeId(r.getTo()));
  if (from == nullptr || maybeTo == nullptr) return Errno::STALE;
  auto& source = KJ_ASSERT_NONNULL(from);
  auto& to = KJ_ASSERT_NONNULL(maybeTo);
  auto refusal = check(source, to, r);
  if (refusal != Errno::OK) return refusal;
  to.size = std::max(to.size, r.getSize());
  auto rows = clonedRows(c.store, source, to, r);
  if (!r.getAnyPool() || !c.store.supports(Feature::STORAGE_CLASSES)) {
    refusal = checkClonePolicy(c, to, rows);
  } else if (!c.store.isUnnamed(to.ino)) {
    refusal = Errno::INVAL;
  }
  if (refusal != Errno::OK) return refusal;
  auto replaced =
      rowsIn(c.store, to.ino, r.getToFirst(), r.getToFirst() + r.getCount(), kRowsPerTrim);
  Usage counted{to.nlink == 0 ? 0 : to.allocated};
  for (auto& old : replaced) to.allocated -= old.row.allocated();
  for (auto& one : rows) to.allocated += one.row.allocated();
  refusal = mayGrow(c, to.ino, Usage{to.allocated}.less(counted));
  if (refusal != Errno::OK) return refusal;

  // A block that was shared with the source before still has its name there.
  for (auto& old : replaced) c.store.eraseRow(to.ino, old.index, old.row.block, c.nowMs());
  for (auto& one : rows) {
    c.store.share(one.row.block);
    c.store.putRow(to.ino, one.index, one.row);
  }
  setWriteTimes(to, fromWire(r.getMtime()), c.now);
  if (r.getKillSetId()) clearSetId(to, false);
  c.store.putInode(to);
  c.changes.written(to);
  out.ino = to.ino;
  return Errno::OK;
}

}  // namespace dfs::meta
