#pragma once
// The permission rule for old data: trash, versions and snapshots (P5). A user may read an old file
// only if both hold:
//   - Then: the user could search all of the file's ancestors and read the file, at the time that
//     is shown.
//   - Now: neither the file, its location, its later versions nor its old directories deny access
//     today. What has been removed counts with its last permissions.
// Names and attributes need only the first condition. Also, history does not follow a file out of
// the reader's tree (P6).
//
// Thread: the loop's. Functions of the store.

#include "nameserver/meta/history/permission_sources.h"

#include <set>

namespace dfs::meta {

struct OldView {
  uint64_t snapshot = 0;  // Zero selects the history at the time `at`.
  uint64_t at = 0;        // In nanoseconds since 1970.
};

class OldDataAccess {
  // Applies the rule for one user. Owner: a local variable, not kept across a wait.
  // REQUIRES: any snapshot that is named exists, and contains the inodes that are asked about.
 public:
  OldDataAccess(Store& store, const Rights& user, InodeId entered, InodeId subtree = {});
  // `entered` is a directory that the user has reached today; the client has checked the path to
  // it. `subtree` is the directory to which the user's machine is restricted, if any.

  bool couldAccess(OldView view, InodeId directory, uint32_t want, bool ownsTarget = false);
  // Returns whether the user could reach the directory in that view, and had the rights `want` on
  // it. `ownsTarget` says that the user owns the file in question, which suffices where the
  // permissions are unknown.

  bool mayEnter(OldView view, InodeId directory);
  // Like couldAccess() for searching, but ignores a denial that the directory's visible mode
  // already states.

  bool mayRead(uint64_t snapshot, InodeId directory, const Dirent& entry);
  bool mayRead(const PastItem& name, const Inode& contents, uint64_t at);

 private:
  PermissionList pathThen(OldView view, InodeId directory);
  bool bypasses(const Permissions& ancestor);
  bool couldReachAtEnd(const PastItem& name, const Inode& contents);
  bool meetsNow(const Requirements& requirements, InodeId ino, uint32_t oldOwner, bool ownsFile);
  // The requirements are those of `ino`, which is the file or one of its old directories.

  Store& store_;
  const Rights user_;
  const bool isPrivileged_;
  PermissionSources sources_;
  std::set<InodeId> reached_;  // The entered directory and its ancestors.
  std::set<InodeId> aboveSubtree_;
  // The subtree's ancestors, through which the machine never passes.

  InodeId entered_;
};

std::optional<uint32_t> modeInThePast(Store& store, const PastItem& name, const Inode& contents,
                                      uint64_t at, InodeId root);
// Returns the mode of the inode that had this name at that time, minus the rights that the second
// condition denies to anybody, so that a restored copy does not widen access. Files lose their
// set-id bits, or old programs with known vulnerabilities would keep their privileges.
// Returns nothing if the file has been written in place since, and these contents never were below
// `root`.

std::vector<InodeId> parentsAt(Store& store, InodeId ino, uint64_t at);
// Returns the directories in which the inode had a name at that time, as far as history knows.

}  // namespace dfs::meta
