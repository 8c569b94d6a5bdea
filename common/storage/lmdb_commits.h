#pragma once
// Keeps the page checksums in step with LMDB's commits, and keeps LMDB from copying a damaged page
// into a new one that would get a valid checksum. common/README.md has the crash ordering.
//
// Thread: the writer's. All functions throw as those of File do.

#include "common/storage/lmdb_snapshot.h"
#include "common/storage/overlay_kv.h"

namespace dfs::lmdb {

kj::Own<Snapshot> openNewest(File& file);
// Brings the checksums up to the newest transaction, and returns a snapshot of that transaction.
// Call it at startup and after each commit.

void verifyBeforeCommit(Snapshot& newest, const KvDelta& delta);
// Verifies the pages that LMDB will read to commit `delta`: the headers, the free list, and the
// pages of the changed keys.

}  // namespace dfs::lmdb
