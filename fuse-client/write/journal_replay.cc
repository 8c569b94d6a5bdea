#include "fuse-client/write/journal_replay.h"

#include "common/posix/inode_rules.h"

namespace dfs {

bool UnsavedFile::isUnmodified(const Contents& now, const Attr& attr,
                               schema::Session::Writer writer) const {
  if (writer != schema::Session::Writer::UNKNOWN) return writer == schema::Session::Writer::CALLER;
  bool mayBeSetBack = attr.mtimeSet && attr.size != 0 && attr.ctime != contents.knownCtime();
  return contents.wasPublishedAs(now) && !mayBeSetBack;
}

JournalReplay::JournalReplay(Session& session, const OpLog& oplog, MetadataClient& metadata,
                             FileLeases& leases, Privileges& privileges, BlockWriter& blocks,
                             ZeroWriter& zeros)
    : session_(session),
      oplog_(oplog),
      metadata_(metadata),
      leases_(leases),
      privileges_(privileges),
      blocks_(blocks),
      zeros_(zeros) {}

Task<Errno> JournalReplay::commit(kj::Own<File> file, UnsavedFile& unsaved) {
  // The lease comes first: whoever takes a lock after the check waits for the commit before seeing the file.
  auto got = co_await leases_.useLease(kj::addRef(*file), false);
  if (!got.ok()) co_return got.err();
  auto leased = leases_.guard(*file, kj::mv(*got));
  auto now = co_await metadata_.getattr(file->ino());
  auto last = co_await askLastUse(session_, file->ino(), unsaved.origin);
  if (!leased.valid() || !now.ok()) co_return Errno::IO;
  // Suspended writes (G17): the session has kept its locks, names and open files.
  bool isSameSession = unsaved.origin.sessions.front() == session_.id();
  if (isSameSession && now->first.nlink == 0) file->setLinks(0);
  if (isSameSession) last = {.path = kj::mv(last.path)};
  bool removed = now->first.nlink == 0 && !file->unlinked();
  // As a write would have cleared them, set-id bits that came since must not cover these bytes.
  bool trusted = (file->ownership().mode & ~unsaved.owner.mode & (kSetUid | kSetGid)) != 0;
  auto& attr = now->first;
  const ReplayResult none;
  const auto& dropped = isSameSession ? none : oplog_.lastReplay();
  bool exposed = dropped.unprotected.contains(file->ino()) &&
                 ((attr.mode & ~unsaved.owner.mode & 077) != 0 || attr.uid != unsaved.owner.uid ||
                  attr.gid != unsaved.owner.gid || (attr.xattrs && !unsaved.mayHaveAcl));
  bool isUnremoved = dropped.unremoved.contains(file->ino());
  exposed = exposed || dropped.misplaced.contains(file->ino()) ||
            (isUnremoved && file->wasChangedAfterUnlink());
  if (removed || trusted || exposed || last.lockPassed ||
      !unsaved.isUnmodified(file->contents(), attr, last.writer))
    co_return Errno::BUSY;

  if (isUnremoved) file->setLinks(attr.nlink);
  if (unsaved.origin.sessions.back() != session_.id())
    unsaved.origin.sessions.push_back(session_.id());
  // Others may have seen this with the old bytes, if it was committed before them (Y4).
  auto shownMtime = file->contents().mtime();
  leased.beginChange();
  auto err = Errno::OK;
  if (!file->lacksCapability()) err = co_await leased.wait(privileges_.dropCapability(leased));
  auto& changes = unsaved.contents.journal();
  for (size_t at = 0; at < changes.size() && err == Errno::OK;) {
    err = co_await leased.wait(repeatChange(leased, changes.read(at)));
  }
  if (err != Errno::OK) co_return err;
  if (unsaved.contents.mtimeDirty() && unsaved.contents.mtime() != shownMtime) {
    leased.restoreMtime(unsaved.contents.mtime());
  } else if (!changes.empty() && !attr.mtimeSet) {
    leased.updateMtime(false);
  }
  err = co_await leased.commit();
  if (err == Errno::OK && isSameSession) {
    KJ_LOG(INFO, "suspended writes are committed", last.path.c_str());
  } else if (err == Errno::OK) {
    KJ_LOG(INFO, "unsynced writes of the ended session are committed", last.path.c_str());
  }
  co_return err;
}

Task<Errno> JournalReplay::loadCommitted(kj::Own<File> file, UnsavedFile& unsaved) {
  auto use = co_await leases_.useLease(kj::addRef(*file), false);
  if (!use.ok()) co_return use.err();
  auto last = co_await askLastUse(session_, file->ino(), unsaved.origin);
  if (!file->held()) co_return Errno::IO;
  if (last.lockPassed || last.writer == schema::Session::Writer::OTHER) co_return Errno::BUSY;
  unsaved.contents = {};
  unsaved.contents.map() = file->map();
  unsaved.contents.publishedPart(file->map().size());
  unsaved.owner = file->ownership();
  co_return Errno::OK;
}

Task<Errno> JournalReplay::repeatChange(LeasedFile& leased, FileChange change) {
  if (change.bytes == 0) co_return Errno::OK;
  if (change.kind == FileChange::Kind::WRITE) {
    WriteMode mode;
    auto written = co_await blocks_.write(leased, change.offset, change.data, mode);
    co_return written.ok() && *written < change.bytes ? Errno::IO : written.err();
  }
  auto index = change.offset / leased.map().blockBytes();
  auto from = static_cast<uint32_t>(change.offset % leased.map().blockBytes());
  if (change.kind == FileChange::Kind::ZERO)
    co_return co_await zeros_.erase(leased, index, from, from + change.bytes,
                                    ZeroWriter::Space::FREED);
  co_return co_await zeros_.allocateBlock(leased, index, from, from + change.bytes);
}

}  // namespace dfs
