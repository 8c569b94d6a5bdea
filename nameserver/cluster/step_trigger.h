#pragma once
// Tells the ChainController that a full step is due. It starts out due.
//
// Thread: the loop's. Owner: ViewPublisher.

#include <kj/async.h>

namespace dfs {

class StepTrigger {
 public:
  bool isDue() const { return isDue_; }
  void clear() { isDue_ = false; }
  void schedule() { isDue_ = true; }  // The step runs after the current one, or at the next tick.
  void fire() {                       // Starts a step without waiting for a tick.
    schedule();
    if (waiter_.get() != nullptr) waiter_->fulfill();
  }
  kj::Promise<void> whenFired() {  // Supports one waiter at a time.
    auto paf = kj::newPromiseAndFulfiller<void>();
    waiter_ = kj::mv(paf.fulfiller);
    return kj::mv(paf.promise);
  }

 private:
  bool isDue_ = true;
  kj::Own<kj::PromiseFulfiller<void>> waiter_;
};

}  // namespace dfs
