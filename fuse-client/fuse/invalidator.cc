#include "fuse-client/fuse/invalidator.h"

#include "fuse-client/fuse/newer_requests.h"

#define FUSE_USE_VERSION 314
#include <errno.h>
#include <fuse_lowlevel.h>
#include <kj/debug.h>
#include <linux/fuse.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cstring>
#include <fstream>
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

int32_t threadIdInProc() {
  // Not gettid(): /proc may belong to another PID namespace.
  char link[64] = "";
  (void)!readlink("/proc/thread-self", link, sizeof link - 1);
  const char* slash = strrchr(link, '/');
  return slash == nullptr ? 0 : atoi(slash + 1);
}

bool waitsForPage(int32_t tid) {
  // Within a notification, a thread sleeps only for a page or a semaphore. "-1" is a page fault.
  auto read = [tid](const char* name) {
    std::string line;
    std::getline(std::ifstream("/proc/self/task/" + std::to_string(tid) + name), line);
    return line;
  };
  auto sleeps = [&]() { return read("/stat").find(") D ") != std::string::npos; };
  if (tid == 0 || !sleeps()) return false;
  auto call = read("/syscall");
  return !call.starts_with("-1") && call != "running" &&
         read("/wchan").find("sem") == std::string::npos && sleeps();
}

}  // namespace

uint64_t Invalidator::nodeOf(InodeId ino) const {
  return ino == root_ ? FUSE_ROOT_ID : ino.value;
}

DropThreads::Call Invalidator::dropping(InodeId ino, uint64_t offset, uint64_t bytes) const {
  return [session = session_, node = nodeOf(ino), offset, bytes](bool) {
    check(node, fuse_lowlevel_notify_inval_inode(session, node, static_cast<off_t>(offset),
                                                 static_cast<off_t>(bytes)));
  };
}

Task<void> Invalidator::runUntilBlocked(DropThreads::Call call) {
  auto thread = std::make_shared<std::atomic<int32_t>>(0);
  auto running = rangeThreads_.run([thread, call = kj::mv(call)](bool wanted) mutable {
    thread_local const auto tid = threadIdInProc();
    *thread = tid;
    call(wanted);
  });
  auto done = running.then([]() { return true; }).fork();
  for (bool isOver = false; !isOver;) {
    auto poll =
        timer_.afterDelay(1 * kj::MILLISECONDS).then([&]() { return waitsForPage(*thread); });
    isOver = co_await done.addBranch().exclusiveJoin(kj::mv(poll));
  }
}

kj::Promise<void> Invalidator::dropPages(InodeId ino, uint64_t offset, uint64_t bytes) {
  finishReads(ino);
  return (bytes == 0 ? threads_ : rangeThreads_).run(dropping(ino, offset, bytes));
}

kj::Promise<void> Invalidator::dropUnlockedPages(InodeId ino, uint64_t offset, uint64_t bytes) {
  finishReads(ino);
  return runUntilBlocked(dropping(ino, offset, bytes));
}

kj::Maybe<kj::Promise<bool>> Invalidator::endTimeout(InodeId ino) {
  if (!serves_) return nullptr;  // nothing is answered any more
  finishReads(ino);
  auto end = [session = session_, node = nodeOf(ino)]() {
    int rc = fuse_lowlevel_notify_inval_inode(session, node, -1, 0);
    check(node, rc);
    return rc != -ENOENT;
  };
  if (threads_.idle() && rangeThreads_.idle() && nameThreads_.idle()) {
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
  finishReads(ino);
  auto node = nodeOf(ino);
  auto bytes = static_cast<uint32_t>(data.size());
  auto source = sources_.copyToOwnPage(data);
  kj::Promise<void> stored =
      runUntilBlocked([fd = fuse_session_fd(session_), node, offset, source, bytes](bool wanted) {
        if (wanted) check(node, notifyStore(fd, node, offset, source.get(), bytes));
      });
  // The store may still wait for the page lock. It must not overwrite what programs write from now on.
  return stored.attach(kj::defer([source, bytes]() { mprotect(source.get(), bytes, PROT_NONE); }));
}

kj::Promise<void> Invalidator::raiseSize(InodeId ino, uint64_t size) {
  // The kernel ignores an empty store, and a real byte could overwrite one that was just stored through a mapping.
  finishReads(ino);
  auto node = nodeOf(ino);
  return runUntilBlocked([fd = fuse_session_fd(session_), node, size](bool wanted) {
    if (wanted) check(node, notifyStore(fd, node, size - 1, nullptr, 1));
  });
}

}  // namespace dfs
