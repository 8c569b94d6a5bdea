// Writes to shared blocks (G7): the stores make the copy where they can, and the client where they cannot.

#include "tests/support/client/client_world.h"

#include <nlohmann/json.hpp>

namespace dfs {
namespace {

using namespace fake;

struct SharedBlocksWorld : World {
  // The mount `b` has a copy by reference, and overwrites one byte in each of its blocks.
  static constexpr uint32_t kBlocks = 40;

  SharedBlocksWorld() {
    b = kj::heap<Mount>(world, "b");
    original = b->create("original").opened.handle;
    copy = b->create("copy");
    EXPECT_EQ(b->write(original, 0, before), Errno::OK);
    EXPECT_EQ(
        *world.wait(b->vfs->copyRange(original, 0, copy.opened.handle, 0, before.size(), nullptr)),
        before.size());
  }
  uint64_t overwrite() {
    // Returns how many blocks the client has copied.
    for (size_t at = 5; at < after.size(); at += kSmallBlock) {
      EXPECT_EQ(b->write(copy.opened.handle, at, "y"), Errno::OK);
      after[at] = 'y';
    }
    return nlohmann::json::parse(b->vfs->describe())["stores"]["bytesRead"].get<uint64_t>() /
           kSmallBlock;
  }
  bool holds(const char* name, const std::string& text) {
    return *a.read(a.open(name), 0, text.size()) == text;
  }
  bool isRight() { return holds("original", before) && holds("copy", after); }

  const std::string before = std::string(size_t{kBlocks} * kSmallBlock, 'x');
  std::string after = before;
  kj::Own<Mount> b;
  FileHandle original = 0;
  Vfs::Created copy;
};

TEST(SharedBlocks, TheStoresCopyThem) {
  SharedBlocksWorld w;
  EXPECT_EQ(w.overwrite(), 0U);
  EXPECT_TRUE(w.isRight());
}

TEST(SharedBlocks, TheClientCopiesThemIfTheStoresHaveLostData) {
  SharedBlocksWorld w;
  w.cluster.hasLostData = true;
  EXPECT_EQ(w.overwrite(), SharedBlocksWorld::kBlocks);
  EXPECT_TRUE(w.isRight());
}

TEST(SharedBlocks, ThoseOfAFullChainMove) {
  SharedBlocksWorld w;
  ASSERT_EQ(w.b->write(w.original, 0, "x"), Errno::OK);  // fetches ids of both chains
  ASSERT_EQ(w.b->write(w.original, kSmallBlock, "x"), Errno::OK);
  w.cluster.full = {1};
  auto copied = w.overwrite();
  EXPECT_GT(copied, 0U);
  EXPECT_LT(copied, SharedBlocksWorld::kBlocks);
  EXPECT_TRUE(w.isRight());
}

}  // namespace
}  // namespace dfs
