#pragma once
// A kj::TaskSet with its error handler.
//
// Thread: the loop's. Destroying it cancels its tasks, so it is declared after all that they use.

#include <kj/async.h>
#include <kj/function.h>

namespace dfs {

class BackgroundTasks final : private kj::TaskSet::ErrorHandler, public kj::TaskSet {
 public:
  using OnFailure = kj::Function<void(kj::Exception&&)>;

  explicit BackgroundTasks(const char* message);
  // Logs the exception of a task as an error. `message` is a literal.
  explicit BackgroundTasks(OnFailure onFailure);

 private:
  void taskFailed(kj::Exception&& exception) override { onFailure_(kj::mv(exception)); }

  OnFailure onFailure_;
};

}  // namespace dfs
