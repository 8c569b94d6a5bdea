#pragma once
// Disk space that is reserved for the writes that must succeed on a full disk (R5). It is held by
// the file `ballast` in the data directory.
//
// On most file systems, an overwrite or a write into allocated space needs no room. With
// copy-on-write or a quota it may, and by then others already rely on that write. So the write is
// retried until it succeeds, and the ballast is released to make room for it.
//
// Thread: the loop's. Owner: the component that writes. The ballast outlives the writes.

#include "common/async/task.h"
#include "common/base/env.h"

#include <kj/function.h>

namespace dfs {

class Ballast {
 public:
  explicit Ballast(Env& env);
  KJ_DISALLOW_COPY(Ballast);

  Task<void> hold();
  // Reserves the space if it is not reserved and the disk has plenty. Call it periodically.

  Task<void> drop();
  // Releases all the reserved space.

  Task<void> lend(uint64_t bytes);
  // Releases `bytes` of the space, which hold() takes back as soon as there is room.

  kj::Promise<Errno> insist(kj::Function<kj::Promise<Errno>()> write);
  // Calls `write`, and returns its first result other than NO_SPACE. On a full disk it releases the
  // reserved space, and retries until there is room.

  bool insisting() const { return waiting_ > 0; }

 private:
  Task<Errno> tryOn(kj::Function<kj::Promise<Errno>()> write);

  Env& env_;
  uint64_t bytes_ = 0;
  kj::Own<DiskFile> file_;
  bool held_ = false;
  bool busy_ = false;
  uint32_t waiting_ = 0;
};

}  // namespace dfs
