#pragma once
// Fetches the listings of directories before a program that walks a tree asks for them, many in one
// RPC (M13). Below a leased directory the listings bring their leases (D6). They go into the
// MetadataCache by its usual rules, and programs get them only from there.
//
// Thread: the loop's. Owner: Client. Amounts are in items: one per entry, and one per directory.
// Invariants:
//   1. The items that are fetched but not used are at most half of those that programs have listed
//      and that were not cached before.
//   2. One RPC is in flight at a time. It waits for no recall and no queued command, so a program
//      may wait for it.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "fuse-client/meta/directory_leases.h"
#include "fuse-client/meta/prefetch_budget.h"
#include "fuse-client/meta/walk_order.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace dfs {

class ListAhead {
 public:
  ListAhead(Session& session, MetadataCache& cache, OpLog& oplog, DirectoryLeases& leases,
            kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(ListAhead);

  kj::Maybe<kj::Promise<void>> listingBegins(InodeId directory);
  // Call this when a program begins a listing. The caller should wait for the promise, if there is
  // one, before it looks into the cache.
  void pageListed(InodeId directory, bool fromCache);

  bool isFetching(InodeId directory) const;
  Task<void> fetched(InodeId directory);
  // Waits for the reply to the current fetch, which may lack the directory.

  uint64_t hits() const { return hits_; }
  // Returns the number of prefetched directories that a program has then listed from the cache.

  struct Tree {
    InodeId ino;
    uint32_t levels;  // How many levels below `ino` to fetch.
  };
  using Results = schema::Session::ListTreesResults;
  bool mayFetch();
  Task<std::optional<capnp::Response<Results>>> askTrees(std::vector<Tree> trees, uint32_t room,
                                                         bool wantsLeases);
  // Makes the RPC without caching its reply. Yields null if the RPC has failed, or the reply must
  // not be cached. REQUIRES: mayFetch().

 private:
  using Place = WalkOrder::Place;

  size_t nodesMax() const;
  uint32_t itemsPerCallMax() const;
  void follow(InodeId directory);
  Task<void> leaseAndFetch(InodeId parent, InodeId directory);
  uint32_t levelsBelow(Place place) const;
  void addSubdirectories(Place place);  // Adds those that are in the cached listing.
  bool isWanted(Place place);
  std::vector<InodeId> choose(uint32_t room);
  void fetchMore();
  Task<void> fetch(uint32_t room);
  void keep(Results::Reader answer, DirectoryLeases::Question& question);

  Session& session_;
  MetadataCache& cache_;
  OpLog& oplog_;
  DirectoryLeases& leases_;
  kj::TaskSet& tasks_;

  WalkOrder order_;
  PrefetchBudget budget_;
  uint64_t hits_ = 0;
  uint64_t lastListingMs_ = 0;
  uint32_t descents_ = 0;
  uint32_t deepest_ = 0;
  bool staysShallow_ = false;  // The walk has skipped the directories below `deepest_`.
  uint32_t restsFor_ = 0;
  // The number of listings for which fetching pauses, because enough is prefetched.

  std::vector<InodeId> fetching_;
  Signal replied_;
};

}  // namespace dfs
