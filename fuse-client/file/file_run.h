#pragma once
// Detects a program that reads small files in one order, and names the files that it will read next.
// It looks only at the metadata cache, and pauses where that knows no more.
//
// Thread: the loop's. Owner: PrefetchCandidates; the cache outlives it.
// Invariant: it names files of another directory only after the program itself has followed the
// order out of a directory.

#include "fuse-client/meta/metadata_cache.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

namespace dfs {

inline uint64_t prefetchCost(uint32_t fileBytes) {
  // Bytes of memory and of budget, with the bookkeeping.
  return uint64_t{fileBytes} + 256;
}

class FileRun {
 public:
  enum class Order {
    WALK,    // depth first through the listings, as by find and tar
    NUMBER,  // by inode number, which is mostly the order of creation
  };
  FileRun(MetadataCache& cache, Order order) : cache_(cache), order_(order) {}
  KJ_DISALLOW_COPY(FileRun);

  void restart(InodeId ino, InodeId directory);  // the run begins with this file
  bool advance(InodeId ino);                     // false: it is not one of the next files

  std::vector<InodeId> takeDue(uint64_t windowBytes, uint64_t creditBytes);
  // Refills the window once half of it is read. The result costs at most `creditBytes`.

 private:
  struct Entry {
    InodeId ino, directory;
    uint64_t cost;
  };

  bool extendTo(size_t entries);  // false: the cache knows of fewer
  bool stepInWalk();              // these two return false if the cursor cannot move
  bool stepInNumbers();
  bool moveBehind(InodeId ino, InodeId directory);
  bool addIfSmall(InodeId ino);

  MetadataCache& cache_;
  const Order order_;

  size_t length_ = 0;  // files read
  InodeId directory_;  // of the first one
  bool hasLeftDirectory_ = false;

  std::deque<Entry> ahead_;  // from the last file read up to the cursor
  size_t taken_ = 0;         // so many of its first entries were due
  uint64_t takenCost_ = 0;
  InodeId cursorDirectory_;  // WALK; 0: there is no cursor
  uint64_t cursor_ = 0;      // the last cookie or inode number passed
};

}  // namespace dfs
