#include "fuse-client/vfs/permits.h"

#include <algorithm>

namespace dfs {

bool permits(const Attr& attr, const Acl& acl, const Caller& caller, uint32_t want) {
  if (caller.uid == 0) return true;  // a capability may count in his own user namespace only
  caller.requireRights();
  auto in = [&caller](uint32_t gid) {
    auto& groups = caller.groups;
    return gid == caller.gid || std::find(groups.begin(), groups.end(), gid) != groups.end();
  };
  return permits({attr.mode, attr.uid, attr.gid}, acl, caller.uid, in, want);
}

}  // namespace dfs
