#include "common/base/buffer_pool.h"

#include <kj/debug.h>
#include <kj/refcount.h>
#include <sys/mman.h>

#include <atomic>
#include <bit>
#include <utility>

#if __has_feature(address_sanitizer)
#include <sanitizer/asan_interface.h>
#endif

namespace dfs {
namespace {

constexpr size_t kHugePageBytes = 2 << 20;
constexpr size_t kPoolBytes = BufferPool::kSlots * BufferPool::kSlotBytes;
static_assert(BufferPool::kSlots == 64 && BufferPool::kSlotBytes % kUnitBytes == 0);
static_assert(kPoolBytes % kHugePageBytes == 0 && kPoolBytes / kHugePageBytes <= 64);

thread_local BufferPool* poolOfThread = nullptr;

uint64_t hugePagesOf(uint64_t slots) {
  uint64_t pages = 0;
  for (; slots != 0; slots &= slots - 1) {
    size_t first = std::countr_zero(slots) * BufferPool::kSlotBytes;
    size_t last = first + BufferPool::kSlotBytes - 1;
    pages |= uint64_t{1} << first / kHugePageBytes | uint64_t{1} << last / kHugePageBytes;
  }
  return pages;
}

void setAccessible(void* memory, size_t bytes, bool accessible) {
#if __has_feature(address_sanitizer)
  (accessible ? __asan_unpoison_memory_region : __asan_poison_memory_region)(memory, bytes);
#endif
}

}  // namespace

class BufferPool::Region final : public kj::AtomicRefcounted {
  // The mapping. The pool and each buffer hold a reference. Only the pool's thread takes slots, so one that it sees free stays free.
 public:
  Region() {
    mapping_ =
        mmap(nullptr, kMappedBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    KJ_REQUIRE(mapping_ != MAP_FAILED, "out of memory", kMappedBytes);
    first_ =
        static_cast<kj::byte*>(mapping_) + -reinterpret_cast<uintptr_t>(mapping_) % kHugePageBytes;
    (void)madvise(first_, kPoolBytes, MADV_HUGEPAGE);  // without, they are ordinary pages
  }
  ~Region() noexcept(false) override {
    setAccessible(first_, kPoolBytes, true);
    munmap(mapping_, kMappedBytes);
  }

  uint64_t usedSlots() const { return used_.load(std::memory_order_acquire); }

  kj::Array<kj::byte> take(size_t slot, size_t bytes) {
    used_.fetch_or(uint64_t{1} << slot, std::memory_order_relaxed);
    references_[slot] = kj::atomicAddRef(*this);
    setAccessible(first_ + slot * kSlotBytes, bytes, true);
    return {first_ + slot * kSlotBytes, bytes, disposer_};
  }

  void release(uint64_t pages) {
    // Whole huge pages, so that the next use gets huge ones again.
    for (; pages != 0; pages &= pages - 1) {
      auto* page = first_ + std::countr_zero(pages) * kHugePageBytes;
      (void)madvise(page, kHugePageBytes, MADV_DONTNEED);  // refused only for locked memory
    }
  }

 private:
  static constexpr size_t kMappedBytes = kPoolBytes + kHugePageBytes;

  struct SlotDisposer final : public kj::ArrayDisposer {
    explicit SlotDisposer(Region& of) : region(of) {}
    void disposeImpl(void* buffer, size_t, size_t, size_t, void (*)(void*)) const override {
      region.giveBack(buffer);
    }
    Region& region;
  };

  void giveBack(void* buffer) {
    size_t slot = (static_cast<kj::byte*>(buffer) - first_) / kSlotBytes;
    setAccessible(buffer, kSlotBytes, false);
    auto reference = kj::mv(references_[slot]);  // perhaps the last
    used_.fetch_and(~(uint64_t{1} << slot), std::memory_order_release);
  }

  void* mapping_;
  kj::byte* first_;
  std::atomic<uint64_t> used_ = 0;
  kj::Own<Region> references_[kSlots];
  SlotDisposer disposer_{*this};
};

BufferPool::BufferPool(kj::Timer& timer) : timer_(timer), region_(kj::atomicRefcounted<Region>()) {
  KJ_REQUIRE(poolOfThread == nullptr, "a thread has one buffer pool");
  poolOfThread = this;
}

BufferPool::~BufferPool() noexcept(false) {
  poolOfThread = nullptr;
}

kj::Array<kj::byte> BufferPool::tryTake(size_t bytes) {
  if (bytes < kBytesMin || bytes > kSlotBytes || poolOfThread == nullptr) return nullptr;
  return poolOfThread->take(bytes);
}

kj::Array<kj::byte> BufferPool::take(size_t bytes) {
  size_t slot = std::countr_one(region_->usedSlots());  // the lowest, so that the others can idle
  if (slot == kSlots) return nullptr;
  if (residentPages_ == 0) releasing_ = releaseWhenIdle().eagerlyEvaluate(nullptr);
  recentPages_ |= hugePagesOf(uint64_t{1} << slot);
  residentPages_ |= recentPages_;
  return region_->take(slot, bytes);
}

kj::Promise<void> BufferPool::releaseWhenIdle() {
  return timer_.afterDelay(kIdleMs * kj::MILLISECONDS).then([this]() -> kj::Promise<void> {
    region_->release(residentPages_ & ~recentPages_);
    residentPages_ = std::exchange(recentPages_, hugePagesOf(region_->usedSlots()));
    if (residentPages_ == 0) return kj::READY_NOW;
    return releaseWhenIdle();
  });
}

}  // namespace dfs
