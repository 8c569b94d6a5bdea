// The Vfs as it is handed out: the Client, which knows the present alone, and in front of it the past. Each call goes to the one that has
// its inode. The handle of something in the past is its inode's number, which the Client's own never reach.

#include "fuse-client/vfs/client.h"
#include "fuse-client/vfs/past_lists.h"
#include "fuse-client/vfs/past_tree.h"
#include "fuse-client/vfs/stored_snaps.h"

#include <fcntl.h>

namespace dfs {
namespace {

class WithPast final : public Client, private Past {
 public:
  WithPast(Env& env, VfsOptions options)
      : Client(env, options), snaps_(*this, tree_, kj::mv(options.snapName)) {}
  using Data = Outcome<kj::Array<kj::byte>>;

  // --- what reads
  kj::Promise<Outcome<Attr>> lookup(InodeId parent, std::string name, bool saved) override {
    if (name != ".") parent = snaps_.resolve(parent);
    if (isPast(parent)) return softly(tree_.lookup(parent, kj::mv(name)));
    if (snaps_.isName(name)) return softly(snaps_.lookup(parent, saved));
    if (snaps_.isStored(parent)) return softly(snaps_.lookupIn(parent, kj::mv(name), saved));
    return Client::lookup(parent, kj::mv(name), saved);
  }
  void forget(InodeId ino, uint64_t lookups) override {
    if (!isPast(ino)) return Client::forget(ino, lookups);
    bool wasAlias = snaps_.resolve(ino) != ino;
    tree_.forget(ino, lookups);
    if (wasAlias && !tree_.isPlaceholder(ino)) snaps_.release(ino);
  }
  uint64_t timeoutMs(Attr& attr) override { return isPast(attr.ino) ? 0 : Client::timeoutMs(attr); }
  uint64_t nameTimeoutMs(InodeId directory, const std::string& name, InodeId ino,
                         bool mayEnd) override {
    if (isPast(directory) || isPast(ino) || snaps_.isName(name) ||
        (!ino && snaps_.isStored(directory)))
      return 0;
    return Client::nameTimeoutMs(directory, name, ino, mayEnd);
  }
  kj::Promise<Outcome<Opened>> open(InodeId ino, int flags, Caller caller) override {
    if (!isPast(ino)) return Client::open(ino, flags, kj::mv(caller));
    if ((flags & (O_ACCMODE | O_TRUNC)) != O_RDONLY) return Outcome<Opened>(Errno::RO_FS);
    return Outcome<Opened>(Opened{ino.value, false});
  }
  kj::Promise<Outcome<Attr>> getattr(InodeId ino, int32_t tid) override {
    if (auto stored = snaps_.resolve(ino); stored != ino)
      return numbered(ino, getattr(stored, tid));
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
    ino = snaps_.resolve(ino);
    if (isPast(ino)) return softly(tree_.getxattr(ino, kj::mv(name)));
    return Client::getxattr(ino, kj::mv(name));
  }
  kj::Promise<Outcome<std::vector<std::string>>> listxattr(InodeId ino, Caller caller) override {
    ino = snaps_.resolve(ino);
    if (isPast(ino)) return softly(tree_.listxattr(ino, caller.uid == 0));
    return Client::listxattr(ino, kj::mv(caller));
  }
  kj::Promise<Outcome<DirHandle>> opendir(InodeId ino) override {
    if (isPast(ino)) return Outcome<DirHandle>(ino.value);
    return Client::opendir(ino);
  }
  kj::Promise<Outcome<std::vector<Listing>>> readdir(InodeId ino, DirHandle handle, uint64_t cookie,
                                                     uint32_t entriesMax, bool attrs) override {
    if (snaps_.affectsListing(ino)) return snaps_.readdir(ino, cookie, entriesMax, attrs);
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
    ino = snaps_.resolve(ino);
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

  // --- what is refused in the past, and makes `.snap` a real directory
  kj::Promise<Outcome<Attr>> mknod(InodeId parent, std::string name, schema::Kind kind,
                                   uint32_t mode, uint64_t rdev, Caller caller) override {
    if (isPast(parent)) {
      return changeSnap<Outcome<Attr>>(parent, caller,
                                       [this, name, kind, mode, rdev, caller](InodeId stored) {
                                         return mknod(stored, name, kind, mode, rdev, caller);
                                       });
    }
    return Client::mknod(parent, kj::mv(name), kind, mode, rdev, kj::mv(caller));
  }
  kj::Promise<Outcome<Attr>> mkdir(InodeId parent, std::string name, uint32_t mode,
                                   Caller caller) override {
    if (isPast(parent)) {
      return changeSnap<Outcome<Attr>>(parent, caller, [this, name, mode, caller](InodeId stored) {
        return mkdir(stored, name, mode, caller);
      });
    }
    return Client::mkdir(parent, kj::mv(name), mode, kj::mv(caller));
  }
  kj::Promise<Outcome<Attr>> symlink(InodeId parent, std::string name, std::string target,
                                     Caller caller) override {
    if (isPast(parent)) {
      return changeSnap<Outcome<Attr>>(parent, caller,
                                       [this, name, target, caller](InodeId stored) {
                                         return symlink(stored, name, target, caller);
                                       });
    }
    return Client::symlink(parent, kj::mv(name), kj::mv(target), kj::mv(caller));
  }
  kj::Promise<Outcome<Attr>> link(InodeId ino, InodeId parent, std::string name,
                                  Caller caller) override {
    if (isPast(ino)) return Outcome<Attr>(Errno::RO_FS);
    if (isPast(parent)) {
      return changeSnap<Outcome<Attr>>(parent, caller, [this, ino, name, caller](InodeId stored) {
        return link(ino, stored, name, caller);
      });
    }
    return Client::link(ino, parent, kj::mv(name), kj::mv(caller));
  }
  kj::Promise<Outcome<Created>> create(InodeId parent, std::string name, uint32_t mode, int flags,
                                       Caller caller) override {
    if (isPast(parent)) {
      return changeSnap<Outcome<Created>>(parent, caller,
                                          [this, name, mode, flags, caller](InodeId stored) {
                                            return create(stored, name, mode, flags, caller);
                                          });
    }
    return Client::create(parent, kj::mv(name), mode, flags, kj::mv(caller));
  }
  kj::Promise<Errno> unlink(InodeId parent, std::string name, Caller caller) override {
    parent = snaps_.resolve(parent);
    if (isPast(parent)) return Errno::RO_FS;
    return Client::unlink(parent, kj::mv(name), kj::mv(caller));
  }
  kj::Promise<Errno> rmdir(InodeId parent, std::string name, Caller caller) override {
    parent = snaps_.resolve(parent);
    if (isPast(parent)) return Errno::RO_FS;
    return Client::rmdir(parent, kj::mv(name), kj::mv(caller));
  }
  kj::Promise<Errno> rename(InodeId fromParent, std::string fromName, InodeId toParent,
                            std::string toName, uint32_t flags, Caller caller) override {
    fromParent = snaps_.resolve(fromParent);
    if (isPast(fromParent)) return Errno::RO_FS;
    if (isPast(toParent)) {
      return changeSnap<Errno>(toParent, caller,
                               [this, fromParent, fromName, toName, flags, caller](InodeId stored) {
                                 return rename(fromParent, fromName, stored, toName, flags, caller);
                               });
    }
    return Client::rename(fromParent, kj::mv(fromName), toParent, kj::mv(toName), flags,
                          kj::mv(caller));
  }
  kj::Promise<Outcome<Attr>> setattr(InodeId ino, SetAttr set, kj::Maybe<FileHandle> handle,
                                     Caller caller) override {
    if (isPast(ino)) {
      return changeSnap<Outcome<Attr>>(ino, caller, [this, ino, set, caller](InodeId stored) {
        return numbered(ino, setattr(stored, set, nullptr, caller));
      }, StoredSnaps::Cause::NEW_ATTRIBUTES);
    }
    return Client::setattr(ino, set, handle, kj::mv(caller));
  }
  kj::Promise<Errno> setxattr(InodeId ino, std::string name, kj::Array<kj::byte> value,
                              Replace replace, Caller caller) override {
    if (isPast(ino)) {
      return changeSnap<Errno>(
          ino, caller, [this, name, bytes = kj::mv(value), replace, caller](InodeId stored) {
            return setxattr(stored, name, kj::heapArray(bytes.asPtr()), replace, caller);
          }, StoredSnaps::Cause::NEW_ATTRIBUTES);
    }
    return Client::setxattr(ino, kj::mv(name), kj::mv(value), replace, kj::mv(caller));
  }
  kj::Promise<Errno> removexattr(InodeId ino, std::string name, Caller caller) override {
    if (isPast(ino)) {
      return changeSnap<Errno>(ino, caller, [this, name, caller](InodeId stored) {
        return removexattr(stored, name, caller);
      }, StoredSnaps::Cause::NEW_ATTRIBUTES);
    }
    return Client::removexattr(ino, kj::mv(name), kj::mv(caller));
  }

  Past& past() override { return *this; }

 private:
  kj::Promise<Outcome<std::vector<PastEntry>>> versions(PastScope scope) override {
    return softly(askVersions(names(), confined(kj::mv(scope))));
  }
  kj::Promise<Outcome<Page>> deleted(PastScope scope, bool recursive, std::string cursor) override {
    return softly(askDeleted(names(), confined(kj::mv(scope)), recursive, kj::mv(cursor)));
  }
  kj::Promise<Outcome<Purged>> purge(PastScope scope) override { return purgeAll(kj::mv(scope)); }
  kj::Promise<Outcome<KeepRule>> keeping(InodeId directory) override {
    return softly(askKeeping(names(), directory, std::nullopt, {}));
  }
  kj::Promise<Outcome<KeepRule>> keep(InodeId directory, KeepRule rule, Caller caller) override {
    return softly(askKeeping(names(), directory, rule, kj::mv(caller)));
  }
  kj::Promise<Outcome<Attr>> reach(PastEntry entry) override { return softly(tree_.reach(entry)); }
  kj::Promise<Outcome<Attr>> directoryAt(InodeId directory, std::string time) override {
    directory = snaps_.resolve(directory);
    return softly(tree_.directoryAt(directory, kj::mv(time), directory));
  }
  bool isPlaceholder(InodeId ino) override { return tree_.isPlaceholder(snaps_.resolve(ino)); }
  InodeId origin(InodeId ino) override {
    return snaps_.resolve(ino) != ino ? ino : tree_.origin(ino);
  }

  static bool isPast(InodeId ino) { return PastTree::has(ino); }
  static bool isPast(FileHandle handle) { return PastTree::has(InodeId(handle)); }
  template <typename T> kj::Promise<T> softly(Task<T> work) { return soft<T>(kj::mv(work)); }

  PastScope confined(PastScope scope) {
    scope.directory = snaps_.resolve(scope.directory);
    if (!scope.root) scope.root = root();
    return scope;
  }
  static kj::Promise<Outcome<Attr>> numbered(InodeId ino, kj::Promise<Outcome<Attr>> asked) {
    return asked.then([ino](Outcome<Attr>&& attr) {
      if (attr.ok()) attr->ino = ino;
      return kj::mv(attr);
    });
  }
  template <typename T>
  Task<T> changeSnap(InodeId ino, Caller caller, kj::Function<kj::Promise<T>(InodeId)> change,
                     StoredSnaps::Cause cause = StoredSnaps::Cause::NEW_ENTRY) {
    // Calls `change` with the real directory. RO_FS for anything else of the past.
    if (isPlaceholder(ino)) {
      auto err = co_await softly(snaps_.store(ino, caller, cause));
      if (err != Errno::OK) co_return err;
    }
    if (isPast(snaps_.resolve(ino))) co_return Errno::RO_FS;
    co_return co_await change(snaps_.resolve(ino));
  }

  Task<Data> readPast(InodeId ino, uint64_t offset, uint32_t bytes);
  Task<Outcome<uint64_t>> copyPast(InodeId from, uint64_t fromOffset, FileHandle to,
                                   uint64_t toOffset, uint64_t bytes,
                                   kj::Maybe<Caller> unprivileged);
  Task<Outcome<Purged>> purgeAll(PastScope scope);

  PastTree tree_{names()};
  StoredSnaps snaps_;
};

Task<WithPast::Data> WithPast::readPast(InodeId ino, uint64_t offset, uint32_t bytes) {
  constexpr int kTries =
      3;  // a block may have been replaced or have expired since its row was told (C9)
  bytes = kj::min(bytes, kReadBytesMax);
  for (int i = 0; i < kTries; ++i) {
    auto rows = co_await tree_.rows(ino, offset, bytes);
    if (!rows.ok()) co_return rows.err();
    auto data = co_await readSlices(rows->map.slices(offset, bytes), rows->view);
    if (data.ok() && !rows->kept) {
      // Meanwhile the file may have been moved away and written (P6).
      auto still = co_await tree_.getattr(ino);
      if (!still.ok()) co_return still.err();
    }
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
