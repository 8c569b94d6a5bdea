#include "common/host/mounts.h"
#include "common/posix/xattr.h"
#include "fuse-client/fuse/ops.h"
#include "fuse-client/vfs/old_xattrs.h"
#include "fuse-client/vfs/wire_forms.h"

#include <sys/xattr.h>

namespace dfs {
namespace {
constexpr size_t kStatisticsGrow = 256;  // until it is asked for
constexpr size_t kWaitingMax = 200;      // calls that are told
}

Task<void> FuseOps::setxattr(Request& r, InodeId ino, std::string name, kj::Array<kj::byte> value,
                             int flags) {
  if (vfs_.hasClosesInFlight()) co_await vfs_.closesReported();
  auto replace = Vfs::Replace::EITHER;
  if (flags == XATTR_CREATE) replace = Vfs::Replace::CREATE;
  if (flags == XATTR_REPLACE) replace = Vfs::Replace::REPLACE;
  if (flags == (XATTR_CREATE | XATTR_REPLACE)) {
    // Cannot be: which of the two fails depends on whether it is there.
    auto there = co_await vfs_.getxattr(ino, kj::mv(name));
    r.error(there.ok() ? Errno::EXIST : there.err());
    co_return;
  }
  if (flags != 0 && replace == Vfs::Replace::EITHER) {
    r.error(Errno::INVAL);
    co_return;
  }
  auto err = co_await vfs_.setxattr(ino, kj::mv(name), kj::mv(value), replace,
                                    changerOf(r, Change::ATTRIBUTES));
  r.error(err);
}

status::Mount FuseOps::statistics() {
  status::Mount mount{.client = status::parse<status::Client>(vfs_.describe())};
  KJ_IF_MAYBE(counts, serving_.open.counts()) {
    mount.requests = counts->byKind();
    mount.requests[status::kAllRequests] = counts->all();
  }
  for (auto& one : serving_.open.all()) {
    if (mount.waiting.size() == kWaitingMax) break;
    auto ms = static_cast<uint64_t>((serving_.timer.now() - one.since) / kj::MILLISECONDS);
    mount.waiting.push_back({.request = RequestCounts::nameOf(one.opcode),
                             .thread = one.tid,
                             .inode = inode(one.node).value,
                             .ms = ms});
  }
  for (auto& one : pacer_.delayed()) {
    if (mount.waiting.size() == kWaitingMax) break;
    auto ms = static_cast<uint64_t>((serving_.timer.now() - one.since) / kj::MILLISECONDS);
    mount.waiting.push_back({.request = RequestCounts::nameOf(one.request.opcode),
                             .thread = one.request.tid,
                             .inode = inode(one.request.node).value,
                             .ms = ms,
                             .limited = true});
  }
  return mount;
}

Task<void> FuseOps::getxattr(Request& r, InodeId ino, std::string name, size_t room) {
  if (name == kDescriptionName && !description_.empty()) {
    if (room == 0) co_return r.room(description_.size());
    if (description_.size() > room) co_return r.error(Errno::RANGE);
    co_return r.data(dataOf(description_));
  }
  if (ino == vfs_.root() && (name == kStatisticsName || name == kLockHoldersName)) {
    auto mount = statistics();
    if (name == kLockHoldersName) co_await addLockHolders(mount, r.context().uid);
    auto text = toJson(mount);
    if (room == 0) {
      r.room(text.size() + kStatisticsGrow);
    } else if (text.size() > room) {
      r.error(Errno::RANGE);
    } else {
      r.data(kj::StringPtr(text.c_str(), text.size()).asBytes());
    }
    co_return;
  }
  if ((name == kAccessAclName || name == kDefaultAclName) && vfs_.isKnownToLackAcls(ino)) {
    // Asked for each file of `ls -l`, and for each path through the root (docs/design/pitfalls.md).
    r.error(Errno::NO_DATA);
    co_return;
  }
  auto space = xattrSpace(name);
  bool isUnusedLabel = !maySelinuxBeOn_ && name == kSelinuxLabelName;
  auto value = co_await vfs_.getxattr(ino, kj::mv(name));
  // After this answer ls(1) asks for no more labels. SELinux would take it for a failure.
  if (isUnusedLabel && value.err() == Errno::NO_DATA) value = Errno::NOT_SUP;
  if (value.ok() && space.ok() && *space == XattrSpace::USER && isOldInode(ino)) {
    auto err = co_await mayReadOldXattrs(vfs_, ino, callerOf(r));
    if (err != Errno::OK) value = err;
  }
  if (!value.ok()) {
    r.error(value.err());
  } else if (room == 0) {
    r.room(value->size());
  } else if (value->size() > room) {
    r.error(Errno::RANGE);
  } else {
    r.data(*value);
  }
}

Task<void> FuseOps::listxattr(Request& r, InodeId ino, size_t room) {
  auto names = co_await vfs_.listxattr(ino, callerOf(r, r.context().uid == 0));
  if (!names.ok()) {
    r.error(names.err());
    co_return;
  }
  std::string list;
  for (auto& name : *names) list.append(name).push_back('\0');
  if (room == 0) {
    r.room(list.size());
  } else if (list.size() > room) {
    r.error(Errno::RANGE);
  } else {
    r.data(kj::arrayPtr(reinterpret_cast<const kj::byte*>(list.data()), list.size()));
  }
}

Task<void> FuseOps::removexattr(Request& r, InodeId ino, std::string name) {
  if (vfs_.hasClosesInFlight()) co_await vfs_.closesReported();
  auto err = co_await vfs_.removexattr(ino, kj::mv(name), changerOf(r, Change::ATTRIBUTES));
  r.error(err);
}

}  // namespace dfs
