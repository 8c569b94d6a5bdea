#pragma once
// The leader's picture of the storage daemons: who is registered and beats, the view and its
// changes, fences, where new blocks go, and the deletion of freed blocks.
//
// Thread: the loop's. Owner: Server. Lives as long as this server leads; a new one is made at each
// start of a term. Invariants:
//   1. The view only changes by commands (putNode, putChains, sessions), so it is what
//   Queries::view() says; chain
//      transitions are computed by chain_rules alone.
//   2. Nothing is decided from silence before the name server has itself been running and leading
//   for
//      kNodesSettleMs (C5), unless all daemons of the view have registered earlier.

#include "common/net/address.h"
#include "nameserver/cluster/cluster_roles.h"
#include "nameserver/cluster/pool.h"

namespace dfs {

struct ClusterOptions {
  uint32_t nodesExpected = 1;
  // The first chains are made when so many daemons are in: then all of them get their share (N5).
  uint64_t replaceAfterMs = 60'000;
  // A store that is away for so long gets its copies made anew on others (H2); 0: never.
  uint64_t predecessorMs = 0;
  // bootMs: no store has a right to serve that began later (S10). 0: this is a cold start, after which stores get more time (C5).
  uint64_t resumeAfterMs = 300'000;
  // How long a member that is back from a power failure waits for a second one (C17); 0: until a command.
};

class Cluster : public Placement,
                public StripeControl,
                public Fences,
                public RollbackDetector,
                public BlockDeletion {
  // For wiring and administration. Other users take its roles.
 public:
  virtual schema::Registry::Client registry(Origin caller) = 0;
  virtual void chainWritten(ChainId id) = 0;  // to the metadata: only such chains are read again
  virtual void policyWritten() = 0;           // likewise: a directory's policy or cold rule

  virtual void addHealth(HealthPart part, std::vector<HealthSentence>& all) = 0;
  std::vector<HealthSentence> health();  // all parts
  virtual kj::Promise<AdminReply> execute(AdminCommand command) = 0;
};

kj::Own<Cluster> newCluster(Env& env, Queries& queries, Replicator& replicator,
                            ClusterOptions options);

}  // namespace dfs
