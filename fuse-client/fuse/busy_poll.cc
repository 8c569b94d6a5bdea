#include "fuse-client/fuse/busy_poll.h"

#include "common/host/stopwatch.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kPollUs = 100;      // a program that was woken has called again by then
constexpr uint64_t kHitsMin = 3;       // in a row; fewer do not pay for the miss that ends them
constexpr uint64_t kSkippedMax = 256;  // requests between two attempts

bool pollForRequest(const RequestCounts& requests, kj::WaitScope& scope) {
  auto seen = requests.all();
  scope.poll();  // what is left of the last one
  Stopwatch polled;
  while (requests.all() == seen && polled.us() < kPollUs) scope.poll();
  return requests.all() != seen;
}

}  // namespace

void waitWithBusyPoll(kj::Promise<void> work, RequestCounts& requests, kj::WaitScope& scope) {
  auto forked = work.fork();
  auto ended = forked.addBranch();
  for (uint64_t skipped = 1; !ended.poll(scope);) {
    requests.after(skipped).exclusiveJoin(forked.addBranch()).wait(scope);
    uint64_t hits = 0;
    while (pollForRequest(requests, scope)) ++hits;
    skipped = hits >= kHitsMin ? 1 : std::min(2 * skipped, kSkippedMax);
  }
  ended.wait(scope);
}

}  // namespace dfs
