#include "fuse-client/client/open_rights.h"

#include "common/posix/inode_rules.h"
#include "common/posix/xattr.h"
#include "fuse-client/vfs/permits.h"

#include <fcntl.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr uint32_t kSquashedId = 65534;

bool opensToWrite(int flags) {
  return (flags & (O_ACCMODE | O_TRUNC)) != O_RDONLY;
}

}  // namespace

std::optional<Caller> OpenRights::mapped(const Caller& caller) const {
  auto& restrictions = session_.restrictions();
  if (restrictions.fixedUser) return Caller{restrictions.uid, restrictions.gid, {}};
  if (!restrictions.rootSquash) return std::nullopt;
  auto squashed = [](uint32_t id) { return id == 0 ? kSquashedId : id; };
  Caller user{squashed(caller.uid), squashed(caller.gid), caller.groups};
  std::ranges::replace(user.groups, 0U, kSquashedId);
  if (user.uid == caller.uid && user.gid == caller.gid && user.groups == caller.groups)
    return std::nullopt;
  return user;
}

bool OpenRights::applies(int flags, const Caller& caller) const {
  return session_.restrictions().any() && (opensToWrite(flags) || mapped(caller));
}

Task<Errno> OpenRights::check(InodeId ino, int flags, Caller caller) {
  auto attr = co_await router_.getattr(ino);
  if (!attr.ok()) co_return attr.err();
  bool writes = opensToWrite(flags);
  auto user = mapped(caller);
  if (user && user->uid != attr->uid) {
    Acl acl;
    if (attr->xattrs) {
      auto value = co_await router_.getxattr(ino, std::string(kAccessAclName));
      if (!value.ok() && value.err() != Errno::NO_DATA) co_return value.err();
      auto parsed = value.ok() ? Acl::parse(*value) : Outcome<Acl>(Acl());
      if (!parsed.ok()) co_return parsed.err();
      acl = kj::mv(*parsed);
    }
    // The kernel also opens a program to execute it.
    bool mayRead = permits(*attr, acl, *user, 4) || permits(*attr, acl, *user, 1);
    bool reads = (flags & O_ACCMODE) != O_WRONLY || session_.restrictions().fixedUser;
    if ((reads && !mayRead) || (writes && !permits(*attr, acl, *user, 2))) co_return Errno::ACCESS;
  }
  if (!writes) co_return Errno::OK;
  if (attr->xattrs) {
    auto capability = co_await router_.getxattr(ino, std::string(kCapabilityName));
    if (capability.ok()) co_return Errno::PERM;
  }
  if ((attr->mode & kSetIdBits) == 0) co_return Errno::OK;
  if (caller.uid == 0) co_return Errno::PERM;
  // A user's first write would clear the bits, but the servers grant no lease before that.
  co_return co_await privileges_.dropSetIdUnleased(ino, caller.uid);
}

}  // namespace dfs
