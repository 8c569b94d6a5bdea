#pragma once
// The client's statistics, which `dfs stats` and `dfs why` read.
//
// Thread: the loop's.

#include "fuse-client/disk_cache/disk_cache.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/meta/list_ahead.h"
#include "fuse-client/meta/write_behind.h"
#include "fuse-client/remote/storage_client.h"

namespace dfs {

std::string statisticsJson(Session& session, const StorageClient& storage,
                           const MetadataCache& cache, const ListAhead& listAhead,
                           const OpLog& oplog, const WriteBehind& writeBehind, FileTable& files,
                           DiskCache* diskCache);

}  // namespace dfs
