#include "common/program/deferred_signals.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/program/process.h"

#include <csignal>

namespace dfs {

DeferredSignals::DeferredSignals() {
  auto signals = endSignals();
  sigprocmask(SIG_BLOCK, &signals, nullptr);
}

DeferredSignals::~DeferredSignals() {
  auto signals = endSignals();
  sigprocmask(SIG_UNBLOCK, &signals, nullptr);
}

void throwIfInterrupted() {
  sigset_t pending;
  auto signals = endSignals();
  sigpending(&pending);
  sigandset(&pending, &pending, &signals);
  if (sigisemptyset(&pending) == 0) failCommand(kExitFailed, "interrupted");
}

}  // namespace dfs
