#include "nameserver/cluster/waiters.h"

#include "common/base/limits.h"

#include <kj/debug.h>

namespace dfs {

kj::Promise<void> Waiters::wait(uint64_t number) {
  if (waiting_.size() >= kSessionsMax + kNodesMax) {
    forgetCancelled();
    if (waiting_.size() >= kSessionsMax + kNodesMax) {
      return KJ_EXCEPTION(OVERLOADED, "too many wait for the view");
    }
  }
  auto paf = kj::newPromiseAndFulfiller<void>();
  waiting_.emplace(number, kj::mv(paf.fulfiller));
  return kj::mv(paf.promise);
}

void Waiters::reached(uint64_t number) {
  while (!waiting_.empty() && waiting_.begin()->first <= number) {
    auto fulfiller = kj::mv(waiting_.begin()->second);
    waiting_.erase(waiting_.begin());
    fulfiller->fulfill();
  }
}

void Waiters::forgetCancelled() {
  for (auto it = waiting_.begin(); it != waiting_.end();) {
    it = it->second->isWaiting() ? std::next(it) : waiting_.erase(it);
  }
}

}  // namespace dfs
