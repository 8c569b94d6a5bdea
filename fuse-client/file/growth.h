#pragma once
// How one system call has extended a file, so that this can be undone if the call fails (V10, fallocate).
//
// Thread: the loop's. Owner: the requests of that call.

#include "fuse-client/vfs/vfs.h"

#include <kj/refcount.h>

namespace dfs {

class File;

class Growth final : public kj::Refcounted {
 public:
  void goesOn(const File& file);
  // Before each part of the call, by LeasedFile::beginChange(). REQUIRES: the lease and the I/O lock.
  bool mayBeUndone(const File& file) const;  // nobody else has changed the file since it began
  uint64_t sizeBefore() const { return sizeBefore_; }

 private:
  uint64_t sizeBefore_ = 0;
  uint64_t sequence_ = 0;  // of the lease; 0: it has not begun
  uint64_t changes_ = 0;   // File::changes() after its last part
  bool alone_ = true;
};

class DirectWrites {
  // A file's last write(2) that bypassed the page cache. The kernel sends it as concurrent WRITEs, and truncates the file if one fails.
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
  // If the last call was that thread's, through that handle, and failed.

  void save(schema::ClientState::File::Builder to) const;
  void restore(schema::ClientState::File::Reader from);  // its growth can no longer be undone

 private:
  kj::Own<Call> last_;
};

}  // namespace dfs
