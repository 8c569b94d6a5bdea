// fcntl(2) and flock(2). Which process holds a lock the kernel says by `owner`: one number for all
// descriptors of a process for POSIX locks, one for each open file for OFD locks and flocks.

#include <cstring>
#include <map>

#include "fuse-client/fuse/ops.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <sys/file.h>

namespace dfs {
namespace {

LockKind kindOfLock(int type) {
  return type == F_RDLCK ? LockKind::READ : type == F_WRLCK ? LockKind::WRITE : LockKind::NONE;
}

struct LockRequest {
  fuse_in_header header;
  fuse_lk_in body;
};

FileLock lockIn(const fuse_lk_in& request) {
  FileLock lock;
  lock.owner = request.owner;
  lock.kind = kindOfLock(static_cast<int>(request.lk.type));
  if ((request.lk_flags & FUSE_LK_FLOCK) != 0) {
    lock.space = LockSpace::FLOCK;
  } else {
    lock.span = {request.lk.start, request.lk.end};
  }
  return lock;
}

}  // namespace

FileLock posixLock(const struct flock& lock, uint64_t owner) {
  // As libfuse makes it of the kernel's: from the start of the file, no length for "to the end".
  FileLock wish;
  wish.owner = owner;
  wish.kind = kindOfLock(lock.l_type);
  wish.span.start = static_cast<uint64_t>(lock.l_start);
  if (lock.l_len != 0) wish.span.end = wish.span.start + static_cast<uint64_t>(lock.l_len) - 1;
  wish.pid = static_cast<uint32_t>(lock.l_pid);
  return wish;
}

FileLock flockLock(int operation, uint64_t owner, uint32_t pid) {
  FileLock wish;
  wish.owner = owner;
  wish.space = LockSpace::FLOCK;
  if (operation & LOCK_SH) wish.kind = LockKind::READ;
  if (operation & LOCK_EX) wish.kind = LockKind::WRITE;
  wish.pid = pid;
  return wish;
}

Task<void> FuseOps::getlk(Request& r, FileHandle handle, FileLock lock) {
  auto found = co_await vfs_.testLock(handle, lock);
  if (!found.ok()) {
    r.error(found.err());
    co_return;
  }
  struct flock answer {};
  answer.l_whence = SEEK_SET;
  answer.l_type = found->kind == LockKind::READ    ? F_RDLCK
                  : found->kind == LockKind::WRITE ? F_WRLCK
                                                   : F_UNLCK;
  auto& span = found->span;
  answer.l_start = static_cast<off_t>(span.start);
  answer.l_len = span.end == kLockEnd ? 0 : static_cast<off_t>(span.end - span.start + 1);
  answer.l_pid = static_cast<pid_t>(found->pid);
  r.locked(answer);
}

Task<void> FuseOps::addLockHolders(status::Mount& mount, uint32_t uid) {
  std::map<size_t, fuse_lk_in> waits;  // by index in mount.waiting, which has the same order
  auto open = serving_.open.all().begin();
  for (size_t i = 0; i < mount.waiting.size() && !mount.waiting[i].limited; ++i, ++open) {
    LockRequest request{};
    if (open->lockWait.size() < sizeof request) continue;
    memcpy(&request, open->lockWait.data(), sizeof request);
    if (uid == 0 || uid == request.header.uid) waits.emplace(i, request.body);
  }
  for (auto& [index, wait] : waits) {
    auto blocker = co_await vfs_.blockerOf(wait.fh, lockIn(wait));
    if (!blocker.ok()) continue;
    auto& holder = mount.waiting[index].lockHolder;
    holder = status::LockHolder{std::nullopt, blocker->pid, blocker->host};
    if (blocker->uid != kUnknownUid) holder->uid = blocker->uid;
  }
}

Task<void> FuseOps::lock(Request& r, FileHandle handle, FileLock lock, bool wait,
                         kj::Promise<void> interrupted) {
  auto err = co_await vfs_.lock(handle, lock, wait, kj::mv(interrupted));
  if (err == Errno::NO_SPACE) {
    r.hostError(ENOLCK);
    co_return;
  }
  r.error(err);
}

}  // namespace dfs
