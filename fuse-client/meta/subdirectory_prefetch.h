#pragma once
// Fetches the listings below a directory in which a program looks for files, as an interpreter does for its modules (M13). Such a
// program lists little and follows no order, so ListAhead cannot predict it.
//
// Thread: the loop's. Owner: Lookups. Amounts are items: entries, and one for each directory.
// Invariant: it fetches only what lookups have paid for: a little for each directory that missed, more for each that was fetched here
// and then used.

#include "fuse-client/meta/list_ahead.h"

#include <deque>
#include <set>

namespace dfs {

class SubdirectoryPrefetch {
 public:
  SubdirectoryPrefetch(MetadataCache& cache, ListAhead& listAhead, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(SubdirectoryPrefetch);

  void missed(InodeId directory);    // a lookup there needs the name server
  void searched(InodeId directory);  // a lookup there has found a file, or nothing
  bool isFetching(InodeId directory) const { return fetching_.contains(directory); }
  Task<void> fetched(InodeId directory);  // the reply has come; it may lack the directory

 private:
  std::vector<InodeId> subdirectoriesOf(InodeId directory) const;  // none if they are many
  bool isKnown(InodeId directory) const;
  void fetchMore();
  Task<void> fetch(uint32_t room);

  MetadataCache& cache_;
  ListAhead& listAhead_;
  kj::TaskSet& tasks_;
  PrefetchBudget budget_;
  std::set<InodeId> missedIn_, searched_, unused_;  // lately; unused_: of those fetched here
  std::deque<InodeId> wanted_;                      // the most urgent first
  std::set<InodeId> fetching_;
  Signal replied_;
};

}  // namespace dfs
