#include "common/async/background_tasks.h"

#include <kj/debug.h>

namespace dfs {

BackgroundTasks::BackgroundTasks(const char* message)
    : BackgroundTasks(
          OnFailure([message](kj::Exception&& e) { KJ_LOG(ERROR, kj::str(message), e); })) {}

BackgroundTasks::BackgroundTasks(OnFailure handler)
    : TaskFailureHandler(kj::mv(handler)), TaskSet(static_cast<TaskFailureHandler&>(*this)) {}

}  // namespace dfs
