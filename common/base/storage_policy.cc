#include "common/base/storage_policy.h"

#include "common/base/limits.h"

#include <algorithm>
#include <cctype>

namespace dfs {

bool StoragePolicy::isValid() const {
  return storageClass <= StorageClass::HDD && replicas <= kReplicasMax;
}

StoragePolicy fromWire(schema::StoragePolicy::Reader r) {
  return {r.getStorageClass(), r.getReplicas()};
}

void toWire(const StoragePolicy& policy, schema::StoragePolicy::Builder b) {
  b.setStorageClass(policy.storageClass);
  b.setReplicas(policy.replicas);
}

PolicyOutlook fromWire(schema::PolicyOutlook::Reader r) {
  return {r.getReplicas(),     r.getBytes(),           r.getBytesFree(),    r.getDiskFailures(),
          r.getHostFailures(), r.getObstacle().cStr(), r.getZoneFailures(), r.getHasZones()};
}

void toWire(const PolicyOutlook& outlook, schema::PolicyOutlook::Builder b) {
  b.setReplicas(outlook.replicas);
  b.setBytes(outlook.bytes);
  b.setBytesFree(outlook.bytesFree);
  b.setDiskFailures(outlook.diskFailures);
  b.setHostFailures(outlook.hostFailures);
  b.setZoneFailures(outlook.zoneFailures);
  b.setHasZones(outlook.hasZones);
  b.setObstacle(outlook.obstacle.c_str());
}

const char* className(StorageClass storageClass) {
  switch (storageClass) {
    case StorageClass::SSD:
      return "ssd";
    case StorageClass::HDD:
      return "hdd";
    default:
      return "auto";
  }
}

std::optional<StorageClass> parseClass(std::string_view name) {
  auto lower = [](unsigned char c) { return static_cast<char>(std::tolower(c)); };
  for (auto one : {StorageClass::ANY, StorageClass::SSD, StorageClass::HDD}) {
    if (std::ranges::equal(name, std::string_view(className(one)), {}, lower)) return one;
  }
  return std::nullopt;
}

}  // namespace dfs
