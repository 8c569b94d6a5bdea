#pragma once
// Those who wait for a number to be reached: a version of the view, a fence.
//
// Thread: the loop's. Owner: ViewPublisher, ChainController.

#include <kj/async.h>

#include <cstdint>
#include <map>

namespace dfs {

class Waiters {
 public:
  kj::Promise<void> wait(uint64_t number);  // OVERLOADED beyond kSessionsMax + kNodesMax
  bool empty() const { return waiting_.empty(); }
  uint64_t least() const { return waiting_.begin()->first; }
  void reached(uint64_t number);  // wakes all at or below
  void forgetCancelled();

 private:
  std::multimap<uint64_t, kj::Own<kj::PromiseFulfiller<void>>> waiting_;
};

}  // namespace dfs
