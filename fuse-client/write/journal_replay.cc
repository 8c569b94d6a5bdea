#include "fuse-client/write/journal_replay.h"

#include "common/posix/inode_rules.h"

namespace dfs {

bool UnsavedFile::isUnmodified(const Contents& now, const Attr& attr, const DataVersion& version,
                               schema::Session::Writer writer) const {
  using Writer = schema::Session::Writer;
  if (pagesVersion) return version != DataVersion() && version == *pagesVersion;
  if (writer != Writer::UNKNOWN) return writer == Writer::CALLER;
  auto baseline = contents.baseline();
  bool mayBeSetBack = attr.mtimeSet && attr.size != 0 && attr.ctime != baseline.ctime;
  return baseline.matches(now) && !mayBeSetBack;
}

void UnsavedFile::takeBlocksOf(const Contents& now) {
  if (contents.map().complete()) return;
  auto size = std::max({contents.map().size(), contents.journal().end(), now.publishedSize()});
  contents.map() = now.map();
  contents.map().resize(size);
  contents.publishedPart(now.publishedSize());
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
  // A grant moves the data version, so that is read before it.
  std::pair<Attr, DataVersion> before;
  if (unsaved.pagesVersion) {
    auto asked = co_await metadata_.getattr(file->ino());
    if (!asked.ok()) co_return asked.err();
    before = kj::mv(*asked);
  }
  // The lease comes first: whoever takes a lock after the check waits for the commit before seeing the file.
  auto got = co_await leases_.useLease(kj::addRef(*file));
  if (!got.ok()) co_return got.err();
  auto leased = leases_.guard(*file, kj::mv(*got));
  auto now = co_await metadata_.getattr(file->ino());
  if (!leased.valid() || !now.ok()) co_return Errno::IO;
  unsaved.takeBlocksOf(file->contents());
  if (unsaved.pagesVersion) unsaved.owner = file->ownership();
  const auto& attr = now->first;
  auto version = attr.ctime == before.first.ctime ? before.second : DataVersion();
  bool isReserved = unsaved.reservation && unsaved.reservation->era == session_.era();
  if (isReserved && attr.nlink == 0) file->setLinks(0);  // A removal passes a reservation (G17).
  auto err = Errno::OK;
  if (!isReserved || unsaved.reservation->connection != session_.connection()) {
    err = co_await leased.wait(checkConflicts(leased, unsaved, attr, version));
    if (err == Errno::OK && !file->lacksCapability())
      err = co_await leased.wait(privileges_.dropCapability(leased));
  }
  if (err != Errno::OK) co_return err;

  if (unsaved.origin.sessions.back() != session_.id())
    unsaved.origin.sessions.push_back(session_.id());
  unsaved.pagesVersion.reset();
  unsaved.reservation = {session_.era(), session_.connection()};
  err = co_await leased.wait(repeatAll(leased, unsaved, attr.mtimeSet));
  if (err == Errno::OK) err = co_await leased.commit();
  co_return err;
}

Task<Errno> JournalReplay::checkConflicts(LeasedFile& leased, UnsavedFile& unsaved, Attr attr,
                                          DataVersion version) {
  auto& file = leased.file();
  // While the session lasts, it has kept its locks, names and open files.
  bool isSameSession = unsaved.reservation && unsaved.reservation->era == session_.era();
  LastUse last;
  if (!isSameSession) last = co_await askLastUse(session_, file.ino(), unsaved.origin);
  if (!leased.valid()) co_return Errno::IO;
  bool removed = attr.nlink == 0 && !file.unlinked();
  // As a write would have cleared them, set-id bits that came since must not cover these bytes.
  bool trusted = (file.ownership().mode & ~unsaved.owner.mode & (kSetUid | kSetGid)) != 0;
  const ReplayResult none;
  const auto& dropped = isSameSession ? none : oplog_.lastReplay();
  bool exposed = dropped.unprotected.contains(file.ino()) &&
                 ((attr.mode & ~unsaved.owner.mode & 077) != 0 || attr.uid != unsaved.owner.uid ||
                  attr.gid != unsaved.owner.gid || (attr.xattrs && !unsaved.mayHaveAcl));
  bool isUnremoved = dropped.unremoved.contains(file.ino());
  exposed = exposed || dropped.misplaced.contains(file.ino()) ||
            (isUnremoved && file.wasChangedAfterUnlink());
  if (removed || trusted || exposed || last.lockPassed ||
      !unsaved.isUnmodified(file.contents(), attr, version, last.writer))
    co_return Errno::BUSY;
  if (isUnremoved) file.setLinks(attr.nlink);
  co_return Errno::OK;
}

Task<Errno> JournalReplay::repeatAll(LeasedFile& leased, UnsavedFile& unsaved, bool isMtimeSet) {
  // Others may have seen this with the old bytes, if it was committed before them (Y4).
  auto shownMtime = leased.file().contents().mtime();
  leased.beginChange();
  auto& changes = unsaved.contents.journal();
  for (size_t at = 0; at < changes.size();) {
    auto err = co_await leased.wait(repeatChange(leased, changes.read(at)));
    if (err != Errno::OK) co_return err;
  }
  if (unsaved.contents.mtimeDirty() && unsaved.contents.mtime() != shownMtime) {
    leased.restoreMtime(unsaved.contents.mtime());
  } else if (!changes.empty() && !isMtimeSet) {
    leased.updateMtime(false);
  }
  co_return Errno::OK;
}

Task<Errno> JournalReplay::loadCommitted(kj::Own<File> file, UnsavedFile& unsaved) {
  auto use = co_await leases_.useLease(kj::addRef(*file));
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
  if (change.kind == FileChange::Kind::PAGES) {
    auto size = leased.map().size();
    change.bytes = std::min<uint64_t>(change.bytes, size - std::min(size, change.offset));
  }
  if (change.bytes == 0) co_return Errno::OK;
  if (change.hasData()) {
    WriteMode mode;
    auto written =
        co_await blocks_.write(leased, change.offset, change.data.slice(0, change.bytes), mode);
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
