#pragma once
// Runs the event loop, and keeps it awake between the requests of a busy program. Putting the thread to sleep and waking it costs more
// than most requests do.
//
// Thread: the loop's, outside any event.
// Invariant: it polls for at most 100 us after a request, and ever more rarely while that finds none.

#include "fuse-client/fuse/request_counts.h"

#include <kj/async.h>

namespace dfs {

void waitWithBusyPoll(kj::Promise<void> work, RequestCounts& requests, kj::WaitScope& scope);
// As work.wait(scope).

}  // namespace dfs
