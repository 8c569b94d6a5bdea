#include "nameserver/admin/class_status.h"

#include "nameserver/admin/cold_status.h"
#include "nameserver/meta/policy_records.h"

#include <algorithm>
#include <set>

namespace dfs {

std::vector<status::ClassSpace> describeClasses(Placement& cluster, Queries& queries,
                                                const OldDataMeter& meter, const Space& whole) {
  auto store = queries.store();
  auto policies = meta::policiesInUse(store);
  auto separate = cluster.separateClasses();
  auto& nodes = cluster.view().nodes;
  std::vector<status::ClassSpace> all;
  for (auto storageClass : {StorageClass::SSD, StorageClass::HDD}) {
    uint64_t stores = 0;
    std::set<std::string_view> hosts;
    for (auto& [id, node] : nodes) {
      if (!node.isIn(storageClass)) continue;
      ++stores;
      hosts.insert(node.host);
    }
    if (stores == 0) continue;
    bool isOnly = stores == nodes.size();
    auto space = isOnly ? whole : cluster.classSpace(storageClass);
    auto used = space.bytes - std::min(space.bytes, space.bytesFree);
    auto history = meter.reclaimable(store.past().bytes, cluster.view(),
                                     isOnly ? StorageClass::ANY : storageClass);
    auto named = std::ranges::count(policies, storageClass, &StoragePolicy::storageClass);
    bool isSeparate = std::ranges::count(separate, storageClass) != 0;
    all.push_back({.name = className(storageClass),
                   .stores = stores,
                   .hosts = hosts.size(),
                   .bytes = space.bytes,
                   .bytesFree = space.bytesFree,
                   .bytesReclaimable = std::min(history, used),
                   .separate = isSeparate,
                   .full = isSeparate && cluster.isFull(storageClass),
                   .required = named != 0});
  }
  return all;
}

void addClassMetrics(const std::vector<status::ClassSpace>& classes, MetricsWriter& out) {
  if (classes.size() < 2) return;
  auto perClass = [&](const char* name, const char* help, auto member) {
    for (auto& one : classes) {
      out.gauge(name, help, static_cast<double>(one.*member),
                MetricsWriter::label("class", one.name));
    }
  };
  using status::ClassSpace;
  perClass("dfs_nameserver_class_stores", "Stores of the class", &ClassSpace::stores);
  perClass("dfs_nameserver_class_space_bytes", "Their capacity for file data", &ClassSpace::bytes);
  perClass("dfs_nameserver_class_space_free_bytes", "Their free space for file data",
           &ClassSpace::bytesFree);
  perClass("dfs_nameserver_class_space_reclaimable_bytes",
           "Their used space that history would give up", &ClassSpace::bytesReclaimable);
  perClass("dfs_nameserver_class_required", "1 while a policy names the class",
           &ClassSpace::required);
  perClass("dfs_nameserver_class_full", "1 while a pool of the class takes no new block",
           &ClassSpace::full);
}

std::optional<status::Policies> describePolicies(const PolicySummary& summary) {
  if (summary.count == 0 && summary.misplaced.bytes == 0 && !summary.cold) return std::nullopt;
  status::Policies all{.count = summary.count,
                       .misplacedBytes = summary.misplaced.bytes,
                       .underReplicatedBytes = summary.misplaced.underReplicatedBytes,
                       .scanned = summary.isScanned};
  for (auto& one : summary.policies) {
    all.directories.push_back({one.path, className(one.policy.storageClass), one.policy.replicas,
                               one.misplaced.bytes, one.misplaced.underReplicatedBytes,
                               one.isDefault, describeCold(one)});
  }
  if (summary.cold) all.cold = {.progress = *summary.cold};
  return all;
}

void addPolicyMetrics(const PolicySummary& summary, MetricsWriter& out) {
  out.gauge("dfs_nameserver_policies", "Directories with a storage policy",
            static_cast<double>(summary.count));
  out.gauge("dfs_nameserver_policy_misplaced_bytes", "Data that is not kept as its policy asks",
            static_cast<double>(summary.misplaced.bytes));
  out.gauge("dfs_nameserver_policy_under_replicated_bytes", "Of that, data with too few replicas",
            static_cast<double>(summary.misplaced.underReplicatedBytes));
  addColdMetrics(summary, out);
}

}  // namespace dfs
