// Method: addresses tell whether bytes were copied, and the number of owners how long they are kept.

#include "common/net/outgoing_message.h"

#include "common/base/limits.h"
#include "rpc-schema/storage.capnp.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(SharedBytes, LargePartsAreSharedAndOutliveTheirBuffer) {
  auto buffer = sharedBytes(kWriteBytesMax + 80);
  memset(buffer.begin(), 7, buffer.size());
  auto little = shareOrCopy(buffer.slice(0, kWriteBytesMax / 4));
  EXPECT_TRUE(isSoleOwner(buffer));
  auto most = shareOrCopy(buffer.slice(80, buffer.size()));
  EXPECT_EQ(most.begin(), buffer.begin() + 80);
  EXPECT_EQ(reinterpret_cast<uintptr_t>(most.begin()) % kUnitBytes, 0U);
  EXPECT_FALSE(isSoleOwner(buffer));
  buffer = nullptr;
  EXPECT_TRUE(isSoleOwner(most));
  EXPECT_TRUE(most.slice(0, little.size()) == little);
}

TEST(OutgoingMessage, KeepsSharedDataAsLongAsItLives) {
  auto data = sharedBytes(kWriteBytesMax);
  {
    OutgoingMessage message(0);
    auto update = message.initRoot<schema::Update>();
    shareData(update, data);
    update.initSums(kWriteBytesMax / kUnitBytes);
    EXPECT_EQ(message.getSegmentsForOutput().back().asBytes().begin(), data.begin());
    EXPECT_FALSE(isSoleOwner(data));
  }
  EXPECT_TRUE(isSoleOwner(data));
}

TEST(OutgoingMessage, CopiesWhatItCannotKeep) {
  auto shared = sharedBytes(kWriteBytesMax);
  memset(shared.begin(), 7, shared.size());
  auto isCopied = [](capnp::MessageBuilder& message, kj::ArrayPtr<const kj::byte> data) {
    auto update = message.initRoot<schema::Update>();
    shareData(update, data);
    auto got = update.asReader().getData();
    return got.begin() != data.begin() && got == data;
  };
  capnp::MallocMessageBuilder foreign;
  OutgoingMessage older(0), newest(0);
  EXPECT_TRUE(isCopied(newest, shared.slice(0, shared.size() - 1)));
  EXPECT_TRUE(isCopied(newest, shared.slice(1, shared.size() - 7)));
  EXPECT_TRUE(isCopied(newest, kj::heapArray(shared.asPtr())));
  EXPECT_TRUE(isCopied(older, shared));
  EXPECT_TRUE(isCopied(foreign, shared));
  EXPECT_TRUE(isSoleOwner(shared));
}

}  // namespace
}  // namespace dfs
