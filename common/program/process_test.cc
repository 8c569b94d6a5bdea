// Method: a child process for each, for signals belong to the whole process.

#include "common/program/process.h"

#include <gtest/gtest.h>
#include <kj/async-io.h>
#include <sys/wait.h>
#include <unistd.h>

namespace dfs {
namespace {

template <typename F> int inChild(F&& body) {
  // What the body returns as the exit code; 128 and more: the signal that ended it.
  pid_t pid = fork();
  if (pid == 0) _exit(body());
  int status = 0;
  waitpid(pid, &status, 0);
  return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

TEST(Process, WhatSessionsTerminalsAndShutdownsSendIsHeeded) {
  for (int number : {SIGTERM, SIGHUP, SIGINT, SIGQUIT, SIGPWR}) {
    EXPECT_EQ(inChild([number]() {
                prepareProcess();
                auto io = kj::setupAsyncIo();
                raise(number);
                return endSignal(io.unixEventPort).wait(io.waitScope);
              }),
              number);
    EXPECT_EQ(inChild([number]() {
                prepareProcess();
                letEndSignalsEnd();
                raise(number);
                return 0;
              }),
              128 + number);
  }
}

TEST(Process, WhatIsIgnoredAtTheStartStaysSoExceptSigint) {
  EXPECT_EQ(inChild([]() {
              signal(SIGHUP, SIG_IGN);
              signal(SIGINT, SIG_IGN);
              prepareProcess();
              auto io = kj::setupAsyncIo();
              raise(SIGHUP);
              raise(SIGINT);
              return endSignal(io.unixEventPort).wait(io.waitScope);
            }),
            SIGINT);
}

TEST(Process, WhatComesAtOnceBelongsToTheSameRequest) {
  EXPECT_EQ(inChild([]() {
              prepareProcess();
              auto io = kj::setupAsyncIo();
              auto& timer = io.provider->getTimer();
              raise(SIGTERM);
              endSignal(io.unixEventPort).wait(io.waitScope);
              raise(SIGHUP);
              auto early = timer.afterDelay(100 * kj::MILLISECONDS).then([]() { return 0; });
              return endSignalAgain(io.unixEventPort, timer)
                  .exclusiveJoin(kj::mv(early))
                  .wait(io.waitScope);
            }),
            0);
}

}  // namespace
}  // namespace dfs
