#include "nameserver/cluster/cluster.h"

#include "nameserver/cluster/capacity.h"
#include "nameserver/cluster/cluster_parts.h"
#include "nameserver/cluster/policy_outlook.h"
#include "nameserver/cluster/stripes/stripe_layout.h"

namespace dfs {

ClusterParts::ClusterParts(Env& env, kj::Own<ClusterState> state, Replicator& replicator,
                           ClusterOptions options)
    : env_(env),
      options_(options),
      state_(kj::mv(state)),
      witnesses_(*state_, env.clock),
      registry_(env.clock, options),
      proposer_(env, replicator),
      publisher_(*state_, registry_),
      controller_(env.clock, *state_, proposer_, registry_, publisher_, options.nodesExpected),
      reclaim_(env, *state_, proposer_, registry_, publisher_),
      leash_(kj::refcounted<Leash>(Leash::Ends{controller_.admission(), publisher_, registry_,
                                               replicator, *state_, witnesses_, viewBudget_,
                                               reclaim_})) {}

ClusterParts::~ClusterParts() noexcept(false) {
  leash_->cut();
}

Outcome<Places> ClusterParts::place(StoragePolicy policy, FileSize size, uint32_t blocks) {
  return placeBlocks(view(), registry_, pools(), {policy, size, blocks}, env_.random);
}

Space ClusterParts::space(StoragePolicy policy) {
  auto space = policySpace(view(), registry_, pools(), policy);
  space.bytesJustDeleted = reclaim_.bytesJustDeleted();
  return space;
}

PolicyOutlook ClusterParts::outlook(StoragePolicy policy) {
  return outlookOf(view(), registry_, pools(), policy);
}

StripeOutlook ClusterParts::stripeOutlook(ErasureCode code) {
  return stripeOutlookOf(view(), registry_, controller_.stripes().survey().codes, code);
}

const StripeReport* ClusterParts::stripeReport(StripeId id) {
  auto chain = view().chain(id.chain);
  if (chain == nullptr || chain->stripe(id.code) == nullptr) return nullptr;
  auto head = registry_.find(chain->head().orDefault(NodeId()));
  return head == nullptr ? nullptr : findReport(head->stripes.get(), id);
}

std::vector<StorageClass> ClusterParts::separateClasses() {
  return dfs::separateClasses(view());
}

Space ClusterParts::classSpace(StorageClass storageClass) {
  if (storageClass == StorageClass::ANY) return space({});
  auto space = dfs::classSpace(view(), registry_, pools(), storageClass);
  space.bytesJustDeleted = reclaim_.bytesJustDeleted();
  return space;
}

bool ClusterParts::isFull(StorageClass storageClass) {
  return blocksWrites(view(), registry_, pools(), storageClass);
}

void ClusterParts::addHealth(HealthPart part, std::vector<HealthSentence>& all) {
  auto add = part == HealthPart::STORES   ? storeHealth
             : part == HealthPart::UPKEEP ? upkeep
                                          : classHealth;
  add(all,
      {view(), registry_, pools(), registry_.summaries(view()), controller_.moves(), options_,
       env_.clock.wallTime().sec, controller_.stripes().survey(), controller_.agreedProtection()});
}

std::vector<HealthSentence> Cluster::health() {
  std::vector<HealthSentence> all;
  for (auto part : kHealthParts) addHealth(part, all);
  return all;
}

kj::Maybe<schema::NodeControl::Client> ClusterParts::control(NodeId node) {
  auto info = publisher_.view().node(node);
  if (info == nullptr || !registry_.usable(*info)) return nullptr;
  return registry_.liveness(node).control;
}

std::vector<NodeStatus> ClusterParts::nodes() {
  std::vector<NodeStatus> all;
  auto latencies = registry_.latencies(view());
  for (auto& [id, node] : view().nodes) {
    NodeStatus status{};
    status.id = id;
    status.beating = registry_.usable(node);
    status.silentMs = registry_.silentMs(id);
    status.latency = latencies[id];
    status.storageClass = node.storageClass;
    status.setAside = registry_.setAside(node);
    auto store = registry_.find(id);
    if (store != nullptr) {
      if (node.storageClass == StorageClass::ANY) status.storageClass = store->reportedClass;
      status.totalBytes = store->space.total;
      status.freeBytes = store->space.free;
      status.viewInstalled = store->viewInstalled;
      status.viewSettled = store->viewSettled;
      status.broken = store->broken;
      status.bad = store->bad;
      status.full = store->space.full();
      status.scrub = store->scrub;
      status.disk = store->diskState;
      status.traffic = store->traffic;
      status.heldBytes = store->held.total() + store->fragmentBytes;
    }
    auto& moves = controller_.moves().ofStore;
    if (moves.count(id) != 0) status.moving = moves.at(id);
    all.push_back(kj::mv(status));
  }
  return all;
}

kj::Own<Cluster> newCluster(Env& env, Queries& queries, Replicator& replicator,
                            ClusterOptions options) {
  return kj::heap<ClusterParts>(env, kj::heap<QueriesState>(queries, replicator), replicator,
                                options);
}

}  // namespace dfs
