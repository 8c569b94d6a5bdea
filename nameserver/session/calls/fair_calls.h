#pragma once
// Defines what each call of a session costs, and which calls wait for their turn in the FairQueue,
// namely listings and batches. Both may wait at the leader anyway, so no client relies on their
// order among its other calls.
//
// Thread: the loop's. The queue, parameters and results outlive the promise.

#include "nameserver/session/base/fair_queue.h"

#include <rpc-schema/namespace.capnp.h>

#include <type_traits>

namespace dfs {

template <typename Results>
concept ListingResults = requires(Results results) {
  results.getEntries().size();
}
|| requires(Results results) {
  results.getListings();
};

template <ListingResults Results> uint64_t listedWork(Results results) {
  if constexpr (requires { results.getListings(); }) {
    uint64_t work = 0;
    for (auto listing : results.getListings()) work += 1 + listedWork(listing);
    return work;
  } else {
    return results.getEntries().size();
  }
}

template <typename Start>
kj::Promise<schema::Errno> startInTurn(kj::Promise<FairQueue::Turn> waiting, Start start) {
  return waiting.then([start](FairQueue::Turn&& turn) { return start().attach(kj::mv(turn)); });
}

template <typename Params, typename Results, typename Start>
kj::Promise<schema::Errno> startFairly(FairQueue& queue, SessionId id, Params params,
                                       Results results, Start start) {
  if constexpr (std::is_same_v<Params, schema::Session::ApplyInOrderParams::Reader>) {
    auto work =
        (params.getCommands().size() + params.getPublishes().size()) * FairQueue::kCommandWork;
    queue.charge(id, work);
    results.setBatchMax(queue.batchMax(id));
    if (!queue.mustWait(id)) return start();
    return startInTurn(queue.turn(id, FairQueue::kCallWork + work), start);
  } else if constexpr (std::is_same_v<Params, schema::Session::PublishManyParams::Reader>) {
    auto work = params.getCalls().size() * FairQueue::kCommandWork;
    queue.charge(id, work);
    if (!queue.mustWait(id)) return start();
    return startInTurn(queue.turn(id, FairQueue::kCallWork + work), start);
  } else if constexpr (ListingResults<Results>) {
    auto listed = queue.mustWait(id) ? startInTurn(queue.listingTurn(id), start) : start();
    return listed.then([&queue, id, results](schema::Errno err) {
      queue.chargeListing(id, listedWork(results.asReader()));
      return err;
    });
  } else {
    return start();
  }
}

}  // namespace dfs
