#pragma once
// Expires history: when its retention is over, and sooner if space is short (P4), on each class of
// stores by itself (J8).
//
// Thread: the loop's. Owner: FreeSpace, which runs it after the grace period.
// Invariant: in a cluster without a past it proposes nothing.

#include "nameserver/cluster/cluster_roles.h"
#include "nameserver/cluster/proposer.h"
#include "nameserver/session/space/class_history.h"
#include "nameserver/session/space/expiry_clock.h"

#include <functional>

namespace dfs {

class Expiry {
 public:
  Expiry(Env& env, Queries& queries, Replicator& replicator, Placement& cluster,
         std::function<uint64_t()> bytesOfRemoved)
      : env_(env),
        queries_(queries),
        replicator_(replicator),
        cluster_(cluster),
        bytesOfRemoved_(kj::mv(bytesOfRemoved)),
        proposer_(env, replicator),
        clock_(env.clock, queries) {}
  KJ_DISALLOW_COPY(Expiry);

  Task<void> run();  // for ever
  uint64_t bytesThatGiveWay(StorageClass storageClass = StorageClass::ANY);
  // To writers on that class, with those that the stores are yet to free.
  std::vector<HealthSentence> health();

 private:
  Task<void> round();
  Task<void> expireByAge();
  Task<void> limitMetadata();
  bool isFreeing();
  Task<void> relieve(StorageClass storageClass);
  ClassHistory& historyOn(StorageClass storageClass);  // REQUIRES: not ANY
  uint64_t bytesHeld(StorageClass storageClass);
  bool isFull(StorageClass storageClass);  // so that writes fail, and do not just spill
  uint64_t bytesLacking(StorageClass storageClass, uint64_t bytesExpected = 0);
  Task<bool> removedDataSuffices(StorageClass storageClass);
  Task<bool> makeRoom(StorageClass storageClass, uint64_t bytes);  // false: there is nothing to try
  Task<HistoryShares> measure(HistoryCost cost);
  Task<void> dropShares(HistoryCost cost, HistoryShares cuts,
                        StorageClass storageClass = StorageClass::ANY);
  Task<bool> expire(ExpiryClock::Reading now, uint64_t bytes,
                    std::vector<HistoryScan::Entry> chosen);
  // False: nothing went.
  kj::Promise<void> yield();
  kj::Promise<void> pause();

  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  Placement& cluster_;
  std::function<uint64_t()> bytesOfRemoved_;  // an upper bound of what is about to be freed
  Proposer proposer_;
  ExpiryClock clock_;
  ClassHistory onSsds_{env_.clock, queries_, cluster_, StorageClass::SSD};
  ClassHistory onHdds_{env_.clock, queries_, cluster_, StorageClass::HDD};
  std::map<StorageClass, uint64_t> bytesBeforeFreeing_;  // during makeRoom()
  uint64_t nextByAgeMs_ = 0;
  uint64_t nextMeasureMs_ = 0;
  uint64_t measuredUpTo_ = 0;  // PastSums::last
};

}  // namespace dfs
