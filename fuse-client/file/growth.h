#pragma once
// How one system call has extended a file, so that this can be undone if the call fails (V10,
// fallocate).
//
// Thread: the loop's. Owner: the requests of that call.

#include "fuse-client/vfs/vfs.h"

#include <kj/refcount.h>

namespace dfs {

class File;

class Growth final : public kj::Refcounted {
 public:
  void goesOn(const File& file);
  // LeasedFile::beginChange() calls this before each part of the system call.
  // REQUIRES: the lease and the I/O lock are held.

  bool mayBeUndone(const File& file) const;
  // Returns whether no other call has changed the file since this one began.

  uint64_t sizeBefore() const { return sizeBefore_; }

 private:
  uint64_t sizeBefore_ = 0;
  uint64_t sequence_ = 0;  // The lease's sequence number, or zero before the call has begun.
  uint64_t changes_ = 0;   // The value of File::changes() after the call's last part.
  bool alone_ = true;
};

class DirectWrites {
  // A file's last write(2) that bypassed the page cache. The kernel sends it as concurrent WRITEs,
  // and truncates the file if one fails.
  struct Call : public kj::Refcounted {
    FileHandle handle = 0;
    int32_t tid = 0;
    uint32_t underWay = 0;
    bool failed = false;
    kj::Own<Growth> growth = kj::refcounted<Growth>();
  };

 public:
  class Part {
    // One WRITE. It counts as failed unless succeeded() is called.
   public:
    Part(DirectWrites& writes, FileHandle handle, int32_t tid);
    ~Part() noexcept(false);
    KJ_DISALLOW_COPY(Part);
    kj::Own<Growth> growth() { return kj::addRef(*call_->growth); }
    void succeeded() { succeeded_ = true; }

   private:
    kj::Own<Call> call_;
    bool succeeded_ = false;
  };

  bool isUnderWay() const { return last_.get() != nullptr && last_->underWay > 0; }
  kj::Maybe<kj::Own<Growth>> takeFailed(FileHandle handle, int32_t tid);
  // Returns the growth of the last call, if that thread made it through that handle and it failed.

  void save(schema::ClientState::File::Builder to) const;
  void restore(schema::ClientState::File::Reader from);
  // The growth of a restored call cannot be undone.

 private:
  kj::Own<Call> last_;
};

}  // namespace dfs
