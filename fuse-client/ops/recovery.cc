#include "fuse-client/ops/recovery.h"

#include "common/posix/inode_rules.h"

namespace dfs {

Recovery::Recovery(Env& env, Session& session, KernelCache& kernel, MetadataClient& metadata,
                   FileTable& files, Locks& locks, SqliteFence& sqlite, Flusher& flusher,
                   FileLeases& leases, Privileges& privileges, Journals& journals,
                   BlockWriter& blocks, Allocator& allocator, RecoveredCopies& copies,
                   kj::TaskSet& tasks)
    : env_(env),
      session_(session),
      kernel_(kernel),
      metadata_(metadata),
      files_(files),
      locks_(locks),
      sqlite_(sqlite),
      flusher_(flusher),
      leases_(leases),
      privileges_(privileges),
      journals_(journals),
      blocks_(blocks),
      allocator_(allocator),
      copies_(copies),
      tasks_(tasks) {}

void Recovery::sessionEnded(SessionId session) {
  for (auto file : files_.all()) {
    kj::Maybe<UnsavedFile> unsaved;
    if (!journals_.enabled()) {
      if (file->dirty()) file->loseData("the session ended before it was synced");
    } else if (!file->recovering() && (file->dirty() || !file->contents().journal().empty())) {
      unsaved = takeUnsaved(*file, session);
    }
    file->lease().sessionEnded(session_.era());
    if (file->held()) files_.dropLease(*file);
    if (file->kernel().cache().present) files_.dropStalePages(*file);
    KJ_IF_MAYBE(work, unsaved) tasks_.add(recover(kj::addRef(*file), kj::mv(*work)));
    leases_.wakeWaiters(*file);
  }
  files_.outdateSummaries();
  locks_.sessionEnded();
  for (auto file : files_.all()) {
    if (!file->isOpen() || !sqlite_.refuses(0, file->ino())) continue;
    file->fenceHandles();
  }
}

kj::Maybe<WorkOrigin> Recovery::originOfWork(SessionId session, uint64_t sinceMs) {
  if (!journals_.enabled()) return nullptr;
  return WorkOrigin{{session}, sqlite_.locksProtecting("", sinceMs, env_.clock.bootMs())};
}

UnsavedFile Recovery::takeUnsaved(File& file, SessionId session) {
  WorkOrigin origin{{session}, {}};
  auto& changes = file.contents().journal();
  auto name = file.lastName();
  KJ_IF_MAYBE(known, kernel_.inodes().nameOf(file.ino())) name = *known;
  if (!changes.empty())
    origin.locked = sqlite_.locksProtecting(name.name, changes.firstMs(), changes.lastMs());
  return {file.ino(),       std::exchange(file.contents(), {}),
          kj::mv(origin),   kj::mv(name),
          file.ownership(), !file.lacksXattrs()};
}

Task<void> Recovery::recover(kj::Own<File> file, UnsavedFile unsaved) {
  file->beginRecovery(session_.era());
  KJ_DEFER(file->endRecovery());
  auto err = Errno::IO;
  for (uint64_t era = 0; err == Errno::IO && era != session_.era();) {
    era = session_.era();
    auto tried = co_await attempt(kj::Promise<Errno>(commitUnsaved(kj::addRef(*file), unsaved)));
    err = tried.value.orDefault(Errno::IO);
  }
  if (err == Errno::OK || unsaved.contents.journal().empty()) co_return;
  file->loseData("the session ended before it was synced, and it cannot be committed now");
  if (!file->unlinked()) co_await copies_.keep(unsaved);
}

Task<Errno> Recovery::commitUnsaved(kj::Own<File> file, UnsavedFile& unsaved) {
  // The lease comes first: whoever takes a lock after the check waits for the commit before seeing the file.
  auto got = co_await leases_.useLease(kj::addRef(*file), false);
  if (!got.ok()) co_return got.err();
  auto use = kj::mv(*got);
  auto now = co_await metadata_.getattr(file->ino());
  auto last = co_await askLastUse(session_, file->ino(), unsaved.origin);
  if (!use->good() || !now.ok()) co_return Errno::IO;
  bool removed = now->first.nlink == 0 && !file->unlinked();
  // As a write would have cleared them, set-id bits that came since must not cover these bytes.
  bool trusted = (file->ownership().mode & ~unsaved.owner.mode & (kSetUid | kSetGid)) != 0;
  if (removed || trusted || last.lockPassed || !unsaved.isUnmodified(file->contents(), last.writer))
    co_return Errno::BUSY;

  unsaved.origin.sessions.push_back(session_.id());
  file->countChange();
  auto err = Errno::OK;
  if (!file->lacksCapability()) err = co_await privileges_.dropCapability(kj::addRef(*file), *use);
  auto& changes = unsaved.contents.journal();
  for (size_t at = 0; at < changes.size() && err == Errno::OK;) {
    err = co_await repeatChange(kj::addRef(*file), changes.read(at), *use);
  }
  if (!use->good()) co_return Errno::IO;
  if (err != Errno::OK) co_return err;
  if (unsaved.contents.mtimeDirty())
    file->contents().modified(unsaved.contents.mtime(), env_.clock.bootMs());
  err = co_await flusher_.publishNow(kj::addRef(*file), true);
  if (!use->good()) co_return Errno::IO;
  if (err == Errno::OK)
    KJ_LOG(INFO, "unsynced writes of the ended session are committed", last.path.c_str());
  co_return err;
}

Task<Errno> Recovery::repeatChange(kj::Own<File> file, FileChange change, const LeaseUse& use) {
  if (change.bytes == 0) co_return Errno::OK;
  if (change.kind == FileChange::Kind::WRITE) {
    auto written = co_await blocks_.write(kj::mv(file), change.offset, change.data, use);
    co_return written.ok() && *written < change.bytes ? Errno::IO : written.err();
  }
  auto index = change.offset / file->map().blockBytes();
  auto from = static_cast<uint32_t>(change.offset % file->map().blockBytes());
  if (change.kind == FileChange::Kind::ZERO)
    co_return co_await allocator_.zeroPart(kj::mv(file), index, from, from + change.bytes, use);
  co_return co_await allocator_.allocateBlock(kj::mv(file), index, from, from + change.bytes, use);
}

}  // namespace dfs
