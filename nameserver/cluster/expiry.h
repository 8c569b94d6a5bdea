#pragma once
// Ends what the past keeps: when its days are over, and sooner where room is short (P4).
//
// Thread: the loop's. Owner: Sessions, which runs it while it serves.
// Invariant: in a cluster without a past it proposes nothing: an older program could not read that in the log.

#include "nameserver/cluster/cluster.h"
#include "nameserver/cluster/proposer.h"

namespace dfs {

class Expiry {
 public:
  Expiry(Env& env, Queries& queries, Replicator& replicator, Cluster& cluster)
      : env_(env),
        queries_(queries),
        replicator_(replicator),
        cluster_(cluster),
        proposer_(env, replicator) {}
  KJ_DISALLOW_COPY(Expiry);

  Task<void> run();             // for ever
  uint64_t bytesThatGiveWay();  // with those that the stores are yet to free
  std::vector<HealthSentence> health();

 private:
  Task<void> round();
  bool isTimeToExpire();
  bool isFull();
  uint64_t bytesLacking();
  Task<void> makeRoom(uint64_t bytes);
  Task<bool> expire(uint64_t bytes);  // false: nothing went
  kj::Promise<void> pause();

  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  Cluster& cluster_;
  Proposer proposer_;
  uint64_t freeing_ = 0;  // bytes
  uint64_t nextByAgeMs_ = 0;
  std::optional<int64_t> bootSec_;  // by the wall clock: moves when that is set
};

}  // namespace dfs
