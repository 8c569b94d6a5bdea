#include "fuse-client/fuse/ops.h"

#include "common/base/shared_bytes.h"
#include "common/host/mounts.h"
#include "fuse-client/fuse/inode_probe.h"
#include "fuse-client/fuse/newer_requests.h"
#include "fuse-client/vfs/wire_forms.h"

#include <fcntl.h>
#include <sys/file.h>

namespace dfs {
namespace {

constexpr int kAttributes = FUSE_SET_ATTR_MODE | FUSE_SET_ATTR_UID | FUSE_SET_ATTR_GID |
                            FUSE_SET_ATTR_SIZE | FUSE_SET_ATTR_ATIME | FUSE_SET_ATTR_MTIME |
                            FUSE_SET_ATTR_ATIME_NOW | FUSE_SET_ATTR_MTIME_NOW;

FuseOps& opsOf(fuse_req_t req) {
  return *static_cast<FuseOps*>(fuse_req_userdata(req));
}

template <typename Work>
void withBytes(fuse_req_t req, const fuse_file_info& fi, InterruptWatch::Kind kind, Work&& work) {
  // READ and WRITE.
  auto& ops = opsOf(req);
  if ((fi.flags & O_DIRECT) != 0) kind = InterruptWatch::Kind::DIRECT;
  serve(
      ops.serving(), req, [&](Request& r) { return work(ops, r); }, kind);
}

template <typename Work>
void with(fuse_req_t req, Work&& work, InterruptWatch::Kind kind = InterruptWatch::Kind::CALL) {
  auto& ops = opsOf(req);
  ops.count(*fuse_req_ctx(req), {.operations = 1});
  serve(
      ops.serving(), req, [&](Request& r) { return work(ops, r); }, kind);
}

template <typename Work> void withAttributesOf(fuse_req_t req, fuse_ino_t node, Work&& work) {
  // What the kernel asks only because of a limit is nobody's load.
  auto& ops = opsOf(req);
  if (ops.pacer().policy().mayCacheAttributes(node)) return with(req, work);
  serve(ops.serving(), req, [&](Request& r) { return work(ops, r); });
}

void init(void* ops, fuse_conn_info* connection) {
  // None of libfuse's defaults counts: they change between its versions, and a remount must arrive at the same flags (U4).
  // No WRITEBACK_CACHE: with it the kernel trusts its own size and times for ever. No EXPLICIT_INVAL_DATA: pages go when times change
  // (AUTO_INVAL), for a stopped client cannot say that its lease has ended.
  // With ATOMIC_O_TRUNC the kernel would set the size outside the inode lock, where nothing confirms it (V7).
  // POSIX_ACL: the kernel asks for lists of access rights and goes by them. DONT_MASK: where a directory has a
  // default list the umask counts for nothing, and the name server knows that. HANDLE_KILLPRIV: without it the kernel takes set-id bits away by a chmod in the writer's name, who may
  // not do that. EXPORT_SUPPORT: by a file handle the kernel finds what it has forgotten too, for which it looks up `.` there.
  unsigned wanted = FUSE_CAP_AUTO_INVAL_DATA | FUSE_CAP_ASYNC_READ | FUSE_CAP_EXPORT_SUPPORT |
                    FUSE_CAP_READDIRPLUS | FUSE_CAP_READDIRPLUS_AUTO | FUSE_CAP_ASYNC_DIO |
                    FUSE_CAP_HANDLE_KILLPRIV | FUSE_CAP_POSIX_LOCKS | FUSE_CAP_FLOCK_LOCKS |
                    FUSE_CAP_POSIX_ACL | FUSE_CAP_DONT_MASK;
  connection->want = wanted & connection->capable;
  connection->max_read = static_cast<FuseOps*>(ops)->maxRead();
  connection->max_write = kWriteBytesMax;
  connection->max_readahead = kReadAheadBytes;
  connection->max_background = kBackgroundMax;
  connection->time_gran = 1;
}

void lookup(fuse_req_t req, fuse_ino_t parent, const char* name) {
  if (auto* probe = opsOf(req).probe(); probe != nullptr && probe->lookup(req)) return;
  with(req, [&](FuseOps& o, Request& r) { return o.lookup(r, parent, name); });
}
void forget(fuse_req_t req, fuse_ino_t ino, uint64_t lookups) {
  opsOf(req).forget(ino, lookups);
  fuse_reply_none(req);
}
void forgetMulti(fuse_req_t req, size_t count, fuse_forget_data* forgets) {
  for (size_t i = 0; i < count; ++i) opsOf(req).forget(forgets[i].ino, forgets[i].nlookup);
  fuse_reply_none(req);
}
void getattr(fuse_req_t req, fuse_ino_t ino, fuse_file_info* fi) {
  if (opsOf(req).refusesStandIn(req, ino)) return;
  if (auto* probe = opsOf(req).probe(); probe != nullptr && probe->getattr(req, ino)) return;
  withAttributesOf(req, ino, [&](FuseOps& o, Request& r) {
    if (fi != nullptr && fi->fh == kStatxHandle) return o.statx(r, o.inode(ino));
    // With a descriptor the kernel asks only before it reads, or seeks from the end.
    kj::Maybe<FileHandle> toRead;
    if (fi != nullptr) toRead = fi->fh;
    return o.getattr(r, ino, toRead);
  });
}
void setattr(fuse_req_t req, fuse_ino_t ino, struct stat* st, int toSet, fuse_file_info* fi) {
  if (opsOf(req).refusesStandIn(req, ino)) return;
  if (auto* probe = opsOf(req).probe(); probe != nullptr && probe->setattr(req)) return;
  SetAttr set;
  // Nothing at all: chown(-1, -1), or the kernel before a write, to have set-id bits taken away.
  set.killSetId = (toSet & kAttributes) == 0;
  set.mode = toSet & FUSE_SET_ATTR_MODE;
  set.uid = toSet & FUSE_SET_ATTR_UID;
  set.gid = toSet & FUSE_SET_ATTR_GID;
  set.size = toSet & FUSE_SET_ATTR_SIZE;
  set.atimeNow = toSet & FUSE_SET_ATTR_ATIME_NOW;
  set.mtimeNow = toSet & FUSE_SET_ATTR_MTIME_NOW;
  set.atime = (toSet & FUSE_SET_ATTR_ATIME) && !set.atimeNow;
  set.mtime = (toSet & FUSE_SET_ATTR_MTIME) && !set.mtimeNow;
  set.to.mode = st->st_mode & 07777;
  set.to.uid = st->st_uid;
  set.to.gid = st->st_gid;
  set.to.size = static_cast<uint64_t>(st->st_size);
  set.to.atime = {st->st_atim.tv_sec, static_cast<uint32_t>(st->st_atim.tv_nsec)};
  set.to.mtime = {st->st_mtim.tv_sec, static_cast<uint32_t>(st->st_mtim.tv_nsec)};
  kj::Maybe<FileHandle> handle;
  if (fi != nullptr) handle = fi->fh;
  with(req, [&](FuseOps& o, Request& r) { return o.setattr(r, o.inode(ino), set, handle); });
}
void readlink(fuse_req_t req, fuse_ino_t ino) {
  with(req, [&](FuseOps& o, Request& r) { return o.readlink(r, o.inode(ino)); });
}
void mknod(fuse_req_t req, fuse_ino_t parent, const char* name, mode_t mode, dev_t rdev) {
  with(req, [&](FuseOps& o, Request& r) { return o.mknod(r, parent, name, mode, rdev); });
}
void mkdir(fuse_req_t req, fuse_ino_t parent, const char* name, mode_t mode) {
  with(req, [&](FuseOps& o, Request& r) { return o.mkdir(r, parent, name, mode); });
}
void unlink(fuse_req_t req, fuse_ino_t parent, const char* name) {
  with(req, [&](FuseOps& o, Request& r) { return o.unlink(r, o.inode(parent), name); });
}
void rmdir(fuse_req_t req, fuse_ino_t parent, const char* name) {
  with(req, [&](FuseOps& o, Request& r) { return o.rmdir(r, o.inode(parent), name); });
}
void symlink(fuse_req_t req, const char* target, fuse_ino_t parent, const char* name) {
  with(req, [&](FuseOps& o, Request& r) { return o.symlink(r, target, parent, name); });
}
void rename(fuse_req_t req, fuse_ino_t from, const char* fromName, fuse_ino_t to,
            const char* toName, unsigned flags) {
  with(req, [&](FuseOps& o, Request& r) { return o.rename(r, from, fromName, to, toName, flags); });
}
void link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char* name) {
  if (opsOf(req).refusesStandIn(req, ino)) return;
  with(req, [&](FuseOps& o, Request& r) { return o.link(r, o.inode(ino), parent, name); });
}
void open(fuse_req_t req, fuse_ino_t ino, fuse_file_info* fi) {
  if (opsOf(req).refusesStandIn(req, ino)) return;
  with(req, [&](FuseOps& o, Request& r) { return o.open(r, o.inode(ino), *fi); });
}
void create(fuse_req_t req, fuse_ino_t parent, const char* name, mode_t mode, fuse_file_info* fi) {
  with(req, [&](FuseOps& o, Request& r) { return o.create(r, parent, name, mode, *fi); });
}
void read(fuse_req_t req, fuse_ino_t, size_t bytes, off_t offset, fuse_file_info* fi) {
  withBytes(req, *fi, InterruptWatch::Kind::READ, [&](FuseOps& o, Request& r) {
    // Only direct reads name a lock owner.
    ReadHow how{fi->lock_owner == 0, r.context().pid,
                (fi->flags & (kWarmFlags | O_ACCMODE)) == kWarmFlags};
    return o.read(r, fi->fh, static_cast<uint64_t>(offset), static_cast<uint32_t>(bytes), how);
  });
}
void write(fuse_req_t req, fuse_ino_t, const char* data, size_t bytes, off_t offset,
           fuse_file_info* fi) {
  auto kept = shareOrCopy({reinterpret_cast<const kj::byte*>(data), bytes});
  // The flags are those of the descriptor now, and of this call (RWF_SYNC, RWF_DSYNC).
  WriteHow how;
  how.append = (fi->flags & O_APPEND) != 0 && !fi->writepage;
  how.fromWriteback = fi->writepage;
  how.durable = (fi->flags & (O_SYNC | O_DSYNC)) != 0 && !fi->writepage;
  how.dataOnly = (fi->flags & O_SYNC) == O_DSYNC;
  how.direct = (fi->flags & O_DIRECT) != 0 && !fi->writepage;
  withBytes(req, *fi, InterruptWatch::Kind::CALL, [&](FuseOps& o, Request& r) {
    return o.write(r, fi->fh, static_cast<uint64_t>(offset), kj::mv(kept), how);
  });
}
void fallocate(fuse_req_t req, fuse_ino_t, int mode, off_t offset, off_t bytes,
               fuse_file_info* fi) {
  with(req, [&](FuseOps& o, Request& r) {
    return o.fallocate(r, fi->fh, mode, static_cast<uint64_t>(offset),
                       static_cast<uint64_t>(bytes));
  });
}
void lseek(fuse_req_t req, fuse_ino_t, off_t offset, int whence, fuse_file_info* fi) {
  with(req, [&](FuseOps& o, Request& r) {
    return o.seek(r, fi->fh, static_cast<uint64_t>(offset), whence);
  });
}
void copyFileRange(fuse_req_t req, fuse_ino_t, off_t fromOffset, fuse_file_info* from, fuse_ino_t,
                   off_t toOffset, fuse_file_info* to, size_t bytes, int) {
  with(req, [&](FuseOps& o, Request& r) {
    return o.copyRange(r, from->fh, static_cast<uint64_t>(fromOffset), to->fh,
                       static_cast<uint64_t>(toOffset), bytes);
  });
}
void flush(fuse_req_t req, fuse_ino_t, fuse_file_info* fi) {
  with(
      req, [&](FuseOps& o, Request& r) { return o.flush(r, fi->fh, fi->lock_owner); },
      InterruptWatch::Kind::CLOSE);
}
void release(fuse_req_t req, fuse_ino_t, fuse_file_info* fi) {
  auto& ops = opsOf(req);  // not counted: the kernel names no caller
  serve(ops.serving(), req, [&](Request& r) { return ops.release(r, fi->fh); });
}
void fsync(fuse_req_t req, fuse_ino_t ino, int dataOnly, fuse_file_info* fi) {
  FileHandle handle = fi == nullptr ? 0 : fi->fh;
  if (handle == kSyncfsHandle || handle == kUnmountHandle) {
    return with(req, [&](FuseOps& o, Request& r) { return o.syncfs(r, handle == kUnmountHandle); });
  }
  with(req,
       [&](FuseOps& o, Request& r) { return o.fsync(r, o.inode(ino), dataOnly != 0, handle); });
}
void getlk(fuse_req_t req, fuse_ino_t, fuse_file_info* fi, struct flock* lock) {
  auto wish = posixLock(*lock, fi->lock_owner);
  with(req, [&](FuseOps& o, Request& r) { return o.getlk(r, fi->fh, wish); });
}
void lock(fuse_req_t req, const fuse_file_info& fi, FileLock wish, bool wait) {
  wish.uid = fuse_req_ctx(req)->uid;
  if (!wait) {
    with(req,
         [&](FuseOps& o, Request& r) { return o.lock(r, fi.fh, wish, false, kj::NEVER_DONE); });
    return;
  }
  auto& ops = opsOf(req);
  ops.count(*fuse_req_ctx(req), {.operations = 1});
  serveWait(ops.serving(), req, [&](Request& r, kj::Promise<void> interrupted) {
    return ops.lock(r, fi.fh, wish, true, kj::mv(interrupted));
  });
}
void setlk(fuse_req_t req, fuse_ino_t, fuse_file_info* fi, struct flock* lk, int sleep) {
  lock(req, *fi, posixLock(*lk, fi->lock_owner), sleep != 0);
}
void flock(fuse_req_t req, fuse_ino_t, fuse_file_info* fi, int op) {
  auto pid = static_cast<uint32_t>(fuse_req_ctx(req)->pid);
  lock(req, *fi, flockLock(op, fi->lock_owner, pid), (op & LOCK_NB) == 0);
}
void opendir(fuse_req_t req, fuse_ino_t ino, fuse_file_info* fi) {
  with(req, [&](FuseOps& o, Request& r) { return o.opendir(r, o.inode(ino), *fi); });
}
void readdir(fuse_req_t req, fuse_ino_t ino, size_t bytes, off_t cookie, fuse_file_info* fi) {
  with(req, [&](FuseOps& o, Request& r) {
    return o.readdir(r, ino, fi->fh, static_cast<uint64_t>(cookie), bytes, false);
  });
}
void readdirPlus(fuse_req_t req, fuse_ino_t ino, size_t bytes, off_t cookie, fuse_file_info* fi) {
  with(req, [&](FuseOps& o, Request& r) {
    return o.readdir(r, ino, fi->fh, static_cast<uint64_t>(cookie), bytes, true);
  });
}
void releasedir(fuse_req_t req, fuse_ino_t, fuse_file_info* fi) {
  opsOf(req).releasedir(fi->fh);
  fuse_reply_err(req, 0);
}
void statfs(fuse_req_t req, fuse_ino_t ino) {
  with(req, [&](FuseOps& o, Request& r) { return o.statfs(r, o.inode(ino)); });
}

void setxattr(fuse_req_t req, fuse_ino_t ino, const char* name, const char* value, size_t bytes,
              int flags) {
  if (opsOf(req).refusesStandIn(req, ino)) return;
  auto copy = kj::heapArray(reinterpret_cast<const kj::byte*>(value), bytes);
  with(req, [&](FuseOps& o, Request& r) {
    return o.setxattr(r, o.inode(ino), name, kj::mv(copy), flags);
  });
}
void getxattr(fuse_req_t req, fuse_ino_t ino, const char* name, size_t room) {
  if (opsOf(req).refusesStandIn(req, ino)) return;
  if (auto* probe = opsOf(req).probe(); probe != nullptr && probe->getxattr(req, ino)) return;
  withAttributesOf(req, ino,
                   [&](FuseOps& o, Request& r) { return o.getxattr(r, o.inode(ino), name, room); });
}
void listxattr(fuse_req_t req, fuse_ino_t ino, size_t room) {
  if (opsOf(req).refusesStandIn(req, ino)) return;
  with(req, [&](FuseOps& o, Request& r) { return o.listxattr(r, o.inode(ino), room); });
}
void removexattr(fuse_req_t req, fuse_ino_t ino, const char* name) {
  if (opsOf(req).refusesStandIn(req, ino)) return;
  with(req, [&](FuseOps& o, Request& r) { return o.removexattr(r, o.inode(ino), name); });
}

fuse_lowlevel_ops makeTable() {
  fuse_lowlevel_ops t{};
  t.init = init;
  t.lookup = lookup;
  t.forget = forget;
  t.forget_multi = forgetMulti;
  t.getattr = getattr;
  t.setattr = setattr;
  t.readlink = readlink;
  t.mknod = mknod;
  t.mkdir = mkdir;
  t.unlink = unlink;
  t.rmdir = rmdir;
  t.symlink = symlink;
  t.rename = rename;
  t.link = link;
  t.open = open;
  t.create = create;
  t.read = read;
  t.write = write;
  t.flush = flush;
  t.release = release;
  t.fsync = fsync;
  t.getlk = getlk;
  t.setlk = setlk;
  t.flock = flock;
  t.opendir = opendir;
  t.readdir = readdir;
  t.readdirplus = readdirPlus;
  t.releasedir = releasedir;
  t.fsyncdir = fsync;
  t.statfs = statfs;
  t.fallocate = fallocate;
  t.lseek = lseek;
  t.copy_file_range = copyFileRange;
  t.setxattr = setxattr;
  t.getxattr = getxattr;
  t.listxattr = listxattr;
  t.removexattr = removexattr;
  return t;
}

}  // namespace

FuseOps::FuseOps(Vfs& vfs, kj::Timer& timer, CallerStatus& callers)
    : vfs_(vfs),
      callers_(callers),
      serving_{kj::heap<BackgroundTasks>("a request could not be answered"), timer, callers} {}

FuseOps::~FuseOps() noexcept(false) {}

const fuse_lowlevel_ops& FuseOps::table() {
  static const fuse_lowlevel_ops table = makeTable();
  return table;
}

void FuseOps::forget(fuse_ino_t node, uint64_t lookups) {
  if (node == FUSE_ROOT_ID || isStandIn(node)) return;  // these were never counted
  if (probe_ != nullptr) lookups = probe_->forget(node, lookups);
  places_.forgot(node, lookups);
  vfs_.forget(inodeOfNode(node), lookups);
}

void FuseOps::stop() {
  serving_.tasks = nullptr;
  pacer_.stop();
}

Caller FuseOps::callerOf(const Request& r, bool withRights) {
  auto& context = r.context();
  Caller caller;
  caller.uid = context.uid;
  caller.gid = context.gid;
  caller.tid = context.pid;
  caller.umask = context.umask;
  if (withRights) caller.process = callers_.process(context.pid);
  if (withRights && (context.uid != 0 || !callers_.hasAllCapabilities(context.pid)))
    callers_.rights(context.pid).giveTo(caller);
  return caller;
}

Caller FuseOps::changerOf(const Request& r, Change change) {
  auto caller = callerOf(r);
  trustKernelForRoot(caller, change);
  return caller;
}

void FuseOps::trustKernelForRoot(Caller& caller, Change change) {
  // overlayfs acts with its mounter's capabilities, which /proc does not show. Where the kernel has
  // just walked the path, its check has used them, and current attributes (A24).
  if (caller.uid != 0 || !caller.scope) return;
  if (change == Change::ATTRIBUTES) {
    auto call =
        callers_.isExecuting(caller.tid) ? SystemCall::OTHER : callers_.systemCall(caller.tid);
    if (call != SystemCall::INSPECTS && !changesName(call)) return;
  }
  auto fsetid = bitOf(Capability::FSETID);
  caller.scope = {~fsetid | (caller.capabilities & fsetid)};
}

void FuseOps::save(schema::FuseState::Builder to) const {
  places_.save(to);
  probe_->save(to);
  to.setUnreportedSyncError(unreportedSyncError_);
  auto waits = to.initLockWaits(serving_.open.all().size());
  for (uint32_t i = 0; auto& request : serving_.open.all()) {
    KJ_ASSERT(!request.lockWait.empty(), "a request is still in progress", request.opcode);
    waits.set(i++, dataOf(request.lockWait));
  }
}

void FuseOps::recordIn(Recorder recorder) {
  places_.recordIn(recorder);
  probe_->recordIn(recorder);
}

void FuseOps::restore(schema::FuseState::Reader from) {
  places_.restore(from);
  probe_->restore(from);
  unreportedSyncError_ = from.getUnreportedSyncError();
}

}  // namespace dfs
