#include "nameserver/cluster/protection_keeper.h"

#include "common/cluster/versions.h"

#include <algorithm>

namespace dfs {

std::set<Redundancy> ProtectionKeeper::inUse() {
  const auto& pools = c_.publisher.pools();
  std::set<Redundancy> all{{pools.replicas()}};
  for (auto policy : pools.settings().policies) all.insert({pools.replicas(policy.replicas)});
  for (auto [code, replicas] : c_.state.coldRules())
    all.insert({.code = ColdRule{code}.codeFor(pools.replicas(replicas))});
  for (const auto& [id, chain] : c_.view.chains) {
    if (chain.replicas != 0) all.insert({chain.replicas});
    for (const auto& stripe : chain.stripes) all.insert({.code = stripe.code});
  }
  return all;
}

Task<void> ProtectionKeeper::update() {
  if (c_.view.nodes.empty()) co_return;
  if (seenVersion_ == c_.view.version && seenRules_ == c_.state.coldRules()) co_return;
  co_await c_.budget.spend(c_.view.chains.size());
  auto version = c_.view.version;
  auto rules = c_.state.coldRules();
  // A store that is not running may return under another host name, so it raises nothing.
  View running;
  for (const auto& [id, node] : c_.view.nodes) {
    if (c_.registry.usable(node)) running.nodes.emplace(id, node);
  }
  auto used = inUse();
  auto next = raisedProtection(agreed_, used, c_.view);
  for (auto [redundancy, limit] : raisedProtection(agreed_, used, running)) {
    if (!agreed_.contains(redundancy)) continue;  // A new entry has what its user was shown.
    auto& failures = next.at(redundancy);
    failures = {std::min(failures.hosts, limit.hosts), std::min(failures.zones, limit.zones)};
  }
  bool hasSeenAll = running.nodes.size() == c_.view.nodes.size();
  co_await write(kj::mv(next));
  seenVersion_ = hasSeenAll ? version : 0;
  seenRules_ = kj::mv(rules);
}

Task<AdminReply> ProtectionKeeper::accept(bool planOnly) {
  auto shortfalls = shortfallsOf(agreed_, c_.view);
  if (shortfalls.empty())
    co_return AdminReply{Errno::OK, "all data has the protection that was agreed"};
  AdminReply reply{Errno::OK, "health stops warning that " + shortfallText(shortfalls)};
  if (planOnly) co_return reply;
  KJ_LOG(WARNING, "by an administrator's command", reply.text);
  co_await write(raisedProtection({}, inUse(), c_.view));
  co_return reply;
}

Task<void> ProtectionKeeper::noteFirstZones(const Arrivals& arrivals) {
  auto namesFirstZone = [this](const auto& one) {
    return c_.view.nodes.at(one.first).zone.empty() && !one.second->node.zone.empty();
  };
  if (std::ranges::none_of(arrivals, namesFirstZone)) co_return;
  auto next = agreed_;
  for (auto& [redundancy, failures] : next) failures.zones = 0;  // until the next update()
  for (const auto& one : shortfallsOf(agreed_, c_.view)) next[one.redundancy] = one.agreed;
  co_await write(kj::mv(next));
}

Task<void> ProtectionKeeper::write(Protection next) {
  seenVersion_ = 0;
  if (next != recorded_ && isFinalized(c_.view.format)) {
    auto err = co_await c_.putProtection(next);
    KJ_REQUIRE(err == Errno::OK, "the agreed protection could not be written", nameOf(err));
    recorded_ = next;
  }
  agreed_ = kj::mv(next);
}

}  // namespace dfs
