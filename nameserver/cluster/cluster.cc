#include "nameserver/cluster/cluster.h"

#include "nameserver/cluster/capacity.h"
#include "nameserver/cluster/cluster_parts.h"

namespace dfs {

ClusterParts::ClusterParts(Env& env, kj::Own<ClusterState> state, Replicator& replicator,
                           ClusterOptions options)
    : env_(env),
      options_(options),
      state_(kj::mv(state)),
      witnesses_(*state_, env.clock),
      book_(env.clock, options.predecessorMs),
      proposer_(env, replicator),
      membership_(env, *state_, proposer_, book_, options),
      reclaim_(env, *state_, proposer_, book_, membership_),
      leash_(kj::refcounted<Leash>(
          Leash::Ends{membership_, book_, replicator, *state_, witnesses_, viewBudget_})) {}

ClusterParts::~ClusterParts() noexcept(false) {
  leash_->cut();
}

Outcome<Places> ClusterParts::place(uint32_t blocks) {
  return placeBlocks(view(), book_, membership_.plan(), env_.random, blocks);
}

Space ClusterParts::space() {
  auto space = totalSpace(view(), book_, membership_.plan());
  space.bytesJustDeleted = reclaim_.bytesJustDeleted();
  return space;
}

std::vector<HealthSentence> ClusterParts::health() {
  return clusterHealth({view(), book_, membership_.plan(), membership_.looks(), membership_.moves(),
                        options_, env_.clock.wallTime().sec});
}

kj::Maybe<schema::NodeControl::Client> ClusterParts::control(NodeId node) {
  auto info = membership_.view().node(node);
  if (info == nullptr || !book_.usable(*info)) return nullptr;
  return book_.heard(node).control;
}

std::vector<NodeStatus> ClusterParts::nodes() {
  std::vector<NodeStatus> all;
  auto latencies = book_.latencies(view());
  for (auto& [id, node] : view().nodes) {
    NodeStatus status{};
    status.id = id;
    status.beating = book_.usable(node);
    status.silentMs = book_.silentMs(id);
    status.latency = latencies[id];
    auto heard = book_.find(id);
    if (heard != nullptr) {
      status.totalBytes = heard->space.total;
      status.freeBytes = heard->space.free;
      status.viewInstalled = heard->viewInstalled;
      status.viewSettled = heard->viewSettled;
      status.broken = heard->broken;
      status.bad = heard->bad;
      status.full = heard->space.full();
      status.scrub = heard->scrub;
      status.disk = heard->diskState;
      status.traffic = heard->traffic;
      for (auto& [chain, bytes] : heard->held) status.heldBytes += bytes;
    }
    auto& moves = membership_.moves().ofStore;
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
