#pragma once
// On a restricted machine, refuses at open() what the servers would refuse at a later read or
// write. The kernel has checked the local user, but the servers check the user that it is mapped to
// (A17, A18).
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

  bool applies(int flags, const Caller& caller) const;
  // If this returns false, check() would succeed.

  Task<Errno> check(InodeId ino, int flags, Caller caller);
  // Fails with ACCESS if the mapped user lacks permission. Fails with PERM on opening for writing a
  // file with capabilities or, as root, a file with set-id bits. For any other user it clears those
  // bits.

 private:
  std::optional<Caller> mapped(const Caller& caller) const;
  // Returns the user that the servers see, or nothing if they see the caller unchanged.

  Session& session_;
  InodeRouter& router_;
  Privileges& privileges_;
};

}  // namespace dfs
