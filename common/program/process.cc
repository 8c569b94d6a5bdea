#include "common/program/process.h"

#include "common/async/task.h"
#include "common/program/lost_mapping.h"

#include <kj/debug.h>
#include <malloc.h>
#include <sys/resource.h>

namespace dfs {
namespace {

constexpr uint64_t kOneEndMs = 2'000;  // what comes within belongs to one request

template <typename F> void eachOf(const sigset_t& set, F&& call) {
  for (int number = 1; number < SIGRTMIN; ++number) {
    if (sigismember(&set, number) == 1) call(number);
  }
}

Task<int> nextAfter(kj::UnixEventPort& port, kj::Timer& timer, kj::TimePoint time) {
  for (;;) {
    auto number = co_await endSignal(port);
    if (timer.now() >= time) co_return number;
  }
}

}  // namespace

void prepareCommand() {
  mallopt(M_MMAP_THRESHOLD, 32 << 20);
  mallopt(M_TRIM_THRESHOLD, 256 << 20);
  signal(SIGPIPE, SIG_IGN);
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    // A lower limit only means fewer connections: EMFILE is handled where it is met.
    (void)setrlimit(RLIMIT_NOFILE, &files);
  }
}

void prepareProcess() {
  prepareCommand();
  tellOfLostMappings();
  heedEndSignals();
}

sigset_t endSignals() {
  sigset_t ends;
  sigemptyset(&ends);
  for (int number : {SIGTERM, SIGHUP, SIGINT, SIGQUIT, SIGPWR}) {
    struct sigaction now {};
    if (sigaction(number, nullptr, &now) == 0 && now.sa_handler != SIG_IGN) {
      sigaddset(&ends, number);
    }
  }
  return ends;
}

void heedEndSignals() {
  signal(SIGINT, SIG_DFL);
  eachOf(endSignals(), [](int number) { kj::UnixEventPort::captureSignal(number); });
}

void letEndSignalsEnd() {
  auto ends = endSignals();
  eachOf(ends, [](int number) { signal(number, SIG_DFL); });
  sigprocmask(SIG_UNBLOCK, &ends, nullptr);
}

kj::Promise<int> endSignal(kj::UnixEventPort& port) {
  kj::Promise<int> first = kj::NEVER_DONE;
  eachOf(endSignals(), [&](int number) {
    first = first.exclusiveJoin(
        port.onSignal(number).then([](siginfo_t&& info) { return info.si_signo; }));
  });
  return first;
}

kj::Promise<int> endSignalAgain(kj::UnixEventPort& port, kj::Timer& timer) {
  return nextAfter(port, timer, timer.now() + kOneEndMs * kj::MILLISECONDS);
}

}  // namespace dfs
