#include "fuse-client/ops/recovery.h"

#include "fuse-client/meta/metadata_replay.h"

namespace dfs {
namespace {

bool isAbandoned(const File& file) {
  return file.unlinked() && !file.isOpen();
}

}  // namespace

Recovery::Recovery(Session& session, Mutations& mutations, KernelCache& kernel, FileTable& files,
                   Locks& locks, SqliteFence& sqlite, FileLeases& leases, JournalReplay& replay,
                   RecoveredCopies& copies, kj::TaskSet& tasks, bool recoversWork)
    : session_(session),
      mutations_(mutations),
      kernel_(kernel),
      files_(files),
      locks_(locks),
      sqlite_(sqlite),
      leases_(leases),
      replay_(replay),
      copies_(copies),
      tasks_(tasks),
      recoversWork_(recoversWork) {}

void Recovery::sessionEnded(SessionId session) {
  for (auto file : files_.all()) {
    kj::Maybe<UnsavedFile> unsaved;
    if (!recoversWork_) {
      if (file->dirty()) file->loseData("the session ended before it was synced");
    } else if (!file->recovering() && (file->dirty() || !file->contents().journal().empty())) {
      unsaved = takeUnsaved(*file, session);
    }
    file->lease().sessionEnded(session_.era());
    if (file->held()) files_.dropLease(*file);
    if (file->kernel().cache().present) files_.dropStalePages(*file);
    KJ_IF_MAYBE(work, unsaved)
      tasks_.add(recover(kj::addRef(*file), kj::refcounted<Unsaved>(kj::mv(*work))));
    leases_.wakeWaiters(*file);
  }
  files_.outdateSummaries();
  locks_.holders().sessionEnded();
  for (auto file : files_.all()) {
    if (!file->isOpen() || !sqlite_.refuses(0, file->ino())) continue;
    file->fenceHandles();
  }
}

void Recovery::takeWrites(File& file) {
  bool hasWork = file.dirty() || !file.contents().journal().empty();
  if (file.recovering() || !hasWork || isAbandoned(file)) return;  // a replay starts again
  KJ_LOG(WARNING, "a file's unsynced writes are suspended until its stores are back", file.ino());
  file.noteSuspended();
  auto unsaved = takeUnsaved(file, session_.id());
  tasks_.add(recover(kj::addRef(file), kj::refcounted<Unsaved>(kj::mv(unsaved))));
}

void Recovery::breakLocks(const FileLock& holder) {
  // Dirty pages may be other programs', so they are saved while write-back still works.
  auto save = [this, ino = holder.ino]() -> kj::Promise<void> { return drain(ino); };
  // If it only read an SQLite database, the journal is another program's.
  auto stop = [this, holder](bool wasExclusive) -> kj::Promise<void> {
    return fence(holder.ino, wasExclusive && holder.space == LockSpace::POSIX);
  };
  locks_.breakLocks(holder, {kj::mv(save), kj::mv(stop)});
}

Task<void> Recovery::drain(InodeId ino) {
  auto file = files_.get(ino);
  // Not FileTable::dropStalePages(), which fails the write-back of all files meanwhile.
  co_await file->kernel().invalidatePages();
  co_await file->kernel().pagesInvalidated();
  co_await file->io().done(PendingIo::Which::WRITES);
}

Task<void> Recovery::fence(InodeId ino, bool withJournal) {
  std::vector<InodeId> fenced{ino};
  for (auto file : files_.all()) {
    if (!withJournal || !file->isOpen() || !sqlite_.isJournalOf(file->ino(), ino)) continue;
    file->fenceHandles();
    fenced.push_back(file->ino());
  }
  for (auto one : fenced) co_await drain(one);
}

kj::Maybe<OpLog::Replay> Recovery::replayFor(SessionId session, uint64_t sinceMs) {
  if (!recoversWork_) return nullptr;
  return replayOf({{session}, sqlite_.locksProtecting("", sinceMs, session_.clock().bootMs())});
}

OpLog::Replay Recovery::replayOf(WorkOrigin origin) {
  return [this, work = kj::mv(origin)](std::vector<LoggedCommand> commands) {
    auto replay = kj::heap<MetadataReplay>(session_, mutations_, kj::mv(commands), work);
    kj::Promise<ReplayResult> done = replay->run();
    // Before the replay counts as ended, so that no later call has changed these files.
    return done.attach(kj::mv(replay)).then([this, work](ReplayResult&& result) {
      for (auto& [ino, name] : result.unfinishedSaves) keepUnfinishedSave(ino, name, work);
      return kj::mv(result);
    });
  };
}

void Recovery::keepUnfinishedSave(InodeId ino, const EntryName& name, const WorkOrigin& origin) {
  // Its temporary name stays, but nobody would look there, and the next save may reuse it.
  if (!recovering_.contains(ino)) {
    auto work = kj::refcounted<Unsaved>(UnsavedFile{ino, {}, origin, {}, {}, true});
    work->needsCopy = true;
    work->file.name = {name.directory, name.name};
    tasks_.add(recover(files_.get(ino), kj::mv(work)));
    return;
  }
  recovering_.at(ino)->needsCopy = true;
  recovering_.at(ino)->file.name = {name.directory, name.name};
}

UnsavedFile Recovery::takeUnsaved(File& file, SessionId session) {
  WorkOrigin origin{{session}, {}};
  auto& changes = file.contents().journal();
  auto name = file.lastName();
  KJ_IF_MAYBE(known, kernel_.inodes().nameOf(file.ino())) name = *known;
  if (!changes.empty())
    origin.locked = sqlite_.locksProtecting(name.name, changes.firstMs(), changes.lastMs());
  return {file.ino(),   file.takeContents(), kj::mv(origin),
          kj::mv(name), file.ownership(),    !file.lacksXattrs()};
}

Task<void> Recovery::keepAllLocally() {
  kj::Vector<kj::Own<Unsaved>> all;
  for (auto* file : files_.all()) {
    if (file->unlinked()) continue;
    if (auto waiting = recovering_.find(file->ino()); waiting != recovering_.end()) {
      all.add(kj::addRef(*waiting->second));
    } else if (!file->contents().journal().empty()) {
      all.add(kj::refcounted<Unsaved>(takeUnsaved(*file, session_.id())));
    }
  }
  for (auto& one : all) {
    if (!one->file.contents.journal().empty()) co_await copies_.keepLocally(one->file);
  }
}

Task<void> Recovery::recover(kj::Own<File> file, kj::Own<Unsaved> work) {
  auto& unsaved = work->file;
  recovering_[unsaved.ino] = kj::addRef(*work);
  KJ_DEFER(recovering_.erase(unsaved.ino));
  file->beginRecovery(session_.era());
  KJ_DEFER(file->endRecovery());
  bool hasWrites = !unsaved.contents.journal().empty();
  auto err = Errno::OK;
  if (hasWrites || !work->needsCopy) {
    err = co_await untilUninterrupted(
        *file, [&]() -> kj::Promise<Errno> { return replay_.commit(kj::addRef(*file), unsaved); });
  }
  // Whoever removes a file with suspended writes discards them.
  bool isGone = err == Errno::STALE || err == Errno::NO_ENT || isAbandoned(*file);
  if (err != Errno::OK && file->isSuspended() && isGone && !file->isOpen()) co_return;
  if (err != Errno::OK && hasWrites) {
    file->loseData(file->isSuspended()
                       ? "its writes were suspended, and cannot be committed now"
                       : "the session ended before it was synced, and it cannot be committed now");
    if (!file->unlinked()) co_await copies_.keep(unsaved);
  } else if (work->needsCopy) {
    err = co_await untilUninterrupted(*file, [&]() -> kj::Promise<Errno> {
      return replay_.loadCommitted(kj::addRef(*file), unsaved);
    });
    if (err == Errno::OK && canCopyPublished(unsaved.contents.map()))
      co_await copies_.keep(unsaved);
  }
}

Task<Errno> Recovery::untilUninterrupted(File& file, kj::Function<kj::Promise<Errno>()> step) {
  auto err = Errno::IO;
  auto suspensions = file.lease().suspensions();
  auto wasSuspended = [&]() {
    return suspensions != file.lease().suspensions() && !isAbandoned(file);
  };
  for (uint64_t era = 0; err == Errno::IO && (era != session_.era() || wasSuspended());) {
    era = session_.era();
    suspensions = file.lease().suspensions();
    auto tried = co_await attempt(step());
    err = tried.value.orDefault(Errno::IO);
  }
  co_return err;
}

}  // namespace dfs
