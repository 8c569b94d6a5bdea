#include "tools/transfer/put_attributes.h"

#include "common/posix/xattr.h"
#include "common/text/split.h"

#include <linux/limits.h>
#include <sys/xattr.h>

namespace dfs {
namespace {

bool isAclName(const std::string& name) {
  return name == kAccessAclName || name == kDefaultAclName;
}

std::string attributeNotKept(const std::string& path, const std::string& name, Errno err) {
  return "dfs: " + path + ": the attribute " + name + " is not kept: " + errorText(err);
}

Task<Attr> giveLocalOwners(Remote& remote, Progress& progress, InodeId ino, std::string path,
                           struct stat info) {
  auto now = co_await remote.must(remote.vfs().getattr(ino), path);
  SetAttr set;
  set.uid = now.uid != info.st_uid && remote.caller().has(Capability::CHOWN);
  set.gid = now.gid != info.st_gid;
  set.to.uid = info.st_uid;
  set.to.gid = info.st_gid;
  if (!set.uid && !set.gid) co_return now;
  auto given = co_await remote.answered(remote.vfs().setattr(ino, set, nullptr, remote.caller()));
  if (given.ok()) co_return *given;
  if (given.err() != Errno::PERM) failErrno(path, given.err());
  if (remote.caller().uid == 0)
    progress.say("dfs: " + path + ": this machine may not set its owner");
  co_return now;
}

Task<bool> giveLocalXattrs(Remote& remote, Progress& progress, Attr to, std::string path,
                           LocalXattrs xattrs) {
  // False: the ACL was refused.
  bool hasAcl = true;
  auto& vfs = remote.vfs();
  auto& caller = remote.caller();
  for (auto name : {kAccessAclName, kDefaultAclName}) {  // inherited from the directory
    if (!to.xattrs) break;
    auto err = co_await remote.answered(vfs.removexattr(to.ino, std::string(name), caller));
    if (err != Errno::OK && err != Errno::NO_DATA) failErrno(path, err);
  }
  if (!xattrs.empty() && (to.mode & S_IWUSR) == 0) {  // user.* takes the right to write
    SetAttr set;
    set.mode = true;
    set.to.mode = (to.mode & 0777) | S_IWUSR;
    co_await remote.must(vfs.setattr(to.ino, set, nullptr, caller), path);
  }
  // In reverse, because an ACL may take that right away again.
  for (auto one = xattrs.rbegin(); one != xattrs.rend(); ++one) {
    auto& [name, value] = *one;
    if (!isAclName(name) && !name.starts_with("user.") && caller.uid != 0) continue;
    auto bytes = kj::heapArray(kj::arrayPtr(value.data(), value.size()).asBytes());
    auto err = co_await remote.answered(
        vfs.setxattr(to.ino, name, kj::mv(bytes), Vfs::Replace::EITHER, caller));
    if (err == Errno::PERM || err == Errno::NOT_SUP) {
      hasAcl = hasAcl && name != kAccessAclName;
      progress.say(attributeNotKept(path, name, err));
    } else if (err != Errno::OK) {
      failErrno(path, err);
    }
  }
  co_return hasAcl;
}

}  // namespace

LocalXattrs readXattrs(int fd) {
  LocalXattrs all;
  if (flistxattr(fd, nullptr, 0) <= 0) return all;
  std::string names(XATTR_LIST_MAX, 0), value(XATTR_SIZE_MAX, 0);
  names.resize(std::max<ssize_t>(0, flistxattr(fd, names.data(), names.size())));
  for (auto& name : split(names, '\0')) {
    if (name == kSelinuxLabelName || (name.starts_with("system.") && !isAclName(name))) continue;
    auto bytes = fgetxattr(fd, name.c_str(), value.data(), value.size());
    if (bytes >= 0) all[name] = value.substr(0, bytes);
  }
  return all;
}

Task<Attr> preserveAttributes(Remote& remote, Progress& progress, InodeId ino, std::string path,
                              LocalAttributes from) {
  auto& info = from.info;
  auto owned = co_await giveLocalOwners(remote, progress, ino, path, info);
  bool hasGroup = owned.gid == info.st_gid, hasOwner = owned.uid == info.st_uid;
  if (!hasGroup) std::erase_if(from.xattrs, [](auto& one) { return isAclName(one.first); });
  SetAttr set;
  set.mode = !S_ISLNK(info.st_mode);
  bool hasAcl = true;
  if (set.mode)
    hasAcl = co_await giveLocalXattrs(remote, progress, owned, path, kj::mv(from.xattrs));
  set.atime = set.mtime = true;
  set.to.mode = hasGroup && hasAcl ? info.st_mode & 07777 : from.narrowedMode;
  if (!S_ISDIR(info.st_mode))
    set.to.mode &= ~((hasOwner ? 0U : S_ISUID) | (hasGroup ? 0U : S_ISGID));
  set.to.atime = {info.st_atim.tv_sec, static_cast<uint32_t>(info.st_atim.tv_nsec)};
  set.to.mtime = {info.st_mtim.tv_sec, static_cast<uint32_t>(info.st_mtim.tv_nsec)};
  auto done = co_await remote.answered(remote.vfs().setattr(ino, set, nullptr, remote.caller()));
  if (done.err() == Errno::PERM && (set.to.mode & (S_ISUID | S_ISGID)) != 0) {
    progress.say("dfs: " + path + ": this machine may not set its set-id bits");
    set.to.mode &= ~(S_ISUID | S_ISGID);
    done = co_await remote.answered(remote.vfs().setattr(ino, set, nullptr, remote.caller()));
  }
  if (!done.ok()) failErrno(path, done.err());
  co_return *done;
}

}  // namespace dfs
