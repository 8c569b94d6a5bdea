#include "common/async/background_tasks.h"

#include <kj/debug.h>

namespace dfs {

BackgroundTasks::BackgroundTasks(const char* message)
    : BackgroundTasks(
          OnFailure([message](kj::Exception&& e) { KJ_LOG(ERROR, kj::str(message), e); })) {}

BackgroundTasks::BackgroundTasks(OnFailure onFailure)
    : TaskSet(static_cast<ErrorHandler&>(*this)), onFailure_(kj::mv(onFailure)) {}

}  // namespace dfs
