#pragma once
// A set of promises that wait for a number to be reached, such as a view version or a fence.
//
// Thread: the loop's. Owner: ViewPublisher, ChainController.

#include <kj/async.h>

#include <cstdint>
#include <map>

namespace dfs {

class Waiters {
 public:
  kj::Promise<void> wait(uint64_t number);
  // Throws OVERLOADED if there are already kSessionsMax + kNodesMax waiters.

  bool empty() const { return waiting_.empty(); }
  uint64_t least() const { return waiting_.begin()->first; }
  void reached(uint64_t number);  // Wakes all that wait for this number or a lower one.
  void forgetCancelled();

 private:
  std::multimap<uint64_t, kj::Own<kj::PromiseFulfiller<void>>> waiting_;
};

}  // namespace dfs
