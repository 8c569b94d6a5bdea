#include "fuse-client/file/flusher.h"

#include "common/async/detached.h"
#include "fuse-client/file/rows.h"

namespace dfs {

Flusher::Flusher(Session& session, StoreSyncer& storage, KernelCache& kernel, OpLog& oplog,
                 Mutations& mutations, BlockIdCache& blockIds, Accesses& accesses, FileTable& files,
                 kj::TaskSet& tasks)
    : session_(session),
      storage_(storage),
      kernel_(kernel),
      oplog_(oplog),
      mutations_(mutations),
      blockIds_(blockIds),
      accesses_(accesses),
      files_(files),
      tasks_(tasks) {}

kj::Promise<Errno> Flusher::publish(kj::Own<File> file) {
  kj::Promise<Errno> work = publishAnswered(kj::mv(file));
  return detached(tasks_, kj::mv(work));
}

void Flusher::publishInBackground(File& file) {
  tasks_.add(publish(kj::addRef(file)).ignoreResult());
}

bool Flusher::isAbandonedAndStuck(const File& file) {
  return file.isAbandoned() && file.isStuck(session_.pools());
}

void Flusher::discardIfAbandonedAndStuck(File& file) {
  if (!isAbandonedAndStuck(file) || file.lease().isSuspended()) return;
  KJ_LOG(WARNING, "a removed file's stores are down, and its unsynced writes are discarded",
         file.ino());
  listener_->interrupt(file, Cause::DISCARD);
}

bool Flusher::mayCommitTimesFirst(File& file) {
  // A wrong guess costs a commit, and nothing else.
  const auto& contents = file.contents();
  if (!contents.metadataDurable() || !contents.mtimeDirty() || !contents.onlyOverwritten() ||
      file.io().idle() || !file.knowsEarlyWrites() ||
      file.answeredSize() != contents.publishedSize())
    return false;
  auto isShared = [&](const auto& range) {
    auto row = contents.map().rows().find(range.first / contents.map().blockBytes());
    return row == contents.map().rows().end() || row->second.shared;
  };
  return file.growthWith(0, 0) == 0 && std::ranges::none_of(file.io().earlyWrites(), isShared);
}

kj::Promise<Errno> Flusher::commitTimes(kj::Own<File> file) {
  return detached<Errno>(tasks_, publishNow(kj::mv(file), true));
}

kj::Promise<void> Flusher::commitCharged(InodeId quota) {
  files_.window().hurry();
  for (auto* file : files_.all()) {
    auto& contents = file->contents_;
    if (contents.quota() == quota && contents.isCharged() && file->publishing().idle())
      publishInBackground(*file);
  }
  return oplog_.caughtUp();
}

Task<Errno> Flusher::publishForName(kj::Own<File> file) {
  auto losses = file->losses();
  auto err = Errno::OK;
  auto& lease = file->lease();
  for (uint64_t era = 0, suspensions = 0;
       era != session_.era() || suspensions != lease.suspensions();) {
    era = session_.era();
    suspensions = lease.suspensions();
    co_await file->recovered();
    err = co_await publish(kj::addRef(*file));
  }
  auto lost = file->errors().reportForName();
  if (err == Errno::OK) err = lost;
  co_return err == Errno::OK&& losses != file->losses() ? Errno::IO : err;
}

Task<Errno> Flusher::publishAnswered(kj::Own<File> file) {
  if (file->dirty() || !file->io().idle()) oplog_.commitFollows();
  co_await file->io().doneForSync(Which::EARLY);
  auto err = co_await publishNow(kj::mv(file), true);
  co_return err;
}

Task<Errno> Flusher::publishNow(kj::Own<File> file, bool lock) {
  kj::Own<FifoLock::Hold> hold;
  if (lock) hold = co_await file->publishing_.alone();
  if (!file->held() || !file->dirty()) co_return Errno::OK;
  if (file->lease().isSuspended()) co_return Errno::IO;
  LeaseGuard guard(*file);
  auto& contents = file->contents_;
  // What is published was there before the sync began: later writes are the next one's.
  auto pending = contents.beginPublish();
  if (!file->isChanging()) pending.changes = file->changes();
  auto mtime = pending.mtime;
  bool isInPlace = pending.rows.empty() && pending.size == contents.publishedSize();
  auto work =
      isInPlace ? publishTimes(guard, pending, mtime) : publishPending(guard, pending, mtime);
  auto err = co_await guard.wait(kj::mv(work));
  if (!guard.valid()) co_return err;
  if (err == Errno::OK) {
    if (contents.endPublish(pending, mtime)) tasks_.add(kernel_.invalidateFile(file->ino()));
    files_.record(*file);
    blockIds_.discard(kj::mv(pending.replaced));
  } else {
    contents.failPublish(pending);
  }
  if (err == Errno::STALE && !file->recovering()) {
    listener_->interrupt(*file, Cause::NAME_SERVER);  // The file may not exist any more (Y14).
    co_return Errno::IO;
  }
  contents.restartDirtyTimer(session_.clock().bootMs());
  noteCloseIfCommitted(*file);
  co_return err;
}

void Flusher::noteCloseIfCommitted(File& file) {
  auto close = file.pendingClose();
  if (!close || file.isWritten() || file.recovering() || file.lease().isSuspended()) return;
  auto kind = close->followsChange ? FileNotes::Kind::CLOSED : FileNotes::Kind::CLOSED_UNCHANGED;
  if (!file.unlinked()) mutations_.notes().add({file.ino(), kind, close->atMs});
  file.report().closeReported(*close);
}

std::optional<WriteReport::Close> Flusher::reportIn(schema::Publish::Builder to, File& file,
                                                    const Contents::Publish& pending) {
  if (pending.changes != file.changes() || file.isChanging()) return std::nullopt;
  auto& report = file.report();
  to.setIsNoted(report.isNoted(file.changes()));
  if (report.lastMs() != 0) to.setAgeMs(ageMsOf(report.lastMs(), session_.clock().bootMs()));
  // Bytes that were overwritten in place are synced beside this command, and may yet be lost.
  auto close = file.contents().unsyncedChains().empty() ? file.pendingClose() : std::nullopt;
  if (close && !close->followsChange) return std::nullopt;
  to.setClosed(close.has_value());
  return close;
}

Task<Errno> Flusher::syncStores(LeaseGuard& guard) {
  auto& file = guard.file();
  auto chains = file.contents_.beginSync();
  if (chains.empty()) co_return Errno::OK;
  kj::Promise<Outcome<SyncStamps>> syncing = storage_.sync(kj::mv(chains));
  // Dropping a sync is safe at any time.
  auto synced = co_await guard.wait(syncing.exclusiveJoin(
      file.lease().whenSuspended().then([]() { return Outcome<SyncStamps>(Errno::IO); })));
  if (!synced.ok()) co_return synced.err();
  if (file.contents_.endSync(*synced)) co_return Errno::OK;
  KJ_LOG(WARNING, "the stores have lost unsynced writes to a file", file.ino());  // Y3
  interrupt(file);
  co_return Errno::IO;
}

kj::Promise<void> Flusher::accessSent(InodeId ino) {
  // What was read before a commit has an earlier time.
  if (accesses_.mayCarry(ino)) return kj::READY_NOW;
  return accesses_.known(ino);
}

Task<Errno> Flusher::publishTimes(LeaseGuard& guard, const Contents::Publish& pending,
                                  Time& mtime) {
  // The commit names nothing that the stores could lose, so it need not wait for them (Y4).
  auto syncing = attempt<Errno>(syncStores(guard)).eagerlyEvaluate(nullptr);
  auto err = co_await guard.wait(accessSent(guard.file().ino()));
  if (err == Errno::OK) err = co_await sendRows(guard, pending, {}, pending.size, mtime);
  auto synced = co_await kj::mv(syncing);
  KJ_IF_MAYBE(failure, synced.failure) kj::throwFatalException(kj::mv(*failure));
  co_return err == Errno::OK ? KJ_ASSERT_NONNULL(synced.value) : err;
}

Task<Errno> Flusher::publishPending(LeaseGuard& guard, const Contents::Publish& pending,
                                    Time& mtime) {
  auto ino = guard.file().ino();
  bool carriesAccess = accesses_.mayCarry(ino);
  auto accessed = accessSent(ino);  // while the stores sync
  auto err = co_await guard.wait(syncStores(guard));
  auto status = co_await guard.wait(kj::mv(accessed));
  if (err != Errno::OK || status != Errno::OK) co_return err != Errno::OK ? err : status;
  if (carriesAccess && !accesses_.mayCarry(ino)) err = co_await guard.wait(accesses_.known(ino));
  if (err != Errno::OK) co_return err;

  const auto& contents = guard.file().contents();
  Rows left = pending.rows;
  bool isSparse = std::ranges::any_of(left, [](auto& one) { return !one.row.holes.empty(); });
  size_t rowsMax = isSparse ? kSparseRowsPerCommandMax : kRowsPerPublishMax;
  do {
    auto piece = left.first(std::min(rowsMax, left.size()));
    left = left.subspan(piece.size());
    // A crash between two pieces leaves no row past the size.
    auto size = pending.size;
    if (!left.empty()) {
      auto end = piece.back().index * contents.map().blockBytes() + piece.back().row.end;
      size = std::max(contents.publishedSize(), end);
    }
    err = co_await sendRows(guard, pending, piece, size, mtime);
  } while (err == Errno::OK && !left.empty());
  co_return err;
}

kj::Promise<Errno> Flusher::sendRows(LeaseGuard& guard, const Contents::Publish& pending, Rows rows,
                                     uint64_t size, Time& mtime) {
  auto& file = guard.file();
  auto& contents = file.contents_;
  file.countPublish();
  contents.sendingPart(size, pending.mtime);
  files_.record(file);
  bool pins = contents.quota() && file.isOpen();
  std::unique_ptr<Accesses::Carried> access;
  if (accesses_.mayCarry(file.ino()))
    access = std::make_unique<Accesses::Carried>(accesses_, file.ino());
  std::optional<WriteReport::Close> close;
  auto fill = [&](schema::Command::Builder command) {
    auto to = command.getDo().initPublish();
    if (rows.empty() || &rows.back() == &pending.rows.back()) close = reportIn(to, file, pending);
    if (access) toWire(access->at(), to.initAccessed());
    to.setIno(file.ino().value);
    to.setSize(size);
    toWire(pending.mtime, to.initMtime());
    to.setSetMtime(pending.setMtime);
    to.setAppendsOnly(pending.appendsOnly);
    to.setPins(pins);
    to.setTellsHoles(true);
    auto list = to.initRows(rows.size());
    for (size_t i = 0; i < rows.size(); ++i) toWire(rows[i].index, rows[i].row, list[i]);
  };
  auto sent = mutations_.apply(fill, file.lease().era());
  return sent.then([this, &guard, &file, &contents, &mtime, rows, size, pins, close,
                    access = kj::mv(access)](Applied&& applied) {
    if (access && applied.err == Errno::OK) access->committed();
    if (!guard.valid()) return Errno::IO;
    if (applied.err != Errno::OK) {
      KJ_LOG(WARNING, "a file's metadata could not be committed", file.ino(), nameOf(applied.err));
      return applied.err;
    }
    for (auto& one : rows) contents.map().clean(one.index, one.row);
    contents.publishedPart(size);
    if (close) file.report().closeReported(*close);
    KJ_IF_MAYBE(response, applied.response) {
      if (!response->hasAttr()) return Errno::OK;
      auto attr = response->getAttr();
      // Our own change moved the version; the kernel's pages are of it.
      file.kernel().committed(fromWire(attr.getDataVersion()));
      mtime = fromWire(attr.getMtime());
      contents.setQuota(InodeId(attr.getQuota()));
      contents.setPolicy(fromWire(attr.getPolicy()));
      if (pins && attr.getNlink() == 0) kernel_.inodes().pin(file.ino());
    }
    return Errno::OK;
  });
}

bool Flusher::mayLeaveMetadata(File& file) {
  // The first write under a lease moves the version, so that no replay takes the file for unchanged (X2).
  auto& contents = file.contents();
  return contents.metadataDurable() && contents.onlyOverwritten() && !oplog_.inDoubt() &&
         (contents.hasPublishedWrite() || !contents.mtimeDirty());
}

Task<Errno> Flusher::saveInPlace(kj::Own<File> file) {
  // A database's usual write: the name server need not hear of the time now. But names that were changed before it come first (D3).
  auto err = Errno::OK;
  if (!oplog_.allDurable()) err = co_await oplog_.durable();
  if (err == Errno::OK) err = co_await saveBytes(kj::mv(file));
  co_return err;
}

kj::Promise<Errno> Flusher::verifyWrites(kj::Own<File> file) {
  return detached<Errno>(tasks_, saveBytes(kj::mv(file)));
}

Task<Errno> Flusher::saveBytes(kj::Own<File> file) {
  auto hold = co_await file->publishing_.alone();
  if (!file->held()) co_return Errno::OK;  // given back meanwhile, with all that was written synced
  if (file->lease().isSuspended()) co_return file->dirty() ? Errno::IO : Errno::OK;
  LeaseGuard guard(*file);
  auto& contents = file->contents_;
  bool inPlace = contents.onlyOverwritten();
  auto journaled = contents.journal().mark();
  auto err = co_await guard.wait(syncStores(guard));
  if (err == Errno::OK && inPlace) contents.journal().trim(journaled);
  files_.record(*file);
  co_return err;
}

Task<Errno> Flusher::makeDurable(kj::Own<File> file, bool dataOnly) {
  bool needsTimes = !dataOnly && file->contents().mtimeDirty();
  if (!needsTimes && file->held() && mayLeaveMetadata(*file))
    co_return co_await saveInPlace(kj::addRef(*file));
  auto publishes = file->publishes();
  auto err = co_await publish(kj::addRef(*file));
  // One that was sent since is on the disk with all that came before it.
  if (err == Errno::OK && (file->publishes() == publishes || oplog_.inDoubt()))
    err = co_await oplog_.durable();
  file->contents_.setMetadataDurable(err == Errno::OK && file->held());
  co_return err;
}

}  // namespace dfs
