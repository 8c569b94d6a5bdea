#pragma once
// Keeps the record of the agreed protection (H15). The record rises with the cluster's hosts and
// zones, and an administrator's command lowers it. Below format 18 it is only in memory.
//
// Thread: the loop's. Owner: ChainController, which calls it within a step.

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
  Task<AdminReply> accept(bool planOnly);               // lowers it to what they offer
  Task<void> noteFirstZones(const Arrivals& arrivals);  // they outlive the call
  // A store that names a zone for the first time has not moved, so no protection is lost by that.
  // Call it before the records of these stores are written.

 private:
  std::set<Redundancy> inUse();
  Task<void> write(Protection next);

  StepContext& c_;
  Protection agreed_;
  Protection recorded_;       // in the log
  uint64_t seenVersion_ = 0;  // these two are of the last update()
  ColdRulesInUse seenRules_;
};

}  // namespace dfs
