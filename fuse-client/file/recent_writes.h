#pragma once
// The contents of small files that this mount has just written, for their first read. The kernel drops a file's pages when it sees the
// new mtime, and never keeps a page that was written in part, so that read would go to the stores.
//
// Thread: the loop's. Owner: FileTable.
// Invariants:
//   1. A copy is the whole file. It is served only under the lease that it was written under, and if nothing else has changed the file.
//   2. All copies together stay within the budget; the oldest give way.

#include "fuse-client/file/file.h"

#include <list>
#include <unordered_map>
#include <vector>

namespace dfs {

class RecentWrites {
 public:
  static constexpr uint64_t kFileBytesKept = 1U << 20;

  explicit RecentWrites(uint64_t bytesMax) : bytesMax_(bytesMax) {}
  KJ_DISALLOW_COPY(RecentWrites);

  void add(File& file, uint64_t sizeBefore, uint64_t offset, kj::ArrayPtr<const kj::byte> data);
  // A write that has its place in the file, and is counted in File::changes(). If it fails, forget() must follow.
  kj::Maybe<kj::Array<kj::byte>> read(File& file, uint64_t offset, uint32_t bytes);
  // Null: ask the stores. A read up to the end drops the copy: the kernel has it then. REQUIRES: the session's lease is valid.
  void forget(InodeId ino);

  uint64_t bytesMax() const { return bytesMax_; }
  void leaveRoom(
      uint64_t bytes);  // so much of the budget, at most all, is in other use from now on

 private:
  struct Copy {
    InodeId ino;
    uint64_t changes = 0;  // of the file, with the last write in here
    uint32_t losses = 0;
    std::vector<kj::byte> data = {};

    uint64_t cost() const { return data.capacity() + 2 * sizeof(Copy); }
  };

  const uint64_t bytesMax_;
  uint64_t bytes_ = 0;
  uint64_t otherBytes_ = 0;
  std::list<Copy> copies_;  // the oldest first
  std::unordered_map<uint64_t, std::list<Copy>::iterator> byInode_;
};

}  // namespace dfs
