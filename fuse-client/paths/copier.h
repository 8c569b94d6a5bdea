#pragma once
// The steps of copying and restoring.
//
// Thread: the loop's. Owner: the operation that copies. A Copier outlives its promises, and the
// constructor's arguments outlive it.

#include "common/async/waiting.h"
#include "fuse-client/paths/descent.h"
#include "fuse-client/paths/loss_check.h"
#include "fuse-client/paths/quota_overrides.h"
#include "fuse-client/paths/rights.h"
#include "fuse-client/paths/version_reader.h"

#include <map>

namespace dfs {

bool isUnchangedSince(Vfs& vfs, const Attr& inSnapshot, const Attr& today);
// Returns true if both are the same inode, with the same contents and attributes.

bool isAnotherUsersDirectory(const Tree& tree, const Attr& old, const Attr& today);
// Returns whether root would take `today` from its owner by restoring the directory `old` into it.

Task<Errno> checkExposure(Tree& tree, Attr old, Attr today);
// Fails with PERM if the contents of the directory `old` would be exposed to more users by
// restoring them into `today`, the directory that has its path at present.
Task<Outcome<AddedAccess>> accessAddedBy(Tree& tree, Attr old, Attr today);
// Returns the part of the old permissions that would expose the directory's current contents.

class Copier {
 public:
  Copier(Tree& tree, CopyOptions options, Descent& descent, TreeObserver& observer)
      : tree_(tree), vfs_(tree.vfs()), options_(options), descent_(descent), observer_(observer) {}

  Task<Errno> any(HeldInode from, Spot to, std::string path);
  // Copies an inode of any kind. Failures below `from` are noted in the Descent.
  Task<Outcome<Attr>> nonDirectory(HeldInode from, Spot to);
  // Always creates a new inode, never a hard link. The observer is told only of the copied bytes.
  Task<Outcome<HeldInode>> emptyDirectory(Attr from, Spot to);
  // Creates the copy of a directory without entries. Until settle(), its creator may fill it
  // whatever the mode of `from`.
  Task<Errno> settle(Attr from, Attr made);

 private:
  struct Linkable {
    Attr copy;
    InodeId replaced;  // The inode that the copy has replaced.
    bool keepsRightsOf(const Attr& old) const;
    // Returns whether a link to the copy may replace `old`.
  };
  struct Links {
    FifoLock turn;
    std::vector<Linkable> copies;
  };

  Task<Errno> into(HeldInode target, TreeEntry entry, std::string path);
  Task<Errno> directory(HeldInode from, Spot to, std::string path);
  Task<Errno> fileOrLink(HeldInode from, Spot to);
  Task<Outcome<Attr>> file(HeldInode from, Spot to);
  Task<Errno> contents(VersionReader& from, OpenFile& to);
  Task<Outcome<Attr>> special(HeldInode from, Spot to);
  Task<Outcome<uint32_t>> permissions(Attr from, Attr parent);
  void noteOwner(const Attr& from, const Attr& made);
  InodeId identity(const Attr& from);
  IfTaken ifTaken(const Attr& from, const Spot& to) const;

  Tree& tree_;
  Vfs& vfs_;
  const CopyOptions options_;
  Descent& descent_;
  TreeObserver& observer_;
  std::map<InodeId, Links> links_;  // By identity().
  QuotaOverrides overrides_{tree_};
  LossCheck losses_{vfs_};
};

}  // namespace dfs
