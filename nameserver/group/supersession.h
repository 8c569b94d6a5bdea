#pragma once
// The latest recovery generation (`leap`) in which another group is known to have taken over this
// cluster (N10).
// PERSISTED as the name of an empty file, `superseded-by-N`.
//
// Thread: the loop's. Owner: Member.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"

namespace dfs {

class Supersession {
 public:
  explicit Supersession(Disk& disk) : disk_(disk) {}

  Task<void> load();
  void note(uint32_t leap);  // Takes effect at once, and is written to disk in the background.
  uint32_t leap() const { return leap_; }
  Task<uint32_t> exceeds(uint32_t own);

 private:
  Task<void> save();

  Disk& disk_;
  uint32_t leap_ = 0;
  Signal changed_;
  kj::Promise<void> saving_ = nullptr;
};

}  // namespace dfs
