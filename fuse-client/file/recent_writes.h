#pragma once
// Caches the contents of small files that this mount has just written, for their first read. That
// read would otherwise go to the stores, because the kernel drops a file's pages when it sees the
// new mtime, and never keeps a partly written page.
//
// Thread: the loop's. Owner: FileTable.
// Invariants:
//   1. A copy holds the whole file. It is served only under the lease under which it was written,
//      and only if nothing else has changed the file.
//   2. All copies together stay within the budget; the oldest are evicted first.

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
  // Adds a write whose offset is final, and which File::changes() has counted. If the write then
  // fails, the caller must call forget().
  kj::Maybe<kj::Array<kj::byte>> read(File& file, uint64_t offset, uint32_t bytes);
  // Returns null if the caller must ask the stores. A read up to the end of the file drops the
  // copy, since the kernel then has the data. REQUIRES: the session's lease is valid.
  void forget(InodeId ino);

  uint64_t bytesMax() const { return bytesMax_; }
  void leaveRoom(uint64_t bytes);
  // Sets how much of the budget is in other use, and evicts copies to fit.
  // REQUIRES: bytes <= bytesMax()

 private:
  struct Copy {
    InodeId ino;
    uint64_t changes = 0;  // File::changes() as of the last write in this copy.
    uint32_t losses = 0;
    std::vector<kj::byte> data = {};

    uint64_t cost() const { return data.capacity() + 2 * sizeof(Copy); }
  };

  const uint64_t bytesMax_;
  uint64_t bytes_ = 0;
  uint64_t otherBytes_ = 0;
  std::list<Copy> copies_;  // The oldest comes first.
  std::unordered_map<uint64_t, std::list<Copy>::iterator> byInode_;
};

}  // namespace dfs
