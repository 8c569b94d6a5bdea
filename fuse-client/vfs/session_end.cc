// What is left when a session has ended (S3), and how the next one recovers its writes (S8).

#include "common/posix/inode_rules.h"
#include "fuse-client/vfs/client.h"

namespace dfs {

kj::Maybe<WorkOrigin> Client::originOfWork(SessionId session, uint64_t sinceMs) {
  if (!options_.recoversWork) return nullptr;
  return WorkOrigin{{session}, sqlite_.locksProtecting("", sinceMs, nowMs())};
}

void Client::sessionEnded(SessionId session) {
  inodes_.sessionEnded();
  unpins_.clear();
  for (auto& [ino, file] : files_) {
    kj::Maybe<UnsavedFile> unsaved;
    if (!options_.recoversWork) {
      if (file->dirty()) loseData(*file, "the session ended before it was synced");
    } else if (!file->recovering && (file->dirty() || !file->contents.journal.empty())) {
      unsaved = takeUnsaved(*file, session);
    }
    file->together = nullptr;
    file->lease->sessionEnded(names_.era());
    if (file->held()) dropLease(*file);
    if (file->pages->present()) {
      // The first GETATTR of the new session waits for all of these.
      ++endDrops_;
      tasks_.add(file->pages->drop().attach(kj::defer([this]() {
        --endDrops_;
        endDropped_.wake();
      })));
    }
    KJ_IF_MAYBE(work, unsaved) tasks_.add(recover(kj::addRef(*file), kj::mv(*work)));
    wakeWaiters(*file);
  }
  locks_.sessionEnded();
  for (auto& [ino, file] : files_) {
    if (file->handles.empty() || !sqlite_.refuses(0, ino)) continue;
    ++file->losses;
    file->errors.fence(file->handles);
  }
}

UnsavedFile Client::takeUnsaved(File& file, SessionId session) {
  WorkOrigin origin{{session}, {}};
  auto& changes = file.contents.journal;
  auto name = file.lastName;
  KJ_IF_MAYBE(known, inodes_.nameOf(file.ino)) name = *known;
  if (!changes.empty())
    origin.locked = sqlite_.locksProtecting(name.name, changes.firstMs(), changes.lastMs());
  return {file.ino,       std::exchange(file.contents, {}),
          kj::mv(origin), kj::mv(name),
          file.mode,      file.uid,
          file.gid,       !file.lacksXattrs()};
}

Task<void> Client::recover(kj::Own<File> file, UnsavedFile unsaved) {
  file->recovering = true;
  file->recoveryEra = names_.era();
  KJ_DEFER(file->recovering = false; file->recoveryEnded.wake());
  auto err = Errno::IO;
  for (uint64_t era = 0; err == Errno::IO && era != names_.era();) {
    era = names_.era();
    auto tried = co_await attempt(kj::Promise<Errno>(commitUnsaved(kj::addRef(*file), unsaved)));
    err = tried.value.orDefault(Errno::IO);
  }
  if (err == Errno::OK || unsaved.contents.journal.empty()) co_return;
  loseData(*file, "the session ended before it was synced, and it cannot be committed now");
  if (!file->nameless) co_await keepCopy(unsaved);
}

Task<Errno> Client::commitUnsaved(kj::Own<File> file, UnsavedFile& unsaved) {
  // The lease comes first: whoever takes a lock after the check waits for the commit before seeing the file.
  auto got = co_await useLease(kj::addRef(*file), false);
  if (!got.ok()) co_return got.err();
  auto use = kj::mv(*got);
  auto now = co_await askAttributes(file->ino);
  auto last = co_await askLastUse(names_, file->ino, unsaved.origin);
  if (!use->good() || !now.ok()) co_return Errno::IO;
  bool removed = now->first.nlink == 0 && !file->nameless;
  // As a write would have cleared them, set-id bits that came since must not cover these bytes.
  bool trusted = (file->mode & ~unsaved.mode & (kSetUid | kSetGid)) != 0;
  if (removed || trusted || last.lockPassed || !unsaved.isUnmodified(file->contents, last.writer))
    co_return Errno::BUSY;

  unsaved.origin.sessions.push_back(names_.session());
  file->beginChange();
  auto err = Errno::OK;
  if (!file->lacksCapability()) err = co_await dropCapability(kj::addRef(*file), *use);
  auto& changes = unsaved.contents.journal;
  for (size_t at = 0; at < changes.size() && err == Errno::OK;) {
    err = co_await repeatChange(kj::addRef(*file), changes.read(at), *use);
  }
  if (!use->good()) co_return Errno::IO;
  if (err != Errno::OK) co_return err;
  if (unsaved.contents.mtimeDirty) file->contents.modified(unsaved.contents.mtime, nowMs());
  err = co_await publishNow(kj::addRef(*file), true);
  if (!use->good()) co_return Errno::IO;
  if (err == Errno::OK)
    KJ_LOG(INFO, "unsynced writes of the ended session are committed", last.path.c_str());
  co_return err;
}

Task<Errno> Client::repeatChange(kj::Own<File> file, FileChange change, const LeaseUse& use) {
  if (change.bytes == 0) co_return Errno::OK;
  if (change.kind == FileChange::Kind::WRITE) {
    auto written = co_await writePieces(kj::mv(file), change.offset, change.data, use);
    co_return written.ok() && *written < change.bytes ? Errno::IO : written.err();
  }
  auto index = change.offset / file->contents.map.blockBytes();
  auto from = static_cast<uint32_t>(change.offset % file->contents.map.blockBytes());
  if (change.kind == FileChange::Kind::ZERO)
    co_return co_await zeroPart(kj::mv(file), index, from, from + change.bytes, use);
  co_return co_await allocateBlock(kj::mv(file), index, from, from + change.bytes, use);
}

Task<void> Client::keepCopy(const UnsavedFile& unsaved) {
  auto turn = co_await copying_.alone();
  auto path = co_await pathForLog(names_, unsaved.name.directory, unsaved.name.name);
  auto last = co_await askLastUse(names_, unsaved.ino, WorkOrigin());
  auto now = co_await askAttributes(unsaved.ino);
  kj::Maybe<Attr> original;
  if (now.ok()) original = now->first;
  RecoveredCopy copy(*this, names_, storage_, unsaved);
  Outcome<std::string> saved = Errno::IO;
  for (uint64_t era = 0; !saved.ok() && era != names_.era();) {
    era = names_.era();
    saved = co_await copy.save(original, last.path == path);
  }
  if (!saved.ok()) {
    KJ_LOG(ERROR, "unsynced writes could be neither committed nor kept in a copy", path.c_str(),
           nameOf(saved.err()));
    co_return;
  }
  auto where = kj::str(path.c_str(), " is kept as ", saved->c_str(),
                       copy.partial() ? ", without some of its older contents" : "");
  KJ_LOG(ERROR, "unsynced writes could not be committed", where);
}

void Client::loseData(File& file, kj::StringPtr why, Errno err) {
  // Told to every descriptor that is open now, or to the next one.
  KJ_LOG(ERROR, "data of a file that was not yet synced is lost", file.ino, why, nameOf(err));
  ++file.losses;
  file.errors.record(err, file.handles);
}

}  // namespace dfs
