#include "fuse-client/fuse/notify/change_queue.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

struct QueueAtRate {
  void feed(int perSecond, int seconds, Change::Kind kind = Change::Kind::CREATED) {
    for (int i = 0; i < perSecond * seconds; ++i) {
      now += 1 * kj::SECONDS / perSecond;
      queue.push({{.kind = kind}, {ChangePosition{++index, 1}}}, now);
      isStorm = queue.isStorm(now);
    }
  }

  ChangeQueue queue;
  kj::TimePoint now = kj::origin<kj::TimePoint>() + 1 * kj::HOURS;
  uint64_t index = 0;
  bool isStorm = false;
};

TEST(ChangeQueue, AStormDelaysEchoesForALimitedTime) {
  QueueAtRate q;
  q.feed(400, 5);
  EXPECT_FALSE(q.isStorm);
  q.feed(1000, 115);
  EXPECT_TRUE(q.isStorm);
  q.feed(1000, 10);
  EXPECT_FALSE(q.isStorm);
  q.feed(10, 2);
  q.feed(1000, 1);
  EXPECT_TRUE(q.isStorm);
  EXPECT_FALSE(q.queue.isStorm(q.now + 2 * kj::SECONDS));
}

TEST(ChangeQueue, RemovalsAreAStormAtALowerRate) {
  QueueAtRate q;
  q.feed(100, 2, Change::Kind::REMOVED);
  EXPECT_FALSE(q.isStorm);
  q.feed(200, 1, Change::Kind::REMOVED);
  EXPECT_TRUE(q.isStorm);
  EXPECT_FALSE(q.queue.isStorm(q.now + 400 * kj::MILLISECONDS));
}

TEST(ChangeQueue, AFullQueueIsEchoedAtFullSpeed) {
  QueueAtRate q;
  while (!q.queue.isFull()) q.feed(100'000, 1);
  EXPECT_FALSE(q.isStorm);
  q.queue.dropAfter({1, 1});
  EXPECT_FALSE(q.queue.isFull());
  q.queue.pop();
  EXPECT_TRUE(q.queue.empty());
}

}  // namespace
}  // namespace dfs
