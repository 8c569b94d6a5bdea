#include "common/async/task.h"

namespace dfs {

TaskFrameBase::TaskFrameBase() noexcept {}

TaskFrameBase::~TaskFrameBase() noexcept(false) {
  if (gone_ != nullptr) *gone_ = true;
}

TaskFrameBase::Wait::~Wait() noexcept {
  if (node.get() == nullptr) return;  // it has resolved
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([this]() { node = nullptr; })) {
    KJ_LOG(ERROR, "thrown while a task was cancelled", *e);
  }
}

std::suspend_always TaskFrameBase::final_suspend() noexcept {
  // Whoever waits is told here and not when the value was returned: only now have the locals
  // gone, and what their destructors threw is part of the result.
  running_ = false;
  if (gone_ == nullptr) waiter_.arm();
  return {};
}

void TaskFrameBase::suspend(Wait& wait) noexcept {
  wait_ = &wait;
  running_ = false;
  wait.node->setSelfPointer(&wait.node);
  wait.node->onReady(this);
}

void TaskFrameBase::storeCurrentException(kj::_::ExceptionOrValue& result) noexcept {
  auto e = KJ_ASSERT_NONNULL(kj::runCatchingExceptions([]() { throw; }));
  if (gone_ != nullptr) KJ_LOG(ERROR, "thrown while a task was cancelled", e);
  result.addException(kj::mv(e));
}

kj::Maybe<kj::Own<kj::_::Event>> TaskFrameBase::fire() {
  running_ = true;
  auto& wait = *std::exchange(wait_, nullptr);
  wait.node->get(wait.answer);
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { wait.node = nullptr; })) {
    wait.answer.addException(kj::mv(*e));
  }
  body_.resume();
  return nullptr;
}

void TaskFrameBase::destroy() noexcept {
  KJ_ASSERT(!running_, "a task dropped the promise that owns it");
  bool gone = false;
  gone_ = &gone;
  auto destroyBody = [&gone, body = body_]() {
    // Once, as a rule. If a local's destructor throws, compilers take the body to its final
    // suspension and leave the rest, this object included, to a second call.
    while (!gone) body.destroy();
  };
  KJ_IF_MAYBE(e, kj::runCatchingExceptions(destroyBody)) {
    KJ_LOG(ERROR, "thrown while a task went away", *e);
  }
}

}  // namespace dfs
