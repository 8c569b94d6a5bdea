#pragma once
// Guesses which small files are read next (M14): those that continue a run, or else the other files
// of the directory. It looks only at the metadata cache, and nothing but speed depends on it.
//
// Thread: the loop's. Owner: FilePrefetch; the cache outlives it.

#include "fuse-client/file/file_run.h"
#include "fuse-client/meta/metadata_cache.h"

#include <kj/function.h>

#include <array>
#include <cstdint>
#include <set>
#include <vector>

namespace dfs {

class PrefetchCandidates {
 public:
  using IsWanted = kj::Function<bool(InodeId, const MetadataCache::SmallFile&)>;
  PrefetchCandidates(MetadataCache& cache, uint64_t windowBytes, IsWanted isWanted);
  // `windowBytes` limits the prefetch for one run. `isWanted` returns false for a file that has
  // been read or prefetched.
  KJ_DISALLOW_COPY(PrefetchCandidates);

  std::vector<InodeId> after(InodeId ino, InodeId directory, bool isHit, uint64_t creditBytes);
  // Returns the files to prefetch, in fetch order. Some may be unwanted, or appear twice. Call this
  // at the first read of each small file.

 private:
  struct Wanted {
    std::vector<InodeId> files;
    bool isOutOfBytes = false;  // The byte limit has excluded further files.
  };

  bool isDirectoryDue(InodeId directory);
  std::vector<InodeId> siblings(InodeId ino, InodeId directory, uint64_t bytesMax);
  Wanted wantedAmong(InodeId directory, size_t count, uint64_t bytesMax,
                     kj::FunctionParam<InodeId(size_t)> nth);  // `nth` counts from 1.

  MetadataCache& cache_;
  const uint64_t windowBytes_;
  IsWanted isWanted_;
  std::array<FileRun, 2> runs_;
  std::set<InodeId> missedIn_;  // The directories with a recent miss.
  bool wasHit_ = false;         // The previous file had been prefetched.
};

}  // namespace dfs
