#include "fuse-client/ops/lock_calls.h"

namespace dfs {

LockCalls::LockCalls(Clock& clock, SoftTimeout soft, MetadataCache& cache, MetadataClient& metadata,
                     FileTable& files, Locks& locks, OpenFiles& openFiles)
    : clock_(clock),
      soft_(soft),
      cache_(cache),
      metadata_(metadata),
      files_(files),
      locks_(locks),
      openFiles_(openFiles) {}

kj::Promise<Errno> LockCalls::lock(FileHandle handle, FileLock lock, bool wait,
                                   kj::Promise<void> interrupted) {
  auto* open = files_.findHandle(handle);
  if (open == nullptr) return Errno::INVAL;
  lock.ino = open->file->ino();
  bool isUndisturbed = lock.space == LockSpace::POSIX && locks_.isUndisturbed(lock.ino);
  kj::Promise<Errno> set = locks_.set(handle, lock, wait, kj::mv(interrupted));
  // A wait for others is no failure of the servers. Nor may a lock fail once it is granted.
  if (!wait) set = soft_(kj::mv(set));
  if (lock.kind == LockKind::NONE) return set;
  return lockedPages(kj::addRef(*open->file), kj::mv(set), isUndisturbed);
}

kj::Promise<Outcome<FileLock>> LockCalls::testLock(FileHandle handle, FileLock lock) {
  auto open = openFiles_.resolve(handle);
  if (!open.ok()) return Outcome<FileLock>(open.err());
  lock.ino = open->file.ino();
  return locks_.test(lock);
}

kj::Promise<Outcome<LockBlocker>> LockCalls::blockerOf(FileHandle handle, FileLock lock) {
  auto open = openFiles_.resolve(handle);
  if (!open.ok()) return Outcome<LockBlocker>(open.err());
  lock.ino = open->file.ino();
  return locks_.blockerOf(lock);
}

Task<Errno> LockCalls::lockedPages(kj::Own<File> file, kj::Promise<Errno> locked,
                                   bool wasUndisturbed) {
  // Who has it reads what others wrote under theirs, also through a mapping, of which nobody hears; a recall does not wait for long
  // until the kernel has forgotten the pages (V6).
  auto err = co_await kj::mv(locked);
  bool mayBeStale = !file->held() && !(wasUndisturbed && locks_.isUndisturbed(file->ino()));
  if (err != Errno::OK) co_return err;
  auto& pages = file->kernel().cache();
  bool isStale = pages.stale || (mayBeStale && file->mayBeMapped());
  bool isReadOnly = pages.present && file->kernel().isOpenForRead() && !file->mayBeMapped();
  if (!isStale && isReadOnly && !file->held()) {
    // A read-only mapping has no lease to recall. Readers of an unchanged file keep their pages.
    // Even an undisturbed lock checks: the one before it may still be waiting for the answer.
    kj::Promise<bool> checked = hasOldPages(kj::addRef(*file));
    auto unanswered = clock_.sleep(files_.waits().statMs);
    isStale = co_await checked.exclusiveJoin(unanswered.then([]() { return true; }));
  }
  if (isStale) (void)file->kernel().invalidatePages();
  // The kernel cannot forget a dirty page that has nowhere to go.
  auto late = clock_.sleep(files_.waits().statMs);
  co_await file->kernel().pagesInvalidated().exclusiveJoin(kj::mv(late));
  co_return err;
}

Task<bool> LockCalls::hasOldPages(kj::Own<File> file) {
  auto& pages = file->kernel().cache();
  KJ_IF_MAYBE(known, cache_.attributes(file->ino())) {
    co_return pages.version != fromWire(known->getDataVersion());
  }
  kj::Promise<Outcome<std::pair<Attr, DataVersion>>> asked = metadata_.getattr(file->ino());
  auto tried = co_await attempt(kj::mv(asked));
  KJ_IF_MAYBE(answer, tried.value) {
    if (answer->ok()) co_return pages.stale || pages.version != (*answer)->second;
  }
  co_return true;
}

}  // namespace dfs
