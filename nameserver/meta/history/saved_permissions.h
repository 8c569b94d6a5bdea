#pragma once
// Copies of permissions that the rule for old data needs after the originals have changed or are
// gone (P7). PERSISTED from format 8 on: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies. Times are those of past.h.
// Invariant: a record is bounded. What does not fit becomes `unknown`, which admits only owners.

#include "nameserver/meta/context.h"

#include <optional>

namespace dfs::meta {

struct Permissions {
  // The permissions of one inode.
  InodeId ino;
  Kind kind = Kind::NONE;
  uint32_t mode = 0, uid = 0, gid = 0, formerUid = 0;
  Acl acl;
  bool isAncestor = false;
  // The inode is an ancestor of the file in question, rather than that file or a version of it.

  bool isUnknown = false;
  uint64_t from = 0, until = 0;
  // The interval in which these permissions applied, where that matters.

  static Permissions of(const Inode& inode, Acl acl);
  static Permissions of(Store& store, const Inode& inode);
  static Permissions unknown(Kind kind, uint32_t owner);

  bool allow(const Rights& user, uint32_t want) const;
  // Always allows the owner, who could change the permissions.

  uint32_t ofEverybody() const;  // Returns the rights that every user has.
  uint32_t revealing() const;    // Returns the rights that give access to the inode's contents.
  bool arePublic() const { return (revealing() & ~ofEverybody()) == 0; }
};
using PermissionList = std::vector<Permissions>;

struct SavedPermissions {
  // The value of the keys *_PERMISSIONS in keys.h.
  uint64_t since = 0;
  // The time at which the directory got its current permissions, or the snapshot was taken.

  uint64_t movedAt = 0;  // The time at which the directory was moved into its current parent.
  PermissionList list;   // The oldest comes first.

  RecordBytes encode() const;
  static SavedPermissions decode(Bytes value);
};

std::optional<SavedPermissions> loadPermissions(Store& store, SnapshotKey section, uint64_t id);
void savePermissions(Store& store, SnapshotKey section, uint64_t id, SavedPermissions saved);
// Omits permissions that are public.

}  // namespace dfs::meta
