// What makes data durable and known: sync, then publish (Y1 to Y4).

#include "fuse-client/vfs/client.h"

namespace dfs {
namespace {

constexpr size_t kFilesAtOnce = 256;  // that are saved: they share the syncs of their stores

}  // namespace

kj::Promise<Errno> Client::publish(kj::Own<File> file) {
  kj::Promise<Errno> work = publishAnswered(kj::mv(file));
  return detached(kj::mv(work));
}

Task<Errno> Client::publishForName(kj::Own<File> file) {
  auto losses = file->losses;
  auto err = Errno::OK;
  for (uint64_t era = 0; era != names_.era();) {
    era = names_.era();
    co_await file->recovered();
    err = co_await publish(kj::addRef(*file));
  }
  auto lost = file->errors.report();
  if (err == Errno::OK) err = lost;
  co_return err == Errno::OK&& losses != file->losses ? Errno::IO : err;
}

Task<Errno> Client::publishAnswered(kj::Own<File> file) {
  co_await file->pages->done(Which::EARLY);
  auto err = co_await publishNow(kj::mv(file), true);
  co_return err;
}

Task<Errno> Client::publishNow(kj::Own<File> file, bool lock) {
  kj::Own<FifoLock::Hold> hold;
  if (lock) hold = co_await file->publishing.alone();
  if (!file->held() || !file->dirty()) co_return Errno::OK;
  LeaseUse use(*file->lease);  // while its bytes are synced it may look clean
  auto era = file->lease->era();
  // What is published was there before the sync began: later writes are the next one's.
  auto err = co_await publishRows(kj::addRef(*file));
  if (file->lease->era() != era || !file->held()) co_return Errno::IO;
  file->contents.dirtySinceMs = file->dirty() ? nowMs() : 0;
  co_return err;
}

Task<Errno> Client::syncStamps(kj::Own<File> file) {
  auto stamps = kj::mv(file->contents.uncovered);
  file->contents.uncovered.clear();
  if (stamps.empty()) co_return Errno::OK;
  auto era = file->lease->era();
  std::set<ChainId> chains;
  for (auto& stamp : stamps) chains.insert(stamp.chain);
  std::vector<ChainId> list(chains.begin(), chains.end());
  auto synced = co_await storage_.sync(kj::mv(list));
  if (file->lease->era() != era || !file->held()) co_return Errno::IO;
  if (!synced.ok()) {
    file->contents.uncovered.merge(stamps);
    co_return synced.err();
  }
  std::set<ChainId> lost;
  for (auto& stamp : stamps) {
    if (!covered(stamp, *synced)) lost.insert(stamp.chain);
  }
  if (lost.empty()) co_return Errno::OK;
  // Y3.
  file->contents.map.lost(lost);
  loseData(*file, "its storage daemons lost what they had not synced");
  // Once: whoever asks again gets what is left. A rename does not put it in a good file's place.
  co_return Errno::IO;
}

Task<Errno> Client::publishRows(kj::Own<File> file) {
  struct One {
    uint64_t index;
    FileRow row;
  };
  auto era = file->lease->era();
  co_await accesses_.known(file->ino);  // what was read before this has an earlier time
  if (file->lease->era() != era || !file->held()) co_return Errno::IO;
  auto blockBytes = file->contents.map.blockBytes();
  std::vector<One> rows;
  for (auto index : file->contents.map.dirty()) rows.push_back({index, file->contents.map.rows().at(index)});
  auto left = file->contents.left;
  auto journaled = file->contents.journal.mark();
  auto size = file->contents.map.size();
  auto mtime = file->contents.mtime;
  bool setMtime = file->contents.mtimeDirty;
  bool appendsOnly = file->contents.appendsOnly.value_or(false);
  bool written = std::exchange(file->contents.dataDirty, false);
  auto err = co_await syncStamps(kj::addRef(*file));
  if (file->lease->era() != era || !file->held()) co_return Errno::IO;
  if (err != Errno::OK) {
    file->contents.dataDirty = file->contents.dataDirty || written;
    co_return err;
  }

  auto published = mtime;
  size_t from = 0;
  do {
    size_t end = kj::min(from + kRowsPerPublishMax, rows.size());
    bool last = end == rows.size();
    std::vector<One> piece(rows.begin() + from, rows.begin() + end);
    // A crash between two pieces leaves no row past the size.
    uint64_t sizeNow = size;
    if (!last) {
      sizeNow =
          kj::max(file->contents.publishedSize, piece.back().index * blockBytes + piece.back().row.end);
    }
    auto ino = file->ino;
    ++file->publishes;
    file->contents.sentSize = sizeNow;
    file->contents.sentMtime = mtime;
    auto applied = co_await names_.apply(
        [ino, sizeNow, mtime, setMtime, appendsOnly, piece](schema::Command::Builder command) {
          auto to = command.getDo().initPublish();
          to.setIno(ino.value);
          to.setSize(sizeNow);
          toWire(mtime, to.initMtime());
          to.setSetMtime(setMtime);
          to.setAppendsOnly(appendsOnly);
          auto list = to.initRows(piece.size());
          for (size_t i = 0; i < piece.size(); ++i) {
            list[i].setIndex(piece[i].index);
            list[i].setBlock(piece[i].row.block.value);
            list[i].setEnd(piece[i].row.end);
            list[i].setShared(piece[i].row.shared);
          }
        },
        era);
    if (file->lease->era() != era || !file->held()) co_return Errno::IO;
    if (applied.err != Errno::OK) {
      file->contents.dataDirty = file->contents.dataDirty || written;
      KJ_LOG(WARNING, "a file could not be published", file->ino, nameOf(applied.err));
      co_return applied.err;
    }
    for (auto& one : piece) file->contents.map.clean(one.index, one.row);
    file->contents.publishedSize = sizeNow;
    KJ_IF_MAYBE(response, applied.response) {
      if (response->hasAttr()) {
        // Our own change moved the version; the kernel's pages are of it.
        file->pages->are(fromWire(response->getAttr().getDataVersion()));
        published = fromWire(response->getAttr().getMtime());
      }
    }
    from = end;
  } while (from < rows.size());
  file->contents.publishedMtime = published;
  file->contents.journal.trim(journaled);
  for (auto block : left) std::erase(file->contents.left, block);
  ranges_.discard(kj::mv(left));
  if (file->contents.mtime == mtime) {
    file->contents.mtimeDirty = false;
    if (setMtime && !(published == mtime)) {
      // The cluster's clock was wrong when it was written.
      file->contents.mtime = published;
      tasks_.add(kernelAsksFor(file->ino));
    }
  }
  co_return Errno::OK;
}

kj::Promise<Errno> Client::fsync(InodeId ino, bool dataOnly, FileHandle handle) {
  kj::Promise<Errno> work = ino == root_ ? syncAllNow() : fsyncNow(ino, dataOnly);
  return soft(detached(kj::mv(work))).then([this, ino, handle](Errno err) {
    // Here, so that an fsync whose caller has gone clears nothing.
    KJ_IF_MAYBE(file, findFile(ino)) {
      if (auto lost = file->errors.takeForSync(handle); lost != Errno::OK) return lost;
    }
    return err == Errno::OK && locks_.lost(handle) ? Errno::IO : err;
  });
}

Task<Errno> Client::saveBytes(kj::Own<File> file) {
  auto hold = co_await file->publishing.alone();
  if (!file->held()) co_return Errno::OK;  // given back meanwhile, with all that was written synced
  LeaseUse use(*file->lease);
  auto& contents = file->contents;
  bool inPlace = contents.map.dirty().empty() && contents.map.size() == contents.publishedSize;
  auto journaled = contents.journal.mark();
  auto err = co_await syncStamps(kj::addRef(*file));
  if (err == Errno::OK && inPlace && use.good()) contents.journal.trim(journaled);
  co_return err;
}

Task<Errno> Client::fsyncNow(InodeId ino, bool dataOnly) {
  if (inodes_.kind(ino) == schema::Kind::DIRECTORY) {
    co_return co_await names_.durable();
  }
  for (;;) {
    auto era = names_.era();
    KJ_IF_MAYBE(file, findFile(ino)) co_await file->recovered();
    auto err = co_await fsyncOnce(ino, dataOnly);
    bool recovers = false;
    KJ_IF_MAYBE(file, findFile(ino)) recovers = file->recoveryEra > era;
    if (!recovers) co_return err;
  }
}

Task<Errno> Client::fsyncOnce(InodeId ino, bool dataOnly) {
  auto found = files_.find(ino);
  if (found == files_.end() || !found->second->held()) {
    if (found != files_.end()) co_await found->second->pages->done(Which::WRITES);
    // Y4: the holder, if there is one, syncs and publishes before this is answered.
    auto attr = co_await askAttributes(ino);
    found = files_.find(ino);
    // Gone with the session that had it: what it lost is in its write errors.
    bool over = attr.err() == Errno::STALE && found != files_.end() && found->second->handles.empty();
    if (over) co_return Errno::OK;
    if (!attr.ok()) co_return attr.err();
  }
  found = files_.find(ino);
  if (found == files_.end()) co_return co_await names_.durable();
  auto file = kj::addRef(*found->second);
  file->synced = true;
  names_.ahead().hurry();  // its making, say, while the stores sync
  co_await file->pages->done(Which::WRITES);
  auto publishes = file->publishes;
  bool inPlace = file->contents.map.dirty().empty() && file->contents.map.size() == file->contents.publishedSize;
  auto err = Errno::OK;
  if (dataOnly && file->contents.saved && inPlace && !names_.inDoubt()) {
    // A database's usual write: the name server need not hear of the time now. But names that were changed before it come first (D3).
    if (!names_.allDurable()) err = co_await names_.durable();
    if (err == Errno::OK) err = co_await saveBytes(kj::addRef(*file));
  } else {
    err = co_await publish(kj::addRef(*file));
    // One that was sent since is on the disk with all that came before it.
    if (err == Errno::OK && (file->publishes == publishes || names_.inDoubt())) err = co_await names_.durable();
    file->contents.saved = err == Errno::OK && file->held();
  }
  co_return err;
}

Task<Errno> Client::syncAllNow() {
  auto files = co_await syncFiles(true);
  auto names = co_await names_.durable();
  co_return files == Errno::OK ? names : files;
}

Task<Errno> Client::syncFiles(bool isFsync) {
  auto inos = std::vector<InodeId>();
  for (auto& [ino, file] : files_) {
    if (file->dirty() || !file->pages->idle() || file->recovering) {
      inos.push_back(ino);
    }
  }
  Errno result = Errno::OK;
  size_t next = 0;
  auto lane = [](Client& self, std::vector<InodeId>& all, size_t& from, Errno& worst) -> Task<void> {
    while (from < all.size()) {
      auto err = co_await self.fsyncNow(all[from++], false);
      if (err != Errno::OK) worst = err;
    }
  };
  auto count = kj::min(kFilesAtOnce, inos.size());
  auto lanes = kj::heapArrayBuilder<kj::Promise<void>>(count);
  for (size_t i = 0; i < count; ++i) lanes.add(lane(*this, inos, next, result));
  co_await kj::joinPromises(lanes.finish());
  for (auto& [ino, file] : files_) {
    if (isFsync ? file->errors.any() : file->errors.unreported())
      result = file->errors.takeForSync(0);
  }
  co_return result;
}

}  // namespace dfs
