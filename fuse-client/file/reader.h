#pragma once
// Reads file contents from the stores: under this mount's lease by the block list that it has, otherwise by one that was fetched after
// the read arrived (C9).
//
// Thread: the loop's. Owner: Client.

#include "common/base/env.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_prefetch.h"
#include "fuse-client/file/read_ahead.h"
#include "fuse-client/file/recent_writes.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/remote/store_reader.h"

namespace dfs {

class Reader {
 public:
  Reader(Env& env, Session& session, StoreReader& storage, MetadataCache& cache,
         MetadataClient& metadata, RecentWrites& recentWrites, kj::TaskSet& tasks,
         FileLeases* leases = nullptr,  // null: this client takes none
         uint32_t readAheadPieceBytes = kReadBytesMax);
  KJ_DISALLOW_COPY(Reader);

  Task<Outcome<kj::Array<kj::byte>>> read(kj::Own<File> file, uint64_t offset, uint32_t bytes,
                                          ReadHow how = {}, bool readsAhead = false);
  // As Vfs::read.
  ReadAhead& readAhead() { return readAhead_; }

 private:
  using Which = PendingIo::Which;

  struct RowsAnswer : public kj::Refcounted {
    // Of one call; serves the reads that arrived before it was sent (C9).
    Errno err = Errno::OK;
    BlockMap map;
    DataVersion version;
    uint64_t view = 0;
  };

  struct RowsBatch : public kj::Refcounted {
    uint64_t first = 0;
    uint64_t end = 0;
    bool isGroup = false;  // of the cache; otherwise the rows of one read, which lie in two groups
    std::vector<kj::Own<kj::PromiseFulfiller<kj::Own<RowsAnswer>>>> waiters;
  };

  Task<ReadResult> readUnheld(InodeId ino, ReadAhead::Request request, kj::Own<RowsAnswer> rows);
  kj::Promise<kj::Own<RowsAnswer>> rowsOf(File& file, uint64_t first, uint64_t end, uint64_t extra);
  // With up to `extra` further rows, if they cost no RPC.
  Task<void> sendRows(kj::Own<File> file, kj::Own<RowsBatch> batch);
  static kj::Own<RowsAnswer> rowsIn(schema::Session::RowsResults::Reader answer,
                                    uint32_t blockBytes, uint64_t first, uint64_t end);

  Env& env_;
  Session& session_;
  StoreReader& storage_;
  MetadataCache& cache_;
  MetadataClient& metadata_;
  RecentWrites& recentWrites_;
  kj::TaskSet& tasks_;
  FileLeases* const leases_;

  FilePrefetch prefetch_{cache_, storage_};
  ReadAhead readAhead_;
  // By file and group; not sent yet.
  std::map<std::pair<InodeId, uint64_t>, kj::Own<RowsBatch>> batches_;
};

}  // namespace dfs
