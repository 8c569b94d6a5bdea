#pragma once
// Prefetches a directory's listing, with attributes and block lists, when a program looks up several names in it one after the other. One
// page answers hundreds of lookups.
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
  // A lookup there was not answered by the cache. Returns its `listBelow`: the first one may bring a small directory's listing.
  void answered(InodeId directory, uint32_t listBelow,
                schema::Session::LookupResults::Reader answer);
  Task<void> notFound(InodeId directory);
  // Nor by the name server. A create needs to know that its name is free (D1), so after a few of
  // these all names of a leased directory are fetched. The caller waits: a change would spoil that.

 private:
  struct Seen {
    uint64_t questions = 0, hits = 0;  // since the last page was asked for
    uint32_t pageEntries = 0;          // of the last page; a busy leader sends short ones
    uint64_t listedTo = 0;
    bool listing = false;
  };

  Task<void> list(InodeId directory);

  MetadataCache& cache_;
  DirectoryLeases& leases_;
  kj::TaskSet& tasks_;
  PrefetchBudget budget_;
  PrefetchBudget firstMissBudget_;  // starts empty, so a few lookups fetch nothing
  std::map<InodeId, Seen> directories_;
  std::map<InodeId, uint32_t> absentLeft_;  // until the names are fetched
};

}  // namespace dfs
