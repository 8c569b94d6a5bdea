#pragma once
// The leader's endless pass over the metadata (N13). All members read the same range and sum it at the same entry of the log. Reading
// alone finds damaged pages, also on a lone name server; a member whose sum differs from the majority's is told so.
//
// Thread: the loop's. Owner: Member, across terms; it does nothing while this member follows. Its tasks end before it does.

#include "nameserver/group/roles.h"
#include "nameserver/group/rpc_transport.h"

namespace dfs {

std::optional<uint64_t> majorityDigest(const std::map<MemberId, uint64_t>& digests, size_t members);
// That of more than half of all members, those that have told none included.

class StateComparison {
 public:
  StateComparison(Env& env, RaftReplicator& replicator, RpcTransport& transport, StateDigests& own);
  KJ_DISALLOW_COPY(StateComparison);

  void describe(GroupFacts& facts) const;  // its repairs and mismatch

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
