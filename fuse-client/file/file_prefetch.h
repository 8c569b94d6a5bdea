#pragma once
// Contents of small files that come before a program asks for them. Who reads some small files of a tree mostly reads others that were
// made at the same time, and so their inodes have numbers that lie near.
//
// Thread: the loop's. Owner: Reader; MetadataCache and StoreReader outlive it.
// Invariants:
//   1. What was asked for is given only while MetadataCache still knows where the file's bytes lie, without having forgotten it in between: nobody
//      can have changed them then (M1).
//   2. What waits here to be read is kBytesMax at most. The more of it nobody reads, the less is asked for.

#include "common/async/background_tasks.h"
#include "common/async/task.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/prefetch_budget.h"
#include "fuse-client/remote/store_reader.h"

#include <deque>
#include <unordered_map>

namespace dfs {

class FilePrefetch final {
 public:
  FilePrefetch(MetadataCache& cache, StoreReader& stores) : cache_(cache), stores_(stores) {}
  KJ_DISALLOW_COPY(FilePrefetch);

  kj::Promise<kj::Maybe<kj::Array<kj::byte>>> read(InodeId ino, uint64_t from, uint32_t bytes);
  // Of a file that this mount does not hold. Null: the store has to be asked.

 private:
  struct Piece : public kj::Refcounted {
    InodeId ino;
    MetadataCache::SmallFile file;
    kj::Array<kj::byte> data;
    bool here = false;  // without data: it could not be read
    Signal arrived;
  };
  static constexpr size_t kBytesMax = 8u << 20;

  Task<kj::Maybe<kj::Array<kj::byte>>> wait(kj::Own<Piece> piece, uint64_t from, uint32_t bytes);
  void askAround(InodeId ino);
  void makeRoom(uint32_t bytes);
  Task<void> fetch(std::vector<kj::Own<Piece>> pieces);
  void drop(uint64_t ino);

  MetadataCache& cache_;
  StoreReader& stores_;
  std::unordered_map<uint64_t, kj::Own<Piece>> pieces_;
  std::deque<uint64_t> order_;  // of their arrival here; some may have gone
  size_t bytes_ = 0;
  std::unordered_map<uint64_t, uint64_t> read_;  // lately, and SmallFile.since then: the kernel has these
  PrefetchBudget budget_{{.itemsMax = 4'000, .perHit = 3, .perMiss = 0.05}};
  int32_t misses_ = 0;
  uint32_t files_ = 0;  // that were asked for at once
  uint64_t askedTo_ = 0;
  BackgroundTasks tasks_{"reading ahead failed"};
};

}  // namespace dfs
