#pragma once
// Moves a file or a tree where a rename cannot: between storage policies (J5).
//
//   MoveByCopy move(tree, from, to, observer);
//   auto err = co_await move.copy();
//   if (err == Errno::OK) err = co_await move.finish(replace);
//
// Thread: the loop's. Owner: the command or request; it outlives its promises, and tree and observer
// outlive it. Memory grows with the number of entries.
// Errors: as in recursive.h; the observer is told of each.
// Invariants:
//   1. The copy is a part (parts.h) until it is complete. A failure removes it; a crash
//      leaves it, and the whole source.
//   2. An entry of the source is removed only when its copy is durable under the new name, and only
//      in the version that was copied (X2). What has changed or is new stays, with kFileChanged.
//   3. The copy has what restoreSnapshot() preserves. A subdirectory with a policy of its own is
//      renamed into it.
//   4. Its directories are private until it has the new name. Then they get the permissions that
//      those of the source have at that time. One whose source is gone stays private.

#include "fuse-client/paths/copier.h"
#include "fuse-client/paths/policy_border.h"

#include <list>

namespace dfs {

class MoveByCopy {
 public:
  MoveByCopy(Tree& tree, Spot from, Spot to, TreeObserver& observer);
  // REQUIRES: both spots have names, and `from` an inode. What they expect applies as in a rename.
  ~MoveByCopy() noexcept(false);
  KJ_DISALLOW_COPY(MoveByCopy);

  Task<Errno> checkTarget(bool replace);
  // What finish() would refuse because of what has the name now: EXIST, IS_DIR, NOT_DIR, NOT_EMPTY.
  Task<Errno> copy();
  // Changes neither name. INVAL: into itself. ACCESS, PERM: also if the source could not be removed.
  Task<Errno> finish(bool replace);                // REQUIRES: copy() has succeeded
  bool hasNewName() const { return hasNewName_; }  // even if finish() has failed
  void expectAnyTarget() { to_.expecting = Expecting::ANYTHING; }

 private:
  struct Entry {
    std::string name;
    Attr copied = {};                    // the source, as it was then
    std::optional<HeldInode> made = {};  // of a directory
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
  std::optional<Part> part_;  // to be discarded
  bool hasNewName_ = false;
  TreeObserver& observer_;
  Descent descent_;
  Copier copier_;
  OwnPolicies ownPolicies_;
  std::map<InodeId, Links> links_;  // by the source's inode
  Entry top_;
};

}  // namespace dfs
