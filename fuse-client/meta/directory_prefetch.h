#pragma once
// Prefetches a directory's listing, with attributes and block maps, when a program looks up several
// names in it one after the other. One page answers hundreds of lookups.
//
// Thread: the loop's. Owner: Lookups.

#include "fuse-client/meta/directory_leases.h"
#include "fuse-client/meta/prefetch_budget.h"

#include <map>

namespace dfs {

class DirectoryPrefetch {
 public:
  DirectoryPrefetch(MetadataCache& cache, DirectoryLeases& leases, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(DirectoryPrefetch);

  uint32_t missed(InodeId directory);
  // Call this when the cache cannot answer a lookup in the directory. Returns `listBelow` for that
  // lookup's RPC, since the first miss may fetch the listing of a small directory along.
  void answered(InodeId directory, uint32_t listBelow,
                schema::Session::LookupResults::Reader answer);
  Task<void> notFound(InodeId directory);
  // Call this when the name server has not found the name either. A create must know that its name
  // is free (D1), so after a few such lookups this fetches all names of a leased directory. The
  // caller must wait, because a concurrent change would spoil the listing.

 private:
  struct Seen {
    uint64_t questions = 0, hits = 0;  // Misses and hits since the last page was requested.
    uint32_t pageEntries = 0;  // The size of the last page. A busy leader sends short pages.
    uint64_t listedTo = 0;
    bool listing = false;
  };

  Task<void> list(InodeId directory);

  MetadataCache& cache_;
  DirectoryLeases& leases_;
  kj::TaskSet& tasks_;
  PrefetchBudget budget_;
  PrefetchBudget firstMissBudget_;  // Starts empty, so a few lookups fetch nothing.
  std::map<InodeId, Seen> directories_;
  std::map<InodeId, uint32_t> absentLeft_;
  // The lookups of absent names that remain until all names are fetched.
};

}  // namespace dfs
