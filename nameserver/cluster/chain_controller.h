#pragma once
// The only writer of stores and chains: a control loop that reconciles the view with what the
// registry knows. README.md lists the phases of a step.
//
// Thread: the loop's. Owner: the cluster. Invariants:
//   1. One step at a time; each is computed anew from the view, so one that broke off (or whose
//      outcome is unknown) is simply done again.
//   2. A new incarnation's chains move before its node record is written and its registration
//      answered (C4): a leader that dies between the two leaves a record by which the next one sees
//      the new incarnation again.

#include "nameserver/cluster/store_commands.h"

namespace dfs {

class ChainController final : private kj::TaskSet::ErrorHandler {
 public:
  ChainController(Clock& clock, ClusterState& state, Proposer& proposer, StoreRegistry& registry,
                  ViewPublisher& publisher, uint32_t storesExpected);
  // `storesExpected`: as ClusterOptions::nodesExpected.
  KJ_DISALLOW_COPY(ChainController);

  StoreAdmission& admission() { return admission_; }
  StoreCommands& commands() { return commands_; }
  StripeDriver& stripes() { return stripes_; }
  const Moves& moves() const { return healing_.moves(); }
  const Protection& agreedProtection() const { return protection_.agreed(); }
  kj::Promise<void> advanceEpochs(EpochScope scope);  // as in Cluster

 private:
  Task<void> run();
  Task<void> step();
  void stepFailed(const kj::Exception& e);
  void taskFailed(kj::Exception&& exception) override;

  Task<void> recordSetAside();
  Task<void> adoptChains();
  Task<void> reconfigureChains();
  std::vector<ChainId> chainsThatMayChange(const StoreSummaries& stores, const Arrivals& arrivals);
  ChainReports reportsFor(const ChainInfo& chain, const StoreSummaries& stores,
                          const Arrivals& arrivals);
  bool hasCompared(ChainId chain, Latecomer late) const;  // as in MemberReport
  Task<void> writeOnlineFlags();
  Task<void> writeEpochs();
  Task<void> createChains();

  const uint32_t storesExpected_;
  StepContext c_;
  StoreAdmission admission_{c_};
  StripeDriver stripes_{c_};
  HealingDriver healing_{c_, stripes_};
  ProtectionKeeper protection_{c_};
  StoreCommands commands_{c_, admission_, healing_, protection_};
  Waiters epochWaiters_;
  uint64_t epochRequests_ = 0;
  uint64_t requestForAllEpochs_ = 0;  // the number of the last one
  kj::TaskSet tasks_{*this};
};

}  // namespace dfs
