#pragma once
// Removing and copying of whole trees. Symbolic links are never followed.
//
// Thread: the loop's. The tree and the observer outlive the promise.
// Errors: what fails is told to the observer and passed over, and the first error is the result.
// IO, NO_SPACE and QUOTA end the work. Memory grows with the depth of a tree, not with its size,
// but for a record of each file that is restored or has hard links to preserve.

#include "fuse-client/paths/new_file.h"

namespace dfs {

inline constexpr uint32_t kTreeDepthMax = 512;  // what lies deeper is NAME_TOO_LONG
inline constexpr uint32_t kAnyDepth = UINT32_MAX;

struct Successor {
  // A directory into which another one is restored.
  std::string path;
  InodeId ino;  // none: in a preview, it does not exist yet
  InodeId former;
  Time formerCreated;
};

class TreeObserver {
  // As it is, it listens to nothing. Paths go from the top of the work: "" is that, then "/a/b".
 public:
  virtual ~TreeObserver() = default;
  virtual void begins(const std::string& /*path*/, const Attr&) {}
  virtual void copied(uint64_t /*bytes*/) {}
  virtual void done(const std::string& /*path*/) {}
  virtual void pruned(const std::string& /*path*/) {}  // removed, because a snapshot lacks it
  virtual void kept(const std::string& /*path*/) {}    // by a rollback that might not get it back
  virtual void planned(uint64_t /*entries*/) {}        // so many are going to be done or pruned
  virtual void ownerNotRestored(uint32_t /*uid*/) {}   // of one entry: only root can give it away
  virtual void replacesDirectory(const Successor&) {}
  virtual kj::Promise<void> beforeFilling(const Successor&) { return kj::READY_NOW; }
  // A restore waits for this before it puts anything into such a directory. It may be repeated.
  virtual void failed(const std::string& /*path*/, Errno) {}
};

Tree asNewProcess(const Tree& tree);
// The same user's, from the root of the Vfs. The trash tells its removals from earlier ones.

Task<Errno> removeTree(Tree& tree, Spot spot, TreeObserver& observer,
                       uint32_t depthMax = kTreeDepthMax);
// A file, or a directory with all that is in it. depthMax: at most kTreeDepthMax, or
// kAnyDepth. With that, deeper directories are first renamed into the top one, so memory stays
// bounded, unless a border is in the way; they are there if the removal ends early.

Task<Errno> purgeTree(Tree& tree, Spot spot);
// The same for a tree that only the caller changes, and all of which it may list: at any depth, as
// the tree's own process, and only until the first error. It renames nothing, so the trash has the whole tree.
Task<Errno> emptyDirectory(Tree& tree, const HeldInode& directory);  // as purgeTree()

struct CopyOptions {
  bool contents = true;     // of directories; false: the copy of one is empty
  bool attributes = false;  // extended ones of users (user.*)
  bool preserve = false;  // these, times, mode, access lists, hard links, and owners where allowed
  bool restores = false;  // the source is of the past: what has not changed since is left alone
  IfTaken ifTaken = IfTaken::OVERWRITE;  // but a directory is merged into a directory
  bool ofSnapshot = false;  // with `restores`: the same inode may have been written in place since
};

Task<Errno> copyTree(Tree& tree, HeldInode from, Spot to, CopyOptions options,
                     TreeObserver& observer);
// A file, link or directory, also out of the past. Files share their blocks with the source, and
// each is one whole version or not there. Names are on disk at the end. INVAL: onto or into itself.
// kFileChanged: others kept writing to the source. A snapshot is pinned meanwhile.
// A file that is not whole is passed over (loss_check.h).

}  // namespace dfs
