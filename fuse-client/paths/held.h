#pragma once
// RAII wrappers for the resources that must be returned to a Vfs: lookups and open files.
//
// Thread: the loop's.
// Invariant: dropping a promise, at any moment, leaks no lookup and no open file.

#include "common/async/task.h"
#include "fuse-client/vfs/vfs.h"

#include <kj/refcount.h>

#include <utility>

namespace dfs {

class PartLog;

class TreeHost final : private kj::TaskSet::ErrorHandler {
  // The state that all trees on one Vfs share. Owner: the owner of the Vfs. It is destroyed before
  // the Vfs, and after every other object of this folder.
 public:
  TreeHost(Env& env, Vfs& vfs, std::string program = "dfs")
      : env_(env), vfs_(vfs), program_(kj::mv(program)), tasks_(*this) {}
  // `program` is the name under which `dfs top` shows the load.
  ~TreeHost() noexcept(false) { ending_ = true; }
  KJ_DISALLOW_COPY(TreeHost);

  Env& env() { return env_; }
  Vfs& vfs() { return vfs_; }
  PartLog* partLog() { return partLog_; }  // Null if there is none.
  void usePartLog(PartLog* log) { partLog_ = log; }
  void count(uint32_t uid, const LoadCounts& counts) { vfs_.countLoad(uid, program_, counts); }
  bool isOverLimit(uint32_t uid, const LoadCounts& kinds);
  // Considers only the kinds of load whose field in `kinds` is not 0.
  Task<void> awaitLimit(uint32_t uid, LoadCounts kinds);
  // Waits until the limit allows for the load that has been counted so far.

  template <typename T> kj::Promise<T> toTheEnd(kj::Promise<T> work) {
    // Keeps `work` running if the returned promise is dropped, and then discards its result.
    auto pair = kj::newPromiseAndFulfiller<T>();
    auto* to = pair.fulfiller.get();
    auto told = work.then([to](T&& result) { to->fulfill(kj::mv(result)); },
                          [to](kj::Exception&& failure) { to->reject(kj::mv(failure)); });
    inBackground(told.attach(kj::mv(pair.fulfiller)));
    return kj::mv(pair.promise);
  }
  void inBackground(kj::Promise<void> work);  // A failure is logged.
  kj::Promise<void> idle() { return tasks_.onEmpty(); }
  // Resolves when no background work is left, so that the Vfs may be detached. Only one caller may
  // wait at a time.

 private:
  void taskFailed(kj::Exception&& failure) override;

  Env& env_;
  Vfs& vfs_;
  const std::string program_;
  PartLog* partLog_ = nullptr;
  bool ending_ = false;
  kj::TaskSet tasks_;
};

class HeldInode {
  // An inode that stays looked up until the last copy of this object is destroyed. `->` gives its
  // attributes as they were when it was found.
 public:
  HeldInode(Vfs& vfs, const Attr& attr, uint64_t lookups = 1);  // Takes over these lookups.
  HeldInode(const HeldInode& other) : attr_(other.attr_), shared_(kj::addRef(*other.shared_)) {}
  HeldInode(HeldInode&&) noexcept = default;
  HeldInode& operator=(HeldInode other) {
    attr_ = other.attr_;
    shared_ = kj::mv(other.shared_);
    return *this;
  }
  ~HeldInode() noexcept {}

  HeldInode with(const Attr& newer) const;
  const Attr& operator*() const { return attr_; }
  const Attr* operator->() const { return &attr_; }
  bool isFile() const { return attr_.kind == schema::Kind::FILE; }
  bool isDirectory() const { return attr_.kind == schema::Kind::DIRECTORY; }
  bool isSymlink() const { return attr_.kind == schema::Kind::SYMLINK; }

 private:
  struct Shared : kj::Refcounted {
    Shared(Vfs& v, InodeId i, uint64_t n) : vfs(v), ino(i), lookups(n) {}
    ~Shared() noexcept(false) override;
    Vfs& vfs;
    const InodeId ino;
    const uint64_t lookups;
  };
  Attr attr_;
  mutable kj::Own<Shared> shared_;
};

kj::Promise<Outcome<HeldInode>> hold(TreeHost& host, kj::Promise<Outcome<Attr>> counted);
// Wraps the result of any Vfs call that counts a lookup (see vfs.h).

class OpenFile {
  // A file handle that is released when this object is destroyed. The object outlives its promises.
 public:
  OpenFile(TreeHost& host, HeldInode inode, FileHandle handle, uint32_t uid)
      : host_(host), inode_(kj::mv(inode)), handle_(handle), uid_(uid) {}
  OpenFile(OpenFile&& other) noexcept
      : host_(other.host_),
        inode_(kj::mv(other.inode_)),
        handle_(std::exchange(other.handle_, 0)),
        uid_(other.uid_) {}
  ~OpenFile() noexcept;

  const HeldInode& inode() const { return inode_; }
  FileHandle handle() const { return handle_; }
  void chargeTo(uint32_t uid) { uid_ = uid; }  // Makes reads and writes count as that user's load.

  kj::Promise<Outcome<kj::Array<kj::byte>>> read(uint64_t offset, uint32_t bytes);
  // Reads at most kReadBytesMax. The result is shorter than requested only at the end of the file.
  kj::Promise<Errno> write(uint64_t offset, kj::Array<kj::byte> data);
  // Writes all of `data`, or fails with NO_SPACE. Takes at most kWriteBytesMax, and several writes
  // may be in flight. It does not clear set-id bits, so use it only on files that the writer has
  // created.
  kj::Promise<Errno> sync();

 private:
  TreeHost& host_;
  HeldInode inode_;
  FileHandle handle_;
  uint32_t uid_;  // The user whose load this is.
};

}  // namespace dfs
