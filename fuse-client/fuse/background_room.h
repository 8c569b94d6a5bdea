#pragma once
// Adjusts the kernel's limit on background requests, which are the READs and WRITEs of read-ahead
// and the pieces of O_DIRECT calls.
//
// Once that many are in progress, the kernel blocks every larger read on the mount. Requests that
// have waited here for a second, as for an unreachable store, should not crowd out the others, so
// the limit grows with their number. Otherwise it stays small, because each request holds memory
// here.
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
    // Counts one long-waiting request for as long as this object exists.
   public:
    explicit Place(BackgroundRoom& room) : room_(room) { room_.changed(1); }
    ~Place() noexcept(false) { room_.changed(-1); }
    KJ_DISALLOW_COPY(Place);

   private:
    BackgroundRoom& room_;
  };

  void setBy(kj::Function<void(uint32_t)> tellKernel) { tellKernel_ = kj::mv(tellKernel); }
  // Sets the function that gives the kernel a new limit. Without it the limit never changes.

 private:
  void changed(int32_t by);

  uint32_t waiting_ = 0;
  uint32_t bound_ = kBackgroundMax;  // The limit that the kernel was last given.
  kj::Maybe<kj::Function<void(uint32_t)>> tellKernel_;
};

kj::Maybe<kj::AutoCloseFd> openFuseControl(uint32_t deviceMajor, uint32_t deviceMinor);
// Opens the fusectl directory of the mount with that device number. Returns null if this process
// has no access to it.
void tellBackgroundBound(int control, uint32_t bound);

}  // namespace dfs
