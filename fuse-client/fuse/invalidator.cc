#include "fuse-client/fuse/invalidator.h"

#include "fuse-client/fuse/newer_requests.h"

#define FUSE_USE_VERSION 314
#include <errno.h>
#include <fuse_lowlevel.h>
#include <kj/debug.h>
#include <linux/fuse.h>
#include <sys/mman.h>
#include <sys/uio.h>

#include <cstring>
#include <memory>

namespace dfs {
namespace {

void check(uint64_t node, int rc) {
  // ENOENT: the kernel does not know the inode, so it has nothing of it. ENODEV, ENOTCONN: unmounted.
  if (rc != 0 && rc != -ENOENT && rc != -ENODEV && rc != -ENOTCONN && rc != -ENOSYS) {
    KJ_LOG(ERROR, "the kernel refused to invalidate its cache", node, rc);
  }
}

int notifyStore(int fd, uint64_t node, uint64_t offset, void* data, uint32_t bytes) {
  // The kernel raises the file's size, locks the page, and only then reads `data`. If that is unreadable, no cached byte changes.
  fuse_notify_store_out store{node, offset, bytes, 0};
  fuse_out_header header{static_cast<uint32_t>(sizeof header + sizeof store + bytes),
                         FUSE_NOTIFY_STORE, 0};
  iovec pieces[] = {{&header, sizeof header}, {&store, sizeof store}, {data, bytes}};
  return writev(fd, pieces, 3) < 0 && errno != EFAULT ? -errno : 0;
}

std::shared_ptr<void> copyToOwnPages(kj::ArrayPtr<const kj::byte> data) {
  void* pages =
      mmap(nullptr, data.size(), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (pages == MAP_FAILED) KJ_FAIL_SYSCALL("mmap", errno);
  memcpy(pages, data.begin(), data.size());
  return {pages, [bytes = data.size()](void* start) { munmap(start, bytes); }};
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
  auto bytes = static_cast<uint32_t>(data.size());
  auto source = copyToOwnPages(data);
  auto stored = threads_.run(
      node, [fd = fuse_session_fd(session_), node, offset, source, bytes](bool wanted) {
        if (wanted) check(node, notifyStore(fd, node, offset, source.get(), bytes));
      });
  // A cancelled store may already wait for the page lock. It must not overwrite what programs write from now on.
  return stored.attach(kj::defer([source, bytes]() { mprotect(source.get(), bytes, PROT_NONE); }));
}

kj::Promise<void> Invalidator::raiseSize(InodeId ino, uint64_t size) {
  // The kernel ignores an empty store, and a real byte could overwrite one that was just stored through a mapping.
  auto node = nodeOf(ino);
  return threads_.run(node, [fd = fuse_session_fd(session_), node, size](bool wanted) {
    if (wanted) check(node, notifyStore(fd, node, size - 1, nullptr, 1));
  });
}

}  // namespace dfs
