#pragma once
// Loops with a bounded number of steps in flight.
//
// Thread: the loop's. Whatever a step refers to must outlive the returned promise.
// Errors: an exception ends its lane, and is thrown once the other lanes have ended.

#include "common/async/task.h"

#include <kj/function.h>

namespace dfs {

kj::Promise<void> inLanes(size_t count, kj::FunctionParam<kj::Promise<void>()> lane);
// Starts `count` concurrent calls of `lane`, and resolves when all have ended.

using IndexedStep = kj::Function<kj::Promise<void>(size_t index)>;
Task<void> forEachIndex(size_t count, size_t lanes, IndexedStep step);
// Starts the steps in ascending order.

}  // namespace dfs
