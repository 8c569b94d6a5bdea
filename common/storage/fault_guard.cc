#include "common/storage/fault_guard.h"

#include <setjmp.h>
#include <signal.h>

#include <atomic>
#include <mutex>

namespace dfs {
namespace {

thread_local sigjmp_buf* innermostGuard = nullptr;
struct sigaction actionBeforeBus, actionBeforeSegv;

void onMemoryFault(int number, siginfo_t* info, void*) {
  bool isFault = info->si_code > 0;  // else somebody has sent it
  if (isFault) abandonGuarded();
  // A fault happens again on return.
  sigaction(number, number == SIGBUS ? &actionBeforeBus : &actionBeforeSegv, nullptr);
  if (!isFault) raise(number);
}

void catchMemoryFaults() {
  static std::once_flag installed;
  std::call_once(installed, []() {
    struct sigaction action {};
    action.sa_sigaction = onMemoryFault;
    action.sa_flags = SA_SIGINFO | SA_NODEFER | SA_ONSTACK;  // no mask to restore after the jump
    sigaction(SIGBUS, &action, &actionBeforeBus);
    sigaction(SIGSEGV, &action, &actionBeforeSegv);
  });
  // Worker threads block all signals, and a blocked fault kills the process.
  sigset_t faults;
  sigemptyset(&faults);
  sigaddset(&faults, SIGBUS);
  sigaddset(&faults, SIGSEGV);
  pthread_sigmask(SIG_UNBLOCK, &faults, nullptr);
}

}  // namespace

bool runGuarded(kj::FunctionParam<void()> work) {
  thread_local bool catches = false;
  if (!catches) catchMemoryFaults();
  catches = true;
  sigjmp_buf guard;
  sigjmp_buf* const outer = innermostGuard;
  if (sigsetjmp(guard, 0) != 0) {
    innermostGuard = outer;
    return false;
  }
  innermostGuard = &guard;
  std::atomic_signal_fence(std::memory_order_seq_cst);
  work();
  std::atomic_signal_fence(std::memory_order_seq_cst);
  innermostGuard = outer;
  return true;
}

void abandonGuarded() {
  if (innermostGuard != nullptr) siglongjmp(*innermostGuard, 1);
}

}  // namespace dfs
