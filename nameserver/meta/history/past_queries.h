#pragma once
// Queries of history, with times as in past.h. namespace.capnp describes the results under the RPCs
// of the same names.
//
// Thread: the loop's. Owner: a local variable. As in Queries, results are copies, and the caller
// must ensure linearizability.

#include "nameserver/meta/history/past.h"
#include "nameserver/meta/queries.h"
#include "nameserver/meta/subtree.h"

namespace dfs {

struct PastInode {
  InodeAttr attr;
  // The attributes of the inode that has these contents. The mode is reduced by what current
  // permissions deny (P5).

  bool kept = false;
  std::string target;
};

struct PastListing {
  struct Entry {
    std::string name;
    uint64_t cookie;
    PastInode inode;
  };
  std::vector<Entry> entries;
  uint64_t next = 0;
};

struct PastVersion {
  std::string path;
  meta::PastItem item;  // The entry of the name, with the times and the ending of this version.
  InodeAttr attr;
  std::string movedTo = {};  // as in schema::PastEntry
};

struct PastPiece {
  std::vector<PastVersion> found;
  uint64_t denied = 0;
  std::string next;
};

class PastQueries {
 public:
  explicit PastQueries(Kv& kv, std::optional<Subtree> within = std::nullopt)
      : store_(kv), within_(kj::mv(within)) {}
  // If `within` is set, whatever lies outside that subtree is absent from every result (A16).

  meta::PastSums sums() { return store_.past(); }
  Outcome<meta::Rule> rule(InodeId directory);  // Fails with STALE or NOT_DIR.
  Outcome<bool> wouldChange(schema::Credentials::Reader by, schema::SetKeeping::Reader set);
  bool expiryIsDue(uint64_t now) { return meta::expiryIsDue(store_, now); }
  bool holds(InodeId ino) { return meta::holderOf(store_, ino).has_value(); }
  bool isKept(InodeId ino) { return store_.inode(ino) == nullptr && holds(ino); }

  // past_queries.cc: a tree at one time
  Outcome<PastInode> lookupAt(InodeId directory, Bytes name, uint64_t at, InodeId root = {});
  Outcome<PastListing> readdirAt(InodeId directory, uint64_t at, uint64_t cookie,
                                 uint32_t entriesMax, InodeId root = {});
  bool mayOpen(InodeId directory, Bytes name, uint64_t at, const Rights& user, InodeId root);
  // Applies the permission rule of past_rights.h. `name` has the same meaning as with `opener` in
  // namespace.capnp. Returns true if the name did not exist.

  std::vector<meta::XattrRecord> xattrs(const PastInode& inode);

  // past_lists.cc: across times, by path
  Outcome<std::vector<PastVersion>> versions(schema::PastScope::Reader scope);
  Outcome<PastPiece> deleted(schema::PastScope::Reader scope, bool recursive, Bytes cursor);
  Outcome<PastPiece> purgeable(schema::PastScope::Reader scope, Bytes cursor);
  // Returns at most kPastPerCommandMax versions, in which only the field `item` is set.
  std::string lastPath(InodeId ino);
  // Returns, for messages, the last path of an inode that only history has. Empty if it has none.

 private:
  bool fixedUserMayOpen(InodeId directory, std::string_view name, uint64_t at);
  bool shows(InodeId ino) { return !within_ || within_->contains(ino); }
  bool shows(const meta::PastItem& name, Outcome<PastInode>& inode);

  meta::Store store_;
  std::optional<Subtree> within_;
};

}  // namespace dfs
