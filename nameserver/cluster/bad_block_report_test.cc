#include "nameserver/cluster/bad_block_report.h"

#include <capnp/message.h>
#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(BadBlockReport, H13AChainBeyondTheListIsKnown) {
  constexpr uint32_t kListed = schema::Registration::LISTED_BAD_BLOCKS_MAX;
  capnp::MallocMessageBuilder message;
  auto beat = message.initRoot<schema::Registration::BeatParams>();
  auto list = beat.initBad(kListed);
  for (uint32_t i = 0; i < kListed; ++i) {
    list[i].setBlock(BlockId(ChainId(1), i + 1).value);
    list[i].setLost(true);
  }

  auto chains = beat.initDamage().initChains(2);
  chains[0].setChain(1);
  chains[0].setLost(kListed + 5);
  chains[1].setChain(2);
  chains[1].setRepairable(3);
  auto report = readBadBlocks(list, beat.getDamage().asReader());
  EXPECT_FALSE(report.isUnverified);
  EXPECT_EQ(report.chainsToRepair(), std::set{ChainId(2)});
  auto counts = countBadBlocks({&report, &report});
  EXPECT_EQ(counts.lost, kListed + 5);
  EXPECT_EQ(counts.repairable, 3U);
}

}  // namespace
}  // namespace dfs
