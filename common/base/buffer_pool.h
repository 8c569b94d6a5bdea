#pragma once
// Memory for the largest buffers of file data, in huge pages where the kernel gives them. An O_DIRECT request from such a buffer has one or
// two physical segments instead of 256, which the disk serves much faster. While a pool exists, alignedBytes() on its thread uses it.
//
// Thread: made, used and destroyed on the loop's. Its buffers may be freed on any thread, and may outlive it.
// Owner: main(). The timer outlives it.
// Invariants:
//   1. It never has more than kSlots * kSlotBytes of memory.
//   2. A huge page returns to the kernel once none of its buffers has been in use for a whole period of kIdleMs.
//   3. Like any other from alignedBytes(), a buffer holds old bytes until its user has filled it.

#include "common/base/limits.h"

#include <kj/array.h>
#include <kj/timer.h>

namespace dfs {

class BufferPool {
 public:
  static constexpr size_t kSlots = 64;
  static constexpr size_t kSlotBytes = kWriteBytesMax + (32 << 10);  // with the rest of a frame
  static constexpr size_t kBytesMin = kWriteBytesMax / 2;
  static constexpr uint64_t kIdleMs = 2'000;

  explicit BufferPool(kj::Timer& timer);  // REQUIRES: this thread has no other
  ~BufferPool() noexcept(false);
  KJ_DISALLOW_COPY(BufferPool);

  static kj::Array<kj::byte> tryTake(size_t bytes);
  // From this thread's pool, at a multiple of kUnitBytes. Null: there is none, it is exhausted, or `bytes` is not within kBytesMin and
  // kSlotBytes.

 private:
  class Region;

  kj::Array<kj::byte> take(size_t bytes);
  kj::Promise<void> releaseWhenIdle();

  kj::Timer& timer_;
  kj::Own<Region> region_;
  uint64_t recentPages_ = 0;    // one bit for each huge page: in use during this period
  uint64_t residentPages_ = 0;  // not yet returned; `releasing_` runs while there are any
  kj::Promise<void> releasing_ = nullptr;
};

}  // namespace dfs
