#pragma once
// Keeps the page sums in step with LMDB's commits, and keeps LMDB from copying a damaged page into a new one with a right sum.
// common/README.md has the crash order.
//
// Thread: the writer's. All functions throw as File's.

#include "common/storage/lmdb_snapshot.h"
#include "common/storage/overlay_kv.h"

namespace dfs::lmdb {

kj::Own<Snapshot> openNewest(File& file);
// The newest transaction, after bringing the sums up to it. Call it at the start and after each commit.

void verifyBeforeCommit(Snapshot& newest, const KvDelta& delta);
// Reads what LMDB will: the headers, the free list, and the pages of these keys.

}  // namespace dfs::lmdb
