#pragma once
// Finds the permissions that bear on old data, in inodes and in saved copies (P7). past_rights.h
// decides what they mean for a user.
//
// Thread: the loop's. Owner: a local. It caches directories, so it must not outlive a change to one.

#include "nameserver/meta/history/past.h"
#include "nameserver/meta/history/saved_permissions.h"

namespace dfs::meta {

inline constexpr size_t kNamesLookedAt = 64;  // of one inode: current ones, and as many ended ones

using Requirement = std::vector<PermissionList>;
// Alternatives, one for each hard link: met by a user who passes everything in one of the lists.
using Requirements = std::vector<Requirement>;

class PermissionSources {
 public:
  explicit PermissionSources(Store& store) : store_(store) {}

  PermissionList pathNow(InodeId directory);
  // Of that directory and those above it, upwards, as far as they still exist.
  PermissionList pathDuring(InodeId directory, uint64_t from, uint64_t until);
  // The same in that interval, each with the part of it in which it applied. Without public ones.

  void addInode(Requirements& to, InodeId ino, InodeId seenIn);
  // Its current or last permissions, those of its location unless that is the directory `seenIn`,
  // and those that were saved for it.
  void addLaterVersions(Requirements& to, const PastItem& name);  // the same for each of them

 private:
  struct Directory {
    Permissions current;
    InodeId parent;
    SavedPermissions former;
    std::map<uint64_t, InodeId> parentUntil;  // from former.movedAt on
  };
  const Directory* find(InodeId directory);  // null: it has been freed
  Requirement location(const Inode& inode, InodeId seenIn);

  Store& store_;
  std::map<InodeId, Directory> directories_;
};

bool isRemoved(Store& store, InodeId ino);  // it has no name any more, and may have been freed

}  // namespace dfs::meta
