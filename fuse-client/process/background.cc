#include "fuse-client/process/background.h"

#include "common/host/mount_answers.h"
#include "common/program/process.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <iostream>

namespace dfs {
namespace {

constexpr int kAnswerMs = 30'000;  // within which the mount must answer its first question

}  // namespace

void quiet(int fd) {
  kj::AutoCloseFd null(open("/dev/null", O_RDWR | O_CLOEXEC));
  dup2(null, fd);
}

void Report::send(const std::string& text) {
  if (sent_) return;
  sent_ = true;
  if (pipe_.get() < 0) {
    if (!text.empty()) std::cerr << program_ << ": " << text << "\n";
    return;
  }
  // No earlier: until it is mounted, an automount lets only the process group pass that mounts. No later: when the
  // person's program has ended, the terminal may end too.
  if (text.empty()) setsid();
  auto message = text + '\0';
  // Nobody listens any more: the person has gone, the mount stays.
  (void)!write(pipe_, message.data(), message.size());
  pipe_ = nullptr;
  // Until now libfuse and fusermount3 could say there what they do not like.
  if (text.empty()) quiet(2);
}

std::string awaitReport(int pipe, pid_t child, const std::string& mountpoint) {
  // What ends a process is blocked (prepareProcess), so it waits in a descriptor: the person may give up.
  auto ends = endSignals();
  kj::AutoCloseFd signals(signalfd(-1, &ends, SFD_CLOEXEC | SFD_NONBLOCK));
  std::string text;
  bool heard = false;
  for (bool end = false; !end;) {
    pollfd both[2] = {{pipe, POLLIN, 0}, {signals, POLLIN, 0}};
    if (poll(both, 2, -1) < 0) continue;
    signalfd_siginfo info;
    if (both[1].revents != 0 && read(signals, &info, sizeof info) == sizeof info) {
      kill(child, SIGTERM);
    }
    char byte;
    if (both[0].revents == 0) continue;
    end = read(pipe, &byte, 1) != 1;
    heard = heard || (!end && byte == 0);
    end = end || heard;
    if (!end) text += byte;
  }
  if (!heard) text = "the mount's process exited without a message; its log may say more";
  if (text.empty() && answerOf(mountpoint, kAnswerMs) != Answer::YES)
    text = "mounted, but it does not answer";
  return text;
}

}  // namespace dfs
