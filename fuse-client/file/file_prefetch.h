#pragma once
// Fetches the contents of small files before a program reads them, many in one RPC (M14).
// It sends nothing to the name server, so it recalls no lease and updates no access time.
//
// Thread: the loop's. Owner: Reader; the constructor's arguments outlive it.
// Invariants:
//   1. A piece is served only if MetadataCache has had the file's block map without a break since
//      the piece was requested, because then nobody can have changed the file (M1).
//   2. The pieces, fetched or in flight, take at most bytesMax of ReadAhead's memory.
//   3. Over any period, it fetches at most bytesMax more than 1.5 times what programs read.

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
  // Reads from a file whose lease this mount does not hold. Returns null if the store has to be
  // asked.

 private:
  using SmallFile = MetadataCache::SmallFile;
  struct Piece : public kj::Refcounted {
    InodeId ino;
    SmallFile file{};
    uint64_t requestedMs = 0;
    kj::Array<kj::byte> data;
    bool here = false;  // The fetch has ended. If `data` is empty then, it has failed.
    Signal arrived;
  };

  Task<kj::Maybe<kj::Array<kj::byte>>> serve(kj::Own<Piece> piece, uint64_t from, uint32_t bytes);
  bool isCurrent(const Piece& piece);
  kj::Own<Piece> currentPiece(InodeId ino);
  // Returns null if there is none. Drops an outdated piece.

  bool isWanted(InodeId ino, const SmallFile& file) const;
  void earn(uint64_t bytes);

  void firstRead(InodeId ino, const SmallFile& file, bool isHit);
  void request(const std::vector<InodeId>& files);
  kj::Own<Piece> addPiece(InodeId ino, const SmallFile& file);
  // Returns null if there is no credit or no room.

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
  uint64_t credit_;  // bytes that may be requested; at most bytesMax_
  std::unordered_map<uint64_t, uint64_t> read_;
  // Maps the recently read files, which the kernel has cached, to their SmallFile::since.

  PrefetchCandidates candidates_;
  bool hasConnected_ = false;
  bool isDroppingUnused_ = false;
  BackgroundTasks tasks_{"reading ahead failed"};
};

}  // namespace dfs
