#pragma once
// Handles real, stored directories that have the name of `.snap`.
//
// Where no such directory is stored, that name is a placeholder of the PastTree, and the first
// change to the placeholder creates a real directory. Programs may have the placeholder open or use
// it as their working directory, so it stands for the real directory until the kernel forgets it.
//
// Thread: the loop's. Owner: Client.
// Invariant: each placeholder that stands for a directory holds one lookup count of that directory.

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
  InodeId resolve(InodeId ino) const;
  // Returns the directory for which a placeholder stands, and otherwise `ino`.

  Task<Outcome<Attr>> lookup(InodeId parent, bool saved);
  // Looks up `.snap` in `parent`, and counts the lookup. Yields what is stored there, or else the
  // placeholder.
  Task<Outcome<Attr>> lookupIn(InodeId stored, std::string name, bool saved);
  // Looks up a name in a stored `.snap`, and counts the lookup. Yields the stored entry, or else
  // the parent's history if `name` is a time. An entry hides history only if it belongs to root or
  // to the parent's owner.
  Task<Outcome<InodeId>> parentOf(InodeId stored);
  // Fails with NO_ENT if `stored` is not a `.snap`, or has been renamed or removed.

  enum class Cause { NEW_ENTRY, NEW_ATTRIBUTES };
  Task<Errno> store(InodeId placeholder, Caller caller, Cause cause);
  // Creates the real directory for a placeholder. Fails with the errors of mkdir.

  void release(InodeId placeholder);
  Task<void> renamedTo(InodeId parent);
  // Call this when this mount has renamed something to `.snap` in `parent`, because the kernel may
  // use the new name without a lookup.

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
  bool addAlias(InodeId parent, Alias alias);  // Returns false if the parent has one already.

  Attributes& attributes_;
  AttributeSetter& setter_;
  InodeRefs& refs_;
  Lookups& lookups_;
  Namespace& namespace_;
  Directories& directories_;
  PastTree& tree_;
  const std::string name_;
  Recorder recorder_;
  std::map<InodeId, Alias> aliases_;  // By parent.
  std::map<InodeId, InodeId> parents_;
  // A bounded cache of the parent of each stored `.snap`. Each path walk renews its entry.
};

}  // namespace dfs
