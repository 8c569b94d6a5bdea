// The Vfs as it is handed out: the Client, which knows the present alone, and in front of it the past. Each call goes to the one that has
// its inode. The handle of something in the past is its inode's number, which the Client's own never reach.

#include "fuse-client/vfs/client.h"
#include "fuse-client/vfs/past_lists.h"
#include "fuse-client/vfs/past_tree.h"

#include <fcntl.h>

namespace dfs {
namespace {

class WithPast final : public Client, private Past {
 public:
  using Client::Client;
  using Data = Outcome<kj::Array<kj::byte>>;

  // --- what reads
  kj::Promise<Outcome<Attr>> lookup(InodeId parent, std::string name, bool saved) override {
    if (isPast(parent)) return softly(tree_.lookup(parent, kj::mv(name)));
    if (name == kSnapName) return lookupSnap(parent, saved);
    return Client::lookup(parent, kj::mv(name), saved);
  }
  void forget(InodeId ino, uint64_t lookups) override {
    isPast(ino) ? tree_.forget(ino, lookups) : Client::forget(ino, lookups);
  }
  uint64_t timeoutMs(Attr& attr) override { return isPast(attr.ino) ? 0 : Client::timeoutMs(attr); }
  uint64_t nameTimeoutMs(InodeId directory, const std::string& name, InodeId ino,
                         bool mayEnd) override {
    if (isPast(directory) || name == kSnapName) return 0;
    return Client::nameTimeoutMs(directory, name, ino, mayEnd);
  }
  kj::Promise<Outcome<Opened>> open(InodeId ino, int flags, Caller caller) override {
    if (!isPast(ino)) return Client::open(ino, flags, kj::mv(caller));
    if ((flags & (O_ACCMODE | O_TRUNC)) != O_RDONLY) return Outcome<Opened>(Errno::RO_FS);
    return Outcome<Opened>(Opened{ino.value, false});
  }
  kj::Promise<Outcome<Attr>> getattr(InodeId ino, int32_t tid) override {
    if (isPast(ino)) return softly(tree_.getattr(ino));
    return Client::getattr(ino, tid);
  }
  kj::Promise<Outcome<Attr>> getattrToRead(InodeId ino, FileHandle handle, int32_t tid) override {
    if (isPast(ino)) return softly(tree_.getattr(ino));
    return Client::getattrToRead(ino, handle, tid);
  }
  kj::Promise<Outcome<std::string>> readlink(InodeId ino) override {
    if (isPast(ino)) return softly(tree_.readlink(ino));
    return Client::readlink(ino);
  }
  kj::Promise<Data> getxattr(InodeId ino, std::string name) override {
    if (isPast(ino)) return softly(tree_.getxattr(ino, kj::mv(name)));
    return Client::getxattr(ino, kj::mv(name));
  }
  kj::Promise<Outcome<std::vector<std::string>>> listxattr(InodeId ino, Caller caller) override {
    if (isPast(ino)) return softly(tree_.listxattr(ino, caller.uid == 0));
    return Client::listxattr(ino, kj::mv(caller));
  }
  kj::Promise<Outcome<DirHandle>> opendir(InodeId ino) override {
    if (isPast(ino)) return Outcome<DirHandle>(ino.value);
    return Client::opendir(ino);
  }
  kj::Promise<Outcome<std::vector<Listing>>> readdir(InodeId ino, DirHandle handle, uint64_t cookie,
                                                     uint32_t entriesMax, bool attrs) override {
    if (isPast(ino)) return softly(tree_.readdir(ino, cookie, entriesMax, attrs));
    return Client::readdir(ino, handle, cookie, entriesMax, attrs);
  }
  kj::Promise<Data> read(FileHandle handle, uint64_t offset, uint32_t bytes) override {
    if (isPast(handle)) return softly(readPast(InodeId(handle), offset, bytes));
    return Client::read(handle, offset, bytes);
  }
  kj::Promise<Outcome<kj::Maybe<uint64_t>>> seek(FileHandle handle, uint64_t offset,
                                                 bool data) override {
    if (isPast(handle)) return softly(tree_.seek(InodeId(handle), offset, data));
    return Client::seek(handle, offset, data);
  }
  kj::Promise<Outcome<uint64_t>> copyRange(FileHandle from, uint64_t fromOffset, FileHandle to,
                                           uint64_t toOffset, uint64_t bytes,
                                           kj::Maybe<Caller> unprivileged) override {
    if (isPast(from))
      return softly(copyPast(InodeId(from), fromOffset, to, toOffset, bytes, kj::mv(unprivileged)));
    return Client::copyRange(from, fromOffset, to, toOffset, bytes, kj::mv(unprivileged));
  }

  // --- what has nothing to do where nobody writes
  kj::Promise<Errno> release(FileHandle handle) override {
    if (isPast(handle)) return Errno::OK;
    return Client::release(handle);
  }
  kj::Promise<Errno> flush(FileHandle handle, uint64_t lockOwner) override {
    if (isPast(handle)) return Errno::OK;
    return Client::flush(handle, lockOwner);
  }
  kj::Promise<Errno> fsync(InodeId ino, bool dataOnly, FileHandle handle) override {
    if (isPast(ino)) return Errno::OK;
    return Client::fsync(ino, dataOnly, handle);
  }
  kj::Promise<Errno> lock(FileHandle handle, FileLock lock, bool wait,
                          kj::Promise<void> interrupted) override {
    if (isPast(handle)) return Errno::OK;
    return Client::lock(handle, lock, wait, kj::mv(interrupted));
  }
  kj::Promise<Outcome<FileLock>> testLock(FileHandle handle, FileLock lock) override {
    if (isPast(handle)) return Outcome<FileLock>(FileLock());
    return Client::testLock(handle, lock);
  }

  // --- what is refused
  kj::Promise<Outcome<Attr>> mknod(InodeId parent, std::string name, schema::Kind kind,
                                   uint32_t mode, uint64_t rdev, Caller caller) override {
    if (isPast(parent)) return Outcome<Attr>(Errno::RO_FS);
    return Client::mknod(parent, kj::mv(name), kind, mode, rdev, kj::mv(caller));
  }
  kj::Promise<Outcome<Attr>> mkdir(InodeId parent, std::string name, uint32_t mode,
                                   Caller caller) override {
    if (isPast(parent)) return Outcome<Attr>(Errno::RO_FS);
    return Client::mkdir(parent, kj::mv(name), mode, kj::mv(caller));
  }
  kj::Promise<Outcome<Attr>> symlink(InodeId parent, std::string name, std::string target,
                                     Caller caller) override {
    if (isPast(parent)) return Outcome<Attr>(Errno::RO_FS);
    return Client::symlink(parent, kj::mv(name), kj::mv(target), kj::mv(caller));
  }
  kj::Promise<Outcome<Attr>> link(InodeId ino, InodeId parent, std::string name,
                                  Caller caller) override {
    if (isPast(ino) || isPast(parent)) return Outcome<Attr>(Errno::RO_FS);
    return Client::link(ino, parent, kj::mv(name), kj::mv(caller));
  }
  kj::Promise<Outcome<Created>> create(InodeId parent, std::string name, uint32_t mode, int flags,
                                       Caller caller) override {
    if (isPast(parent)) return Outcome<Created>(Errno::RO_FS);
    return Client::create(parent, kj::mv(name), mode, flags, kj::mv(caller));
  }
  kj::Promise<Errno> unlink(InodeId parent, std::string name, Caller caller) override {
    if (isPast(parent)) return Errno::RO_FS;
    return Client::unlink(parent, kj::mv(name), kj::mv(caller));
  }
  kj::Promise<Errno> rmdir(InodeId parent, std::string name, Caller caller) override {
    if (isPast(parent)) return Errno::RO_FS;
    return Client::rmdir(parent, kj::mv(name), kj::mv(caller));
  }
  kj::Promise<Errno> rename(InodeId fromParent, std::string fromName, InodeId toParent,
                            std::string toName, uint32_t flags, Caller caller) override {
    if (isPast(fromParent) || isPast(toParent)) return Errno::RO_FS;
    return Client::rename(fromParent, kj::mv(fromName), toParent, kj::mv(toName), flags,
                          kj::mv(caller));
  }
  kj::Promise<Outcome<Attr>> setattr(InodeId ino, SetAttr set, kj::Maybe<FileHandle> handle,
                                     Caller caller) override {
    if (isPast(ino)) return Outcome<Attr>(Errno::RO_FS);
    return Client::setattr(ino, set, handle, kj::mv(caller));
  }
  kj::Promise<Errno> setxattr(InodeId ino, std::string name, kj::Array<kj::byte> value,
                              Replace replace, Caller caller) override {
    if (isPast(ino)) return Errno::RO_FS;
    return Client::setxattr(ino, kj::mv(name), kj::mv(value), replace, kj::mv(caller));
  }
  kj::Promise<Errno> removexattr(InodeId ino, std::string name, Caller caller) override {
    if (isPast(ino)) return Errno::RO_FS;
    return Client::removexattr(ino, kj::mv(name), kj::mv(caller));
  }

  Past& past() override { return *this; }

 private:
  kj::Promise<Outcome<std::vector<PastEntry>>> versions(PastScope scope) override {
    return softly(askVersions(names(), kj::mv(scope)));
  }
  kj::Promise<Outcome<Page>> deleted(PastScope scope, bool recursive, std::string cursor) override {
    return softly(askDeleted(names(), kj::mv(scope), recursive, kj::mv(cursor)));
  }
  kj::Promise<Outcome<Purged>> purge(PastScope scope) override { return purgeAll(kj::mv(scope)); }
  kj::Promise<Outcome<KeepRule>> keeping(InodeId directory) override {
    return softly(askKeeping(names(), directory, std::nullopt, {}));
  }
  kj::Promise<Outcome<KeepRule>> keep(InodeId directory, KeepRule rule, Caller caller) override {
    return softly(askKeeping(names(), directory, rule, kj::mv(caller)));
  }
  kj::Promise<Outcome<Attr>> reach(PastEntry entry) override { return softly(tree_.reach(entry)); }
  InodeId origin(InodeId ino) override { return tree_.origin(ino); }

  static bool isPast(InodeId ino) { return PastTree::has(ino); }
  static bool isPast(FileHandle handle) { return PastTree::has(InodeId(handle)); }
  template <typename T> kj::Promise<T> softly(Task<T> work) { return soft<T>(kj::mv(work)); }

  Task<Outcome<Attr>> lookupSnap(InodeId directory, bool saved);
  Task<Data> readPast(InodeId ino, uint64_t offset, uint32_t bytes);
  Task<Outcome<uint64_t>> copyPast(InodeId from, uint64_t fromOffset, FileHandle to,
                                   uint64_t toOffset, uint64_t bytes,
                                   kj::Maybe<Caller> unprivileged);
  Task<Outcome<Purged>> purgeAll(PastScope scope);

  PastTree tree_{names()};
};

Task<Outcome<Attr>> WithPast::lookupSnap(InodeId directory, bool saved) {
  // What people have stored under this name stays theirs.
  auto stored = co_await Client::lookup(directory, kSnapName, saved);
  if (stored.err() != Errno::NO_ENT) co_return kj::mv(stored);
  co_return co_await softly(tree_.snapOf(directory));
}

Task<WithPast::Data> WithPast::readPast(InodeId ino, uint64_t offset, uint32_t bytes) {
  constexpr int kTries =
      3;  // a block may have been replaced or have expired since its row was told (C9)
  bytes = kj::min(bytes, kReadBytesMax);
  for (int i = 0; i < kTries; ++i) {
    auto rows = co_await tree_.rows(ino, offset, bytes);
    if (!rows.ok()) co_return rows.err();
    auto data = co_await readSlices(rows->map.slices(offset, bytes), rows->view);
    if (data.err() != Errno::NO_BLOCK) co_return kj::mv(data);
  }
  co_return Errno::IO;
}

Task<Outcome<uint64_t>> WithPast::copyPast(InodeId from, uint64_t fromOffset, FileHandle to,
                                           uint64_t toOffset, uint64_t bytes,
                                           kj::Maybe<Caller> unprivileged) {
  auto rows = co_await tree_.rows(from, fromOffset, bytes);
  if (!rows.ok()) co_return rows.err();
  if (fromOffset >= rows->end || bytes == 0) co_return uint64_t(0);
  bytes = kj::min(bytes, rows->end - fromOffset);
  if (rows->kept) {
    auto cloned = co_await cloneKept(rows->kept, kj::mv(rows->map), fromOffset, to, toOffset, bytes,
                                     unprivileged);
    if (!cloned.ok() || *cloned > 0) co_return kj::mv(cloned);
  }
  auto data = co_await readPast(from, fromOffset,
                                kj::min(bytes, kWriteBytesMax - toOffset % kWriteBytesMax));
  if (!data.ok()) co_return data.err();
  auto written = co_await write(to, toOffset, kj::mv(*data), {}, kj::mv(unprivileged));
  if (!written.ok()) co_return written.err();
  co_return uint64_t(*written);
}

Task<Outcome<Past::Purged>> WithPast::purgeAll(PastScope scope) {
  // A deleted directory goes in the pass after what was in it.
  uint64_t purged = 0;
  for (;;) {
    Purged pass;
    std::string cursor;
    do {
      auto next = co_await softly(purgePiece(names(), scope, cursor, &pass));
      if (!next.ok()) co_return next.err();
      cursor = kj::mv(*next);
    } while (!cursor.empty());
    if (pass.purged == 0) co_return Purged{purged, pass.denied};
    purged += pass.purged;
    // Others may go on deleting. Our clock may lag a little.
    if (scope.before == Time()) scope.before = {names().clock().wallTime().sec + 2, 0};
  }
}

}  // namespace

kj::Own<Vfs> newVfs(Env& env, VfsOptions options) {
  return kj::heap<WithPast>(env, kj::mv(options));
}

}  // namespace dfs
