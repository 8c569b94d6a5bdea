#pragma once
// Moves a file or a tree by copying it, for moves between storage policies, which a rename cannot
// make (J5).
//
//   MoveByCopy move(tree, from, to, observer);
//   auto err = co_await move.copy();
//   if (err == Errno::OK) err = co_await move.finish(replace);
//
// Thread: the loop's. Owner: the command or request. The object outlives its promises, and the tree
// and the observer outlive it. Memory grows with the number of entries.
// Errors: as in recursive.h; the observer is told of each.
// Invariants:
//   1. The copy has a hidden temporary name (parts.h) until it is complete. A failure removes the
//      copy. A crash leaves it behind, along with the whole source.
//   2. An entry of the source is removed only when its copy is durable under the new name, and only
//      in the version that was copied (X2). A changed or new entry stays, and is reported as
//      kFileChanged.
//   3. The copy has the attributes that restoreSnapshot() preserves. A subdirectory with a policy
//      of its own is renamed into the copy.
//   4. The copy's directories are private until it has the new name. Then they get the permissions
//      that the source's directories have at that time. A directory whose source is gone stays
//      private.

#include "fuse-client/paths/copier.h"
#include "fuse-client/paths/policy_border.h"

#include <list>

namespace dfs {

class MoveByCopy {
 public:
  MoveByCopy(Tree& tree, Spot from, Spot to, TreeObserver& observer);
  // REQUIRES: `from` and `to` have names, and `from` has an inode. Their `expecting` applies as in
  // a rename.
  ~MoveByCopy() noexcept(false);
  KJ_DISALLOW_COPY(MoveByCopy);

  Task<Errno> checkTarget(bool replace);
  // Returns the error that finish() would give because of what has the target name at present:
  // EXIST, IS_DIR, NOT_DIR or NOT_EMPTY.
  Task<Errno> copy();
  // Makes the copy, and changes neither name. Fails with INVAL for a move into itself. Fails with
  // ACCESS or PERM also if the user could not remove the source.
  Task<Errno> finish(bool replace);                // REQUIRES: copy() has succeeded.
  bool hasNewName() const { return hasNewName_; }  // May be true even if finish() has failed.
  void expectAnyTarget() { to_.expecting = Expecting::ANYTHING; }

 private:
  struct Entry {
    std::string name;
    Attr copied = {};                    // The source's attributes when it was copied.
    std::optional<HeldInode> made = {};  // The copy, if the entry is a directory.
    bool isRenamed = false;
    std::list<Entry> entries = {};
  };
  struct Links {
    FifoLock turn;
    InodeId copy;
    Attr copied;
  };

  Task<Errno> mayRemove(Attr entry, Attr directory);
  Task<Errno> copyEntry(Entry& entry, Spot from, Spot to, std::string path);
  Task<Errno> copyDirectory(Entry& entry, HeldInode from, Spot to, std::string path);
  Task<Errno> copyNonDirectory(Entry& entry, HeldInode from, Spot to);
  Task<Errno> publish(bool replace);
  Task<Errno> settle(Entry& directory, HeldInode parent, std::string path);
  Task<Outcome<Spot>> unchangedSource(const Entry& entry, HeldInode parent);
  Task<Errno> remove(Entry& entry, HeldInode parent, std::string path);
  Task<void> removeEntries(Entry& directory, HeldInode source, std::string path);

  Tree tree_;
  Vfs& vfs_;
  const Spot from_;
  Spot to_;
  std::optional<Part> part_;  // The destructor discards it.
  bool hasNewName_ = false;
  TreeObserver& observer_;
  Descent descent_;
  Copier copier_;
  OwnPolicies ownPolicies_;
  std::map<InodeId, Links> links_;  // By the source's inode.
  Entry top_;
};

}  // namespace dfs
