#pragma once
// Builds the listings in replies: the page that a client asks for, and whole directories that the
// client only expects to need (M13). Nothing here waits, or recalls a lease.
//
// Thread: the loop's. Owner: MetadataReads.
// Invariants, for directories that are only expected:
//   1. A restricted session gets no directory for which a readdir with attributes would be refused,
//      and no hidden name.
//   2. No directory is listed that another session holds, that is being changed, or whose lease was
//      recalled lately.
//   3. One call reads at most 2 * kDirEntriesPerAnswerMax entries, and returns at most half as
//      many.

#include "nameserver/meta/walk_budget.h"
#include "nameserver/session/calls/lease_grants.h"

#include <cstdint>
#include <optional>
#include <vector>

namespace dfs {

class ListingReplies {
 public:
  using Rpc = schema::Session;

  ListingReplies(Queries& queries, LeaseTable& leases, ClientCaches& caches, LeaseGrants& grants)
      : queries_(queries), leases_(leases), caches_(caches), grants_(grants) {}
  KJ_DISALLOW_COPY(ListingReplies);

  // `preferredMax` is the number of entries after which the reply ends, if the client loses nothing
  // by that.
  Errno putPage(SessionId id, Rpc::ReaddirParams::Reader params, Rpc::ReaddirResults::Builder to,
                uint32_t preferredMax);
  // REQUIRES: no other session holds the directory, and the session `id` may read it.
  Errno putTrees(SessionId id, Rpc::ListTreesParams::Reader params,
                 Rpc::ListTreesResults::Builder to, uint32_t preferredMax);
  void addParentIfSmall(SessionId id, Rpc::LookupParams::Reader params,
                        Rpc::LookupResults::Builder to);

  // These two return the entries of such a reply that other sessions cache. Those caches would keep
  // a session that removes a tree from getting its leases (D7).
  std::vector<Touched> toPreempt(SessionId id, Rpc::ReaddirParams::Reader params,
                                 uint32_t preferredMax);
  std::vector<Touched> toPreempt(SessionId id, Rpc::ListTreesParams::Reader params,
                                 uint32_t preferredMax);

 private:
  struct Directory {
    InodeId ino;
    InodeId parent = {};  // Zero means that the directory is skipped.
    std::vector<DirEntry> entries = {};
    bool offers = false;  // The reply offers leases on the entries, where possible.
  };
  struct Chosen {
    bool own;  // The session wants leases, and may have them.
    std::vector<Directory> directories = {};
    InodeId next = {};  // The first directory that did not fit.
    size_t nextEntries = 0;
  };
  struct Unlisted {
    InodeId ino;
    uint32_t levels;
    bool mayBeOffered;  // The directory's lease may be offered with its parent's listing.
  };
  struct Walks {  // The budget and caches for one reply's walks up the tree (L8).
    meta::WalkBudget budget;
    meta::Inherited<InodeId> quotas;
    meta::PolicyCache policies;
  };

  bool afford(Walks& walks, InodeId directory);
  // Charges one more walk from that directory. Returns false if the budget is already spent.

  Directory readExpected(SessionId id, InodeId ino, uint32_t entriesMax,
                         std::optional<Confinement>& confinement);
  void pushSubdirectories(SessionId id, const Directory& directory, uint32_t levels,
                          std::vector<Unlisted>& stack);
  Chosen chooseTrees(SessionId id, Rpc::ListTreesParams::Reader params, uint32_t preferredMax,
                     Walks& walks);
  void addCachedByOthers(SessionId id, const std::vector<DirEntry>& entries,
                         std::vector<Touched>& to);
  void putWhole(SessionId id, const Directory& directory, bool own, Walks& walks,
                Rpc::ReaddirResults::Builder to);
  void putEntries(SessionId id, InodeId directory, const std::vector<DirEntry>& entries, bool attrs,
                  bool offers, Walks& walks, Rpc::ReaddirResults::Builder to);

  Queries& queries_;
  LeaseTable& leases_;
  ClientCaches& caches_;
  LeaseGrants& grants_;
};

}  // namespace dfs
