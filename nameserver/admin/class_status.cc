#include "nameserver/admin/class_status.h"

#include <algorithm>
#include <set>

namespace dfs {

std::vector<status::ClassSpace> describeClasses(Cluster& cluster, const Space& whole) {
  auto& nodes = cluster.view().nodes;
  auto separate = cluster.separateClasses();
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
    auto space = stores == nodes.size() ? whole : cluster.classSpace(storageClass);
    bool isSeparate = std::ranges::count(separate, storageClass) != 0;
    all.push_back({.name = className(storageClass),
                   .stores = stores,
                   .hosts = hosts.size(),
                   .bytes = space.bytes,
                   .bytesFree = space.bytesFree,
                   .separate = isSeparate,
                   .full = isSeparate && cluster.isFull(storageClass)});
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
  perClass("dfs_nameserver_class_full", "1 while a pool of the class takes no new block",
           &ClassSpace::full);
}

}  // namespace dfs
