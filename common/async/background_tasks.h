#pragma once
// A kj::TaskSet with its error handler.
//
// Thread: the loop's. Destroying the set cancels its tasks, so declare it after everything that the
// tasks use.

#include <kj/async.h>
#include <kj/function.h>

namespace dfs {

struct TaskFailureHandler : kj::TaskSet::ErrorHandler {
  using OnFailure = kj::Function<void(kj::Exception&&)>;

  explicit TaskFailureHandler(OnFailure function) : onFailure(kj::mv(function)) {}
  void taskFailed(kj::Exception&& exception) override { onFailure(kj::mv(exception)); }

  OnFailure onFailure;
};

class BackgroundTasks final : private TaskFailureHandler, public kj::TaskSet {
 public:
  explicit BackgroundTasks(const char* message);
  // Logs each failure as an error with `message`, which must be a string literal.

  explicit BackgroundTasks(OnFailure handler);
};

}  // namespace dfs
