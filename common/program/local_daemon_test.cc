// Method: shell scripts stand in for the daemons.

#include "common/program/local_daemon.h"
#include "common/program/command_failure.h"
#include "tests/support/common/test_folder.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

class LocalDaemons : public testing::Test {
 protected:
  static constexpr uint32_t kLimitMs = 20'000;

  void TearDown() override { stopDaemons(daemons, 0); }

  void start(const std::string& name, const std::string& script, bool sigintOnly = false) {
    daemons.push_back({name, folder.path});
    daemons.back().start({"sh", "-c", "cd " + folder.path + "; " + script, name}, sigintOnly);
  }
  void startIdle(const std::string& name, const std::string& setup, bool sigintOnly = false) {
    start(name, setup + "; echo ready; while :; do sleep 0.01; done", sigintOnly);
    ASSERT_TRUE(awaitReady(daemons, kLimitMs, [&]() { return printed(name) == "ready"; }));
  }
  std::string printed(const std::string& name) const {
    return lastWords(folder.path + "/" + name + ".out", 0);
  }
  std::string startupFailure(const std::vector<LocalDaemon>& watched) const {
    auto never = []() { return false; };
    auto error = kj::runCatchingExceptions([&]() { awaitReady(watched, kLimitMs, never); });
    return sentenceOfFailure(KJ_ASSERT_NONNULL(error));
  }

  TestFolder folder;
  std::vector<LocalDaemon> daemons;
};

TEST_F(LocalDaemons, GetALogFileAndNotTheMachinesSettings) {
  start("a", "echo \"$@\"; exec sleep 100");
  auto flags = "--config /dev/null --log-file " + folder.path + "/a.log";
  EXPECT_TRUE(awaitReady(daemons, kLimitMs, [&]() { return printed("a") == flags; }));
}

TEST_F(LocalDaemons, ATimeoutLeavesThemRunning) {
  startIdle("a", ":");
  EXPECT_FALSE(awaitReady(daemons, 30, []() { return false; }));
  EXPECT_TRUE(daemons[0].runs());
}

TEST_F(LocalDaemons, AnExitIsReportedWithTheOutputOfThatRun) {
  startIdle("a", ":");
  start("b", "echo 'dfs-storaged: no disk' >&2");
  EXPECT_EQ(startupFailure(daemons), "b exited during startup: no disk");
  start("b", ":");
  EXPECT_EQ(startupFailure({daemons.back()}),
            "b exited during startup: it printed nothing; a signal may have killed it");
}

TEST_F(LocalDaemons, AllAreSignalledBeforeAnyIsAwaited) {
  startIdle("a", "trap 'until [ -e signalled ]; do sleep 0.01; done; echo clean; exit' TERM");
  startIdle("b", "trap ': > signalled; exit' TERM");
  EXPECT_EQ(stopDaemons(daemons, kLimitMs), "");
  EXPECT_EQ(printed("a"), "clean");
  EXPECT_FALSE(daemons[0].runs() || daemons[1].runs());
}

TEST_F(LocalDaemons, OneThatIgnoresTheSignalIsKilled) {
  startIdle("a", "trap 'echo clean; exit' TERM", true);
  EXPECT_EQ(stopDaemons(daemons, 50), "");
  EXPECT_EQ(printed("a"), "ready");
  EXPECT_FALSE(daemons[0].runs());
}

TEST_F(LocalDaemons, ARecordedProcessIsStoppedUnlessItsPidWasReused) {
  startIdle("a", ":");
  auto [pid, born] = daemons[0].process;
  std::vector<LocalDaemon> recorded = {{"a", folder.path, {pid, born + 1}}, {"b", folder.path}};
  EXPECT_EQ(stopDaemons(recorded, 0), "");
  EXPECT_TRUE(daemons[0].runs());
  recorded[0].process.born = born;
  EXPECT_EQ(stopDaemons(recorded, kLimitMs), "");
  EXPECT_FALSE(daemons[0].runs());
}

}  // namespace
}  // namespace dfs
