// Method: updates of every kind are written into a message and read back.

#include "common/cluster/block_update.h"

#include <capnp/message.h>
#include <gtest/gtest.h>

#include <string>
#include <tuple>

namespace dfs {
namespace {

class BlockUpdateWire : public testing::Test {
 protected:
  static constexpr BlockId kBlock{ChainId(1), 5};
  static constexpr BlockId kBase{ChainId(1), 4};

  ~BlockUpdateWire() noexcept override {}

  static auto shape(const BlockUpdate& u) {
    return std::tuple(u.block.value, u.spans, u.clearFrom, u.base.value, u.hole, u.allocate);
  }
  static auto contents(const BlockUpdate& u) {
    return std::tuple(std::string(u.data.begin(), u.data.end()), u.sync, u.punch);
  }
  schema::Update::Reader sent(const BlockUpdate& update, UpdateHop hop) {
    const uint64_t sums[] = {11, 12};
    auto b = message.initRoot<schema::Update>();
    toWire(update, kj::arrayPtr(sums, 2), RequestId{100, 7}, 3, hop, b);
    return b.asReader();
  }

  capnp::MallocMessageBuilder message;
  const kj::ArrayPtr<const kj::byte> abc = kj::StringPtr("abc").asBytes();
  const std::vector<BlockUpdate> updates = {
      {.block = kBlock, .spans = {{9, 3}}, .data = abc, .validEnd = 20, .sync = true},
      {.block = kBlock, .spans = {{0, 1}, {5, 2}}, .data = abc, .punch = true},
      {.block = kBlock, .spans = {{1, 3}}, .clearFrom = 8, .base = kBase, .data = abc},
      {.block = kBlock, .hole = {1, 2}, .validEnd = 10},
      {.block = kBlock, .hole = {1, 2}, .allocate = {kUnitBytes, 7}},
  };
};

TEST_F(BlockUpdateWire, AnUpdateSurvivesEachHop) {
  for (auto hop : {UpdateHop::TO_HEAD, UpdateHop::TO_SUCCESSOR}) {
    for (const auto& update : updates) {
      auto wire = sent(update, hop);
      auto got = fromWire(wire, update.isPlain() ? UpdateFields::PLAIN : UpdateFields::ALL);
      EXPECT_EQ(got.checkShape(), Errno::OK);
      EXPECT_EQ(shape(got), shape(update));
      EXPECT_EQ(contents(got), contents(update));
      EXPECT_EQ(got.validEnd, hop == UpdateHop::TO_HEAD ? update.validEnd : 0U);
      ASSERT_EQ(wire.getSums().size(), 2U);
      EXPECT_EQ(wire.getSums()[1], 12U);
      EXPECT_TRUE(fromWire(wire.getRequest()) == (RequestId{100, 7}));
      EXPECT_EQ(wire.getWindowFrom(), 3U);
    }
  }
}

TEST_F(BlockUpdateWire, AShapeThatIsNotPlainIsReadWithoutTheData) {
  for (const auto& update : updates) {
    if (update.isPlain()) continue;
    auto b = message.initRoot<schema::Update>();
    shapeToWire(update, b);
    EXPECT_FALSE(b.hasData());
    EXPECT_EQ(shape(shapeFromWire(b.asReader(), 0, UpdateFields::ALL)), shape(update));
  }
}

TEST_F(BlockUpdateWire, ThePlainRpcsIgnoreTheOtherFields) {
  BlockUpdate all{kBlock, {{0, 1}, {5, 2}}, 8, kBase, {1, 2}, {3, 4}, abc};
  auto got = fromWire(sent(all, UpdateHop::TO_HEAD), UpdateFields::PLAIN);
  EXPECT_EQ(shape(got), shape({kBlock, {{0, 3}}, 8}));
}

TEST_F(BlockUpdateWire, AWriteBeyondClearFromTakesThatAsTheValidEnd) {
  BlockUpdate append{.block = kBlock, .spans = {{9, 3}}, .clearFrom = 6, .data = abc};
  EXPECT_EQ(fromWire(sent(append, UpdateHop::TO_HEAD), UpdateFields::PLAIN).validEnd, 6U);
}

}  // namespace
}  // namespace dfs
