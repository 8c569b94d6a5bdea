#include "fuse-client/vfs/journal_memory.h"

#include "common/base/shared_bytes.h"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <random>

namespace dfs {
namespace {

uint64_t residentBytes(const JournalMemory& memory) {
  struct stat st {};
  EXPECT_EQ(fstat(memory.fd(), &st), 0);
  return st.st_blocks * 512;
}

struct StoredBytes {
  kj::Array<kj::byte> array;
  kj::byte value;
};

TEST(JournalMemory, KeepsBytesAcrossReuseTrimsAndSuccessors) {
  // Method: each array is filled with one random value, which the test remembers.
  for (unsigned seed = 1; seed <= 4; ++seed) {
    std::mt19937 random(seed);
    auto memory = kj::heap<JournalMemory>();
    std::vector<StoredBytes> live;
    for (int step = 0; step < 300; ++step) {
      auto kind = random() % 100;
      if (kind < 50) {
        std::vector<kj::byte> bytes(1 + random() % (kind < 10 ? 1'500'000 : 200'000), random());
        live.push_back({memory->store({bytes.data(), bytes.size()}), bytes[0]});
      } else if (kind < 90 && !live.empty()) {
        live.erase(live.begin() + static_cast<ptrdiff_t>(random() % live.size()));
      } else if (kind < 95) {
        auto successor = kj::heap<JournalMemory>(kj::AutoCloseFd(dup(memory->fd())));
        for (auto& one : live)
          one.array = successor->adopt(memory->placeOf(one.array), one.array.size());
        memory = kj::mv(successor);
      } else {
        memory->trim();
        auto charged = memory->wastedBytes();
        for (auto& [array, value] : live) {
          ASSERT_EQ(std::ranges::count(array, value), array.size()) << seed << ", step " << step;
          charged += array.size();
        }
        ASSERT_LE(residentBytes(*memory), charged) << seed << ", step " << step;
      }
    }
    live.clear();
    memory->trim();
    EXPECT_EQ(residentBytes(*memory), 0U);
  }
}

TEST(JournalMemory, KeepsAReceivedWriteInPlace) {
  JournalMemory memory;
  auto buffer = memory.receiveBuffer();
  auto data = buffer.slice(80, 80 + kWriteBytesMax);
  std::ranges::fill(data, 'a');
  auto stored = memory.store(data);
  EXPECT_EQ(stored.begin(), data.begin());
  buffer = nullptr;
  std::ranges::fill(memory.receiveBuffer(), 'b');
  EXPECT_EQ(std::ranges::count(stored, 'a'), kWriteBytesMax);
}

TEST(JournalMemory, NeitherReusesNorReleasesWhatIsStillBeingSent) {
  auto memory = kj::heap<JournalMemory>();
  std::vector<kj::byte> first(kWriteBytesMax, 'a'), second(kWriteBytesMax, 'b');
  auto sent = shareOrCopy(memory->store({first.data(), first.size()}));
  memory->store({second.data(), second.size()});
  memory->trim();
  EXPECT_EQ(residentBytes(*memory), JournalMemory::kExtentBytes);
  memory = nullptr;
  EXPECT_EQ(std::ranges::count(sent, 'a'), kWriteBytesMax);
}

TEST(JournalMemory, ASuccessorLeavesInheritedBytesAloneUntilItTrims) {
  JournalMemory first;
  auto left = first.store(kj::StringPtr("left").asBytes());
  JournalMemory second{kj::AutoCloseFd(dup(first.fd()))};
  auto added = second.store(kj::StringPtr("added").asBytes());
  EXPECT_TRUE(left.asPtr().asConst() == kj::StringPtr("left").asBytes());
  second.trim();
  EXPECT_EQ(residentBytes(second), JournalMemory::kExtentBytes);
}

TEST(JournalMemory, RefusesAPlaceOutsideItsFile) {
  JournalMemory memory;
  EXPECT_ANY_THROW(memory.adopt({0, 4096, 0}, 1));
}

}  // namespace
}  // namespace dfs
