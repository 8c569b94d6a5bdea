#include "fuse-client/ops/recovered_copies.h"

#include "common/posix/xattr.h"

#include <fcntl.h>

namespace dfs {
namespace {

constexpr uint64_t kRecoveredBaseBytesMax =
    1u << 30;  // of a larger file only the unsaved writes are kept
constexpr uint64_t kUnreservedHoleBytesMax = 16U << 20;
constexpr size_t kListStemBytesMax = 200;  // so that recoveredName() cuts nothing off

bool isScattered(const Contents& contents) {
  // In a copy, the hole before a write in its block counts against a quota too.
  uint64_t blockBytes = contents.map().blockBytes(), holes = 0;
  std::map<uint64_t, uint64_t> ends;
  for (size_t at = 0; at < contents.journal().size();) {
    auto change = contents.journal().read(at);
    if (change.kind != FileChange::Kind::WRITE || change.bytes == 0) continue;
    auto from = change.offset % blockBytes, last = change.offset + change.bytes - 1;
    holes += from - kj::min(from, ends[change.offset / blockBytes]);
    ends[last / blockBytes] = kj::max(ends[last / blockBytes], last % blockBytes + 1);
  }
  return holes > kUnreservedHoleBytesMax;
}

}  // namespace

RecoveredCopies::RecoveredCopies(Session& session, StorageClient& storage, MetadataClient& metadata,
                                 AttributeSetter& setter, Xattrs& xattrs, InodeRefs& refs,
                                 OpenFiles& openFiles, Lookups& lookups, FileCreator& creator,
                                 Namespace& tree)
    : session_(session),
      storage_(storage),
      metadata_(metadata),
      setter_(setter),
      xattrs_(xattrs),
      refs_(refs),
      openFiles_(openFiles),
      lookups_(lookups),
      creator_(creator),
      namespace_(tree) {}

Task<void> RecoveredCopies::keep(const UnsavedFile& unsaved) {
  auto turn = co_await copying_.alone();
  auto path = co_await pathForLog(session_, unsaved.name.directory, unsaved.name.name);
  auto last = co_await askLastUse(session_, unsaved.ino, WorkOrigin());
  auto now = co_await metadata_.getattr(unsaved.ino);
  kj::Maybe<Attr> original;
  if (now.ok()) original = now->first;
  partial_ = false;
  Outcome<std::string> saved = Errno::IO;
  for (uint64_t era = 0; !saved.ok() && era != session_.era();) {
    era = session_.era();
    saved = co_await save(unsaved, original, last.path == path);
  }
  if (!saved.ok()) {
    KJ_LOG(ERROR, "unsynced writes could be neither committed nor kept in a copy", path.c_str(),
           nameOf(saved.err()));
    co_return;
  }
  auto where = kj::str(path.c_str(), " is kept as ", saved->c_str(),
                       partial_ ? ", without some of its older contents" : "");
  KJ_LOG(ERROR, "unsynced writes could not be committed", where);
}

Task<Outcome<std::string>> RecoveredCopies::save(const UnsavedFile& unsaved,
                                                 kj::Maybe<Attr> original, bool samePlace) {
  SetAttr rights;
  rights.uid = rights.gid = rights.mode = true;
  rights.to.uid = unsaved.owner.uid;
  rights.to.gid = unsaved.owner.gid;
  rights.to.mode = 0600;
  auto beside = rights;
  KJ_IF_MAYBE(now, original) {
    bool sameRules = samePlace && now->uid == unsaved.owner.uid && now->gid == unsaved.owner.gid &&
                     !now->xattrs && !unsaved.mayHaveAcl;
    if (sameRules) beside.to.mode |= unsaved.owner.mode & now->mode & 0066;
    rights.to.uid = beside.to.uid = now->uid;
  }
  if (unsaved.name.directory) {
    auto saved = co_await saveIn(unsaved, unsaved.name.directory, beside);
    if (saved.err() != Errno::STALE && saved.err() != Errno::NO_ENT) co_return kj::mv(saved);
  }
  auto directory = co_await fallbackDirectory(unsaved.ino, rights);
  if (!directory.ok()) co_return directory.err();
  auto saved = co_await saveIn(unsaved, *directory, rights);
  refs_.forget(*directory, 1);
  co_return kj::mv(saved);
}

Task<Outcome<InodeId>> RecoveredCopies::fallbackDirectory(InodeId file, SetAttr rights) {
  Caller owner{.acknowledged = true};
  owner.uid = rights.to.uid;
  owner.gid = rights.to.gid;
  owner.capabilities = UINT64_MAX;  // the root directory need not be writable for them
  auto usual = "recovered-" + std::to_string(owner.uid);
  auto found = co_await lookups_.lookup(refs_.root(), usual);
  if (found.ok()) {
    if (found->kind == schema::Kind::DIRECTORY && found->uid == owner.uid) co_return found->ino;
    refs_.forget(found->ino, 1);
  }
  auto name = found.ok() ? recoveredName(usual, file, session_.clock().wallTime()) : usual;
  auto made = co_await namespace_.mkdir(refs_.root(), name, 0700, owner);
  if (!made.ok()) co_return made.err();
  co_return made->ino;
}

Task<Outcome<std::string>> RecoveredCopies::saveIn(const UnsavedFile& unsaved, InodeId directory,
                                                   SetAttr rights) {
  Caller maker{.acknowledged = true};
  if (auto& restrictions = session_.restrictions();
      restrictions.fixedUser || restrictions.rootSquash) {
    // Nobody here can give a file away, so the owner makes it, or the fixed user.
    maker.uid = rights.to.uid;
    maker.gid = rights.to.gid;
    rights.uid = rights.gid = false;
    rights.to.mode &= 0600;
  }
  auto made = co_await creator_.create(directory, "", 0600, O_WRONLY, maker);
  if (!made.ok()) co_return made.err();
  auto ino = made->attr.ino;
  auto handle = made->opened.handle;
  auto name = recoveredName(unsaved.name.name, unsaved.ino, session_.clock().wallTime());
  rights.size = true;
  rights.to.size = unsaved.contents.map().size();

  auto err = Errno::OK;
  if (made->attr.xattrs)
    err = co_await xattrs_.remove(ino, std::string(kAccessAclName), maker);  // inherited
  if (err == Errno::OK) {
    auto set = co_await setter_.setattr(ino, rights, handle, maker);
    err = set.err();
  }
  if (err == Errno::OK) err = co_await copyPublished(unsaved, handle);
  if (err == Errno::OK) err = co_await copyJournal(unsaved, handle);
  if (err == Errno::QUOTA) {
    partial_ = true;
    name = recoveredName(unsaved.name.name.substr(0, kListStemBytesMax) + ".writes", unsaved.ino,
                         session_.clock().wallTime());
    KJ_LOG(WARNING,
           "a recovered copy exceeds the quota, so it is a list of writes; see dfs-mount(8)",
           name.c_str());
    rights.to.size = 0;
    auto emptied = co_await setter_.setattr(ino, rights, handle, maker);
    err = emptied.err();
    if (err == Errno::OK) err = co_await packJournal(unsaved, handle);
  }
  auto synced = co_await openFiles_.fsync(ino, false, handle);
  if (err == Errno::OK) err = synced;
  if (err == Errno::OK) {
    auto linked = co_await namespace_.link(ino, directory, name, maker);
    err = linked.err();
  }
  co_await openFiles_.release(handle);
  refs_.forget(ino, err == Errno::OK ? 2 : 1);
  if (err != Errno::OK) co_return err;
  co_return co_await pathForLog(session_, directory, name);
}

Task<Errno> RecoveredCopies::copyPublished(const UnsavedFile& unsaved, FileHandle to) {
  // The old blocks, as far as they still exist.
  auto& map = unsaved.contents.map();
  auto size = unsaved.contents.publishedSize();
  partial_ = !map.complete() || map.allocated() > kRecoveredBaseBytesMax;
  if (partial_) co_return Errno::OK;
  auto rows = map.rowsBeforeReplacement();
  for (auto& [index, row] : rows) {
    uint64_t start = index * map.blockBytes();
    if (start >= size) break;
    auto end = static_cast<uint32_t>(kj::min(uint64_t(row.end), size - start));
    for (uint32_t at = 0; at < end; at += kReadBytesMax) {
      auto data = co_await storage_.read(row.block, at, kj::min(end - at, kReadBytesMax), 0);
      partial_ |= !data.ok() || data->size() < kj::min(end - at, kReadBytesMax);
      if (!data.ok()) break;
      auto err = co_await write(to, start + at, kj::mv(*data), WriteHow());
      partial_ |= err == Errno::QUOTA;
      if (err != Errno::OK) co_return err == Errno::QUOTA ? Errno::OK : err;
    }
  }
  co_return Errno::OK;
}

Task<Errno> RecoveredCopies::copyJournal(const UnsavedFile& unsaved, FileHandle to) {
  auto& journal = unsaved.contents.journal();
  WriteHow how{.acknowledged = !isScattered(unsaved.contents)};
  auto err = Errno::OK;
  for (size_t at = 0; at < journal.size() && err == Errno::OK;) {
    auto change = journal.read(at);
    if (change.kind == FileChange::Kind::WRITE) {
      err = co_await write(to, change.offset, kj::mv(change.data), how);
    } else if (change.kind == FileChange::Kind::ZERO) {
      err = co_await openFiles_.fallocate(to, SpaceChange::PUNCH, change.offset, change.bytes, true,
                                          nullptr);
    }
  }
  co_return err;
}

Task<Errno> RecoveredCopies::packJournal(const UnsavedFile& unsaved, FileHandle to) {
  auto& journal = unsaved.contents.journal();
  WriteHow how{.append = true, .acknowledged = true};
  auto err = Errno::OK;
  for (size_t at = 0; at < journal.size() && err == Errno::OK;) {
    auto change = journal.read(at);
    if (change.kind == FileChange::Kind::ALLOCATE || change.bytes == 0) continue;
    bool hasData = change.kind == FileChange::Kind::WRITE;
    auto line = kj::str(hasData ? "data " : "zero ", change.offset, ' ', change.bytes, '\n');
    err = co_await write(to, 0, kj::heapArray<kj::byte>(line.asBytes()), how);
    if (err == Errno::OK && hasData) err = co_await write(to, 0, kj::mv(change.data), how);
  }
  co_return err;
}

Task<Errno> RecoveredCopies::write(FileHandle to, uint64_t offset, kj::Array<kj::byte> data,
                                   WriteHow how) {
  auto bytes = data.size();
  auto written = co_await openFiles_.write(to, offset, kj::mv(data), how, nullptr);
  co_return written.ok() && *written < bytes ? Errno::IO : written.err();
}

}  // namespace dfs
