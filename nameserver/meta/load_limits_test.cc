#include "nameserver/meta/load_limits.h"

#include "nameserver/meta/features.h"
#include "tests/support/nameserver/test_world.h"

#include <kj/encoding.h>

#include <random>

namespace dfs {
namespace {

struct LoadLimitWorld : TestWorld {
  using TestWorld::TestWorld;
  Errno set(const LoadLimit& limit) {
    return run([&](auto d) { toWire(limit, d.initSetLoadLimit()); }).err;
  }
};

TEST(LoadLimits, RecordHasTheseBytes) {
  LoadLimitWorld w;
  ASSERT_EQ(w.set({kUnknownUid, "a", {1, 2, 3}, 1 << 24}), Errno::OK);
  auto value = w.q.store().get(meta::Table::META, meta::key(meta::MetaKey::LOAD_LIMITS));
  EXPECT_STREQ(kj::encodeHex(KJ_ASSERT_NONNULL(value)).cStr(),
               "01ffffffff0100610100000000000000020000000000000003000000000000000000000100000000");
}

TEST(LoadLimits, NeedTheirFormatOneSubjectAndRoom) {
  EXPECT_EQ(LoadLimitWorld(firstFormatWith(Feature::LOAD_LIMITS) - 1).set({1, "", {1}}),
            Errno::NOT_SUP);
  LoadLimitWorld w;
  EXPECT_EQ(w.set({1, "both", {1}}), Errno::INVAL);
  EXPECT_EQ(w.set({kUnknownUid, "", {1}}), Errno::INVAL);
  for (uint32_t uid = 0; uid < kLoadLimitsMax; ++uid)
    ASSERT_EQ(w.set({uid, "", {1}, w.now.sec + 10}), Errno::OK);
  EXPECT_EQ(w.set({9999, "", {1}}), Errno::OVERFLOW);
  EXPECT_EQ(w.set({1, "", {2}}), Errno::OK);
  w.now.sec += 10;
  EXPECT_EQ(w.set({9999, "", {1}}), Errno::OK);
}

TEST(LoadLimits, AgreeWithTheLastCommandForEachSubject) {
  for (unsigned seed = 0; seed < 10; ++seed) {
    std::mt19937 random(seed);
    LoadLimitWorld w;
    std::vector<LoadLimit> last{{0}, {7}, {kUnknownUid, "7"}, {kUnknownUid, "node"}};
    for (int step = 0; step < 100; ++step) {
      auto& one = last[random() % last.size()];
      one.perSec = {random() % 2, random() % 2, random() % 2};
      one.untilSec = random() % 2 == 0 ? 0 : w.now.sec + static_cast<int64_t>(random() % 9);
      ASSERT_EQ(w.set(one), Errno::OK);
      w.now.sec += static_cast<int64_t>(random() % 3);
      auto expected = last;
      std::erase_if(expected, [&w](auto& limit) {
        return limit.perSec == LoadCounts() || (limit.untilSec > 0 && limit.untilSec <= w.now.sec);
      });
      auto store = w.q.store();
      ASSERT_TRUE(meta::loadLimitsAt(store, w.now) == expected) << seed << " " << step;
    }
  }
}

}  // namespace
}  // namespace dfs
