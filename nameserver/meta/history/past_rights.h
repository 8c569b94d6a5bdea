#pragma once
// The permission rule for old data: trash, versions and snapshots (P5). A user may read an old file
// only if both hold:
//   then: the user could search all its ancestors and read it, at the time that is shown;
//   now:  nothing denies it today: not the file, its location, its later versions or its old
//         directories. What has been removed counts with its last permissions.
// Names and attributes need only the first. Also, history does not follow a file out of the reader's
// tree (P6).
//
// Thread: the loop's. Functions of the store.

#include "nameserver/meta/history/permission_sources.h"

#include <set>

namespace dfs::meta {

struct OldView {
  uint64_t snapshot = 0;  // 0: the history at that time
  uint64_t at = 0;
};

class OldDataAccess {
  // For one user. Owner: a local, not kept across a wait.
  // REQUIRES: a snapshot exists, and contains what is asked about.
 public:
  OldDataAccess(Store& store, const Rights& user, InodeId entered, InodeId subtree = {});
  // entered: a directory that the user has reached today; the client has checked the path to it.
  // subtree: to which the user's machine is restricted, if any.

  bool couldAccess(OldView view, InodeId directory, uint32_t want, bool ownsTarget = false);
  // The user could reach the directory then, and had the rights `want` on it. ownsTarget: the user
  // owns the file in question, which suffices where permissions are no longer known.
  bool mayEnter(OldView view, InodeId directory);
  // The same for searching, but ignores a denial that the directory's visible mode already states.

  bool mayRead(uint64_t snapshot, InodeId directory, const Dirent& entry);
  bool mayRead(const PastItem& name, const Inode& contents, uint64_t at);

 private:
  PermissionList pathThen(OldView view, InodeId directory);
  bool bypasses(const Permissions& ancestor);
  bool couldReachAtEnd(const PastItem& name, const Inode& contents);
  bool meetsNow(const Requirements& requirements, InodeId ino, uint32_t oldOwner, bool ownsFile);
  // Those of `ino`: the file, or one of its old directories.

  Store& store_;
  const Rights user_;
  const bool isPrivileged_;
  PermissionSources sources_;
  std::set<InodeId> reached_;       // the entered directory and those above it
  std::set<InodeId> aboveSubtree_;  // which the machine never passes
  InodeId entered_;
};

std::optional<uint32_t> modeInThePast(Store& store, const PastItem& name, const Inode& contents,
                                      uint64_t at, InodeId root);
// The mode of what that name stood for at that time, less what the second condition denies to
// anybody, so that a restored copy does not reopen it. Files lose their set-id bits, or old programs
// with known holes would keep their power.
// None: it was written in place since, and these contents never were below `root`.

std::vector<InodeId> parentsAt(Store& store, InodeId ino, uint64_t at);
// Directories in which it had a name then, as far as the past knows.

}  // namespace dfs::meta
