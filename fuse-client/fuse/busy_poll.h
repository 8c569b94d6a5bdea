#pragma once
// Runs the event loop, and keeps it awake between the requests of a busy program. Putting the
// thread to sleep and waking it costs more than most requests do.
//
// Thread: the loop's, outside any event.
// Invariant: it polls for at most 100 us after a request, and polls less and less often while
// polling finds no requests.

#include "fuse-client/fuse/request_counts.h"

#include <kj/async.h>

namespace dfs {

void waitWithBusyPoll(kj::Promise<void> work, RequestCounts& requests, kj::WaitScope& scope);
// Returns or throws like work.wait(scope).

}  // namespace dfs
