#pragma once
// Expires history: when its retention is over, and sooner if space is short (P4).
//
// Thread: the loop's. Owner: FreeSpace, which runs it after the grace period.
// Invariant: in a cluster without a past it proposes nothing: an older program could not read that in the log.

#include "nameserver/cluster/cluster.h"
#include "nameserver/cluster/proposer.h"
#include "nameserver/session/space/expiry_clock.h"
#include "nameserver/session/space/history_shares.h"

#include <functional>

namespace dfs {

class Expiry {
 public:
  Expiry(Env& env, Queries& queries, Replicator& replicator, Cluster& cluster,
         std::function<uint64_t()> bytesOfRemoved)
      : env_(env),
        queries_(queries),
        replicator_(replicator),
        cluster_(cluster),
        bytesOfRemoved_(kj::mv(bytesOfRemoved)),
        proposer_(env, replicator),
        clock_(env.clock, queries) {}
  KJ_DISALLOW_COPY(Expiry);

  Task<void> run();             // for ever
  uint64_t bytesThatGiveWay();  // with those that the stores are yet to free
  std::vector<HealthSentence> health();

 private:
  Task<void> round();
  Task<void> expireByAge();
  Task<void> limitMetadata();
  bool choosesConsumers();
  bool isFreeing();
  bool isFull();
  uint64_t bytesLacking(uint64_t bytesExpected = 0);
  Task<bool> removedDataSuffices();
  Task<void> makeRoom(uint64_t bytes);
  Task<void> dropOldest(uint64_t bytes);
  Task<HistoryShares> measure(HistoryCost cost);
  Task<void> dropShares(HistoryCost cost, HistoryShares cuts);
  Task<bool> expire(ExpiryClock::Reading now, uint64_t bytes,
                    std::vector<HistoryScan::Entry> chosen);
  // False: nothing went.
  kj::Promise<void> yield();
  kj::Promise<void> pause();

  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  Cluster& cluster_;
  std::function<uint64_t()> bytesOfRemoved_;  // an upper bound of what is about to be freed
  Proposer proposer_;
  ExpiryClock clock_;
  uint64_t bytesBeforeFreeing_ = 0;
  uint64_t nextByAgeMs_ = 0;
  uint64_t nextMeasureMs_ = 0;
  uint64_t measuredUpTo_ = 0;  // PastSums::last
};

}  // namespace dfs
