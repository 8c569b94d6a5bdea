#pragma once
// The leader's endless pass over the metadata (N13). All members read the same range, and compute
// its digest at the same log entry. Reading alone finds damaged pages, even on a lone name server.
// A member whose digest differs from the majority's is told so.
//
// Thread: the loop's. Owner: Member, across terms. This object does nothing while this member
// follows, and its tasks end before it does.

#include "nameserver/group/roles.h"
#include "nameserver/group/rpc_transport.h"

namespace dfs {

std::optional<uint64_t> majorityDigest(const std::map<MemberId, uint64_t>& digests, size_t members);
// Returns the digest that more than half of all `members` have reported, if there is one. Members
// that have reported none count towards the total.

class StateComparison {
 public:
  StateComparison(Env& env, RaftReplicator& replicator, RpcTransport& transport, StateDigests& own);
  KJ_DISALLOW_COPY(StateComparison);

  void describe(GroupFacts& facts) const;  // Sets the fields `repairs` and `statesDiffer`.

 private:
  using Digests = std::map<MemberId, uint64_t>;
  std::map<MemberId, schema::CheckedPeer::Client> peers();
  Task<void> compareForever();
  Task<uint64_t> prefetch(StatePlace from);
  Task<StatePlace> compare(StatePlace from);
  Task<void> judge(Digests digests, uint64_t index);
  Task<void> askForRepairsForever();

  Env& env_;
  RaftReplicator& replicator_;
  RpcTransport& transport_;
  StateDigests& own_;
  std::map<MemberId, Repair> repairs_;
  bool mismatchInThisPass_ = false;
  bool mismatchInLastPass_ = false;
  kj::Promise<void> comparing_;
  kj::Promise<void> asking_;
};

}  // namespace dfs
