#pragma once
// Fetches the listings below a directory in which a program looks for files, as an interpreter does
// for its modules (M13). Such a program lists little and follows no order, so ListAhead cannot
// predict it.
//
// Thread: the loop's. Owner: Lookups. Amounts are in items: one per entry, and one per directory.
// Invariant: it fetches only within a budget that lookups earn. Each directory with a miss earns a
// little, and each that was prefetched here and then used earns more.

#include "fuse-client/meta/list_ahead.h"

#include <deque>
#include <set>

namespace dfs {

class SubdirectoryPrefetch {
 public:
  SubdirectoryPrefetch(MetadataCache& cache, ListAhead& listAhead, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(SubdirectoryPrefetch);

  void missed(InodeId directory);
  // Call this when a lookup in the directory needs the name server.

  void searched(InodeId directory);
  // Call this when a lookup in the directory has found a file, or nothing.

  bool isFetching(InodeId directory) const { return fetching_.contains(directory); }
  Task<void> fetched(InodeId directory);
  // Waits for the reply to the current fetch, which may lack the directory.

 private:
  std::vector<InodeId> subdirectoriesOf(InodeId directory) const;
  // Returns none if there are many.

  bool isKnown(InodeId directory) const;
  void fetchMore();
  Task<void> fetch(uint32_t room);

  MetadataCache& cache_;
  ListAhead& listAhead_;
  kj::TaskSet& tasks_;
  PrefetchBudget budget_;
  std::set<InodeId> missedIn_, searched_, unused_;
  // These hold only recent directories. `unused_` has those that were prefetched here and have not
  // been used since.

  std::deque<InodeId> wanted_;  // The most urgent comes first.
  std::set<InodeId> fetching_;
  Signal replied_;
};

}  // namespace dfs
