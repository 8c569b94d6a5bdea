#include "fuse-client/vfs/recovered_copy.h"

#include "common/posix/xattr.h"

#include <fcntl.h>

namespace dfs {
namespace {

constexpr uint64_t kRecoveredBaseBytesMax =
    1u << 30;  // of a larger file only the unsaved writes are kept

}  // namespace

bool UnsavedFile::isUnmodified(const Contents& now, schema::Session::Writer writer) const {
  if (writer != schema::Session::Writer::UNKNOWN) return writer == schema::Session::Writer::CALLER;
  if (now.publishedSize == contents.publishedSize &&
      (now.publishedSize == 0 || now.mtime == contents.publishedMtime))
    return true;
  return now.publishedSize == contents.sentSize && now.mtime == contents.sentMtime;
}

Task<Outcome<std::string>> RecoveredCopy::save(kj::Maybe<Attr> original, bool samePlace) {
  SetAttr rights;
  rights.uid = rights.gid = rights.mode = true;
  rights.to.uid = file_.uid;
  rights.to.gid = file_.gid;
  rights.to.mode = 0600;
  auto beside = rights;
  KJ_IF_MAYBE(now, original) {
    bool sameRules = samePlace && now->uid == file_.uid && now->gid == file_.gid && !now->xattrs &&
                     !file_.mayHaveAcl;
    if (sameRules) beside.to.mode |= file_.mode & now->mode & 0066;
    rights.to.uid = beside.to.uid = now->uid;
  }
  if (file_.name.directory) {
    auto saved = co_await saveIn(file_.name.directory, beside);
    if (saved.err() != Errno::STALE && saved.err() != Errno::NO_ENT) co_return kj::mv(saved);
  }
  auto directory = co_await fallbackDirectory(rights);
  if (!directory.ok()) co_return directory.err();
  auto saved = co_await saveIn(*directory, rights);
  vfs_.forget(*directory, 1);
  co_return kj::mv(saved);
}

Task<Outcome<InodeId>> RecoveredCopy::fallbackDirectory(SetAttr rights) {
  Caller owner;
  owner.uid = rights.to.uid;
  owner.gid = rights.to.gid;
  owner.capabilities = UINT64_MAX;  // the root directory need not be writable for them
  auto usual = "recovered-" + std::to_string(owner.uid);
  auto found = co_await vfs_.lookup(vfs_.root(), usual);
  if (found.ok()) {
    if (found->kind == schema::Kind::DIRECTORY && found->uid == owner.uid) co_return found->ino;
    vfs_.forget(found->ino, 1);
  }
  auto name = found.ok() ? recoveredName(usual, file_.ino, names_.clock().wallTime()) : usual;
  auto made = co_await vfs_.mkdir(vfs_.root(), name, 0700, owner);
  if (!made.ok()) co_return made.err();
  co_return made->ino;
}

Task<Outcome<std::string>> RecoveredCopy::saveIn(InodeId directory, SetAttr rights) {
  const Caller root;
  auto made = co_await vfs_.create(directory, "", 0600, O_WRONLY, root);
  if (!made.ok()) co_return made.err();
  auto ino = made->attr.ino;
  auto handle = made->opened.handle;
  auto name = recoveredName(file_.name.name, file_.ino, names_.clock().wallTime());
  rights.size = true;
  rights.to.size = file_.contents.map.size();

  auto err = Errno::OK;
  if (made->attr.xattrs)
    err = co_await vfs_.removexattr(ino, std::string(kAccessAclName), root);  // inherited
  if (err == Errno::OK) {
    auto set = co_await vfs_.setattr(ino, rights, handle, root);
    err = set.err();
  }
  if (err == Errno::OK) err = co_await copyPublished(handle);
  if (err == Errno::OK) err = co_await copyJournal(handle);
  auto synced = co_await vfs_.fsync(ino, false, handle);
  if (err == Errno::OK) err = synced;
  if (err == Errno::OK) {
    auto linked = co_await vfs_.link(ino, directory, name, root);
    err = linked.err();
  }
  co_await vfs_.release(handle);
  vfs_.forget(ino, err == Errno::OK ? 2 : 1);
  if (err != Errno::OK) co_return err;
  co_return co_await pathForLog(names_, directory, name);
}

Task<Errno> RecoveredCopy::copyPublished(FileHandle to) {
  // The old blocks, as far as they still exist.
  auto& map = file_.contents.map;
  auto size = file_.contents.publishedSize;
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
      auto err = co_await write(to, start + at, kj::mv(*data));
      if (err != Errno::OK) co_return err;
    }
  }
  co_return Errno::OK;
}

Task<Errno> RecoveredCopy::copyJournal(FileHandle to) {
  auto& journal = file_.contents.journal;
  auto err = Errno::OK;
  for (size_t at = 0; at < journal.size() && err == Errno::OK;) {
    auto change = journal.read(at);
    if (change.kind == FileChange::Kind::WRITE) {
      err = co_await write(to, change.offset, kj::mv(change.data));
    } else if (change.kind == FileChange::Kind::ZERO) {
      err = co_await vfs_.fallocate(to, SpaceChange::PUNCH, change.offset, change.bytes, true,
                                    nullptr);
    }
  }
  co_return err;
}

Task<Errno> RecoveredCopy::write(FileHandle to, uint64_t offset, kj::Array<kj::byte> data) {
  auto bytes = data.size();
  auto written = co_await vfs_.write(to, offset, kj::mv(data), WriteHow(), nullptr);
  co_return written.ok() && *written < bytes ? Errno::IO : written.err();
}

}  // namespace dfs
