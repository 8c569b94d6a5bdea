#pragma once
// Keeps the record of the agreed protection (H15). The record rises with the cluster's hosts and
// zones, and an administrator's command lowers it. Below format 18 it is only in memory.
//
// Thread: the loop's. Owner: ChainController, which calls this object within a step.

#include "nameserver/cluster/protection.h"
#include "nameserver/cluster/store_admission.h"

namespace dfs {

class ProtectionKeeper {
 public:
  explicit ProtectionKeeper(StepContext& context)
      : c_(context), agreed_(c_.state.agreedProtection()), recorded_(agreed_) {}
  KJ_DISALLOW_COPY(ProtectionKeeper);

  const Protection& agreed() const { return agreed_; }

  Task<void> update();
  // Raises the record to what the stores offer, and forgets the redundancies that are not in use.
  Task<AdminReply> accept(bool planOnly);  // Lowers the record to what the stores offer.
  Task<void> noteFirstZones(const Arrivals& arrivals);
  // A store that names a zone for the first time has not moved, so that must not count as a loss of
  // protection. Call this before the records of the arriving stores are written. `arrivals` must
  // outlive the task.

 private:
  std::set<Redundancy> inUse();
  Task<void> write(Protection next);

  StepContext& c_;
  Protection agreed_;
  Protection recorded_;       // The value that is in the log.
  uint64_t seenVersion_ = 0;  // This and seenRules_ are what the last update() saw.
  ColdRulesInUse seenRules_;
};

}  // namespace dfs
