// What the holder of a file's exclusive lease has written and synced becomes the file's (Y1).
//
// Invariants of rows (R1, G7): rows lie within the size, and so do their ends; a block that several
// rows name is shared in all of them and does not grow; a block that its last row has lost goes to
// reclaim and is never named again.

#include "common/base/limits.h"
#include "common/posix/file_time.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/operations.h"

#include <algorithm>
#include <set>

namespace dfs::meta {
namespace {

bool mayName(Context& c, const Inode& file, uint64_t index, BlockId block, uint32_t end) {
  // The block that stands there already; or a new one, out of the sender's own ranges.
  if (c.store.isNamed(block)) {
    if (!c.store.names(block, file.ino, index)) return false;
    auto row = KJ_ASSERT_NONNULL(c.store.row(file.ino, index), "a block's row is not there");
    return !deadRow(c.store, file, index, row) && !(row.shared && end > row.end);
  }
  if (!c.store.everAllotted(block)) return false;
  if (c.store.has(Table::RECLAIM, key(block.value))) return false;
  if (!c.client) return true;
  KJ_IF_MAYBE(owner, c.store.handedOutTo(block)) {
    return *owner == c.client;
  }
  return false;
}

Errno checkRows(Context& c, const Inode& file, uint64_t size,
                capnp::List<schema::Row>::Reader rows) {
  if (rows.size() > kRowsPerPublishMax) return Errno::INVAL;
  std::set<BlockId> blocks;
  bool first = true;
  uint64_t before = 0;
  for (auto row : rows) {
    auto index = row.getIndex();
    if (!first && index <= before) return Errno::INVAL;
    first = false;
    before = index;
    if (row.getEnd() == 0 || row.getEnd() > file.blockBytes) return Errno::INVAL;
    if (index > (kFileBytesMax - 1) / file.blockBytes) return Errno::INVAL;
    if (index * file.blockBytes + row.getEnd() > size) return Errno::INVAL;
    if (!blocks.insert(BlockId(row.getBlock())).second) return Errno::INVAL;
    if (!mayName(c, file, index, BlockId(row.getBlock()), row.getEnd())) return Errno::INVAL;
  }
  return Errno::OK;
}

bool keepsLayout(Store& store, const Inode& file, schema::Publish::Reader r) {
  if (r.getSize() > file.size) return false;
  for (auto row : r.getRows()) {
    auto old = store.row(file.ino, row.getIndex()).orDefault({});
    if (old.end != row.getEnd() || deadRow(store, file, row.getIndex(), old)) return false;
  }
  return true;
}

void putRows(Context& c, Inode& file, schema::Publish::Reader publish) {
  for (auto row : publish.getRows()) {
    RowRecord record{BlockId(row.getBlock()), row.getEnd(), false, file.cuts,
                     publishedHoles(c.store, file, publish, row)};
    KJ_IF_MAYBE(old, c.store.row(file.ino, row.getIndex())) {
      file.allocated -= old->allocated();
      if (old->block == record.block) {
        record.shared = old->shared;
      } else {
        c.store.eraseRow(file.ino, row.getIndex(), old->block, c.nowMs());
      }
    }
    file.allocated += record.allocated();
    c.store.putRow(file.ino, row.getIndex(), record);
  }
}

}  // namespace

std::vector<IndexedRow> rowsIn(Store& store, InodeId ino, uint64_t first, uint64_t end,
                               size_t max) {
  std::vector<IndexedRow> rows;
  auto cursor = store.from(Table::ROW, key(ino.value, first));
  for (; hasPrefix(*cursor, key(ino.value)) && rows.size() < max; cursor->next()) {
    auto index = keyNumber(cursor->key(), 1);
    if (index >= end) break;
    rows.push_back({index, RowRecord::decode(cursor->value())});
  }
  return rows;
}

bool deadRow(Store& store, const Inode& file, uint64_t index, const RowRecord& row) {
  if (!file.trimming) return false;
  KJ_IF_MAYBE(trim, store.trim(file.ino)) {
    return trim->dead(index, row);
  }
  return false;
}

bool isRelocation(Store& store, schema::Publish::Reader r) {
  return r.getRelocates() && store.supports(Feature::STORAGE_CLASSES);
}

HoleMap publishedHoles(Store& store, const Inode& file, schema::Publish::Reader publish,
                       schema::Row::Reader row) {
  if (!publish.getTellsHoles() || isRelocation(store, publish)) {
    // A commit in an old log has reserved only for what lies past the old end, and a relocation for nothing.
    auto old = store.row(file.ino, row.getIndex()).orDefault({});
    return deadRow(store, file, row.getIndex(), old) ? HoleMap() : old.holes.below(row.getEnd());
  }
  if (!row.hasHoles() || !store.supports(Feature::SHARED_UNITS)) return {};
  return HoleMap::decode(row.getHoles()).below(row.getEnd());
}

void setWriteTimes(Inode& file, Time written, const Time& now) {
  // The time of the last write is what the client has been showing since then (O4): told again with
  // more rows it does not move. Old logs have the times of clients' clocks, and the cluster's may have been wrong too.
  if (farAhead(written, now)) written = now;
  if (file.mtimeSet) {
    file.mtime = written;
    file.mtimeSet = false;
  } else if (written != file.mtime) {
    file.mtime = timeOfChange(file.mtime, written);
  }
  if (file.ctime < file.mtime || farAhead(file.ctime, now)) file.ctime = file.mtime;
}

Errno applyPublish(Context& c, schema::Publish::Reader r, Answer& out) {
  KJ_IF_MAYBE(file, c.store.inode(InodeId(r.getIno()))) {
    if (file->directory()) return Errno::IS_DIR;
    if (file->kind != Kind::FILE) return Errno::INVAL;
    if (r.getSize() > kFileBytesMax) return Errno::TOO_LARGE;
    auto written = fromWire(r.getMtime());
    if (r.getSetMtime() && written.nsec >= 1'000'000'000) return Errno::INVAL;
    auto size = std::max(file->size, r.getSize());
    auto refusal = checkRows(c, *file, size, r.getRows());
    if (refusal != Errno::OK) return refusal;
    bool relocates = isRelocation(c.store, r);
    if (relocates && !keepsLayout(c.store, *file, r)) return Errno::INVAL;

    bool wasRead = r.hasAccessed() && c.store.supports(Feature::ACCESS_IN_COMMITS);
    auto accessed = fromWire(r.getAccessed());
    if (wasRead && accessed.nsec >= 1'000'000'000) return Errno::INVAL;

    if (wasRead) setAccessTime(*file, std::min(accessed, c.now));
    putRows(c, *file, r);
    file->size = size;
    if (r.getSetMtime() && !relocates) setWriteTimes(*file, written, c.now);
    c.store.putInode(*file);
    if (!relocates) c.changes.published(*file, r);
    out.ino = file->ino;
    return Errno::OK;
  }
  return Errno::STALE;
}

Errno applyCorrectHoles(Context& c, capnp::List<schema::HoleCorrection>::Reader all) {
  if (all.size() > kSparseRowsPerCommandMax || !c.store.supports(Feature::SHARED_UNITS))
    return Errno::INVAL;
  for (auto one : all) {
    auto wanted = one.getRow();
    auto file = c.store.anyInode(InodeId(one.getIno())).orDefault({});
    KJ_IF_MAYBE(row, c.store.row(file.ino, wanted.getIndex())) {
      if (row->block.value != wanted.getBlock() || row->end != wanted.getEnd()) continue;
      uint64_t before = row->allocated();
      row->holes = HoleMap::decode(wanted.getHoles()).below(row->end);
      uint64_t change = row->allocated() - before;  // wraps around
      c.store.putRow(file.ino, wanted.getIndex(), *row);
      file.allocated += change;
      if (file.kept) c.store.changePast([change](PastSums& sums) { sums.bytes += change; });
      c.store.putInode(file);
    }
  }
  return Errno::OK;
}

}  // namespace dfs::meta
