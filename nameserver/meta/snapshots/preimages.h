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

inline constexpr size_t kNamesFollowedMax = 256;
// newestContaining() follows at most this many names of one inode.

struct RecordId {
  // Identifies a record of INODE, DIRENT, ROW, XATTR or TRIM.
  InodeId ino;
  Table table;
  uint64_t second = 0;  // The second number of the record's key, if the key has two.
};

struct NameSpan {
  // A name that an inode has in those snapshots of the directory with after < id <= upTo.
  InodeId directory;
  uint64_t cookie, after, upTo;
};
std::vector<NameSpan> namesInSnapshots(Store& store, InodeId ino, size_t max);
uint64_t newestContaining(Store& store, InodeId ino, uint64_t atMost = kNewest);
// Returns the id of the newest snapshot up to `atMost` that contains the inode, or 0 if there is
// none. An inode with very many names may be reported for snapshots that do not contain it.

std::optional<std::string> recordIn(Store& store, uint64_t snapshot, const RecordId& id);
std::optional<uint64_t> nextRecord(Store& store, const RecordId& from);
// Returns the least value of `second`, from `from.second` on, that has a current record or a
// pre-image.

bool hasInodeOrPreimage(Store& store, InodeId ino);
std::vector<Dirent> formerEntries(Store& store, InodeId directory, const std::string& name);
// Returns the pre-images of that name.

std::optional<RowRecord> ownedRow(Store& store, Bytes ownedKey);
// Returns the pre-image with that key, if it is a block map entry (`row`).

uint32_t preservedEnd(Store& store, BlockId block, InodeId ino, uint64_t index);
// Returns the largest end with which pre-images of that entry name the block, or 0 if none does.
bool isInSnapshot(Store& store, InodeId ino, uint64_t index, BlockId block);
// Returns whether a snapshot uses the block of that current entry, in which case the block must not
// be written in place.

void preserve(Store& store, Table table, Bytes k, const kj::Maybe<Bytes>& next);
// Store calls this before each write. `next` is null for an erasure.
void collectSnapshots(Store& store, uint64_t nowMs);  // Runs one bounded step of the collection.

struct PreimageCheck {
  bool whole = true;
  uint64_t heldBytes = 0;
};
PreimageCheck checkSnapshotRecord(Store& store, Bytes k);
// `k` may be any key of the table SNAPSHOT.

}  // namespace dfs::meta
