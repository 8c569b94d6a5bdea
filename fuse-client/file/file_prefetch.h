#pragma once
// Fetches the contents of small files before a program reads them, many in one RPC (M14).
// It sends nothing to the name server, so it recalls no lease and updates no access time.
//
// Thread: the loop's. Owner: Reader; the constructor's arguments outlive it.
// Invariants:
//   1. A piece is served only while MetadataCache has had the file's block map without a break
//      since the piece was requested: nobody can have changed the file then (M1).
//   2. The pieces, fetched or in flight, take at most bytesMax of ReadAhead's memory.
//   3. Over any time, it fetches at most bytesMax more than 1.5 times what programs read.

#include "common/async/background_tasks.h"
#include "common/async/task.h"
#include "fuse-client/file/prefetch_candidates.h"
#include "fuse-client/file/read_ahead.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/remote/block_source.h"

#include <list>
#include <unordered_map>
#include <vector>

namespace dfs {

class FilePrefetch final {
 public:
  FilePrefetch(Clock& clock, MetadataCache& cache, BlockSource& stores, ReadAhead& readAhead,
               uint64_t bytesMax);
  KJ_DISALLOW_COPY(FilePrefetch);

  kj::Promise<kj::Maybe<kj::Array<kj::byte>>> read(InodeId ino, uint64_t from, uint32_t bytes);
  // Of a file that this mount does not hold. Null: the store has to be asked.

 private:
  using SmallFile = MetadataCache::SmallFile;
  struct Piece : public kj::Refcounted {
    InodeId ino;
    SmallFile file{};
    uint64_t requestedMs = 0;
    kj::Array<kj::byte> data;
    bool here = false;  // without data: it could not be read
    Signal arrived;
  };

  Task<kj::Maybe<kj::Array<kj::byte>>> serve(kj::Own<Piece> piece, uint64_t from, uint32_t bytes);
  bool isCurrent(const Piece& piece);
  kj::Own<Piece> currentPiece(InodeId ino);  // or null; it drops an outdated one
  bool isWanted(InodeId ino, const SmallFile& file) const;
  void earn(uint64_t bytes);

  void firstRead(InodeId ino, const SmallFile& file, bool isHit);
  void request(const std::vector<InodeId>& files);
  kj::Own<Piece> addPiece(InodeId ino, const SmallFile& file);  // null: no credit, or no room
  Task<void> fetch(std::vector<kj::Own<Piece>> pieces);
  void drop(InodeId ino);
  Task<void> dropUnused();

  Clock& clock_;
  MetadataCache& cache_;
  BlockSource& stores_;
  ReadAhead& readAhead_;
  const uint64_t bytesMax_;

  std::list<kj::Own<Piece>> pieces_;  // the oldest first
  std::unordered_map<uint64_t, std::list<kj::Own<Piece>>::iterator> byInode_;
  uint64_t bytes_ = 0;
  uint64_t credit_;                              // bytes that may be requested; at most bytesMax_
  std::unordered_map<uint64_t, uint64_t> read_;  // lately, to SmallFile.since: the kernel has these
  PrefetchCandidates candidates_;
  bool hasConnected_ = false;
  bool isDroppingUnused_ = false;
  BackgroundTasks tasks_{"reading ahead failed"};
};

}  // namespace dfs
