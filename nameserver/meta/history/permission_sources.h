#pragma once
// Finds the permissions that bear on old data, in inodes and in saved copies (P7). past_rights.h
// decides what they mean for a user.
//
// Thread: the loop's. Owner: a local variable. This object caches directories, so it must not
// outlive a change of one.

#include "nameserver/meta/history/past.h"
#include "nameserver/meta/history/saved_permissions.h"

namespace dfs::meta {

inline constexpr size_t kNamesLookedAt = 64;
// At most this many current names of an inode are examined, and as many former ones.

using Requirement = std::vector<PermissionList>;
// A requirement has one alternative list for each hard link. A user meets it by passing all
// permissions in one of the lists.

using Requirements = std::vector<Requirement>;

class PermissionSources {
 public:
  explicit PermissionSources(Store& store) : store_(store) {}

  PermissionList pathNow(InodeId directory);
  // Returns the permissions of the directory and of its ancestors, upwards, as far as they still
  // exist.

  PermissionList pathDuring(InodeId directory, uint64_t from, uint64_t until);
  // Like pathNow(), for the interval [from, until). Each result has the part of the interval in
  // which it applied. Public permissions are omitted.

  void addInode(Requirements& to, InodeId ino, InodeId seenIn);
  // Adds the inode's current or last permissions, those of its location unless that is the
  // directory `seenIn`, and those that were saved for the inode.

  void addLaterVersions(Requirements& to, const PastItem& name);
  // Calls addInode() for each later version of that name.

 private:
  struct Directory {
    Permissions current;
    InodeId parent;
    SavedPermissions former;
    std::map<uint64_t, InodeId> parentUntil;
    // The parents since former.movedAt, keyed by the time at which the directory left each.
  };
  const Directory* find(InodeId directory);  // Returns null if the directory has been freed.
  Requirement location(const Inode& inode, InodeId seenIn);

  Store& store_;
  std::map<InodeId, Directory> directories_;
};

bool isRemoved(Store& store, InodeId ino);
// Returns whether the inode has no name left. It may also have been freed.

}  // namespace dfs::meta
