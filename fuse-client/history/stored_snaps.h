#pragma once
// Real directories that have the name of `.snap`.
//
// Where none is stored, that name is a placeholder of the PastTree, and the first change to it makes a
// real directory. Programs may have the placeholder open or work in it, so it stands for that directory
// until it is forgotten.
//
// Thread: the loop's. Owner: Client.
// Invariant: each placeholder that stands for a directory holds one lookup of it.

#include "fuse-client/attr/attribute_setter.h"
#include "fuse-client/history/past_tree.h"
#include "fuse-client/ops/directories.h"
#include "fuse-client/ops/lookups.h"
#include "fuse-client/ops/namespace.h"

namespace dfs {

class StoredSnaps {
 public:
  StoredSnaps(Attributes& attributes, AttributeSetter& setter, InodeRefs& refs, Lookups& lookups,
              Namespace& present, Directories& directories, PastTree& tree, std::string name)
      : attributes_(attributes),
        setter_(setter),
        refs_(refs),
        lookups_(lookups),
        namespace_(present),
        directories_(directories),
        tree_(tree),
        name_(kj::mv(name)) {}
  KJ_DISALLOW_COPY(StoredSnaps);

  bool isName(const std::string& name) const { return !name_.empty() && name == name_; }
  bool isStored(InodeId directory) const { return parents_.contains(directory); }
  InodeId resolve(InodeId ino) const;  // what a placeholder stands for; else `ino`

  Task<Outcome<Attr>> lookup(InodeId parent, bool saved);
  // Of that name: what is stored, or the placeholder. Counts.
  Task<Outcome<Attr>> lookupIn(InodeId stored, std::string name, bool saved);
  // What is stored there, or else the parent's history if `name` is a time. Counts.
  // What others than root and the parent's owner have stored does not hide history.
  Task<Outcome<InodeId>> parentOf(InodeId stored);  // NO_ENT: it is no `.snap`, or no longer
  enum class Cause { NEW_ENTRY, NEW_ATTRIBUTES };
  Task<Errno> store(InodeId placeholder, Caller caller, Cause cause);  // errors of mkdir
  void release(InodeId placeholder);
  Task<void> renamedTo(InodeId parent);
  // This mount has moved something to that name. The kernel may use it without a lookup.

  bool affectsListing(InodeId directory) const;
  Task<Outcome<std::vector<Listing>>> readdir(InodeId directory, uint64_t cookie,
                                              uint32_t entriesMax, bool attrs);

  void save(schema::ClientState::Builder to) const;
  void restore(schema::ClientState::Reader from);
  void recordIn(Recorder recorder) { recorder_ = recorder; }

 private:
  Task<Outcome<Attr>> historyAt(InodeId stored, std::string time);
  void remember(InodeId stored, InodeId parent);

  struct Alias {
    InodeId placeholder, stored;
    void save(InodeId parent, schema::ClientState::StoredSnap::Builder to) const;
  };
  bool addAlias(InodeId parent, Alias alias);  // false: it has one

  Attributes& attributes_;
  AttributeSetter& setter_;
  InodeRefs& refs_;
  Lookups& lookups_;
  Namespace& namespace_;
  Directories& directories_;
  PastTree& tree_;
  const std::string name_;
  Recorder recorder_;
  std::map<InodeId, Alias> aliases_;    // by parent
  std::map<InodeId, InodeId> parents_;  // a bounded cache; each walk of a path renews it
};

}  // namespace dfs
