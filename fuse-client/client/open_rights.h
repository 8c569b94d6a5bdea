#pragma once
// On a restricted machine, refuses at open() what the servers would refuse at a later read or write.
// The kernel has checked the local user; the servers check the one that it is mapped to (A17, A18).
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/history/inode_router.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/write/privileges.h"

namespace dfs {

class OpenRights {
 public:
  OpenRights(Session& session, InodeRouter& router, Privileges& privileges)
      : session_(session), router_(router), privileges_(privileges) {}

  bool applies(int flags, const Caller& caller) const;  // otherwise check() would say OK
  Task<Errno> check(InodeId ino, int flags, Caller caller);
  // ACCESS: the mapped user may not. PERM: it would write a file with capabilities, or as root one with
  // set-id bits. For another user it clears these bits.

 private:
  std::optional<Caller> mapped(
      const Caller& caller) const;  // none: the servers see the caller as it is

  Session& session_;
  InodeRouter& router_;
  Privileges& privileges_;
};

}  // namespace dfs
