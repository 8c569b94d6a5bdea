#include "fuse-client/ops/recovery.h"

#include "fuse-client/meta/metadata_replay.h"

namespace dfs {
namespace {

bool hasWork(const File& file) {
  return file.dirty() || !file.contents().journal().empty();
}

}  // namespace

Recovery::Recovery(Session& session, Mutations& mutations, KernelCache& kernel, FileTable& files,
                   Locks& locks, SqliteFence& sqlite, FileLeases& leases, JournalReplay& replay,
                   RecoveredCopies& copies, JournalBudget& budget, kj::TaskSet& tasks,
                   bool recoversWork)
    : session_(session),
      mutations_(mutations),
      kernel_(kernel),
      files_(files),
      locks_(locks),
      sqlite_(sqlite),
      leases_(leases),
      replay_(replay),
      copies_(copies),
      budget_(budget),
      tasks_(tasks),
      recoversWork_(recoversWork) {}

void Recovery::sessionEnded(SessionId session) {
  for (auto file : files_.all()) {
    kj::Own<Unsaved> work;
    if (recoversWork_) {
      noteMappedOrigin(*file, session);
      bool isMapped = file->mappedOrigin().get() != nullptr;
      if (file->recovering()) {
        // Its replay starts again.
      } else if (hasWork(*file) || (isMapped && file->held())) {
        work = kj::refcounted<Unsaved>(takeUnsaved(*file, session));
      } else if (isMapped) {
        work = kj::refcounted<Unsaved>(withOnlyPages(*file));
      }
    } else if (file->dirty()) {
      file->loseData("the session ended before it was synced");
    }
    file->lease().sessionEnded(session_.era());
    if (file->held()) files_.dropLease(*file);
    if (file->kernel().cache().present) files_.dropStalePages(*file);
    if (work.get() != nullptr) start(*file, kj::mv(work));
    leases_.wakeWaiters(*file);
  }
  for (auto& [ino, work] : recovering_) {
    work->file.reservation.reset();
    work->isInherited = false;
    record(*work);
  }
  files_.outdateSummaries();
  locks_.holders().sessionEnded();
  for (auto file : files_.all()) {
    if (!file->isOpen() || !sqlite_.refuses(0, file->ino())) continue;
    file->fenceHandles();
  }
}

void Recovery::takeWrites(File& file, Flusher::Cause cause) {
  // A replay that is in progress starts again, unless its writes are given up.
  if (file.recovering() && cause == Flusher::Cause::DISCARD)
    recovering_.at(file.ino())->isDiscarded = true;
  if (file.recovering() || !hasWork(file)) return;
  // The trash may keep a removed file, so its writes are repeated too (G17).
  if (file.isAbandoned() && (cause != Flusher::Cause::STORES || !recoversWork_)) return;
  if (!recoversWork_) file.loseData("its writes were interrupted before they were synced");
  KJ_LOG(WARNING, "a file's unsynced writes are interrupted, and will be repeated", file.ino());
  bool isReserved = cause == Flusher::Cause::STORES;
  if (isReserved) file.noteSuspended();
  auto work = kj::refcounted<Unsaved>(takeUnsaved(file, session_.id()));
  if (isReserved) work->file.reservation = {session_.era(), session_.connection()};
  start(file, kj::mv(work));
}

void Recovery::noteMappedOrigin(File& file, SessionId session) {
  if (file.recovering() && file.mappedOrigin().get() != nullptr) return;  // They are older still.
  file.mappedOrigin() = nullptr;
  auto name = nameOf(file).name;
  // SQLite rebuilds its shared memory from its log (V11).
  if (!file.mayBeMapped() || name.ends_with("-shm")) return;
  auto nowMs = session_.clock().bootMs();
  auto locked = sqlite_.locksProtecting(name, nowMs, nowMs);
  file.mappedOrigin() =
      kj::heap(File::MappedOrigin{{{session}, kj::mv(locked)}, file.kernel().cache().version});
}

UnsavedFile Recovery::withOnlyPages(File& file) {
  const auto& origin = *file.mappedOrigin();
  UnsavedFile unsaved{file.ino(), {}, origin.work, nameOf(file), file.ownership(), true};
  unsaved.contents.map().reset(0, file.blockBytes(), false);
  unsaved.pagesVersion = origin.version;
  return unsaved;
}

void Recovery::keepPages(File& file, FileChange pages) {
  auto known = recovering_.find(file.ino());
  bool isNew = known == recovering_.end();
  auto work = isNew ? kj::refcounted<Unsaved>(withOnlyPages(file)) : kj::addRef(*known->second);
  auto& locked = work->file.origin.locked;
  for (auto ino : file.mappedOrigin()->work.locked) {
    if (std::ranges::count(locked, ino) == 0) locked.push_back(ino);
  }
  record(*work);
  auto& clock = session_.clock();
  work->pages.add(budget_, kj::mv(pages), {file.ino(), clock.wallTime(), clock.bootMs()});
  if (isNew) start(file, kj::mv(work));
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
    start(*files_.get(ino), kj::mv(work));
    return;
  }
  recovering_.at(ino)->needsCopy = true;
  recovering_.at(ino)->file.name = {name.directory, name.name};
}

InodeMap::Name Recovery::nameOf(File& file) {
  return kernel_.inodes().nameOf(file.ino()).orDefault(file.lastName());
}

UnsavedFile Recovery::takeUnsaved(File& file, SessionId session) {
  WorkOrigin origin{{session}, {}};
  auto& changes = file.contents().journal();
  auto name = nameOf(file);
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
    one->file.contents.journal().append(kj::mv(one->pages));
    if (!one->file.contents.journal().empty()) co_await copies_.keepLocally(one->file);
  }
}

void Recovery::start(File& file, kj::Own<Unsaved> work) {
  recovering_[file.ino()] = kj::addRef(*work);
  const auto& unsaved = work->file;
  file.beginRecovery(session_.era(),
                     {unsaved.contents.baseline(), unsaved.owner, unsaved.mayHaveAcl});
  files_.noteWriting(file);
  record(*work);
  files_.record(file);
  tasks_.add(recover(kj::addRef(file), kj::mv(work)));
}

Task<void> Recovery::recover(kj::Own<File> file, kj::Own<Unsaved> work) {
  auto end = [&]() {
    recovering_.erase(file->ino());
    file->endRecovery();
    files_.record(*file);
    recorder_.erase(RecordKind::REPLAY_ORIGIN, file->ino().value);
  };
  KJ_DEFER(end());
  if (file->mappedOrigin().get() != nullptr) co_await awaitDirtyPages(*file);
  auto& journal = work->file.contents.journal();
  do {
    journal.append(kj::mv(work->pages));
    co_await replayOrKeep(*file, *work);
    files_.record(*file);  // A successor must find the error if it does not find the writes.
    journal.clear();
    // Others may have the file before the next round.
    work->file.contents.discardMtime();
    work->file.reservation.reset();
    work->file.pagesVersion = file->kernel().cache().version;
    record(*work);
  } while (!work->pages.empty());
}

Task<void> Recovery::awaitDirtyPages(File& file) {
  // The kernel may be stuck at a page whose READ waits for this recovery. Later pages get a round
  // of their own, so the time limit decides only how many rounds there are.
  auto& clock = session_.clock();
  auto untilMs = clock.bootMs() + files_.waits().optionalMs;
  while (file.hasStalePages() && clock.bootMs() < untilMs) {
    auto late = clock.sleep(untilMs - clock.bootMs());
    co_await files_.nextStaleDrop().exclusiveJoin(kj::mv(late));
  }
}

Task<void> Recovery::replayOrKeep(File& file, Unsaved& work) {
  auto& unsaved = work.file;
  bool hasWrites = !unsaved.contents.journal().empty();
  auto err = Errno::OK;
  if (hasWrites || unsaved.contents.dirty()) {
    err = co_await untilUninterrupted(
        file, [&]() -> kj::Promise<Errno> { return replay_.commit(kj::addRef(file), unsaved); });
  }
  const auto* name = unsaved.name.name.c_str();
  if (err == Errno::OK && hasWrites)
    KJ_LOG(INFO, "interrupted writes are committed", name, file.ino());
  // Whoever removes a file that is reserved discards its writes.
  if (err != Errno::OK && (unsaved.reservation || work.isDiscarded) && file.isAbandoned())
    co_return;
  if (err != Errno::OK && hasWrites) {
    bool lacksRoom = err == Errno::NO_SPACE || err == Errno::QUOTA;
    file.kernel().markStale();
    file.loseData("its writes were interrupted, and cannot be committed now",
                  lacksRoom ? err : Errno::IO);
    auto& map = unsaved.contents.map();
    map.resize(std::max(map.size(), unsaved.contents.journal().end()));
    if (!file.unlinked()) co_await copies_.keep(unsaved);
  } else if (std::exchange(work.needsCopy, false)) {
    err = co_await untilUninterrupted(file, [&]() -> kj::Promise<Errno> {
      return replay_.loadCommitted(kj::addRef(file), unsaved);
    });
    if (err == Errno::OK && canCopyPublished(unsaved.contents.map()))
      co_await copies_.keep(unsaved);
  }
}

Task<Errno> Recovery::untilUninterrupted(File& file, kj::Function<kj::Promise<Errno>()> step) {
  auto err = Errno::IO;
  auto suspensions = file.lease().suspensions();
  auto wasSuspended = [&]() {
    return suspensions != file.lease().suspensions() && !recovering_.at(file.ino())->isDiscarded;
  };
  for (uint64_t era = 0; err == Errno::IO && (era != session_.era() || wasSuspended());) {
    era = session_.era();
    suspensions = file.lease().suspensions();
    auto tried = co_await attempt(step());
    err = tried.value.orDefault(Errno::IO);
  }
  co_return err;
}

// --- crashes ---

void Recovery::recordIn(Recorder recorder) {
  recorder_ = recorder;
  budget_.recordIn(recorder);
}

void Recovery::record(const Unsaved& work) {
  auto fill = [&](schema::ClientState::ReplayOrigin::Builder to) {
    const auto& [sessions, locked] = work.file.origin;
    auto sessionIds = to.initSessions(sessions.size());
    for (uint32_t i = 0; auto id : sessions) sessionIds.set(i++, id.value);
    auto lockedInos = to.initLocked(locked.size());
    for (uint32_t i = 0; auto ino : locked) lockedInos.set(i++, ino.value);
    to.setLeaseWasLost(!work.file.reservation && !work.isInherited);
  };
  recorder_.put<schema::ClientState::ReplayOrigin>(RecordKind::REPLAY_ORIGIN, work.file.ino.value,
                                                   fill);
}

void Recovery::restore(schema::ClientState::Crash::Reader from, const WorkOrigin& predecessor) {
  std::map<InodeId, WriteJournal> journals;
  for (auto entry : from.getChanges())
    journals[InodeId(entry.getIno())].restore(budget_, entry, session_.clock().bootMs());
  for (auto one : from.getFiles()) {
    auto file = files_.get(InodeId(one.getIno()));
    auto saved = one.getFile();
    Contents::Baseline baseline{saved.getSize(),
                                saved.getSentSize(),
                                fromWire(saved.getMtime()),
                                fromWire(saved.getCtime()),
                                fromWire(saved.getSentMtime()),
                                saved.getMtimeDirty()};
    UnsavedFile unsaved{file->ino(),
                        {},
                        predecessor,
                        {InodeId(saved.getDirectory()), textOf(saved.getName())},
                        {saved.getMode(), saved.getUid(), saved.getGid()},
                        saved.getMayHaveAcl()};
    for (auto id : one.getOrigin().getSessions()) unsaved.origin.sessions.emplace_back(id);
    for (auto ino : one.getOrigin().getLocked()) unsaved.origin.locked.emplace_back(ino);
    unsaved.contents.journal() = kj::mv(journals[file->ino()]);
    unsaved.contents.restore(baseline, file->blockBytes());
    if (saved.getUnlinked()) file->setLinks(0);
    file->setLastName(unsaved.name);
    auto work = kj::refcounted<Unsaved>(kj::mv(unsaved));
    work->isInherited = !one.getOrigin().getLeaseWasLost();
    start(*file, kj::mv(work));
  }
}

void Recovery::addInherited(schema::Session::TakeOverParams::Builder to) {
  std::vector<uint64_t> inos;
  for (auto& [ino, work] : recovering_) {
    if (work->isInherited && inos.size() < kReservedFilesMax) inos.push_back(ino.value);
  }
  fillNumbers(to.initFiles(inos.size()), inos);
}

void Recovery::tookOver(schema::Session::TakeOverResults::Reader answer) {
  for (auto ino : answer.getReserved()) {
    auto found = recovering_.find(InodeId(ino));
    if (found == recovering_.end()) continue;
    found->second->file.reservation = {session_.era(), session_.connection()};
  }
  for (auto& [ino, work] : recovering_) {
    work->isInherited = work->isInherited && work->file.reservation;
    record(*work);
  }
}

}  // namespace dfs
