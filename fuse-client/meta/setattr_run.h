#pragma once
// Recognizes a program that changes the attributes of one file after another, such as `chown -R` or
// `cp -rl` (D6).
//
// Thread: the loop's; a value. Owner: DirectoryLeases. Times are bootMs.

#include "common/base/ids.h"

#include <utility>

namespace dfs {

class SetattrRun {
 public:
  void add(InodeId ino, uint64_t nowMs) {
    if (nowMs > std::exchange(lastMs_, nowMs) + kPauseMs) inodes_ = 0;
    if (std::exchange(last_, ino) != ino) ++inodes_;
  }
  bool isLong() const { return inodes_ >= kInodesMin; }

 private:
  static constexpr uint64_t kInodesMin = 4, kPauseMs = 5'000;

  InodeId last_;
  uint64_t lastMs_ = 0;
  uint64_t inodes_ = 0;
};

}  // namespace dfs
