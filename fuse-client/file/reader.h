#pragma once
// Reads file contents. It resolves the block map, reads the blocks, and restarts if the result is
// outdated by then (C9, V7).
//
// Thread: the loop's. Owner: Client.

#include "common/base/env.h"
#include "fuse-client/file/block_map_resolver.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_prefetch.h"
#include "fuse-client/file/read_ahead.h"
#include "fuse-client/file/recent_writes.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/remote/block_source.h"
#include "fuse-client/remote/session.h"

namespace dfs {

class Reader {
 public:
  Reader(Env& env, Session& session, BlockSource& storage, MetadataCache& cache,
         MetadataClient& metadata, RecentWrites& recentWrites, kj::TaskSet& tasks,
         FileLeases* leases = nullptr,  // Null if this client takes no leases.
         uint32_t readAheadPieceBytes = kReadBytesMax);
  KJ_DISALLOW_COPY(Reader);

  Task<ReadResult> read(kj::Own<File> file, uint64_t offset, uint32_t bytes, ReadHow how = {},
                        bool readsAhead = false);
  // See Vfs::read().
  ReadAhead& readAhead() { return readAhead_; }

 private:
  using Which = PendingIo::Which;
  struct Operation;

  // The steps of read(), which keeps their arguments alive.
  Task<void> holdOffWriters(Operation& op);  // Waits for the writers that have overtaken the read.

  Task<ReadResult> readBlocks(Operation& op, ResolvedMap& map);
  // Expires the map, so that read() restarts, if a block is missing, unsynced writes may be lost,
  // or the kernel must first learn the file's size.

  kj::Promise<ReadResult> fetch(const Operation& op, const ResolvedMap& map,
                                const DataVersion& version);
  Task<ReadResult> fetchUnleased(InodeId ino, ReadAhead::Request request, const BlockMap& map);
  bool isCurrent(const Operation& op, const ResolvedMap& map) const;
  bool mayShowLostWrites(const File& file, const std::vector<ReadSlice>& slices) const;

  Env& env_;
  Session& session_;
  RecentWrites& recentWrites_;
  FileLeases* const leases_;

  ReadAhead readAhead_;
  FilePrefetch prefetch_;
  BlockMapResolver maps_;
};

}  // namespace dfs
