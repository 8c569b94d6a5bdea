#include "common/host/subprocess.h"

#include <gtest/gtest.h>
#include <kj/debug.h>
#include <kj/io.h>

#include <array>

namespace dfs {
namespace {

TEST(Subprocess, AChildGetsOnlyItsStandardStreams) {
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  kj::AutoCloseFd readEnd(ends[0]), writeEnd(ends[1]);
  auto script = "test ! -e /proc/self/fd/" + std::to_string(ends[0]) + " && echo alone; exit 7";
  EXPECT_EQ(awaitExit(spawn({"sh", "-c", script}, {.output = writeEnd})), 7);
  writeEnd = nullptr;
  EXPECT_EQ(kj::FdInputStream(kj::mv(readEnd)).readAllText(), "alone\n");
  EXPECT_TRUE(kj::runCatchingExceptions([]() { spawn({"/no/such/program"}); }) != nullptr);
}

TEST(Subprocess, ARunReportsItsLastLineOrATimeout) {
  auto result = runProgram({"sh", "-c", "echo first; echo last >&2; exit 3"}, 60'000);
  EXPECT_EQ(result.exitCode, 3);
  EXPECT_EQ(result.lastLine, "last");
  EXPECT_EQ(runProgram({"sleep", "600"}, 20).exitCode, std::nullopt);
}

}  // namespace
}  // namespace dfs
