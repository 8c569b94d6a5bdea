#include "common/async/parallel.h"

#include <algorithm>

namespace dfs {
namespace {

Task<void> takeIndexes(size_t& next, size_t count, IndexedStep& step) {
  while (next < count) co_await step(next++);
}

}  // namespace

kj::Promise<void> inLanes(size_t count, kj::FunctionParam<kj::Promise<void>()> lane) {
  auto lanes = kj::heapArrayBuilder<kj::Promise<void>>(count);
  for (size_t i = 0; i < count; ++i) lanes.add(lane());
  return kj::joinPromises(lanes.finish());
}

Task<void> forEachIndex(size_t count, size_t lanes, IndexedStep step) {
  size_t next = 0;
  auto lane = [&]() -> kj::Promise<void> { return takeIndexes(next, count, step); };
  co_await inLanes(std::min(count, lanes), lane);
}

}  // namespace dfs
