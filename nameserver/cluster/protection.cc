#include "nameserver/cluster/protection.h"

#include "common/text/size_text.h"
#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/stripes/stripe_layout.h"

#include <algorithm>

namespace dfs {
namespace {

class OfferedProtection {
 public:
  explicit OfferedProtection(const View& view)
      : view_(view), spread_(view), domains_(Pools(view, {}).domains(StorageClass::ANY)) {}

  bool hasZones() const { return spread_.hasZones(); }

  SurvivedFailures to(Redundancy redundancy) const {
    if (redundancy.code) {
      auto tolerance = StripeLayout(view_, spread_, redundancy.code).tolerance;
      return {tolerance.hosts, tolerance.zones};
    }
    // Replicas leave their class rather than share a host or zone, so all stores count.
    auto survived = [&](size_t domains) {
      return static_cast<uint8_t>(std::clamp<size_t>(domains, 1, redundancy.replicas) - 1);
    };
    return {survived(domains_.hosts), survived(domains_.zones)};
  }

 private:
  const View& view_;
  Spread spread_;
  Pools::Domains domains_;
};

}  // namespace

Protection raisedProtection(const Protection& agreed, const std::set<Redundancy>& inUse,
                            const View& view) {
  OfferedProtection offered(view);
  Protection next;
  for (auto redundancy : inUse) {
    auto now = offered.to(redundancy);
    auto before = agreed.contains(redundancy) ? agreed.at(redundancy) : SurvivedFailures();
    if (!offered.hasZones()) now.zones = 0;  // `dfs policy show` then promises nothing about them
    next[redundancy] = {std::max(before.hosts, now.hosts), std::max(before.zones, now.zones)};
  }
  return next;
}

std::vector<ProtectionShortfall> shortfallsOf(const Protection& agreed, const View& view) {
  OfferedProtection offered(view);
  std::vector<ProtectionShortfall> shortfalls;
  for (auto [redundancy, wanted] : agreed) {
    auto now = offered.to(redundancy);
    if (now.hosts < wanted.hosts || now.zones < wanted.zones)
      shortfalls.push_back({redundancy, wanted, now});
  }
  return shortfalls;
}

std::string shortfallText(const std::vector<ProtectionShortfall>& shortfalls) {
  std::string text;
  for (auto [redundancy, agreed, offered] : shortfalls) {
    text += text.empty() ? "data with " : "; data with ";
    text += redundancy.code ? "the code " + redundancy.code.text()
                            : counted(redundancy.replicas, "replica", "replicas");
    text += " survives the loss of ";
    bool lacksHosts = offered.hosts < agreed.hosts;
    if (lacksHosts) {
      text += counted(offered.hosts, "machine", "machines") + " instead of " +
              std::to_string(agreed.hosts);
    }
    if (offered.zones < agreed.zones) {
      text += (lacksHosts ? ", and of " : "") + counted(offered.zones, "zone", "zones") +
              " instead of " + std::to_string(agreed.zones);
    }
  }
  return text;
}

}  // namespace dfs
