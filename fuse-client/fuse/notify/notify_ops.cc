// The table of FUSE operations with `-o notify`: requests of the echo thread go to EchoReplies, and all others on to FuseOps.

#include "common/posix/xattr.h"
#include "fuse-client/fuse/notify/notifier.h"

#include <unistd.h>

namespace dfs {
namespace {

EchoReplies* echoRepliesFor(fuse_req_t req) {
  auto* notifier =
      static_cast<Notifier*>(static_cast<FuseOps*>(fuse_req_userdata(req))->observer());
  return notifier != nullptr && notifier->isOwnThread(fuse_req_ctx(req)->pid) ? &notifier->replies()
                                                                              : nullptr;
}

void addNameOperations(fuse_lowlevel_ops& t) {
  t.lookup = [](fuse_req_t req, fuse_ino_t parent, const char* name) {
    if (auto* echo = echoRepliesFor(req)) return echo->lookup(req, parent, name);
    if (isGhost(parent)) return Request(req).error(Errno::STALE);
    FuseOps::table().lookup(req, parent, name);
  };
  t.mknod = [](fuse_req_t req, fuse_ino_t parent, const char* name, mode_t mode, dev_t rdev) {
    if (auto* echo = echoRepliesFor(req)) return echo->create(req, parent, name, false);
    FuseOps::table().mknod(req, parent, name, mode, rdev);
  };
  t.mkdir = [](fuse_req_t req, fuse_ino_t parent, const char* name, mode_t mode) {
    if (auto* echo = echoRepliesFor(req)) return echo->create(req, parent, name, true);
    FuseOps::table().mkdir(req, parent, name, mode);
  };
  t.unlink = [](fuse_req_t req, fuse_ino_t parent, const char* name) {
    if (auto* echo = echoRepliesFor(req)) return echo->remove(req, parent, name);
    FuseOps::table().unlink(req, parent, name);
  };
  t.rmdir = [](fuse_req_t req, fuse_ino_t parent, const char* name) {
    if (auto* echo = echoRepliesFor(req)) return echo->remove(req, parent, name);
    FuseOps::table().rmdir(req, parent, name);
  };
  t.rename = [](fuse_req_t req, fuse_ino_t from, const char* fromName, fuse_ino_t to,
                const char* toName, unsigned flags) {
    if (auto* echo = echoRepliesFor(req)) return echo->rename(req, {from, fromName}, {to, toName});
    FuseOps::table().rename(req, from, fromName, to, toName, flags);
  };
}

void addInodeOperations(fuse_lowlevel_ops& t) {
  t.getattr = [](fuse_req_t req, fuse_ino_t node, fuse_file_info* fi) {
    if (auto* echo = echoRepliesFor(req)) return echo->getattr(req, node);
    FuseOps::table().getattr(req, node, fi);
  };
  t.setattr = [](fuse_req_t req, fuse_ino_t node, struct stat* st, int toSet, fuse_file_info* fi) {
    if (auto* echo = echoRepliesFor(req)) return echo->setattr(req, node);
    FuseOps::table().setattr(req, node, st, toSet, fi);
  };
  t.getxattr = [](fuse_req_t req, fuse_ino_t node, const char* name, size_t room) {
    bool isEcho = echoRepliesFor(req) != nullptr;
    if (isEcho && isGhost(node)) return Request(req).error(Errno::NO_DATA);
    // The kernel caches no error, and root passes without an ACL.
    if (isEcho && geteuid() == 0 && name == kAccessAclName)
      return Request(req).error(Errno::ACCESS);
    FuseOps::table().getxattr(req, node, name, room);
  };
  t.open = [](fuse_req_t req, fuse_ino_t node, fuse_file_info* fi) {
    if (auto* echo = echoRepliesFor(req)) return echo->open(req, *fi);
    FuseOps::table().open(req, node, fi);
  };
  t.flush = [](fuse_req_t req, fuse_ino_t node, fuse_file_info* fi) {
    if (fi->fh == kEchoHandle) return Request(req).error(Errno::OK);
    FuseOps::table().flush(req, node, fi);
  };
  t.release = [](fuse_req_t req, fuse_ino_t node, fuse_file_info* fi) {
    if (fi->fh == kEchoHandle) return Request(req).error(Errno::OK);
    FuseOps::table().release(req, node, fi);
  };
}

}  // namespace

const fuse_lowlevel_ops& Notifier::table() {
  static const fuse_lowlevel_ops table = []() {
    auto all = FuseOps::table();
    addNameOperations(all);
    addInodeOperations(all);
    return all;
  }();
  return table;
}

}  // namespace dfs
