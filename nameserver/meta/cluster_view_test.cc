// Stripes in the record of their chain.

#include "tests/support/nameserver/test_policy_world.h"

namespace dfs {
namespace {

Errno putStripes(PolicyWorld& w, const std::vector<Stripe>& stripes, uint64_t ofChain = 7) {
  ChainInfo chain{ChainId(7), w.index + 2, 1, {{NodeId(1), MemberState::SERVING, 0}}};
  auto command = [&](auto d) {
    toWire(chain, d.initPutChains().initChains(1)[0]);
    auto list = d.getPutChains().initStripes(stripes.size());
    for (uint32_t i = 0; i < list.size(); ++i) toWire(ChainId(ofChain), stripes[i], list[i]);
  };
  return w.run(command).err;
}

TEST(StoredStripes, AreValidatedAndOutliveALeap) {
  PolicyWorld w;
  Stripe good{{2, 1}, {{NodeId(1), 2, true}}, true, 1};
  ASSERT_EQ(putStripes(w, {good}), Errno::OK);
  EXPECT_EQ(putStripes(w, {good}, 8), Errno::INVAL);
  EXPECT_EQ(putStripes(w, {good, good}), Errno::INVAL);
  for (auto& bad : {Stripe{{9, 1}}, Stripe{{2, 1}, {{NodeId(1), 3}}},
                    Stripe{{2, 1}, {{NodeId(99), 0}}}, Stripe{{2, 1}, {}, false, UINT64_MAX}})
    EXPECT_EQ(putStripes(w, {bad}), Errno::INVAL);
  ASSERT_EQ(w.run([](auto d) { d.setLeapAhead(1); }).err, Errno::OK);
  EXPECT_EQ(w.q.view().chains.at(ChainId(7)).stripes, std::vector{good});
}

TEST(StoredStripes, AreIgnoredByAnOlderFormat) {
  PolicyWorld w(firstFormatWith(Feature::COLD_DATA) - 1);
  EXPECT_EQ(putStripes(w, {Stripe{{2, 1}}, Stripe{{9, 1}}}), Errno::OK);
  EXPECT_TRUE(w.q.view().chains.at(ChainId(7)).stripes.empty());
}

}  // namespace
}  // namespace dfs
