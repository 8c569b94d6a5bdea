#pragma once
// Memory for the largest buffers of file data, in huge pages where the kernel provides them. An
// O_DIRECT request from such a buffer has one or two physical segments instead of 256, which the
// disk serves much faster. While a pool exists, alignedBytes() uses it on the pool's thread.
//
// Thread: the pool is made, used and destroyed on the loop's. Its buffers may be freed on any
// thread, and may outlive it.
// Owner: main(). The timer outlives it.
// Invariants:
//   1. The pool never has more than kSlots * kSlotBytes of memory.
//   2. A huge page returns to the kernel once none of its buffers has been in use for a whole
//      period of kIdleMs.
//   3. Like any buffer from alignedBytes(), a buffer holds old bytes until its user fills it.

#include "common/base/limits.h"

#include <kj/array.h>
#include <kj/timer.h>

namespace dfs {

class BufferPool {
 public:
  static constexpr size_t kSlots = 64;
  static constexpr size_t kSlotBytes = kWriteBytesMax + (32 << 10);
  // A slot has room for the largest write and the rest of its frame.

  static constexpr size_t kBytesMin = kWriteBytesMax / 2;
  static constexpr uint64_t kIdleMs = 2'000;

  explicit BufferPool(kj::Timer& timer);  // REQUIRES: this thread has no other pool.
  ~BufferPool() noexcept(false);
  KJ_DISALLOW_COPY(BufferPool);

  static kj::Array<kj::byte> tryTake(size_t bytes);
  // Returns a buffer from this thread's pool, aligned to kUnitBytes. Returns null if the thread has
  // no pool, the pool is exhausted, or `bytes` is not between kBytesMin and kSlotBytes.

 private:
  class Region;

  kj::Array<kj::byte> take(size_t bytes);
  kj::Promise<void> releaseWhenIdle();

  kj::Timer& timer_;
  kj::Own<Region> region_;
  uint64_t recentPages_ = 0;  // A bit for each huge page that was in use during this period.
  uint64_t residentPages_ = 0;
  // The pages not yet returned. `releasing_` runs while there are any.

  kj::Promise<void> releasing_ = nullptr;
};

}  // namespace dfs
