// The pure parts of a group: configurations, the shaping of appends, the cluster's clock.

#include "common/posix/file_time.h"
#include "nameserver/raft/appends.h"
#include "tests/support/nameserver/raft_test_world.h"

namespace dfs {
namespace {

TEST(Configuration, HasGoldenBytesAndComesBackWhole) {
  Configuration group{
      9, {{1, "a b", {"h:1", "unix:/s"}, "", true, false}, {7, "c", {"i:2"}, "i:3", false, true}}};
  auto bytes = encode(group);
  const char golden[] =
      "\1\2\0\0\0\0\0\0\0"
      "\1\0\0\0\0\0\0\0"
      "1\n9\n0\na b\n\nh:1\nunix:/s\0\1"
      "\7\0\0\0\0\0\0\0"
      "7\n9\n1\nc\ni:3\ni:2\0\0";
  EXPECT_EQ(std::string(bytes.asChars().begin(), sizeof golden - 1),
            std::string(golden, sizeof golden - 1));
  EXPECT_EQ(decodeConfiguration(bytes), group);
  Configuration alone{0, {{.id = 1, .voter = true}}};
  EXPECT_EQ(decodeConfiguration(encode(alone)), alone);
  group.members[0].name.resize(kConfigurationBytesMax, 'x');
  EXPECT_EQ(encode(group).size(), 0u);
}

TEST(Appends, AreSplitBeforeAConfigurationAndWhereAFrameIsFull) {
  PeerMessage append{{.type = RAFT_CORE_APPEND, .index = 10, .indexTerm = 1}, {}, 0};
  append.entries.push_back({2, RAFT_CORE_BARRIER, kj::heapArray<kj::byte>(8)});
  append.entries.push_back({3, RAFT_CORE_CHANGE, kj::heapArray<kj::byte>(8)});
  for (int i = 0; i < 9; ++i) {
    append.entries.push_back({4, RAFT_CORE_COMMAND, kj::heapArray<kj::byte>(kEntryBytesMax)});
  }
  std::string parts;
  for (auto& part : splitAppend(kj::mv(append))) {
    parts +=
        kj::str(part.entries.size(), " after ", part.fields.index, "/", part.fields.indexTerm, "; ")
            .cStr();
  }
  EXPECT_EQ(parts, "1 after 10/1; 4 after 11/2; 4 after 15/4; 2 after 19/4; ");
}

struct ClockWorld {
  Time others(int64_t offsetSec) {
    auto time = world.machine("right").clock.wallTime();
    return {time.sec + offsetSec, time.nsec};
  }
  int64_t offsetMs() {
    return static_cast<int64_t>(nanosOf(clock.wallTime()) - nanosOf(others(0))) / 1'000'000;
  }
  SimWorld world{1};
  SimClock& own = world.machine("leader").clock;
  GroupClock clock{own};
};

TEST(GroupClock, IsTheMedianAndWithTwoClocksContinuesTheOldLeaders) {
  ClockWorld w;
  w.own.wallOffsetSec = 86'400;
  w.clock.follow(w.others(0));
  w.world.pass(700);
  w.clock.hear(2, w.others(-3));
  EXPECT_EQ(w.offsetMs(), 0);
  w.clock.hear(3, w.others(4));
  EXPECT_EQ(w.offsetMs(), 4000);
}

TEST(GroupClock, SlowsDownInsteadOfGoingBackUnlessItWasFarAhead) {
  ClockWorld w;
  w.clock.follow(w.others(1));
  w.clock.hear(2, w.others(0));
  EXPECT_EQ(w.offsetMs(), 1000);
  w.world.pass(1000);
  EXPECT_EQ(w.offsetMs(), 500);
  w.world.pass(2000);
  EXPECT_EQ(w.offsetMs(), 0);
  w.clock.follow(w.others(3600));
  w.clock.hear(2, w.others(0));
  EXPECT_EQ(w.offsetMs(), 0);
}

}  // namespace
}  // namespace dfs
