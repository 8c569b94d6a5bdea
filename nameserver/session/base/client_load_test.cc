#include "nameserver/session/base/client_load.h"

#include <capnp/message.h>
#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(SessionLoad, GivesRatesUntilTheyAreOutdated) {
  SessionLoad load;
  load.renewed(1000, std::nullopt);
  for (int i = 0; i < 30; ++i) load.called();
  load.renewed(3000, LoadReport{2000, {{7, "find", {100, 4000, 0}}}});
  load.renewed(3001, std::nullopt);  // too soon to say anything

  auto rates = load.rates(3500);
  EXPECT_EQ(rates.calls, 15);
  ASSERT_EQ(rates.programs.size(), 1U);
  EXPECT_EQ(rates.programs[0].operations, 50);
  EXPECT_EQ(rates.programs[0].bytesRead, 2000);
  EXPECT_EQ(load.rates(9000).calls, 0);
  EXPECT_TRUE(load.rates(9000).programs.empty());
}

TEST(LoadTotals, StayBoundedAndLoseNothing) {
  LoadTotals totals;
  uint64_t added = 0;
  for (uint32_t machine = 0; machine < 1200; ++machine) {
    for (uint32_t uid = 0; uid < 70; ++uid, ++added)
      totals.add(std::to_string(machine), {1000, {{uid, "", {.operations = 1}}}});
  }
  uint64_t series = 0, operations = 0;
  for (auto& [name, machine] : totals.machines()) {
    series += machine.users.size();
    for (auto& [uid, counts] : machine.users) operations += counts.operations;
  }
  EXPECT_EQ(operations, added);
  EXPECT_EQ(totals.machines().size(), LoadTotals::kMachinesMax + 1);
  EXPECT_LE(series, LoadTotals::kUsersMax + LoadTotals::kMachinesMax + 1);
}

TEST(LoadReport, IsCutToItsLimitsWhenReceived) {
  LoadReport hostile{0, std::vector<ProgramLoad>(1000, {1, std::string(5000, 'x'), {}})};
  capnp::MallocMessageBuilder message;
  toWire(hostile, message.initRoot<schema::LoadReport>());
  auto report = fromWire(message.getRoot<schema::LoadReport>().asReader());
  EXPECT_EQ(report.ms, kLoadWindowMsMin);
  EXPECT_EQ(report.programs.size(), kLoadRowsMax);
  EXPECT_EQ(report.programs[0].name.size(), kProgramNameBytesMax);
}

}  // namespace
}  // namespace dfs
