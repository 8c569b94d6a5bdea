#pragma once
// The confirmation of leadership that a query waits for before it reads the state (S4, S11).
//
// Thread: the loop's.

#include "nameserver/raft/replicator.h"

#include <kj/async.h>

namespace dfs {

template <typename Params> kj::Promise<void> confirmQuery(Replicator& replicator, Params params) {
  // Like Replicator::confirm(), but skips the ping round if the client asks for that and the reply
  // cannot carry a lease.
  // REQUIRES: confirm() has resolved before in this term, so the entries of earlier terms are
  // applied (N3).
  bool mayGrant = false;
  if constexpr (requires { params.getOwn(); }) mayGrant = params.getOwn();
  if (params.getUnconfirmed() && !mayGrant && replicator.leading()) return kj::READY_NOW;
  return replicator.confirm();
}

}  // namespace dfs
