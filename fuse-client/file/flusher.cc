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

kj::Promise<void> Flusher::commitCharged(InodeId quota) {
  files_.window().hurry();
  for (auto* file : files_.all()) {
    auto& contents = file->contents_;
    if (contents.quota() == quota && contents.isCharged() && file->publishing().idle())
      tasks_.add(publish(kj::addRef(*file)).ignoreResult());  // the file keeps its errors
  }
  return oplog_.caughtUp();
}

Task<Errno> Flusher::publishForName(kj::Own<File> file) {
  auto losses = file->losses();
  auto err = Errno::OK;
  for (uint64_t era = 0; era != session_.era();) {
    era = session_.era();
    co_await file->recovered();
    err = co_await publish(kj::addRef(*file));
  }
  auto lost = file->errors().isOfCrash() ? Errno::IO : file->errors().report();
  if (err == Errno::OK) err = lost;
  co_return err == Errno::OK&& losses != file->losses() ? Errno::IO : err;
}

Task<Errno> Flusher::publishAnswered(kj::Own<File> file) {
  oplog_.hurry();  // the commit will follow these, so they go while the stores work
  co_await file->doneForSync(Which::EARLY);
  auto err = co_await publishNow(kj::mv(file), true);
  co_return err;
}

Task<Errno> Flusher::publishNow(kj::Own<File> file, bool lock) {
  kj::Own<FifoLock::Hold> hold;
  if (lock) hold = co_await file->publishing_.alone();
  if (!file->held() || !file->dirty()) co_return Errno::OK;
  LeaseUse use(file->lease());  // while its bytes are synced it may look clean
  auto era = file->lease().era();
  // What is published was there before the sync began: later writes are the next one's.
  auto err = co_await publishRows(kj::addRef(*file));
  if (file->lease().era() != era || !file->held()) co_return Errno::IO;
  file->contents_.restartDirtyTimer(session_.clock().bootMs());
  co_return err;
}

Task<Errno> Flusher::syncStamps(kj::Own<File> file) {
  auto stamps = file->contents_.takeUnsynced();
  if (stamps.empty()) co_return Errno::OK;
  auto era = file->lease().era();
  std::set<ChainId> chains;
  for (auto& [stamp, number] : stamps) chains.insert(stamp.chain);
  std::vector<ChainId> list(chains.begin(), chains.end());
  auto synced = co_await storage_.sync(kj::mv(list));
  if (file->lease().era() != era || !file->held()) co_return Errno::IO;
  if (!synced.ok()) {
    file->contents_.returnUnsynced(stamps);
    co_return synced.err();
  }
  std::set<ChainId> lost;
  for (auto& [stamp, number] : stamps) {
    if (!covered(stamp, *synced)) lost.insert(stamp.chain);
  }
  if (lost.empty()) co_return Errno::OK;
  // Y3.
  file->contents_.map().lost(lost);
  file->loseData("its storage daemons lost what they had not synced");
  // Once: whoever asks again gets what is left. A rename does not put it in a good file's place.
  co_return Errno::IO;
}

Task<Errno> Flusher::publishRows(kj::Own<File> file) {
  auto era = file->lease().era();
  // What was read before this has an earlier time. It is sent while the stores sync.
  auto accessed = accesses_.known(file->ino());
  auto& contents = file->contents_;
  auto blockBytes = contents.map().blockBytes();
  auto pending = contents.beginPublish();
  auto& rows = pending.rows;
  auto err = co_await syncStamps(kj::addRef(*file));
  co_await kj::mv(accessed);
  if (file->lease().era() != era || !file->held()) co_return Errno::IO;
  if (err != Errno::OK) {
    contents.failPublish(pending);
    co_return err;
  }

  auto published = pending.mtime;
  bool isSparse =
      std::any_of(rows.begin(), rows.end(), [](auto& one) { return !one.row.holes.empty(); });
  size_t from = 0, rowsMax = isSparse ? kSparseRowsPerCommandMax : kRowsPerPublishMax;
  do {
    size_t end = kj::min(from + rowsMax, rows.size());
    bool last = end == rows.size();
    std::vector<Contents::Publish::Row> piece(rows.begin() + from, rows.begin() + end);
    // A crash between two pieces leaves no row past the size.
    uint64_t sizeNow = pending.size;
    if (!last)
      sizeNow =
          kj::max(contents.publishedSize(), piece.back().index * blockBytes + piece.back().row.end);
    file->countPublish();
    contents.sendingPart(sizeNow, pending.mtime);
    bool pins = contents.quota() && file->isOpen();
    auto applied = co_await mutations_.apply(
        [&](schema::Command::Builder command) {
          auto to = command.getDo().initPublish();
          to.setIno(file->ino().value);
          to.setSize(sizeNow);
          toWire(pending.mtime, to.initMtime());
          to.setSetMtime(pending.setMtime);
          to.setAppendsOnly(pending.appendsOnly);
          to.setPins(pins);
          to.setTellsHoles(true);
          auto list = to.initRows(piece.size());
          for (size_t i = 0; i < piece.size(); ++i) toWire(piece[i].index, piece[i].row, list[i]);
        },
        era);
    if (file->lease().era() != era || !file->held()) co_return Errno::IO;
    if (applied.err != Errno::OK) {
      contents.failPublish(pending);
      KJ_LOG(WARNING, "a file's metadata could not be committed", file->ino(), nameOf(applied.err));
      co_return applied.err;
    }
    for (auto& one : piece) contents.map().clean(one.index, one.row);
    contents.publishedPart(sizeNow);
    KJ_IF_MAYBE(response, applied.response) {
      if (response->hasAttr()) {
        // Our own change moved the version; the kernel's pages are of it.
        file->kernel().committed(fromWire(response->getAttr().getDataVersion()));
        published = fromWire(response->getAttr().getMtime());
        contents.setQuota(InodeId(response->getAttr().getQuota()));
        contents.setPolicy(fromWire(response->getAttr().getPolicy()));
        if (pins && response->getAttr().getNlink() == 0) kernel_.inodes().pin(file->ino());
      }
    }
    from = end;
  } while (from < rows.size());
  bool corrected = contents.endPublish(pending, published);
  files_.recordRisk(*file);
  blockIds_.discard(kj::mv(pending.replaced));
  if (corrected) tasks_.add(kernel_.invalidateFile(file->ino()));
  co_return Errno::OK;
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

Task<Errno> Flusher::saveBytes(kj::Own<File> file) {
  auto hold = co_await file->publishing_.alone();
  if (!file->held()) co_return Errno::OK;  // given back meanwhile, with all that was written synced
  LeaseUse use(file->lease());
  auto& contents = file->contents_;
  bool inPlace = contents.onlyOverwritten();
  auto journaled = contents.journal().mark();
  auto err = co_await syncStamps(kj::addRef(*file));
  if (err == Errno::OK && inPlace && use.good()) contents.journal().trim(journaled);
  files_.recordRisk(*file);
  co_return err;
}

Task<Errno> Flusher::makeDurable(kj::Own<File> file, bool dataOnly) {
  if (dataOnly && mayLeaveMetadata(*file)) co_return co_await saveInPlace(kj::addRef(*file));
  auto publishes = file->publishes();
  auto err = co_await publish(kj::addRef(*file));
  // One that was sent since is on the disk with all that came before it.
  if (err == Errno::OK && (file->publishes() == publishes || oplog_.inDoubt()))
    err = co_await oplog_.durable();
  file->contents_.setMetadataDurable(err == Errno::OK && file->held());
  co_return err;
}

}  // namespace dfs
