#pragma once
// Adds the stores that report fragments to their stripes, and writes what stripe_planner.h plans
// (Z8).
//
// Thread: the loop's. Owner: ChainController. The arguments of each task outlive the task. A task
// throws if a write fails.

#include "nameserver/cluster/store_admission.h"
#include "nameserver/cluster/stripes/stripe_planner.h"

namespace dfs {

class StripeDriver {
 public:
  explicit StripeDriver(StepContext& context) : c_(context) {}
  KJ_DISALLOW_COPY(StripeDriver);

  void want(StripeId id);  // Implements Cluster::wantStripe().
  Task<void> admit(const Arrivals& arrivals);
  // After a restore, adds the arriving stores to the stripes of which they have fragments (H6).
  // Call this before their registrations are answered.

  Task<void> distrustOlderDisks(const Arrivals& arrivals);
  // Marks arriving stores with outdated disks as stale, because their seals may be old (Z9). Call
  // this too before their registrations are answered.

  Task<Healing> run(StoreSummaries& stores);
  // Returns the work that is left, and sets each store's `fragmentBytesComing`.
  Task<StripePlan> plan(StoreSummaries& stores);  // Like run(), but writes nothing.
  const StripeSurvey& survey() const { return survey_; }

 private:
  struct Wish {
    uint64_t lastMs = 0, untilMs = 0;  // bootMs
  };
  using Edits = std::map<ChainId, ChainInfo>;  // Each chain already has its next epoch.

  ChainInfo& edit(Edits& edits, ChainId id, NodeId finder);
  bool isUnlisted(const Edits& edits, NodeId node, const StripePosition& held) const;
  bool holds(const Arrivals& arrivals, NodeId node, const StripePosition& place) const;
  bool hasOlderDisk(NodeId node, const PendingRegistration& pending) const;
  void markStale(Edits& edits, NodeId node, const FragmentBytes& held);
  Task<void> write(Edits edits);
  StripeWishes currentWishes();

  StepContext& c_;
  std::map<StripeId, Wish> wishes_;
  SoundStripes sound_;
  size_t removedStores_ = 0;
  uint64_t rounds_ = 0;
  StripeSurvey survey_;
};

}  // namespace dfs
