#pragma once
// Room for READs and WRITEs that the kernel sends of its own accord: read-ahead, and the pieces of O_DIRECT calls.
//
// The kernel has only so many of them under way at a time, and then stops every larger read of the mount. Those that have waited here
// for a second, for a storage daemon that is away, shall take no place of others: the kernel's bound grows with them. It is small
// otherwise, for each holds memory here.
//
// Thread: the loop's. Owner: FuseOps.

#include "common/base/limits.h"

#include <kj/function.h>
#include <kj/io.h>

#include <cstdint>

namespace dfs {

class BackgroundRoom {
 public:
  class Place {
    // Of one that waits for long.
   public:
    explicit Place(BackgroundRoom& room) : room_(room) { room_.changed(1); }
    ~Place() noexcept(false) { room_.changed(-1); }
    KJ_DISALLOW_COPY(Place);

   private:
    BackgroundRoom& room_;
  };

  void setBy(kj::Function<void(uint32_t)> tellKernel) { tellKernel_ = kj::mv(tellKernel); }
  // Without it the bound stays.

 private:
  void changed(int32_t by);

  uint32_t waiting_ = 0;
  uint32_t bound_ = kBackgroundMax;  // as the kernel was told
  kj::Maybe<kj::Function<void(uint32_t)>> tellKernel_;
};

kj::Maybe<kj::AutoCloseFd> openFuseControl(uint32_t deviceMajor, uint32_t deviceMinor);
// The kernel's settings for the mount with that minor number. Nothing if this process may not have them.
void tellBackgroundBound(int control, uint32_t bound);

}  // namespace dfs
