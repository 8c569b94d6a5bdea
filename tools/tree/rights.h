#pragma once
// What others may do with a copy that one user makes of another's file.
//
// Thread: any; values only.
// Rule: nobody but its maker may do with the copy what the source withholds from him. A mode alone does not say that: its group is
// another one, and where there is an access list the group's bits are those of the list's mask.

#include "common/acl.h"

#include <cstdint>

namespace dfs {

uint32_t permissionsOfCopy(const Guarded& source, const Acl& acl, uint32_t gid);
// The bits 0777 of one whose group is `gid`.

uint32_t modeOfCopy(const Guarded& source, const Acl& acl, uint32_t uid, uint32_t gid);
// For who wants the source's mode (-p), whichever group it is for: all of it, less what an access list takes back and the set-id
// bits of another owner or group.

}  // namespace dfs
