#include "nameserver/admin/cluster_survey.h"

#include "nameserver/admin/class_status.h"

#include <set>

namespace dfs {
namespace {

status::Chains countChains(const View& view, Queries& queries) {
  uint8_t wanted = 0;  // chains follow a raised count a moment later
  KJ_IF_MAYBE(cluster, queries.cluster()) wanted = cluster->replicas;
  status::Chains counts;
  for (auto& [id, chain] : view.chains) {
    counts.total += 1;
    auto serving = chain.servingCount();
    if (serving == 0) {
      counts.waiting += 1;
    } else if (serving < chain.replicas || (chain.pool.replicas == 0 && serving < wanted)) {
      counts.degraded += 1;
    } else {
      counts.full += 1;
    }
  }
  return counts;
}

void sumUpStores(Cluster& cluster, ClusterSurvey::Result& result) {
  auto nodes = cluster.nodes();
  std::vector<const BadBlockReport*> reports;
  for (auto& node : nodes) {
    reports.push_back(&node.bad);
    result.movingBytes += node.moving ? node.moving->work().bytes : 0;
    result.mendedBlocks += node.scrub.mended;
  }
  auto counts = countBadBlocks(reports);
  result.badBlocks = counts.repairable + counts.lost;
  result.lostBlocks = counts.lost;
}

}  // namespace

bool ClusterSurvey::step() {
  auto step = steps_++;
  if (step < kHealthParts.size()) {
    cluster_.addHealth(kHealthParts.at(step), result_.health);
    return true;
  }
  switch (step - kHealthParts.size()) {
    case 0:
      result_.chains = countChains(cluster_.view(), queries_);
      sumUpStores(cluster_, result_);
      return true;
    case 1:
      result_.space = cluster_.space(StoragePolicy());
      return true;
    case 2:
      result_.bytesReclaimable = sessions_.bytesReclaimable();
      return true;
    case 3:
      result_.classes = describeClasses(cluster_, queries_, sessions_.oldData(), result_.space);
      return true;
    default:
      return false;
  }
}

ClusterSurvey::Result ClusterSurvey::finish() {
  while (step()) continue;
  return kj::mv(result_);
}

}  // namespace dfs
