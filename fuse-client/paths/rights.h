#pragma once
// Computes what others may do with a copy that one user makes of another's file.
//
// Thread: any; values only.
// Rule: nobody but the copy's creator may do anything with it that the source denies them. Copying
// the mode does not ensure that, because the copy may have another group, and with an ACL the group
// bits are the ACL's mask.

#include "common/posix/acl.h"

#include <cstdint>
#include <optional>

namespace dfs {

uint32_t permissionsOfCopy(const Guarded& source, const Acl& acl, uint32_t gid);
// Returns the permission bits (0777) for a copy whose group is `gid`.

uint32_t modeOfCopy(const Guarded& source, const Acl& acl, uint32_t uid, uint32_t gid);
// Returns the mode for a user who asks for the source's mode (-p), whichever group the copy has.
// That is the whole mode, less the bits that the ACL denies, and less the set-id bit of an owner or
// group that differs.

uint32_t modeOfSuccessor(const Guarded& old, std::optional<uint32_t> wanted, uint32_t uid,
                         uint32_t gid);
// Returns the mode for a file that was created as `uid` and `gid`, and takes the place, owner and
// group of `old`. That is the old mode without set-id bits, as after a write. If `wanted` is given
// (-p), it is that mode, less the set-id bit of an id that changes.

struct DirectoryAccess {
  Guarded inode;  // Its mode overrides the ACL's mask and the ACL's entry for others.
  Acl acl;
};
struct AddedAccess {
  uint32_t mode = 0;  // Permission bits of the group and of others.
  bool owner = false;
};

bool admitsUser(const DirectoryAccess& directory, uint32_t uid);
// Returns true if this user, who is not the owner, may list and enter the directory, whatever their
// groups.
bool admitsMore(const DirectoryAccess& one, const DirectoryAccess& than);
// Returns whether somebody who owns neither directory may list or enter the first, but not the
// second. Group memberships are unknown, so it returns true in doubt.

uint32_t bitsBeyond(const DirectoryAccess& wanted, const DirectoryAccess& present);
// Returns the mode bits to clear in `wanted`, so that it admits only the users whom both admit.

}  // namespace dfs
