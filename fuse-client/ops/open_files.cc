#include "fuse-client/ops/open_files.h"

#include <fcntl.h>

namespace dfs {

OpenFiles::OpenFiles(Session& session, KernelCache& kernel, Accesses& accesses, FileTable& files,
                     Locks& locks, SqliteFence& sqlite, Attributes& attributes,
                     AttributeSetter& setter, WriteReporter& reporter, const VfsOptions& options)
    : session_(session),
      kernel_(kernel),
      accesses_(accesses),
      files_(files),
      locks_(locks),
      sqlite_(sqlite),
      attributes_(attributes),
      setter_(setter),
      reporter_(reporter),
      directIo_(options.directIo),
      parallelDirectWrites_(options.parallelDirectWrites) {}

Vfs::Opened OpenFiles::newHandle(kj::Own<File> file, int flags, const Caller& caller) {
  bool direct = false, parallel = false;
  KJ_IF_MAYBE(kernel, kernel_.caches()) {
    // There is no mapping without the right to read. O_DIRECT bypasses the pages already, and
    // unlike this flag has the kernel ask for the size before an asynchronous read.
    bool appends = (flags & O_APPEND) != 0 && (flags & O_ACCMODE) != O_RDONLY;
    direct = (flags & O_ACCMODE) == O_WRONLY
                 ? appends || directIo_
                 : (flags & O_DIRECT) == 0 && (directIo_ || (appends && kernel->mapsDirectFiles()));
    parallel = parallelDirectWrites_ && (flags & (O_DIRECT | O_APPEND)) == O_DIRECT &&
               (flags & O_ACCMODE) != O_RDONLY && kernel->mapsDirectFiles();
    direct = direct || parallel;
  }
  bool keepCache = !file->kernel().cache().stale;
  return {files_.open({kj::mv(file), flags, session_.era(), direct, caller.request, caller.uid}),
          keepCache, direct, parallel};
}

kj::Promise<Outcome<Vfs::Opened>> OpenFiles::open(InodeId ino, int flags, Caller caller) {
  bool truncates =
      (flags & O_TRUNC) != 0;  // whatever it is open for: the kernel has seen the right
  if (sqlite_.refuses(caller.process, ino)) return Outcome<Opened>(Errno::IO);
  if (!truncates) return openInKernel(ino, flags, kj::mv(caller));
  SetAttr set;
  set.size = true;
  return setter_.setattr(ino, set, nullptr, caller)
      .then([this, ino, flags, caller](Outcome<Attr>&& done) -> Outcome<Opened> {
        if (!done.ok()) return done.err();
        return newHandle(files_.get(ino), flags, caller);
      });
}

Task<Outcome<Vfs::Opened>> OpenFiles::openInKernel(InodeId ino, int flags, Caller caller) {
  auto file = files_.get(ino);
  auto opened = newHandle(kj::addRef(*file), flags, caller);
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
  auto* open = files_.findHandle(handle);
  if (open == nullptr) return Errno::INVAL;
  auto file = kj::addRef(*open->file);
  bool couldWrite = (open->flags & O_ACCMODE) != O_RDONLY;
  bool isWhole = !locks_.holders().lost(handle) && file->errors().of(handle) == Errno::OK;
  files_.close(handle);
  if (couldWrite && !files_.closing()) reporter_.closed(*file, isWhole);
  return locks_.release(handle).then([]() { return Errno::OK; });
}

Task<Errno> OpenFiles::flush(FileHandle handle, uint64_t lockOwner) {
  bool lost = locks_.holders().lost(handle);
  kj::Promise<void> unlocked = kj::READY_NOW;
  KJ_IF_MAYBE(open, files_.findHandle(handle)) {
    // Before anything is waited for: the caller may be dying, and then nobody stays to do it later.
    unlocked = locks_.close(open->file->ino(), lockOwner);
    auto file = kj::addRef(*open->file);
    if (!session_.delays()) co_await file->io().done(Which::EARLY);
    if (file->recovering() && !file->isSuspended()) co_await file->recovered();
  }
  co_await kj::mv(unlocked);
  KJ_IF_MAYBE(h, files_.findHandle(handle)) {
    auto err = h->file->errors().report(handle);
    if (lost && err == Errno::OK) err = Errno::IO;
    co_return err;
  }
  co_return Errno::INVAL;
}

Outcome<ResolvedHandle> OpenFiles::resolve(FileHandle handle) {
  auto* open = files_.findHandle(handle);
  if (open == nullptr) return Errno::INVAL;
  return ResolvedHandle{.number = handle,
                        .file = *open->file,
                        .flags = open->flags,
                        .direct = open->direct,
                        .outlivedSession = open->era != session_.era(),
                        .lostLocks = locks_.holders().lost(handle),
                        .lockEra = locks_.holders().eraOf(handle)};
}

bool OpenFiles::mapperLostLocks(FileHandle handle) {
  auto& holders = locks_.holders();
  return holders.anyLost() && std::ranges::any_of(files_.mappersWith(handle), [&](FileHandle one) {
           return holders.lost(one);
         });
}

void OpenFiles::noteRead(const ResolvedHandle& open) {
  bool reads = (open.flags & O_ACCMODE) != O_WRONLY && (open.flags & O_NOATIME) == 0;
  if (reads) accesses_.accessed(open.file.ino());
}

}  // namespace dfs
