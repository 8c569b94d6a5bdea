// Method: virtual time; mincore(2) tells what memory the pool has.

#include "common/base/buffer_pool.h"

#include "common/base/aligned_bytes.h"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <optional>
#include <random>
#include <thread>
#include <vector>

namespace dfs {
namespace {

kj::Array<kj::byte> filledBuffer(size_t bytes, int value) {
  auto buffer = alignedBytes(bytes);
  memset(buffer.begin(), value, bytes);
  return buffer;
}

struct BufferWorld {
  BufferWorld() {
    auto buffer = alignedBytes(kWriteBytesMax);
    first = buffer.begin();
  }

  void passPeriods(int count) {
    for (int i = 0; i < count; ++i) {
      timer.advanceTo(timer.now() + BufferPool::kIdleMs * kj::MILLISECONDS);
      scope.poll();
    }
  }

  size_t residentBytes() const {
    size_t pageBytes = sysconf(_SC_PAGESIZE), bytes = BufferPool::kSlots * BufferPool::kSlotBytes;
    std::vector<unsigned char> pages(bytes / pageBytes);
    KJ_SYSCALL(mincore(first, bytes, pages.data()));
    return std::ranges::count_if(pages, [](auto page) { return (page & 1) != 0; }) * pageBytes;
  }

  kj::EventLoop loop;
  kj::WaitScope scope{loop};
  kj::TimerImpl timer{kj::origin<kj::TimePoint>()};
  std::optional<BufferPool> pool{std::in_place, timer};
  kj::byte* first;  // of the pool's memory
};

TEST(BufferPool, ItIsBoundedAndReusesTheLowestSlot) {
  BufferWorld w;
  EXPECT_EQ(reinterpret_cast<uintptr_t>(w.first) % (2 << 20), 0U);
  EXPECT_EQ(BufferPool::tryTake(BufferPool::kBytesMin - kUnitBytes).size(), 0U);
  EXPECT_EQ(BufferPool::tryTake(BufferPool::kSlotBytes + kUnitBytes).size(), 0U);
  std::vector<kj::Array<kj::byte>> all(BufferPool::kSlots);
  for (auto& buffer : all) buffer = alignedBytes(BufferPool::kSlotBytes);
  EXPECT_EQ(all.back().end(), w.first + BufferPool::kSlots * BufferPool::kSlotBytes);
  EXPECT_EQ(BufferPool::tryTake(kWriteBytesMax).size(), 0U);
  EXPECT_EQ(filledBuffer(kWriteBytesMax, 1).size(), kWriteBytesMax);
  all[9] = nullptr;
  all[5] = nullptr;
  EXPECT_EQ(alignedBytes(kWriteBytesMax).begin(), w.first + 5 * BufferPool::kSlotBytes);
}

TEST(BufferPool, IdleMemoryReturnsAndThenNoTimerRuns) {
  BufferWorld w;
  for (int round = 0; round < 2; ++round) {
    std::vector<kj::Array<kj::byte>> all(8);
    for (auto& buffer : all) buffer = filledBuffer(kWriteBytesMax, 1);
    all.resize(1);
    w.passPeriods(1);
    EXPECT_GE(w.residentBytes(), 8 * kWriteBytesMax);
    w.passPeriods(1);
    EXPECT_LE(w.residentBytes(), 2U << 20);
    all.clear();
    w.passPeriods(2);
    EXPECT_EQ(w.residentBytes(), 0U);
    EXPECT_TRUE(w.timer.nextEvent() == nullptr);
  }
}

TEST(BufferPool, ABufferKeepsItsBytesWhateverHappensToTheOthers) {
  BufferWorld w;
  std::mt19937 random(1);
  std::vector<kj::Array<kj::byte>> held(12);
  for (int step = 0; step < 300; ++step) {
    size_t which = random() % held.size();
    auto& buffer = held[which];
    for (size_t at = 0; at < buffer.size(); at += kUnitBytes) ASSERT_EQ(buffer[at], which + 1);
    buffer = nullptr;
    size_t bytes = random() % 2 == 0 ? BufferPool::kBytesMin : BufferPool::kSlotBytes;
    if (random() % 2 == 0) buffer = filledBuffer(bytes, static_cast<int>(which + 1));
    w.passPeriods(static_cast<int>(random() % 3));
  }
}

TEST(BufferPool, OtherThreadsFreeButDoNotTakeAndBuffersOutliveIt) {
  BufferWorld w;
  std::thread([buffer = filledBuffer(kWriteBytesMax, 1)]() mutable {
    EXPECT_EQ(BufferPool::tryTake(kWriteBytesMax).size(), 0U);
    buffer = nullptr;
  }).join();
  auto last = filledBuffer(kWriteBytesMax, 2);
  EXPECT_EQ(last.begin(), w.first);
  w.pool.reset();
  EXPECT_EQ(BufferPool::tryTake(kWriteBytesMax).size(), 0U);
  EXPECT_EQ(last.back(), 2);
}

}  // namespace
}  // namespace dfs
