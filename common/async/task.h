#pragma once
// Task<T>: the one coroutine type. A function that returns one may co_await a kj::Promise, the
// answer to a Cap'n Proto request, or another Task. A Task turns into a kj::Promise by itself.
//
// Thread: a Task belongs to the event loop of the thread that called the function.
// Owner: whoever holds the Task, or the kj::Promise made of it. Dropping it cancels the work.
// Invariants:
//   1. The body runs at once up to its first co_await. After that only the loop resumes it, never
//      the code that fulfils what it waits for; and it goes on whether anybody waits for it or not.
//   2. Cancelling drops the awaited promise, then the locals, newest first, then the parameters.
//      The body sees nothing of it: destructors undo what must be undone.
//   3. An exception that leaves the body breaks the promise. One that a destructor throws during
//      cancellation is logged and goes no further. Moving a result must not throw.
//
// What every co_await calls is not inlined, and is noexcept where it can be: the compiler makes three copies of each coroutine with all its
// cleanup paths, and optimising them dominates the build.
//
// With task.cc the only file that uses kj::_, the inside of KJ. Cap'n Proto 0.9 (Debian 12) knows no coroutines;
// 1.x knows them, but Debian 13 builds its library without. So both get this type.

#include <capnp/common.h>
#include <kj/async.h>
#include <kj/debug.h>

#include <coroutine>
#include <utility>

namespace dfs {

static_assert(CAPNP_VERSION / 1000 == 9 || CAPNP_VERSION / 1000000 == 1,
              "task.h relies on the inside of KJ as of versions 0.9 and 1.x");

template <typename T> class TaskFrame;
template <typename U> class TaskAwaiter;

template <typename T> class [[nodiscard]] Task {
 public:
  using promise_type = TaskFrame<T>;

  Task(Task&&) noexcept = default;
  [[gnu::noinline]] ~Task() noexcept {}
  // A promise's own destructor may throw, and g++ 12 dies on a coroutine whose return type has such
  // a destructor. Ours does not throw: invariant 3.

  [[gnu::noinline]] operator kj::Promise<T>() && noexcept { return kj::mv(promise_); }
  T wait(kj::WaitScope& scope) && { return promise_.wait(scope); }

 private:
  friend class TaskFrame<T>;
  explicit Task(kj::Promise<T> promise) : promise_(kj::mv(promise)) {}
  kj::Promise<T> promise_;
};

using OwnNode = decltype(kj::_::PromiseNode::from(kj::instance<kj::Promise<void>>()));

#if CAPNP_VERSION < 1000000
class TaskNode : public kj::_::PromiseNode, public kj::_::Event, private kj::Disposer {
 protected:
  OwnNode ownSelf() { return OwnNode(this, *this); }
  virtual void destroy() = 0;

 private:
  void disposeImpl(void*) const override { const_cast<TaskNode*>(this)->destroy(); }
};
#else
class TaskNode : public kj::_::PromiseNode, public kj::_::Event {
 protected:
  TaskNode() : Event(kj::SourceLocation()) {}
  OwnNode ownSelf() { return OwnNode(this); }
};
#endif

class TaskFrameBase : public TaskNode {
  // What a coroutine keeps beside its variables. Those who wait see the node behind a promise, the
  // loop sees the event that resumes the body, and the node's owner frees it all with destroy().
 public:
  struct Wait {
    ~Wait() noexcept;
    OwnNode node;
    kj::_::ExceptionOrValue& answer;
  };

  TaskFrameBase() noexcept;
  ~TaskFrameBase() noexcept(false);

  std::suspend_never initial_suspend() noexcept { return {}; }
  std::suspend_always final_suspend() noexcept;

  template <typename U>
  [[gnu::noinline]] TaskAwaiter<U> await_transform(kj::Promise<U>&& promise) noexcept {
    return TaskAwaiter<U>(*this, kj::mv(promise));
  }
  template <typename U> [[gnu::noinline]] TaskAwaiter<U> await_transform(Task<U>&& task) noexcept {
    return TaskAwaiter<U>(*this, kj::mv(task));
  }

  void suspend(Wait& wait) noexcept;

 protected:
  void storeCurrentException(kj::_::ExceptionOrValue& result) noexcept;

  std::coroutine_handle<> body_;
  bool* gone_ = nullptr;  // set while the frame is destroyed: where to say that it is

 private:
  kj::Maybe<kj::Own<Event>> fire() override;
  void destroy() noexcept override;

  void onReady(Event* event) noexcept override { waiter_.init(event); }
  void tracePromise(kj::_::TraceBuilder& trace, bool stopAtNextEvent) override {
    if (!stopAtNextEvent && wait_ != nullptr) wait_->node->tracePromise(trace, false);
  }
  void traceEvent(kj::_::TraceBuilder& trace) override {
    if (wait_ != nullptr) wait_->node->tracePromise(trace, true);
    waiter_.traceEvent(trace);
  }

  OnReadyEvent waiter_;   // who waits for this task
  Wait* wait_ = nullptr;  // what this task waits for
  bool running_ = true;
};

template <typename T> inline constexpr bool kIsOwn = false;
template <typename T> inline constexpr bool kIsOwn<kj::Own<T>> = true;

template <typename U> class TaskAwaiter {
  // One co_await: lives in the frame until the body goes on.
 public:
  TaskAwaiter(TaskFrameBase& frame, kj::Promise<U> promise)
      : frame_(frame), wait_{kj::_::PromiseNode::from(kj::mv(promise)), answer_} {}
  [[gnu::noinline]] ~TaskAwaiter() noexcept {}
  KJ_DISALLOW_COPY(TaskAwaiter);

  bool await_ready() noexcept { return false; }
  void await_suspend(std::coroutine_handle<>) noexcept { frame_.suspend(wait_); }
  [[gnu::noinline]] U await_resume() {
    if constexpr (kIsOwn<U>) {
      // KJ stores a null Own as no result at all.
      if (answer_.value == nullptr && answer_.exception == nullptr) return U();
    }
    return kj::_::convertToReturn(kj::mv(answer_));
  }

 private:
  TaskFrameBase& frame_;
  kj::_::ExceptionOr<kj::_::FixVoid<U>> answer_;
  TaskFrameBase::Wait wait_;
};

template <typename T> struct TaskResult {
  kj::_::ExceptionOr<T> result;
  [[gnu::noinline]] void return_value(T value) noexcept { result.value = kj::mv(value); }
};
template <> struct TaskResult<void> {
  kj::_::ExceptionOr<kj::_::Void> result;
  [[gnu::noinline]] void return_void() noexcept { result.value = kj::_::Void(); }
};

template <typename T> class TaskFrame final : public TaskFrameBase, public TaskResult<T> {
 public:
  [[gnu::noinline]] TaskFrame() noexcept {}
  [[gnu::noinline]] ~TaskFrame() noexcept(false) = default;

  [[gnu::noinline]] Task<T> get_return_object() noexcept {
    body_ = std::coroutine_handle<TaskFrame>::from_promise(*this);
    return Task<T>(kj::_::PromiseNode::to<kj::Promise<T>>(this->ownSelf()));
  }

  void unhandled_exception() noexcept { storeCurrentException(this->result); }

 private:
  void get(kj::_::ExceptionOrValue& output) noexcept override {
    output.as<kj::_::FixVoid<T>>() = kj::mv(this->result);
  }
};

}  // namespace dfs
