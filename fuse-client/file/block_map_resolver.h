#pragma once
// Finds the block map by which a range of a file may be read. Under this mount's lease that is the
// file's own map. Otherwise it is a cached map (M1), or one that was fetched after the read arrived
// (C9).
//
// Thread: the loop's. Owner: Reader; the constructor's arguments outlive it. A File must outlive
// the calls for it and their results.

#include "fuse-client/file/file.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/remote/session.h"

#include <map>
#include <vector>

namespace dfs {

struct FetchedRows : public kj::Refcounted {
  // The answer to one `rows` RPC, shared by the reads that arrived before it was sent.
  Errno err = Errno::OK;
  BlockMap map;
  DataVersion version;
  uint64_t view = 0;
};

class ResolvedMap {
  // A leased map keeps the lease from being released, and reflects this mount's writes.
 public:
  bool isCurrent() const;
  // Returns false once the map has expired, its lease is lost, or the file's reads were restarted
  // (V7).

  void ignoreRestarts() { restarts_ = file_->io().restarts(); }  // Ignores the restarts so far.
  void expire();

  bool isLeased() const { return lease_.get() != nullptr; }
  bool holdsLease() const { return isLeased() && lease_->good(); }
  uint64_t era() const { return era_; }
  // Returns the session generation in which the map was requested.

  // These three REQUIRE that the map has not expired.
  const BlockMap& blocks() const { return isLeased() ? file_->map() : rows_->map; }
  uint64_t view() const { return isLeased() ? file_->lease().view() : rows_->view; }
  DataVersion version() const {
    return isLeased() ? file_->kernel().cache().version : rows_->version;
  }

 private:
  friend class BlockMapResolver;
  ResolvedMap(File& file, uint64_t era)
      : file_(&file), era_(era), restarts_(file.io().restarts()) {}

  File* file_;
  uint64_t era_;
  uint64_t restarts_;

  // At most one of these two is set. If neither is, the map has expired.
  kj::Own<LeaseUse> lease_;
  kj::Own<FetchedRows> rows_;
};

class BlockMapResolver {
 public:
  BlockMapResolver(Session& session, MetadataCache& cache, MetadataClient& metadata,
                   kj::TaskSet& tasks)
      : session_(session), cache_(cache), metadata_(metadata), tasks_(tasks) {}
  KJ_DISALLOW_COPY(BlockMapResolver);

  Task<Outcome<ResolvedMap>> resolve(File& file, uint64_t offset, uint32_t bytes,
                                     uint64_t aheadBytes = 0);
  // Makes one attempt. The result is not current if the file's state changed meanwhile, or if its
  // block size had to be fetched first. The map also covers `aheadBytes` beyond the range, as far
  // as that costs no RPC.

  void invalidate(InodeId ino) { cache_.invalidate(ino); }
  // Discards the cached map, so that the next one is fetched after this call.

 private:
  struct RowsBatch : public kj::Refcounted {
    RowsBatch(uint64_t from, uint64_t to, bool whole) : first(from), end(to), isGroup(whole) {}
    const uint64_t first, end;
    const bool isGroup;
    // The batch covers one whole group of rows, as the cache keeps them. Otherwise it covers the
    // rows of one read, which lie in two groups.

    std::vector<kj::Own<kj::PromiseFulfiller<kj::Own<FetchedRows>>>> waiters;
  };

  kj::Promise<kj::Own<FetchedRows>> rowsOf(File& file, uint64_t first, uint64_t end,
                                           uint64_t extra);
  Task<void> sendRows(kj::Own<File> file, kj::Own<RowsBatch> batch);
  static kj::Own<FetchedRows> rowsIn(schema::Session::RowsResults::Reader answer,
                                     uint32_t blockBytes, uint64_t first, uint64_t end);

  Session& session_;
  MetadataCache& cache_;
  MetadataClient& metadata_;
  kj::TaskSet& tasks_;

  // The batches that are not sent yet, by file and group.
  std::map<std::pair<InodeId, uint64_t>, kj::Own<RowsBatch>> batches_;
};

}  // namespace dfs
