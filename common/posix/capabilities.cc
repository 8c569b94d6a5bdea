#include "common/posix/capabilities.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint32_t kIdMapNumbersMax = 2 * 340;  // Linux allows so many lines in an id map

bool isMapped(const std::vector<uint32_t>& ranges, uint32_t id) {
  for (size_t i = 0; i + 1 < ranges.size(); i += 2) {
    if (id >= ranges[i] && id - ranges[i] < ranges[i + 1]) return true;
  }
  return false;
}

std::vector<uint32_t> idRangesIn(capnp::List<uint32_t>::Reader list) {
  std::vector<uint32_t> ranges(std::min(list.size(), kIdMapNumbersMax));
  for (uint32_t i = 0; i < ranges.size(); ++i) ranges[i] = list[i];
  return ranges;
}

}  // namespace

void toWire(const CapabilityScope& scope, schema::CapabilityScope::Builder to) {
  to.setEffective(scope.effective);
  to.setIsConfined(scope.isConfined);
  if (!scope.isConfined) return;
  to.setUids(kj::arrayPtr(scope.uids.data(), scope.uids.size()));
  to.setGids(kj::arrayPtr(scope.gids.data(), scope.gids.size()));
}

CapabilityScope fromWire(schema::CapabilityScope::Reader from) {
  return {from.getEffective(), from.getIsConfined(), idRangesIn(from.getUids()),
          idRangesIn(from.getGids())};
}

bool holds(uint32_t uid, uint64_t capabilities, const std::optional<CapabilityScope>& scope,
           Capability wanted, const OwnerIds* over) {
  // These two depend on no file, so the kernel's own check is never outdated.
  bool isLeftToKernel = wanted == Capability::MKNOD || wanted == Capability::SYS_ADMIN;
  if (!scope || isLeftToKernel) return uid == 0 || (capabilities & bitOf(wanted)) != 0;
  if ((scope->effective & bitOf(wanted)) == 0) return false;
  if (!scope->isConfined) return true;
  return over != nullptr && isMapped(scope->uids, over->uid) &&
         (!over->gid || isMapped(scope->gids, *over->gid));
}

}  // namespace dfs
