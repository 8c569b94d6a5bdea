#include "fuse-client/fuse/newer_requests.h"
#include "fuse-client/fuse/ops.h"

#include <fcntl.h>

namespace dfs {
namespace {

void fill(fuse_file_info& fi, const Vfs::Opened& opened) {
  fi.fh = opened.handle;
  fi.keep_cache = opened.keepCache;
  fi.direct_io = opened.direct;
  // Every close(2) has to be told, of descriptors that cannot write too: it is by FLUSH alone that POSIX
  // locks of its process end, and those of a read-only descriptor are read locks as good as any.
  fi.noflush = 0;
}

}  // namespace

Caller FuseOps::openerOf(const Request& r, bool withRights) {
  auto caller = callerOf(r, withRights);
  if (!withRights) {
    caller.process = callers_.process(caller.tid);
    caller.lacksRights = caller.uid != 0;
  }
  KJ_IF_MAYBE(counts, serving_.open.counts()) caller.request = counts->last().unique;
  return caller;
}

Task<void> FuseOps::create(Request& r, fuse_ino_t parent, std::string name, mode_t mode,
                           fuse_file_info fi) {
  if (name == kUnnamed) name.clear();
  auto caller = openerOf(r);
  trustKernelForRoot(caller, Change::NAME);
  if (vfs_.hasClosesInFlight()) co_await vfs_.closesReported();
  auto made = co_await vfs_.create(inode(parent), name, mode & 07777, fi.flags, kj::mv(caller));
  if (!made.ok()) {
    r.error(made.err());
    co_return;
  }
  fill(fi, made->opened);
  auto entry = toEntry(made->attr);
  pacer_.policy().created(entry.ino, r.context().uid);
  entry.entry_timeout = nameTimeoutSec(parent, name, made->attr.ino);
  entry.attr_timeout = timeoutSec(entry.ino, made->attr);
  auto tid = r.context().pid;
  bool taken = r.created(entry, fi, made->opened.parallelWrites);
  noteTimeouts(tid, entry, made->attr.ino);
  if (taken) co_return;
  vfs_.forget(made->attr.ino, 1);
  auto err = co_await vfs_.release(made->opened.handle);
  if (err != Errno::OK) KJ_LOG(WARNING, "closing a file that nobody waited for", nameOf(err));
}

Task<void> FuseOps::open(Request& r, InodeId ino, fuse_file_info fi) {
  bool waits = (fi.flags & O_ACCMODE) != O_RDONLY && vfs_.hasClosesInFlight();
  auto caller = openerOf(r, waits || vfs_.openNeedsRights(ino, fi.flags));
  if (waits) co_await vfs_.closesReported();
  auto opened = co_await vfs_.open(ino, fi.flags, kj::mv(caller));
  if (!opened.ok()) {
    r.error(opened.err());
    co_return;
  }
  fill(fi, *opened);
  if (r.opened(fi, opened->parallelWrites)) co_return;
  auto err = co_await vfs_.release(opened->handle);
  if (err != Errno::OK) KJ_LOG(WARNING, "closing a file that nobody waited for", nameOf(err));
}

Task<void> FuseOps::read(Request& r, FileHandle handle, uint64_t offset, uint32_t bytes,
                         ReadHow how) {
  RequestCounts::Last request;
  KJ_IF_MAYBE(counts, serving_.open.counts()) request = counts->last();
  auto data = co_await vfs_.read(handle, offset, bytes, how);
  size_t size = data.ok() ? data->size() : 0;
  bool isForThread = replies_ != nullptr && replies_->takes(request.node, size, serving_.open);
  if (replies_ != nullptr && (!isForThread || size < bytes)) replies_->finish(request.node);
  if (!data.ok()) {
    r.error(data.err());
    co_return;
  }
  count(r.context(), {.bytesRead = size});
  if (isForThread) {
    co_await replies_->send(request.node, request.unique, kj::mv(*data));
    if (!r.replied()) r.sentAlready();
  } else {
    r.data(*data);
  }
}

Task<void> FuseOps::write(Request& r, FileHandle handle, uint64_t offset, kj::Array<kj::byte> data,
                          WriteHow how) {
  kj::Maybe<Caller> unprivileged;
  if (!how.fromWriteback) unprivileged = callerOf(r, false);
  how.tid = r.context().pid;
  auto written = co_await vfs_.write(handle, offset, kj::mv(data), how, kj::mv(unprivileged));
  if (!written.ok()) {
    r.error(written.err());
    co_return;
  }
  if (how.fromWriteback) {
    vfs_.countLoad(kUnknownUid, "(mapped pages)", {.bytesWritten = *written});
  } else {
    count(r.context(), {.bytesWritten = *written});
  }
  r.written(*written);
}

Task<void> FuseOps::flush(Request& r, FileHandle handle, uint64_t lockOwner) {
  auto err = co_await vfs_.flush(handle, lockOwner);
  r.error(err);
}

Task<void> FuseOps::release(Request& r, FileHandle handle) {
  // Nobody hears of an error here; flush and fsync have told it. A flock (flock_release) and locks of the
  // open file (OFD) go with the handle: it knows what was locked through it.
  auto err = co_await vfs_.release(handle);
  r.error(err);
}

Task<void> FuseOps::fsync(Request& r, InodeId ino, bool dataOnly, FileHandle handle) {
  auto err = co_await vfs_.fsync(ino, dataOnly, handle);
  if (err == Errno::OK && ino == vfs_.root()) err = takeUnreportedSyncError();
  r.error(err);
}

Task<void> FuseOps::syncfs(Request& r, bool isUnmount) {
  // Only syncfs(2) is about this mount, and returns errors to a program. So it alone waits as long
  // as fsync does, and clears them. sync(2) and an unmount must let the machine shut down.
  constexpr uint64_t kStallMsMax = 30'000;
  auto isSyncfs = [this, isUnmount, tid = r.context().pid]() {
    return !isUnmount && callers_.systemCall(tid) == SystemCall::SYNCS_MOUNT;
  };
  auto err = co_await vfs_.saveOwnChanges(kStallMsMax);
  if (err == Errno::OK) err = unreportedSyncError_;
  if (err != Errno::OK && isSyncfs()) {
    auto synced = co_await vfs_.fsync(vfs_.root(), false);
    if (auto earlier = takeUnreportedSyncError(); synced == Errno::OK) synced = earlier;
    if (synced != Errno::OK || err == Errno::TIMED_OUT) err = synced;
  } else if (err == Errno::TIMED_OUT) {
    KJ_LOG(WARNING, "a sync or an unmount stops waiting for the servers; the mount keeps trying");
    err = Errno::IO;
  }
  r.error(err);
}

}  // namespace dfs
