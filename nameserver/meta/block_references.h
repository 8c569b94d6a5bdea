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
  uint32_t length = 0;
  // The largest `end` of the block in files, history and snapshots, rounded up to whole units.

  InodeId writable;  // The file whose lease holder may extend the block, if any.
};
BlockReferences referencesTo(Store& store, BlockId block, uint32_t enough = kBlockBytes);
// Stops once the length reaches `enough`, so such a result is incomplete.

std::optional<BlockUse> referenceDroppedBy(Store& store, Table table, Bytes k,
                                           const kj::Maybe<Bytes>& next);
// Returns the block and end of the reference that writing `next` under the key `k` is about to
// shorten or remove.

uint32_t liveEnd(Store& store, const BlockUse& use);
// Returns the end of that block map entry (`row`) in a file that has a name, or 0 if only snapshots
// or history have the block there.

struct SnapshotUse {
  uint64_t snapshot;
  uint32_t end;
};
std::vector<SnapshotUse> snapshotsUsing(Store& store, const BlockUse& use);
// The newest comes first.

std::string pathInSnapshot(Kv& kv, uint64_t snapshot, InodeId ino);  // "/home/.snap/monday/a/b"

void setOverwriteEpoch(Store& store, ChainId chain, uint64_t epoch);
// Records that the metadata has been restored, and that any write from this epoch on is later than
// all snapshots in the restored metadata.

uint64_t overwriteEpoch(Store& store, ChainId chain, uint64_t snapshot);
// Returns the epoch from which on a write has overwritten a block of the snapshot, or 0 if the
// snapshot is newer than any restore.

bool isOverwritten(Store& store, BlockId block, uint64_t blockEpoch, uint64_t snapshot);

}  // namespace dfs::meta
