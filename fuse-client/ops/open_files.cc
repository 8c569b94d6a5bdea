#include "fuse-client/ops/open_files.h"

#include "common/async/detached.h"

#include <fcntl.h>

namespace dfs {

OpenFiles::OpenFiles(Session& session, KernelCache& kernel, Accesses& accesses, FileTable& files,
                     Locks& locks, SqliteFence& sqlite, Flusher& flusher, Reader& reader,
                     Seeker& seeker, Attributes& attributes, AttributeSetter& setter,
                     Writer& writer, Allocator& allocator, RangeCopier& copier, InodeRefs& refs,
                     kj::TaskSet& tasks, bool directIo)
    : session_(session),
      kernel_(kernel),
      accesses_(accesses),
      files_(files),
      locks_(locks),
      sqlite_(sqlite),
      flusher_(flusher),
      reader_(reader),
      seeker_(seeker),
      attributes_(attributes),
      setter_(setter),
      writer_(writer),
      allocator_(allocator),
      copier_(copier),
      refs_(refs),
      tasks_(tasks),
      directIo_(directIo) {}

Vfs::Opened OpenFiles::newHandle(kj::Own<File> file, int flags) {
  bool direct = false;
  KJ_IF_MAYBE(kernel, kernel_.caches()) {
    // There is no mapping without the right to read. O_DIRECT bypasses the pages already, and
    // unlike this flag has the kernel ask for the size before an asynchronous read.
    bool appends = (flags & O_APPEND) != 0 && (flags & O_ACCMODE) != O_RDONLY;
    direct = (flags & O_ACCMODE) == O_WRONLY
                 ? appends || directIo_
                 : (flags & O_DIRECT) == 0 && (directIo_ || (appends && kernel->mapsDirectFiles()));
  }
  bool keepCache = !file->kernel().cache().stale;
  return {files_.open({kj::mv(file), flags, session_.era(), direct}), keepCache, direct};
}

kj::Promise<Outcome<Vfs::Opened>> OpenFiles::open(InodeId ino, int flags, Caller caller) {
  bool truncates =
      (flags & O_TRUNC) != 0;  // whatever it is open for: the kernel has seen the right
  if (sqlite_.refuses(caller.process, ino)) return Outcome<Opened>(Errno::IO);
  if (!truncates) return openInKernel(ino, flags);
  SetAttr set;
  set.size = true;
  return setter_.setattr(ino, set, nullptr, kj::mv(caller))
      .then([this, ino, flags](Outcome<Attr>&& done) -> Outcome<Opened> {
        if (!done.ok()) return done.err();
        return newHandle(files_.get(ino), flags);
      });
}

Task<Outcome<Vfs::Opened>> OpenFiles::openInKernel(InodeId ino, int flags) {
  auto file = files_.get(ino);
  auto opened = newHandle(kj::addRef(*file), flags);
  bool isReturned = false;
  KJ_DEFER(if (!isReturned) files_.close(opened.handle));
  auto& kernel = file->kernel();
  bool isUncertain = kernel.cache().stale || !kernel.view().finalSize().isExact();
  if (isUncertain && files_.hasKernel() && kernel_.inodes().inUse(ino) &&
      (flags & O_ACCMODE) != O_WRONLY) {
    // V7: replies about a closed file are not synchronized, and a mapping asks for nothing more.
    auto attr = co_await attributes_.get(ino);
    if (!attr.ok()) co_return attr.err();
    opened.keepCache = !kernel.cache().stale;
  }
  // That somebody reads the kernel's pages is seen by its question alone.
  if (accesses_.due(ino)) co_await kernel_.invalidateFile(ino);
  isReturned = true;
  co_return kj::mv(opened);
}

kj::Promise<Errno> OpenFiles::release(FileHandle handle) {
  if (!files_.close(handle)) return Errno::INVAL;
  return locks_.release(handle).then([]() { return Errno::OK; });
}

Task<Errno> OpenFiles::flush(FileHandle handle, uint64_t lockOwner) {
  bool lost = locks_.lost(handle);
  kj::Promise<void> unlocked = kj::READY_NOW;
  KJ_IF_MAYBE(open, files_.findHandle(handle)) {
    // Before anything is waited for: the caller may be dying, and then nobody stays to do it later.
    unlocked = locks_.close(open->file->ino(), lockOwner);
    auto file = kj::addRef(*open->file);
    if (!session_.delays()) co_await file->io().done(Which::EARLY);
    if (file->recovering()) co_await file->recovered();
  }
  co_await kj::mv(unlocked);
  KJ_IF_MAYBE(h, files_.findHandle(handle)) {
    auto err = h->file->errors().report(handle);
    if (lost && err == Errno::OK) err = Errno::IO;
    co_return err;
  }
  co_return Errno::INVAL;
}

kj::Promise<Errno> OpenFiles::fsync(InodeId ino, bool dataOnly, FileHandle handle) {
  kj::Promise<Errno> work =
      ino == refs_.root() ? flusher_.fsyncAll() : flusher_.fsync(ino, dataOnly);
  return detached(tasks_, kj::mv(work)).then([this, ino, handle](Errno err) {
    // Here, so that an fsync whose caller has gone clears nothing.
    KJ_IF_MAYBE(file, files_.find(ino)) {
      if (auto lost = file->errors().takeForSync(handle); lost != Errno::OK) return lost;
    }
    return err == Errno::OK && locks_.lost(handle) ? Errno::IO : err;
  });
}

kj::Promise<Outcome<Attr>> OpenFiles::getattrToRead(InodeId ino, FileHandle handle, int32_t tid) {
  kj::Promise<Outcome<Attr>> asked = attributes_.get(ino, AttrPurpose::READ, tid);
  return asked.then([this, ino, handle](Outcome<Attr>&& attr) {
    if (attr.ok()) readThrough(ino, handle);
    return kj::mv(attr);
  });
}

kj::Promise<Outcome<kj::Array<kj::byte>>> OpenFiles::read(FileHandle handle, uint64_t offset,
                                                          uint32_t bytes, ReadHow how) {
  using Result = Outcome<kj::Array<kj::byte>>;
  KJ_IF_MAYBE(h, files_.findHandle(handle)) {
    if (locks_.lost(handle)) return Result(Errno::IO);
    auto lockEra = locks_.eraOf(handle);
    bool old = h->era != session_.era();
    readThrough(h->file->ino(), handle);
    if ((h->flags & O_DIRECT) != 0) files_.recentWrites().forget(h->file->ino());
    bytes = kj::min(bytes, kReadBytesMax);
    if (offset >= kFileBytesMax || bytes == 0) return Result(kj::Array<kj::byte>());
    auto losses = h->file->losses();
    kj::Promise<Result> work = reader_.read(kj::addRef(*h->file), offset, bytes, how);
    return work.then([this, old, lockEra, losses,
                      file = kj::addRef(*h->file)](Result&& result) mutable -> Result {
      if (lockEra != 0 && lockEra != session_.era())
        return Errno::IO;  // not under the lock any more
      // By the size that the kernel knows it would take what is lost for zeros.
      if (losses != file->losses()) return Errno::IO;
      // S3: a removed file that only the session that ended had held.
      if (old && result.err() == Errno::STALE) return Errno::IO;
      return kj::mv(result);
    });
  }
  return Result(Errno::INVAL);
}

kj::Promise<Outcome<kj::Maybe<uint64_t>>> OpenFiles::seek(FileHandle handle, uint64_t offset,
                                                          bool data) {
  using Result = Outcome<kj::Maybe<uint64_t>>;
  KJ_IF_MAYBE(h, files_.findHandle(handle)) {
    return seeker_.seek(kj::addRef(*h->file), offset, data);
  }
  return Result(Errno::INVAL);
}

kj::Promise<Outcome<uint32_t>> OpenFiles::write(FileHandle handle, uint64_t offset,
                                                kj::Array<kj::byte> data, WriteHow how,
                                                kj::Maybe<Caller> unprivileged) {
  using Result = Outcome<uint32_t>;
  KJ_IF_MAYBE(h, files_.findHandle(handle)) {
    if (data.size() == 0) return Result(0u);
    if (data.size() > (1u << 30)) return Result(Errno::INVAL);
    kj::Own<DirectWrites::Part> part;
    if (how.direct || h->direct)
      part = kj::heap<DirectWrites::Part>(h->file->directWrites(), handle, how.tid);
    if (locks_.lost(handle)) return Result(Errno::IO);
    // For write-back the kernel picks any handle of the file.
    if (auto err = writeRefusal(handle); err != Errno::OK && !how.fromWriteback) return Result(err);
    bool old = h->era != session_.era();
    auto bytes = data.size();
    how.dataOnly = (how.dataOnly || !how.durable) && (h->flags & O_SYNC) != O_SYNC;
    how.durable = how.durable || (h->flags & (O_SYNC | O_DSYNC)) != 0;
    bool mayEarly = !how.durable && !how.fromWriteback && (h->flags & O_DIRECT) == 0;
    WriteRequest request{kj::addRef(*h->file),
                         offset,
                         kj::mv(data),
                         how,
                         {kj::mv(unprivileged), locks_.eraOf(handle)},
                         mayEarly,
                         h->direct};
    if (part.get() != nullptr) request.growth = part->growth();
    return writer_.write(kj::mv(request))
        .then([old, bytes, own = kj::mv(part)](Result&& result) mutable -> Result {
          auto part = kj::mv(own);  // ends before the kernel has its answer
          if (old && result.err() == Errno::STALE) return Errno::IO;  // S3
          if (part.get() != nullptr && result.ok() && *result == bytes) part->succeeded();
          return kj::mv(result);
        });
  }
  return Result(Errno::INVAL);
}

kj::Promise<Errno> OpenFiles::fallocate(FileHandle handle, SpaceChange change, uint64_t offset,
                                        uint64_t bytes, bool keepSize,
                                        kj::Maybe<Caller> unprivileged) {
  if (bytes == 0) return Errno::INVAL;
  if (bytes > kFileBytesMax || offset > kFileBytesMax - bytes) return Errno::TOO_LARGE;
  KJ_IF_MAYBE(h, files_.findHandle(handle)) {
    if (auto err = writeRefusal(handle); err != Errno::OK) return err;
    bool durable = (h->flags & (O_SYNC | O_DSYNC)) != 0;
    auto file = kj::addRef(*h->file);
    Allocator::Range range{offset, offset + bytes};
    Requester requester{kj::mv(unprivileged), locks_.eraOf(handle)};
    kj::Promise<Errno> work =
        allocator_.fallocate(kj::addRef(*file), change, range, keepSize, kj::mv(requester));
    return work.then([this, durable, file = kj::mv(file)](Errno err) mutable {
      if (err != Errno::OK || !durable) return kj::Promise<Errno>(err);
      return flusher_.publish(kj::mv(file));
    });
  }
  return Errno::INVAL;
}

bool OpenFiles::leaveCopyToKernel(FileHandle from, uint64_t bytes) {
  auto* source = files_.findHandle(from);
  // Under a lock, copyRange() makes sure that the whole copy happens in one session (S3).
  if (source == nullptr || bytes >= kCloneBytesMin || locks_.eraOf(from) != 0 || locks_.lost(from))
    return false;
  auto& file = *source->file;
  auto& cache = file.kernel().cache();
  if (!cache.present || !cache.wereRead || !attributes_.kernelPagesAreCurrent(file)) return false;
  readThrough(file.ino(), from);
  return true;
}

kj::Promise<Outcome<uint64_t>> OpenFiles::copyRange(FileHandle from, uint64_t fromOffset,
                                                    FileHandle to, uint64_t toOffset,
                                                    uint64_t bytes,
                                                    kj::Maybe<Caller> unprivileged) {
  using Result = Outcome<uint64_t>;
  KJ_IF_MAYBE(source, files_.findHandle(from)) {
    KJ_IF_MAYBE(target, files_.findHandle(to)) {
      if (locks_.lost(from)) return Result(Errno::IO);
      if (auto err = writeRefusal(to); err != Errno::OK) return Result(err);
      if (fromOffset >= kFileBytesMax || bytes == 0) return Result(0u);
      bytes = kj::min(bytes, kFileBytesMax - fromOffset);
      if (toOffset >= kFileBytesMax) return Result(Errno::TOO_LARGE);
      bytes = kj::min(bytes, kFileBytesMax - toOffset);
      bool same = source->file.get() == target->file.get();
      if (same && fromOffset < toOffset + bytes && toOffset < fromOffset + bytes) {
        return Result(Errno::INVAL);
      }
      readThrough(source->file->ino(), from);
      auto copy = kj::heap<RangeCopier::Copy>();
      copy->from = kj::addRef(*source->file);
      copy->fromOffset = fromOffset;
      copy->to = kj::addRef(*target->file);
      copy->toOffset = toOffset;
      copy->bytes = bytes;
      // Locks of either file are of the session that there is now.
      copy->requester = {kj::mv(unprivileged), kj::max(locks_.eraOf(from), locks_.eraOf(to))};
      copy->durable = (target->flags & (O_SYNC | O_DSYNC)) != 0;
      return copier_.copyRange(kj::mv(copy));
    }
  }
  return Result(Errno::INVAL);
}

kj::Promise<Outcome<uint64_t>> OpenFiles::cloneKept(InodeId from, uint64_t snapshot, BlockMap rows,
                                                    uint64_t fromOffset, FileHandle to,
                                                    uint64_t toOffset, uint64_t bytes,
                                                    kj::Maybe<Caller> unprivileged) {
  using Result = Outcome<uint64_t>;
  KJ_IF_MAYBE(target, files_.findHandle(to)) {
    if (auto err = writeRefusal(to); err != Errno::OK) return Result(err);
    if (fromOffset % rows.blockBytes() != 0 || toOffset % rows.blockBytes() != 0) return Result(0u);
    Requester requester{kj::mv(unprivileged), locks_.eraOf(to)};
    return detached<Result>(tasks_, copier_.cloneFromHistory({from, snapshot, kj::mv(rows)},
                                                             fromOffset, kj::addRef(*target->file),
                                                             toOffset, bytes, kj::mv(requester)));
  }
  return Result(Errno::INVAL);
}

kj::Promise<Errno> OpenFiles::lock(FileHandle handle, FileLock lock, bool wait,
                                   kj::Promise<void> interrupted) {
  KJ_IF_MAYBE(h, files_.findHandle(handle)) {
    lock.ino = h->file->ino();
    bool isUndisturbed = lock.space == LockSpace::POSIX && locks_.isUndisturbed(lock.ino);
    auto set = locks_.set(handle, lock, wait, kj::mv(interrupted));
    if (lock.kind != LockKind::NONE) {
      kj::Promise<Errno> fresh = lockedPages(kj::addRef(*h->file), kj::mv(set), isUndisturbed);
      set = kj::mv(fresh);
    }
    return set;
  }
  return Errno::INVAL;
}

kj::Promise<Outcome<FileLock>> OpenFiles::testLock(FileHandle handle, FileLock lock) {
  KJ_IF_MAYBE(h, files_.findHandle(handle)) {
    lock.ino = h->file->ino();
    return locks_.test(lock);
  }
  return Outcome<FileLock>(Errno::INVAL);
}

Errno OpenFiles::writeRefusal(FileHandle handle) {
  if (locks_.lost(handle)) return Errno::IO;
  KJ_IF_MAYBE(h, files_.findHandle(handle)) return h->file->errors().of(handle);
  return Errno::OK;
}

void OpenFiles::readThrough(InodeId ino, FileHandle handle) {
  KJ_IF_MAYBE(h, files_.findHandle(handle)) {
    bool reads = (h->flags & O_ACCMODE) != O_WRONLY && (h->flags & O_NOATIME) == 0;
    if (reads) accesses_.accessed(ino);
  }
}

Task<Errno> OpenFiles::lockedPages(kj::Own<File> file, kj::Promise<Errno> locked,
                                   bool wasUndisturbed) {
  // Who has it reads what others wrote under theirs, also through a mapping, of which nobody hears; a recall does not wait for long
  // until the kernel has forgotten the pages (V6).
  auto err = co_await kj::mv(locked);
  bool mayBeStale = !file->held() && !(wasUndisturbed && locks_.isUndisturbed(file->ino()));
  if (err != Errno::OK) co_return err;
  if (file->kernel().cache().stale || (mayBeStale && file->mayBeMapped()))
    (void)file->kernel().invalidatePages();
  // The kernel cannot forget a dirty page that has nowhere to go.
  auto late = session_.clock().timer().afterDelay(files_.waits().statMs * kj::MILLISECONDS);
  co_await file->kernel().pagesInvalidated().exclusiveJoin(kj::mv(late));
  co_return err;
}

}  // namespace dfs
