#pragma once
// Copy-on-write for metadata (F1, F2, F5): before a record that a snapshot sees is changed, its old
// value, or its absence, is saved as a pre-image. PERSISTED: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies.
// Invariants:
//   1. A pre-image carries the id of the newest snapshot that sees it. A snapshot reads the
//      pre-image with the least id at or above its own, or else the current record.
//   2. That holds only for inodes that the snapshot contains.
//   3. The pre-image of a row has an entry in BLOCK, so its block is not freed.

#include "nameserver/meta/snapshots/snapshot_table.h"

namespace dfs::meta {

inline constexpr size_t kNamesFollowedMax = 256;  // of one inode, by newestContaining()

struct RecordId {
  // Of INODE, DIRENT, ROW, XATTR or TRIM.
  InodeId ino;
  Table table;
  uint64_t second = 0;  // number of its key, if that has two
};

struct NameSpan {
  // A name that an inode has in those snapshots of the directory with after < id <= upTo.
  InodeId directory;
  uint64_t cookie, after, upTo;
};
std::vector<NameSpan> namesInSnapshots(Store& store, InodeId ino, size_t max);
uint64_t newestContaining(Store& store, InodeId ino, uint64_t atMost = kNewest);
// The snapshot; 0: none. An inode with very many names may be taken to be in more than it is.

std::optional<std::string> recordIn(Store& store, uint64_t snapshot, const RecordId& id);
std::optional<uint64_t> nextRecord(Store& store, const RecordId& from);
// The least second number from there on that has a current record or a pre-image.
bool hasInodeOrPreimage(Store& store, InodeId ino);
std::vector<Dirent> formerEntries(Store& store, InodeId directory, const std::string& name);
// The pre-images of that name.

std::optional<RowRecord> ownedRow(Store& store, Bytes ownedKey);  // if that pre-image is one
uint32_t preservedEnd(Store& store, BlockId block, InodeId ino, uint64_t index);
// The largest end with which pre-images of that row name the block; 0: none does.
bool isInSnapshot(Store& store, InodeId ino, uint64_t index, BlockId block);
// The block of that current row, which therefore must not be written in place.

void preserve(Store& store, Table table, Bytes k, const kj::Maybe<Bytes>& next);
// For Store, before each write. next: null for an erasure.
void collectSnapshots(Store& store, uint64_t nowMs);  // one bounded step

struct PreimageCheck {
  bool whole = true;
  uint64_t heldBytes = 0;
};
PreimageCheck checkSnapshotRecord(Store& store, Bytes k);  // any of the table SNAPSHOT

}  // namespace dfs::meta
