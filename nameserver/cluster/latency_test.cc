// Method: three stores send heartbeats with given delays, and report given disk probes.

#include "nameserver/cluster/latency.h"

#include "common/base/limits.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

struct StoreLatencies : testing::Test {
  void beat(uint64_t id, int times, uint64_t lateMs, uint64_t incarnation = 1) {
    while (times-- > 0)
      stores[NodeId(id)].noteHeartbeat(nowMs[id] += kBeatMs + lateMs, incarnation);
  }
  void SetUp() override {
    for (uint64_t id : {1, 2, 3}) beat(id, 30, 1);
  }
  std::string slow() {
    std::string ids;
    for (auto& [id, latency] : compareLatencies(stores))
      ids += latency.slow() ? std::to_string(id.value) : "";
    return ids;
  }
  std::map<NodeId, LatencySamples> stores;
  std::map<uint64_t, uint64_t> nowMs;
};

TEST_F(StoreLatencies, AnOutlierIsNamedUntilItRecovers) {
  beat(2, 5, 500);
  EXPECT_EQ(slow(), "2");
  beat(2, 25, 1);
  EXPECT_EQ(slow(), "");
}

TEST_F(StoreLatencies, OneStallOrSomeRestartsNameNobody) {
  beat(1, 1, 2'500);
  for (uint64_t incarnation = 2; incarnation < 9; ++incarnation) beat(2, 1, 1'000, incarnation);
  EXPECT_EQ(slow(), "");
}

TEST_F(StoreLatencies, ABusyMachineNamesNobody) {
  beat(1, 20, 600);
  beat(2, 20, 150);
  EXPECT_EQ(slow(), "");
}

TEST_F(StoreLatencies, ADiskIsSlowOnlyIfEveryProbeIs) {
  stores[NodeId(1)].noteDiskProbes({2'000, 9'000, 3'000});
  stores[NodeId(3)].noteDiskProbes({900'000, 2'000, 900'000});
  EXPECT_EQ(slow(), "");
  stores[NodeId(3)].noteDiskProbes({900'000, 300'000, 900'000});
  EXPECT_EQ(slow(), "3");
}

}  // namespace
}  // namespace dfs
