#pragma once
// How much of a block is referenced (R7), and by which snapshots (F13).
//
// Thread: the loop's. Functions of the store alone; results are copies. PERSISTED: the records of
// MetaKey::OVERWRITE_EPOCH.

#include "nameserver/meta/block_uses.h"
#include "nameserver/meta/store.h"

#include <optional>

namespace dfs::meta {

struct BlockReferences {
  uint32_t length =
      0;             // the largest end in files, history and snapshots, rounded up to whole units
  InodeId writable;  // the file whose lease holder may extend the block, if any
};
BlockReferences referencesTo(Store& store, BlockId block, uint32_t enough = kBlockBytes);
// Incomplete if its length is `enough` or more.

std::optional<BlockUse> referenceDroppedBy(Store& store, Table table, Bytes k,
                                           const kj::Maybe<Bytes>& next);
// The block and end of the reference that this write is about to shorten or remove.

uint32_t liveEnd(Store& store, const BlockUse& use);
// Of that row in a file that has a name; 0: only snapshots or history have the block there.

struct SnapshotUse {
  uint64_t snapshot;
  uint32_t end;
};
std::vector<SnapshotUse> snapshotsUsing(Store& store, const BlockUse& use);  // newest first
std::string pathInSnapshot(Kv& kv, uint64_t snapshot, InodeId ino);  // "/home/.snap/monday/a/b"

void setOverwriteEpoch(Store& store, ChainId chain, uint64_t epoch);
// The metadata has been restored, and any write from that epoch on came after all its snapshots.
uint64_t overwriteEpoch(Store& store, ChainId chain, uint64_t snapshot);
// A block of the snapshot that was written in this epoch or later has other contents now.
// 0: the snapshot is newer than any restore.
bool isOverwritten(Store& store, BlockId block, uint64_t blockEpoch, uint64_t snapshot);

}  // namespace dfs::meta
