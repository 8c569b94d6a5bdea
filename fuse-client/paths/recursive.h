#pragma once
// Removes and copies whole trees. Symbolic links are never followed.
//
// Thread: the loop's. The tree and the observer outlive the promise.
// Errors: an entry that fails is reported to the observer and skipped, and the first error is the
// result. IO, NO_SPACE and QUOTA end the operation.
// Memory grows with the depth of a tree, not with its size, except for a record of each file that
// is restored or has hard links to preserve.

#include "fuse-client/paths/new_file.h"

namespace dfs {

inline constexpr uint32_t kTreeDepthMax = 512;  // Deeper entries fail with NAME_TOO_LONG.
inline constexpr uint32_t kAnyDepth = UINT32_MAX;

struct Successor {
  // A directory into which another one is restored.
  std::string path;
  InodeId ino;  // Zero in a preview, if the directory does not exist yet.
  InodeId former;
  Time formerCreated;
};

class TreeObserver {
  // This base class ignores all events. Paths are relative to the top of the operation, which
  // itself is "", and look like "/a/b".
 public:
  virtual ~TreeObserver() = default;
  virtual void begins(const std::string& /*path*/, const Attr&) {}
  virtual void copied(uint64_t /*bytes*/) {}
  virtual void done(const std::string& /*path*/) {}
  virtual void pruned(const std::string& /*path*/) {}
  // The entry was removed because the snapshot lacks it.
  virtual void kept(const std::string& /*path*/) {}
  // A rollback keeps the entry instead of removing it, since it might not be able to restore it.
  virtual void planned(uint64_t /*entries*/) {}
  // Announces how many entries are going to be done or pruned.
  virtual void ownerNotRestored(uint32_t /*uid*/) {}
  // An entry did not get its old owner, since only root can give a file away.
  virtual void replacesDirectory(const Successor&) {}
  virtual kj::Promise<void> beforeFilling(const Successor&) { return kj::READY_NOW; }
  // A restore waits for this before it puts anything into the directory. It may be called
  // repeatedly.
  virtual void failed(const std::string& /*path*/, Errno) {}
};

Tree asNewProcess(const Tree& tree);
// Returns a tree for the same user, rooted at the root of the Vfs, with a new process id. So the
// trash can tell its removals from earlier ones.

Task<Errno> removeTree(Tree& tree, Spot spot, TreeObserver& observer,
                       uint32_t depthMax = kTreeDepthMax);
// Removes a file, or a directory with all its contents. `depthMax` is at most kTreeDepthMax, or
// kAnyDepth. With kAnyDepth, deeper directories are first renamed into the top directory, so memory
// stays bounded unless a quota or policy boundary prevents the rename. They remain there if the
// removal ends early.

Task<Errno> purgeTree(Tree& tree, Spot spot);
// Like removeTree(), for a tree that only the caller changes and that the caller may list entirely.
// It works at any depth, keeps the process id of `tree`, and stops at the first error. It renames
// nothing, so the trash has the whole tree.
Task<Errno> emptyDirectory(Tree& tree, const HeldInode& directory);
// Like purgeTree(), but keeps the directory itself.

struct CopyOptions {
  bool contents = true;
  // Copies the contents of directories. If false, a directory's copy is empty.

  bool attributes = false;  // Copies the extended attributes user.*.
  bool preserve = false;
  // Copies these attributes, times, mode, ACLs, hard links, and owners where that is allowed.

  bool restores = false;
  // The source is in history or a snapshot. Entries that have not changed since are left alone.

  IfTaken ifTaken = IfTaken::OVERWRITE;  // A directory is always merged into a directory.
  bool ofSnapshot = false;
  // With `restores`, says that the same inode may have been written in place since.
};

Task<Errno> copyTree(Tree& tree, HeldInode from, Spot to, CopyOptions options,
                     TreeObserver& observer);
// Copies a file, link or directory, also out of history or a snapshot. Files share their blocks
// with the source, and each is either one whole version or absent. The new names are on disk when
// it returns. A source snapshot is pinned meanwhile. A file with lost data is skipped
// (loss_check.h).
// Fails with INVAL for a copy onto or into itself, and with kFileChanged if others kept writing to
// the source.

}  // namespace dfs
