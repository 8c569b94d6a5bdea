#include "tools/status/load_text.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace dfs {
namespace {

status::ClusterLoad busyLab() {
  return {.clients = {{"node1", "/home", 40, {{1, "find", 900, 0, 0}, {2, "vim", 1, 0, 0}}},
                      {"node2", "/home", 5, {{1, "dd\x1b[2J", 0, 0, 128 << 20}}},
                      {"node3", "/mnt", 7000, {}}}};
}

std::string labUser(uint32_t uid) {
  return uid == 1 ? "bob" : "ann";
}

TEST(LoadText, SumsByUserAndByMachineWithTheBusiestFirst) {
  auto programs = viewOfLoad(busyLab(), LoadGrouping::PROGRAM, {}).rows;
  ASSERT_EQ(programs.size(), 3U);
  EXPECT_EQ(programs[0].machine, "node2");
  auto users = viewOfLoad(busyLab(), LoadGrouping::USER, {}).rows;
  ASSERT_EQ(users.size(), 2U);
  EXPECT_EQ(users[0].operations, 900);
  EXPECT_EQ(users[0].bytesWritten, 128 << 20);
  auto machines = viewOfLoad(busyLab(), LoadGrouping::MACHINE, {}).rows;
  ASSERT_EQ(machines.size(), 3U);
  EXPECT_EQ(machines[0].machine, "node3");
  EXPECT_EQ(machines[2].operations, 901);
}

TEST(LoadText, EscapesProgramNames) {
  auto text = loadText(viewOfLoad(busyLab(), LoadGrouping::PROGRAM, {}), labUser, 10);
  EXPECT_NE(text.find("node2"), std::string::npos);
  EXPECT_EQ(text.find('\x1b'), std::string::npos);
}

TEST(LoadText, ShowsLimits) {
  auto load = busyLab();
  load.limits = {{1, "", 500, 0, 0}, {{}, "node2", 0, 0, 1 << 20}};
  auto view = viewOfLoad(load, LoadGrouping::PROGRAM, {});
  auto text = loadText(view, labUser, 10);
  EXPECT_NE(text.find("500 ops/s; machine: write 1.0 MiB/s"), std::string::npos);
  EXPECT_EQ(view.rows.back().userLimit, LoadCounts());
}

TEST(LoadText, TheJsonHasAllDocumentedKeys) {
  auto top = loadJson(viewOfLoad(busyLab(), LoadGrouping::PROGRAM, {}), labUser);
  EXPECT_TRUE(top.contains(R"("uncounted":[],"olderClients":[],"omittedClients":0)")) << top;
  EXPECT_EQ(limitsJson({}, labUser).dump(), R"({"schema":1,"limits":[],"olderClients":[]})");
}

TEST(LoadText, ShowsAUserNothingOfOthers) {
  for (auto grouping : {LoadGrouping::PROGRAM, LoadGrouping::USER, LoadGrouping::MACHINE}) {
    auto view = viewOfLoad(busyLab(), grouping, 2);
    ASSERT_EQ(view.rows.size(), 1U);
    EXPECT_EQ(view.rows[0].operations, 1);
    EXPECT_EQ(view.rows[0].calls, 0);
  }
}

}  // namespace
}  // namespace dfs
