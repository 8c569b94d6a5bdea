#include "fuse-client/vfs/permits.h"

#include <algorithm>

namespace dfs {

bool permits(const Attr& attr, const Acl& acl, const Caller& caller, uint32_t want) {
  if (caller.isFullRoot()) return true;
  caller.requireRights();
  OwnerIds owner{attr.uid, attr.gid};
  if (caller.scope && caller.has(Capability::DAC_OVERRIDE, &owner)) return true;
  auto in = [&caller](uint32_t gid) {
    auto& groups = caller.groups;
    return gid == caller.gid || std::find(groups.begin(), groups.end(), gid) != groups.end();
  };
  return permits({attr.mode, attr.uid, attr.gid}, acl, caller.uid, in, want);
}

}  // namespace dfs
