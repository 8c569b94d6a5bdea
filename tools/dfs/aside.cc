#include "tools/dfs/aside.h"

#include "common/host/file_write.h"
#include "common/host/stopwatch.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

namespace dfs {

Aside::Aside(const std::function<std::string()>& work) {
  int ends[2];
  KJ_SYSCALL(pipe2(ends, O_CLOEXEC));
  result_ = kj::AutoCloseFd(ends[0]);
  kj::AutoCloseFd writeEnd(ends[1]);
  KJ_SYSCALL(pid_ = fork());
  if (pid_ != 0) return;
  auto text = work();
  _exit(writeAll(writeEnd, kj::arrayPtr(text.data(), text.size()).asBytes(), nullptr) == 0 ? 0 : 1);
}

Aside::~Aside() {
  if (pid_ != 0) kill(pid_, SIGKILL);  // not waited for
}

kj::Maybe<std::string> Aside::within(uint64_t ms) {
  for (Stopwatch waited;;) {
    auto leftMs = ms - kj::min(ms, waited.ms());
    pollfd ready{result_, POLLIN, 0};
    int count = 0;
    KJ_SYSCALL(count = poll(&ready, 1, static_cast<int>(leftMs)));
    if (count == 0) return nullptr;
    char piece[4096];
    ssize_t n = 0;
    KJ_SYSCALL(n = read(result_, piece, sizeof piece));
    if (n == 0) break;
    got_.append(piece, static_cast<size_t>(n));
  }
  waitpid(pid_, nullptr, 0);
  pid_ = 0;
  return got_;
}

}  // namespace dfs
