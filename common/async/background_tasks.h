#pragma once
// A kj::TaskSet with its error handler.
//
// Thread: the loop's. Destroying it cancels its tasks, so it is declared after all that they use.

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
  explicit BackgroundTasks(const char* message);  // logs a failure as an error; a literal
  explicit BackgroundTasks(OnFailure handler);
};

}  // namespace dfs
