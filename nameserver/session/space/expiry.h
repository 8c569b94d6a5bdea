#pragma once
// Expires history when its retention is over, and sooner if space is short (P4). Each class of
// stores is considered separately (J8).
//
// Thread: the loop's. Owner: FreeSpace, which runs it after the grace period.
// Invariant: in a cluster without history it proposes nothing.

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

  Task<void> run();  // Never returns.
  uint64_t bytesThatGiveWay(StorageClass storageClass = StorageClass::ANY);
  // Returns the bytes of history that would be given up to writers on that class, including those
  // that the stores have yet to free.
  std::vector<HealthSentence> health();

 private:
  Task<void> round();
  Task<void> expireByAge();
  Task<void> limitMetadata();
  bool isFreeing();
  Task<void> relieve(StorageClass storageClass);
  ClassHistory& historyOn(StorageClass storageClass);  // REQUIRES: not ANY
  uint64_t bytesHeld(StorageClass storageClass);
  bool isFull(StorageClass storageClass);
  // Returns whether writes fail, rather than just spill to the other class.
  uint64_t bytesLacking(StorageClass storageClass, uint64_t bytesExpected = 0);
  Task<bool> removedDataSuffices(StorageClass storageClass);
  Task<bool> makeRoom(StorageClass storageClass, uint64_t bytes);
  // Returns false if there is nothing to expire.
  Task<HistoryShares> measure(HistoryCost cost);
  Task<void> dropShares(HistoryCost cost, HistoryShares cuts,
                        StorageClass storageClass = StorageClass::ANY);
  Task<bool> expire(ExpiryClock::Reading now, uint64_t bytes,
                    std::vector<HistoryScan::Entry> chosen);
  // Returns false if no entry was expired.
  kj::Promise<void> yield();
  kj::Promise<void> pause();

  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  Placement& cluster_;
  std::function<uint64_t()> bytesOfRemoved_;
  // Returns an upper bound of the bytes that are about to be freed.
  Proposer proposer_;
  ExpiryClock clock_;
  ClassHistory onSsds_{env_.clock, queries_, cluster_, StorageClass::SSD};
  ClassHistory onHdds_{env_.clock, queries_, cluster_, StorageClass::HDD};
  std::map<StorageClass, uint64_t> bytesBeforeFreeing_;  // Set during makeRoom().
  uint64_t nextByAgeMs_ = 0;
  uint64_t nextMeasureMs_ = 0;
  uint64_t measuredUpTo_ = 0;  // The value of PastSums::last at the last measurement.
};

}  // namespace dfs
