#pragma once
// What others may do with a copy that one user makes of another's file.
//
// Thread: any; values only.
// Rule: nobody but its maker may do with the copy what the source withholds from him. A mode alone does not say that: its group is
// another one, and where there is an access list the group's bits are those of the list's mask.

#include "common/posix/acl.h"

#include <cstdint>
#include <optional>

namespace dfs {

uint32_t permissionsOfCopy(const Guarded& source, const Acl& acl, uint32_t gid);
// The bits 0777 of one whose group is `gid`.

uint32_t modeOfCopy(const Guarded& source, const Acl& acl, uint32_t uid, uint32_t gid);
// For who wants the source's mode (-p), whichever group it is for: all of it, less what an access list takes back and the set-id
// bits of another owner or group.

uint32_t modeOfSuccessor(const Guarded& old, std::optional<uint32_t> wanted, uint32_t uid,
                         uint32_t gid);
// Of a file that was made as `uid` and `gid` and now takes the place, owner and group of `old`: the
// old mode without set-id bits, as after a write; or `wanted` (-p), less those of an id that changes.

struct DirectoryAccess {
  Guarded inode;  // its mode overrides the ACL's mask and its entry for others
  Acl acl;
};
struct AddedAccess {
  uint32_t mode = 0;  // bits of group and others
  bool owner = false;
};

bool admitsUser(const DirectoryAccess& directory, uint32_t uid);
// This user, who is not its owner, may list and enter it, whatever their groups.
bool admitsMore(const DirectoryAccess& one, const DirectoryAccess& than);
// Whether somebody who owns neither may list or enter the first, but not the second. It does not
// know who is in which group, so in doubt it is true.

uint32_t bitsBeyond(const DirectoryAccess& wanted, const DirectoryAccess& present);
// The mode bits to withhold from `wanted`, so that it admits only those whom both admit.

}  // namespace dfs
