#pragma once
// The steps of copying and restoring.
//
// Thread: the loop's. Owner: the work; it outlives its promises, and what it is given outlives it.

#include "common/async/waiting.h"
#include "fuse-client/paths/descent.h"
#include "fuse-client/paths/loss_check.h"
#include "fuse-client/paths/quota_overrides.h"
#include "fuse-client/paths/rights.h"
#include "fuse-client/paths/version_reader.h"

#include <map>

namespace dfs {

bool isUnchangedSince(Vfs& vfs, const Attr& inSnapshot, const Attr& today);
// The same inode, with the same contents and attributes.

bool isAnotherUsersDirectory(const Tree& tree, const Attr& old, const Attr& today);
// Whether root, by restoring the directory `old` into `today`, would take that from its owner.

Task<Errno> checkExposure(Tree& tree, Attr old, Attr today);
// PERM: what was in a directory would be exposed if it came back into the one that has its path today.
Task<Outcome<AddedAccess>> accessAddedBy(Tree& tree, Attr old, Attr today);
// The part of the old permissions that would expose what is in the directory today.

class Copier {
 public:
  Copier(Tree& tree, CopyOptions options, Descent& descent, TreeObserver& observer)
      : tree_(tree), vfs_(tree.vfs()), options_(options), descent_(descent), observer_(observer) {}

  Task<Errno> any(HeldInode from, Spot to, std::string path);
  // What fails below `from` is noted in the descent.
  Task<Outcome<Attr>> nonDirectory(HeldInode from, Spot to);
  // Always a new inode, never a hard link. The observer is told only of bytes.
  Task<Outcome<HeldInode>> emptyDirectory(Attr from, Spot to);
  // Its maker may fill it, whatever the mode of `from`, until settle().
  Task<Errno> settle(Attr from, Attr made);

 private:
  struct Linkable {
    Attr copy;
    InodeId replaced;                           // by the copy
    bool keepsRightsOf(const Attr& old) const;  // whether a link to the copy may replace that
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
  std::map<InodeId, Links> links_;  // by identity()
  QuotaOverrides overrides_{tree_};
  LossCheck losses_{vfs_};
};

}  // namespace dfs
