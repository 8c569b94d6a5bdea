#include "fuse-client/fuse/invalidator.h"

#include "fuse-client/fuse/newer_requests.h"

#define FUSE_USE_VERSION 314
#include <errno.h>
#include <fuse_lowlevel.h>
#include <kj/debug.h>
#include <linux/fuse.h>
#include <sys/uio.h>

namespace dfs {
namespace {

void check(uint64_t node, int rc) {
  // ENOENT: the kernel does not know the inode, so it has nothing of it. ENODEV, ENOTCONN: unmounted.
  if (rc != 0 && rc != -ENOENT && rc != -ENODEV && rc != -ENOTCONN && rc != -ENOSYS) {
    KJ_LOG(ERROR, "the kernel refused to invalidate its cache", node, rc);
  }
}

int notifySize(int fd, uint64_t node, uint64_t size) {
  // FUSE has no notification for a size. NOTIFY_STORE raises it before it copies the data, and ignores an empty store. Any real byte
  // could overwrite one that a program has just stored through a mapping, so the byte has no address and the copy fails.
  fuse_notify_store_out store{node, size - 1, 1, 0};
  fuse_out_header header{sizeof header + sizeof store + 1, FUSE_NOTIFY_STORE, 0};
  iovec pieces[] = {{&header, sizeof header}, {&store, sizeof store}, {nullptr, 1}};
  return writev(fd, pieces, 3) < 0 && errno != EFAULT ? -errno : 0;
}

}  // namespace

uint64_t Invalidator::nodeOf(InodeId ino) const {
  return ino == root_ ? FUSE_ROOT_ID : ino.value;
}

kj::Promise<void> Invalidator::drop(uint64_t node, int64_t offset, int64_t bytes) {
  return threads_.run(node, [session = session_, node, offset, bytes](bool) {
    check(node, fuse_lowlevel_notify_inval_inode(session, node, offset, bytes));
  });
}

kj::Promise<void> Invalidator::dropAttributes(InodeId ino) {
  return drop(nodeOf(ino), -1, 0);
}

kj::Promise<void> Invalidator::dropPages(InodeId ino, uint64_t offset, uint64_t bytes) {
  return drop(nodeOf(ino), static_cast<int64_t>(offset), static_cast<int64_t>(bytes));
}

kj::Maybe<kj::Promise<bool>> Invalidator::endTimeout(InodeId ino) {
  if (!serves_) return nullptr;  // nothing is answered any more
  auto end = [session = session_, node = nodeOf(ino)]() {
    int rc = fuse_lowlevel_notify_inval_inode(session, node, -1, 0);
    check(node, rc);
    return rc != -ENOENT;
  };
  if (threads_.idle() && nameThreads_.idle()) {
    if (end()) return nullptr;
    return kj::Promise<bool>(false);
  }
  auto pair = kj::newPromiseAndCrossThreadFulfiller<bool>();
  auto done = timeoutThreads_.run(0, [end, known = kj::mv(pair.fulfiller)](bool) mutable { known->fulfill(end()); });
  // end() breaks it.
  return pair.promise.attach(kj::mv(done)).catch_([](kj::Exception&&) { return true; });
}

kj::Promise<void> Invalidator::endNames(InodeId directory, std::vector<std::string> names) {
  auto node = nodeOf(directory);
  return nameThreads_.run(node, [fd = fuse_session_fd(session_), node, names = kj::mv(names)](bool) {
    for (auto& name : names) check(node, expireName(fd, node, name));
  });
}

kj::Promise<void> Invalidator::dropName(InodeId directory, std::string name) {
  auto nodes = places_.laterNodesOf(directory);  // V9
  nodes.push_back(nodeOf(directory));
  return nameThreads_.run(nodes.back(), [session = session_, nodes, name = kj::mv(name)](bool) {
    for (auto node : nodes)
      check(node, fuse_lowlevel_notify_inval_entry(session, node, name.c_str(), name.size()));
  });
}

kj::Promise<void> Invalidator::storePages(InodeId ino, uint64_t offset, kj::Array<kj::byte> data) {
  auto node = nodeOf(ino);
  return threads_.run(
      node, [session = session_, node, offset, data = kj::mv(data)](bool wanted) mutable {
        if (!wanted) return;  // nobody answers for what it is now
        fuse_bufvec buffer = FUSE_BUFVEC_INIT(data.size());
        buffer.buf[0].mem = data.begin();
        check(node, fuse_lowlevel_notify_store(session, node, static_cast<off_t>(offset), &buffer,
                                               fuse_buf_copy_flags(0)));
      });
}

kj::Promise<void> Invalidator::raiseSize(InodeId ino, uint64_t size) {
  auto node = nodeOf(ino);
  return threads_.run(node, [fd = fuse_session_fd(session_), node, size](bool wanted) {
    if (wanted) check(node, notifySize(fd, node, size));
  });
}

}  // namespace dfs
