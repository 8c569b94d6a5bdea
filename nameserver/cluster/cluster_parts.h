#pragma once
// The Cluster, put together.
//
// Thread: the loop's. Owner: Server, through newCluster(); tests, with a state of their own.

#include "nameserver/cluster/chain_controller.h"
#include "nameserver/cluster/health/health.h"
#include "nameserver/cluster/placement.h"
#include "nameserver/cluster/reclaim.h"
#include "nameserver/cluster/registry_service.h"
#include "nameserver/cluster/stripes/conversion_budget.h"
#include "nameserver/cluster/witnesses.h"

namespace dfs {

class ClusterParts final : public Cluster {
 public:
  ClusterParts(Env& env, kj::Own<ClusterState> state, Replicator& replicator,
               ClusterOptions options);
  ~ClusterParts() noexcept(false);
  KJ_DISALLOW_COPY(ClusterParts);

  schema::Registry::Client registry(Origin caller) override {
    return newRegistry(kj::addRef(*leash_), caller);
  }
  const View& view() override {
    publisher_.refresh();
    return publisher_.view();
  }
  kj::Promise<void> viewAfter(uint64_t version) override { return publisher_.viewAfter(version); }
  void viewMayHaveChanged() override { publisher_.refresh(); }
  void chainWritten(ChainId id) override { state_->chainWritten(id); }
  void policyWritten() override { state_->policyWritten(); }
  void writeView(uint64_t base, Audience audience, schema::View::Builder b) override {
    publisher_.write(base, audience, b);
  }
  void noteClientChange() override { witnesses_.noteClientChange(); }
  uint64_t activeMs() override { return witnesses_.activeMs(); }
  bool admits(const Moment& heard) override { return witnesses_.admits(heard); }
  Moment moment() override { return state_->moment(); }
  kj::Promise<Moment> outrun() override { return witnesses_.outrun(); }
  kj::Promise<void> witnessed() override {
    // After a failover it is enough that they have registered: one may be crawling (H4).
    return publisher_.settled(options_.predecessorMs == 0 ? state_->viewVersion() : 0)
        .exclusiveJoin(env_.clock.timer().afterDelay(kNodesSettleMs * kj::MILLISECONDS));
  }
  kj::Promise<void> settled(uint64_t version) override { return publisher_.settled(version); }
  std::string unsettledBecause(uint64_t version) override {
    return publisher_.unsettledBecause(version);
  }
  bool ready() override { return publisher_.ready(); }
  kj::Promise<void> whenReady() override { return publisher_.whenReady(); }
  Outcome<Places> place(StoragePolicy policy, FileSize size, uint32_t blocks) override;
  Space space(StoragePolicy policy) override;
  PolicyOutlook outlook(StoragePolicy policy) override;
  void wantStripe(ChainId chain, ErasureCode code) override {
    controller_.stripes().want({chain, code});
  }
  StripeOutlook stripeOutlook(ErasureCode code) override;
  const StripeReport* stripeReport(StripeId id) override;
  StripeCounts stripeCounts() override { return controller_.stripes().survey().counts; }
  ConversionVerdict admitConversion(const BlockConversion& conversion) override {
    return conversions_.admit(conversion);
  }
  void refundConversion(const BlockConversion& conversion) override {
    conversions_.refund(conversion);
  }
  void forgetConversions(ChainId chain) override { conversions_.forget(chain); }
  std::vector<StorageClass> separateClasses() override;
  Space classSpace(StorageClass storageClass) override;
  bool isFull(StorageClass storageClass) override;
  void addHealth(HealthPart part, std::vector<HealthSentence>& all) override;
  std::vector<NodeStatus> nodes() override;
  kj::Maybe<schema::NodeControl::Client> control(NodeId node) override;
  kj::Promise<AdminReply> execute(AdminCommand command) override {
    return controller_.commands().submit(command);
  }
  kj::Promise<void> advanceEpochs(EpochScope scope) override {
    return controller_.advanceEpochs(scope);
  }
  kj::Promise<void> discard(std::vector<BlockId> blocks, bool kept) override {
    return reclaim_.discard(kj::mv(blocks), kept);
  }
  void pauseReclaim(bool pause) override { reclaim_.pause(pause); }
  bool isReclaimPaused() override { return reclaim_.isPaused(); }
  bool mayBeOrphan(BlockId block) override { return state_->mayBeOrphan(block); }

 private:
  const Pools& pools() {
    publisher_.refresh();
    return publisher_.pools();
  }

  Env& env_;
  const ClusterOptions options_;
  kj::Own<ClusterState> state_;
  Witnesses witnesses_;
  StoreRegistry registry_;
  Proposer proposer_;
  ViewPublisher publisher_;
  ChainController controller_;
  Reclaim reclaim_;
  ConversionBudget conversions_{publisher_.view(), registry_};
  WorkBudget viewBudget_{env_.clock.timer(), kRecordsPerSlice / 2};
  kj::Own<Leash> leash_;
};

}  // namespace dfs
