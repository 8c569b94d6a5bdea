#pragma once
// Detects a program that reads small files in a certain order, and predicts the files that it will
// read next. It looks only at the metadata cache, and pauses where the cache knows no more.
//
// Thread: the loop's. Owner: PrefetchCandidates; the cache outlives it.
// Invariant: it predicts files of another directory only after the program itself has followed the
// order out of a directory.

#include "fuse-client/meta/metadata_cache.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

namespace dfs {

inline uint64_t prefetchCost(uint32_t fileBytes) {
  // Returns the bytes of memory and of credit that a file takes, including the bookkeeping.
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

  void restart(InodeId ino, InodeId directory);  // Begins a new run with this file.
  bool advance(InodeId ino);  // Returns false if `ino` is not one of the next files.

  std::vector<InodeId> takeDue(uint64_t windowBytes, uint64_t creditBytes);
  // Returns the files to fetch, which refill the window once half of it is read. They cost at most
  // `creditBytes`.

 private:
  struct Entry {
    InodeId ino, directory;
    uint64_t cost;
  };

  bool extendTo(size_t entries);  // Returns false if the cache knows of fewer files.
  bool stepInWalk();              // This and the next return false if the cursor cannot move.
  bool stepInNumbers();
  bool moveBehind(InodeId ino, InodeId directory);
  bool addIfSmall(InodeId ino);

  MetadataCache& cache_;
  const Order order_;

  size_t length_ = 0;  // The number of files read in this run.
  InodeId directory_;  // The directory of the run's first file.
  bool hasLeftDirectory_ = false;

  std::deque<Entry> ahead_;  // The files between the last one read and the cursor.
  size_t taken_ = 0;         // How many of the first entries takeDue() has returned.
  uint64_t takenCost_ = 0;
  InodeId cursorDirectory_;  // Only for WALK. Zero means that there is no cursor.
  uint64_t cursor_ = 0;      // the last cookie or inode number passed
};

}  // namespace dfs
