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
  // Of one inode.
  InodeId ino;
  Kind kind = Kind::NONE;
  uint32_t mode = 0, uid = 0, gid = 0, formerUid = 0;
  Acl acl;
  bool isAncestor = false;  // of the file in question, rather than that file or a version of it
  bool isUnknown = false;
  uint64_t from = 0, until = 0;  // when they applied, where that matters

  static Permissions of(const Inode& inode, Acl acl);
  static Permissions of(Store& store, const Inode& inode);
  static Permissions unknown(Kind kind, uint32_t owner);

  bool allow(const Rights& user, uint32_t want) const;  // always the owner, who could change them
  uint32_t ofEverybody() const;                         // the rights that nobody lacks
  uint32_t revealing() const;  // the rights that give access to what it holds
  bool arePublic() const { return (revealing() & ~ofEverybody()) == 0; }
};
using PermissionList = std::vector<Permissions>;

struct SavedPermissions {
  // The value of the keys *_PERMISSIONS in keys.h.
  uint64_t since = 0;    // a directory has had its current permissions; a snapshot was taken
  uint64_t movedAt = 0;  // a directory came into its current parent
  PermissionList list;   // oldest first

  RecordBytes encode() const;
  static SavedPermissions decode(Bytes value);
};

std::optional<SavedPermissions> loadPermissions(Store& store, SnapshotKey section, uint64_t id);
void savePermissions(Store& store, SnapshotKey section, uint64_t id, SavedPermissions saved);
// Leaves out those that are public.

}  // namespace dfs::meta
