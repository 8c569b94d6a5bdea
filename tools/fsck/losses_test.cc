#include "tools/fsck/losses.h"

#include <gtest/gtest.h>

namespace dfs::fsck {
namespace {

class LostRows : public testing::Test {
  // A row of 100 bytes on a chain of two serving stores, of which none has the block.
 protected:
  static constexpr NodeId kHead{1}, kTail{2};
  static constexpr BlockId kBlock{ChainId(1), 1};

  LostRows() {
    picture.view.chains[ChainId(1)] = {
        ChainId(1), 1, 2, {{kHead, MemberState::SERVING, 1}, {kTail, MemberState::SERVING, 1}}};
    picture.stores = {{kHead, {}}, {kTail, {}}};
  }
  void setState(size_t member, MemberState state) {
    picture.view.chains.at(ChainId(1)).members.at(member).state = state;
  }
  std::string fate() const {
    auto loss = lossOf(picture, {{kBlock, InodeId(7), 0, 100}});
    if (!loss) return "intact";
    return (loss->isCertain ? "lost " : "unavailable ") + std::to_string(loss->bytes);
  }

  Picture picture;
};

TEST_F(LostRows, OneServingReplicaSuffices) {
  EXPECT_EQ(fate(), "lost 100");
  picture.stores[kTail][kBlock] = {.length = 60};
  EXPECT_EQ(fate(), "lost 40");
  picture.stores[kTail][kBlock] = {.bad = true, .length = 100, .intact = 30};
  EXPECT_EQ(fate(), "lost 70");
  picture.stores[kTail][kBlock] = {.length = 100};
  picture.stores.erase(kHead);
  EXPECT_EQ(fate(), "intact");
}

TEST_F(LostRows, NothingIsLostWhileAStoreMayHaveIt) {
  picture.stores.erase(kTail);
  EXPECT_EQ(fate(), "unavailable 100");
  setState(1, MemberState::WAITING);
  picture.stores[kTail][kBlock] = {.length = 100};
  EXPECT_EQ(fate(), "unavailable 100");
  picture.stores[kTail].clear();
  EXPECT_EQ(fate(), "lost 100");
  setState(0, MemberState::LAST_SERVING);  // it answers, but perhaps from an older disk
  EXPECT_EQ(fate(), "unavailable 100");
}

TEST_F(LostRows, NothingIsLostBeforeAReplacedLatecomerHasCompared) {
  picture.view.chains.at(ChainId(1)).latecomers = {{NodeId(3), 1}};
  EXPECT_EQ(fate(), "unavailable 100");
}

TEST(LossSet, ScansOfBoundedSizeListEachFileOnceWithItsWorstRow) {
  constexpr uint64_t kFiles = 10;
  std::vector<uint64_t> listed;
  std::optional<LossSet::Key> after;
  do {
    LossSet found(3, after);
    for (uint64_t index = 0; index < 3; ++index) {
      for (uint64_t n = 0; n < kFiles; ++n) {
        found.add({.row = {BlockId(ChainId(1), index), InodeId(n * 7 % kFiles), index},
                   .isCertain = index == 1,
                   .bytes = 5});
      }
    }
    EXPECT_LE(found.all().size(), 3U);
    for (auto& [key, loss] : found.all()) {
      listed.push_back(loss.row.ino.value);
      EXPECT_TRUE(loss.isCertain);
      EXPECT_EQ(loss.row.index, 1U);
      EXPECT_EQ(loss.bytes, 15U);
    }
    after = found.next();
  } while (after);
  EXPECT_EQ(listed, (std::vector<uint64_t>{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}));
}

}  // namespace
}  // namespace dfs::fsck
