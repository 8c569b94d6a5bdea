#include "nameserver/cluster/stripes/stripe_condition.h"

namespace dfs {
namespace {

StripeCondition::Member describeMember(StripeId id, const StripeMember& listed,
                                       const StoreSummaries& stores) {
  StripeCondition::Member member{listed, &stores.at(listed.node)};
  if (auto& held = member.store->fragments) {
    auto found = held->find({id, listed.position});
    member.holds = found != held->end();
    if (member.holds) member.bytes = found->second;
  }
  return member;
}

}  // namespace

const StripeReport* findReport(const StripeReports* reports, StripeId id) {
  if (reports == nullptr) return nullptr;
  auto found = reports->find(id);
  return found == reports->end() ? nullptr : &found->second;
}

bool isInStripes(const ChainInfo& chain, NodeId node) {
  return std::ranges::any_of(chain.stripes, [node](auto& stripe) {
    return std::ranges::count(stripe.members, node, &StripeMember::node) != 0;
  });
}

bool hasStripes(const View& view) {
  return std::ranges::any_of(view.chains, [](auto& one) { return !one.second.stripes.empty(); });
}

size_t stripesDependingOn(const View& view, const StoreSummaries& stores, NodeId node) {
  size_t count = 0;
  for (auto& [id, chain] : view.chains) {
    if (!isInStripes(chain, node)) continue;
    for (auto& stripe : chain.stripes)
      count += StripeCondition(chain, stripe, stores).dependsOn(node);
  }
  return count;
}

StripeCondition::StripeCondition(const ChainInfo& chain, const Stripe& stripe,
                                 const StoreSummaries& stores)
    : code(stripe.code) {
  StripeId id{chain.id, code};
  if (auto head = chain.head().orDefault(NodeId())) {
    auto& store = stores.at(head);
    auto latest = findReport(store.stripes.get(), id);
    if (latest != nullptr) lostBlocks = latest->lostBlocks;
    if (latest != nullptr && latest->epoch == chain.epoch && store.alive) report = latest;
  }
  Positions present, mayBeHeld;
  bool isHeld = false;
  members.reserve(stripe.members.size());
  for (auto& one : stripe.members) {
    auto& m = members.emplace_back(describeMember(id, one, stores));
    m.isTarget = stripe.isTarget(one);
    (m.isTarget ? listed : withSources).set(m.position);
    (m.store->gone ? withGone : present).set(m.position);
    if (m.mayHold()) mayBeHeld.set(m.position);
    if (m.mayHold() && !m.store->gone) reachable.set(m.position);
    if (m.store->gone) continue;  // what it told may have been deleted since
    isHeld = isHeld || m.holds;
    bytes = std::max(bytes, m.bytes);
  }
  // A head that lacks manifests does not know what is missing.
  for (uint8_t p = 0; isChecked() && stripe.manifestsLostAt == 0 && p < code.width(); ++p) {
    if (!report->degraded[p] && (present[p] || !listed[p])) reachable.set(p);
  }
  isEmpty = !isHeld && stripe.manifestsLostAt == 0 && lostBlocks == 0 &&
            (isChecked() ? report->isEmpty : (listed & ~mayBeHeld).count() > code.parity);
}

Positions StripeCondition::degraded() const {
  Positions all((1u << code.width()) - 1);
  return all & (~reachable | (isChecked() ? report->degraded : withGone));
}

bool StripeCondition::isUnavailable() const {
  // Bad fragments of several positions rarely belong to one block, so they do not count here.
  return withGone.any() && (degraded() & (withGone | ~reachable)).count() > code.parity;
}

uint64_t StripeCondition::bytesAt(NodeId node, uint8_t position) const {
  for (auto& m : members) {
    if (m.node == node && m.position == position) return m.bytes;
  }
  return 0;
}

std::vector<NodeId> StripeCondition::holders() const {
  std::vector<NodeId> nodes;
  Positions found;
  for (const auto& m : members) {
    bool isHolder = m.isTarget || (m.holds && !m.store->gone && !isComplete(m.position));
    if (!isHolder || found[m.position]) continue;
    found.set(m.position);
    nodes.push_back(m.node);
  }
  return nodes;
}

bool StripeCondition::dependsOn(NodeId node, Maintained maintained) const {
  auto isNeeded = [this](auto& m) {
    return m.isTarget || (m.mayHold() && !isComplete(m.position));
  };
  auto isAsked = [&](auto& m) { return m.node == node && m.mayHold(); };
  if (isEmpty || std::ranges::none_of(members, isAsked)) return false;
  auto whole = reachable & ~degraded();
  std::array<uint64_t, Positions().size()> held{};
  for (auto& m : members) {
    held.at(m.position) += m.bytes;
    bool isDown = !m.store->alive || (m.store->isMaintained && maintained == Maintained::ARE_DOWN);
    if (isNeeded(m) && (m.node == node || isDown)) whole.reset(m.position);
  }
  for (uint8_t p = 0; !isChecked() && p < code.width(); ++p) {
    if (held.at(p) < bytes) whole.reset(p);  // it may be half rebuilt
  }
  return whole.count() < code.data;
}

}  // namespace dfs
