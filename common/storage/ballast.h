#pragma once
// Room that is held for what must get through on a full disk (R5): the file `ballast` in the data directory.
//
// Most disks need no room for a write over bytes that are there, or into space that was allocated. Those that copy on write may, and
// so may a quota; and then others rely on that write already. So it is tried until it gets through, and the ballast makes room for it.
//
// Thread: the loop's. Owner: whoever writes; outlives its writes.

#include "common/async/task.h"
#include "common/base/env.h"

#include <kj/function.h>

namespace dfs {

class Ballast {
 public:
  explicit Ballast(Env& env);
  KJ_DISALLOW_COPY(Ballast);

  Task<void> hold();
  // Takes its space if it has none and there is plenty. To be called now and then.
  Task<void> drop();
  // Gives it to whoever needs it now.
  Task<void> lend(uint64_t bytes);
  // Gives up so much, which hold() takes back as soon as there is room for it.
  kj::Promise<Errno> insist(kj::Function<kj::Promise<Errno>()> write);
  // What `write` says in the end, which is not NO_SPACE: until there is room it waits.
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
