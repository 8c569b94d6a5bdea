#include "nameserver/session/quotas/quota_survey.h"

#include "tests/sim/world/world.h"
#include "tests/support/nameserver/test_past_world.h"

namespace dfs {
namespace {

TEST(QuotaSurvey, AgreesWithTheFilesThatWereWrittenAndTakesShortSteps) {
  constexpr uint64_t kLimit = 1000, kAccessesMax = 12 * QuotaSurvey::kQuotasPerStep;
  PastWorld w(0);
  w.watch = false;
  w.run([](auto d) {
    d.initSetQuota().setDirectory(kTop);
    d.getSetQuota().initLimit().setBytes(kLimit);
    d.getSetQuota().setEach(true);
  });
  SimWorld world{1};
  SimRandom random(1);
  auto server = world.machine("name1").process("/data");
  QuotaSurvey survey(server->env.clock, w.q);
  std::map<std::string, uint64_t> sizes;
  std::multiset<uint64_t, std::greater<>> ranked;
  for (size_t count : {10, 600, 4000}) {
    while (sizes.size() < count) {
      auto name = std::to_string(w.index);
      auto size = random.chance(5) ? kLimit : 1 + random.below(kLimit / 2);
      w.file(w.mkdir(kTop, name).ino, "f", size);
      ranked.insert(sizes["/" + name] = size);
    }
    world.pass(60'000);
    for (bool more = count > QuotaSurvey::kQuotasPerStep; more;)
      EXPECT_LT(w.kv.accessesOf([&] { more = survey.scanSome(); }), kAccessesMax);
    EXPECT_LT(w.kv.accessesOf([&] { EXPECT_EQ(survey.summary().count, count); }), kAccessesMax);
    EXPECT_EQ(survey.summary().full, ranked.count(kLimit));
    std::vector<QuotaReport> fullest;
    EXPECT_LT(w.kv.accessesOf([&] { fullest = survey.fullest(); }), kAccessesMax);
    ASSERT_EQ(fullest.size(), std::min(count, QuotaSurvey::kFullestMax));
    for (auto size = ranked.begin(); auto& one : fullest) ASSERT_EQ(sizes.at(one.path), *size++);
  }
}

}  // namespace
}  // namespace dfs
