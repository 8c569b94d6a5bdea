#pragma once
// What a Vfs wants back, as objects that give it back: lookups and open files.
//
// Thread: the loop's.
// Invariant: nothing stays looked up or open because a promise was dropped, at whatever moment.

#include "common/async/task.h"
#include "fuse-client/vfs/vfs.h"

#include <kj/refcount.h>

#include <utility>

namespace dfs {

class PartLog;

class TreeHost final : private kj::TaskSet::ErrorHandler {
  // What all trees on one Vfs share. Owner: that of the Vfs. It goes before the Vfs, and after
  // every other object of this folder.
 public:
  TreeHost(Env& env, Vfs& vfs, std::string program = "dfs")  // its name in `dfs top`
      : env_(env), vfs_(vfs), program_(kj::mv(program)), tasks_(*this) {}
  ~TreeHost() noexcept(false) { ending_ = true; }
  KJ_DISALLOW_COPY(TreeHost);

  Env& env() { return env_; }
  Vfs& vfs() { return vfs_; }
  PartLog* partLog() { return partLog_; }  // null: there is none
  void usePartLog(PartLog* log) { partLog_ = log; }
  void count(uint32_t uid, const LoadCounts& counts) { vfs_.countLoad(uid, program_, counts); }
  bool isOverLimit(uint32_t uid, const LoadCounts& kinds);  // of those that are not 0
  Task<void> awaitLimit(uint32_t uid, LoadCounts kinds);    // for what was counted until now

  template <typename T> kj::Promise<T> toTheEnd(kj::Promise<T> work) {
    // It goes on when the promise is dropped, and its result is dropped then.
    auto pair = kj::newPromiseAndFulfiller<T>();
    auto* to = pair.fulfiller.get();
    auto told = work.then([to](T&& result) { to->fulfill(kj::mv(result)); },
                          [to](kj::Exception&& failure) { to->reject(kj::mv(failure)); });
    inBackground(told.attach(kj::mv(pair.fulfiller)));
    return kj::mv(pair.promise);
  }
  void inBackground(kj::Promise<void> work);  // a failure is logged
  kj::Promise<void> idle() { return tasks_.onEmpty(); }
  // Nothing goes on in the background: the Vfs may be detached. One waits at a time.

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
  // An inode that stays looked up until the last copy of this goes. `->` gives its attributes as
  // they were when it was found.
 public:
  HeldInode(Vfs& vfs, const Attr& attr, uint64_t lookups = 1);  // takes these lookups over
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
// Of any call of the Vfs whose answer "counts".

class OpenFile {
  // A handle that is released when this goes. It outlives its promises.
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
  void chargeTo(uint32_t uid) { uid_ = uid; }  // its reads and writes count as that user's load

  kj::Promise<Outcome<kj::Array<kj::byte>>> read(uint64_t offset, uint32_t bytes);
  // At most kReadBytesMax; shorter only at the end of the file.
  kj::Promise<Errno> write(uint64_t offset, kj::Array<kj::byte> data);
  // All of it, or NO_SPACE. At most kWriteBytesMax; several may be under way. Set-id bits stay, so
  // this is for files that the writer has made.
  kj::Promise<Errno> sync();

 private:
  TreeHost& host_;
  HeldInode inode_;
  FileHandle handle_;
  uint32_t uid_;  // of its user
};

}  // namespace dfs
