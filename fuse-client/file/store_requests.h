#pragma once
// Tracks the requests to stores that are made under one file's lease, so that those which wait for
// a chain that is down can be cancelled (G17).
//
// Thread: the loop's. Owner: File, which outlives the promises.
// Invariant: a request to a chain is cancelled only in a view in which that chain does not serve.
// That view has ended the epoch in which the request was sent, so it cannot take effect later (C3).

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/outcome.h"
#include "fuse-client/remote/view_pools.h"

#include <list>

namespace dfs {

class StoreRequests {
 public:
  template <typename T> kj::Promise<Outcome<T>> track(ChainId chain, kj::Promise<Outcome<T>> work) {
    // Yields the result of `work`, or IO if it is cancelled. Chain 0 means that the work may use
    // any chain, and can be cancelled at any time.
    auto pair = kj::newPromiseAndFulfiller<void>();
    auto place = requests_.insert(requests_.end(), {chain, kj::mv(pair.fulfiller)});
    auto cancelled = pair.promise.then([]() { return Outcome<T>(Errno::IO); });
    return work.exclusiveJoin(kj::mv(cancelled)).attach(kj::defer([this, place]() {
      requests_.erase(place);
      ended_.wake();
    }));
  }
  template <typename T> kj::Promise<Outcome<T>> track(ChainId chain, Task<Outcome<T>> work) {
    return track(chain, kj::Promise<Outcome<T>>(kj::mv(work)));
  }

  bool empty() const { return requests_.empty(); }
  std::set<ChainId> chains() const;
  bool anyStuck(ViewPools& pools, StoragePolicy policy) const;
  void cancelStuck(const ViewPools& pools);
  // Cancels the requests to chains that are down, and those without a chain.

  kj::Promise<void> next() { return ended_.next(); }

 private:
  struct Request {
    ChainId chain;
    kj::Own<kj::PromiseFulfiller<void>> cancel;
  };

  std::list<Request> requests_;
  Signal ended_;
};

}  // namespace dfs
