#include "nameserver/session/leases/data_versions.h"

#include <capnp/message.h>
#include <gtest/gtest.h>

namespace dfs {
namespace {

uint64_t dataVersionOf(DataVersions& versions, uint64_t ino) {
  capnp::MallocMessageBuilder message;
  auto version = message.initRoot<schema::DataVersion>();
  versions.toWire(InodeId(ino), version);
  return version.getCount();
}

TEST(DataVersions, WritingManyNewFilesDoesNotInvalidateOlderOnes) {
  DataVersions versions(1, 16);
  auto before = dataVersionOf(versions, 5);
  for (uint64_t ino = 10'000; ino < 20'000; ++ino) versions.moved(InodeId(ino));
  EXPECT_EQ(dataVersionOf(versions, 5), before);
}

TEST(DataVersions, AForgottenChangeStillInvalidates) {
  DataVersions versions(1, 1);
  for (int round = 0; round < 3; ++round) {
    auto before = dataVersionOf(versions, 5);
    versions.moved(InodeId(5));
    versions.moved(InodeId(10'000));
    EXPECT_GT(dataVersionOf(versions, 5), before);
  }
}

TEST(DataVersions, ALaterTermRepeatsNoCount) {
  DataVersions earlier(1), later(2);
  for (int i = 0; i < 1000; ++i) earlier.moved(InodeId(5));
  EXPECT_GT(dataVersionOf(later, 5), dataVersionOf(earlier, 5));
}

TEST(DataVersions, EachLeaseMovesTheVersionOnce) {
  DataVersions versions(1);
  const InodeId ino(5);
  const SessionId writer(1);
  versions.granted(ino, writer);
  for (bool commits : {false, true}) {
    auto before = dataVersionOf(versions, 5);
    versions.granted(ino, writer);
    EXPECT_EQ(dataVersionOf(versions, 5), before);
    if (commits) versions.moved(ino);
    versions.leaseEnded(ino);
    EXPECT_EQ(dataVersionOf(versions, 5), before + 1);
  }
}

}  // namespace
}  // namespace dfs
