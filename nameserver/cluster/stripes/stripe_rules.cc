#include "nameserver/cluster/stripes/stripe_rules.h"

#include "nameserver/meta/stripe_limits.h"

namespace dfs {
namespace {

auto isListing(NodeId node, uint8_t position) {
  return [=](const StripeMember& m) { return m.node == node && m.position == position; };
}

void dropSources(Stripe& stripe, const StripeCondition& state) {
  Positions done;
  for (auto& m : state.members) {
    if (m.isTarget && m.store->alive && state.isComplete(m.position)) done.set(m.position);
  }
  for (auto& m : state.members) {
    if (m.isTarget || !done[m.position]) continue;
    // One that is away may have the fragment that nobody could rebuild.
    if (!m.mayHold() || (m.store->gone && !state.report->degraded[m.position]))
      std::erase_if(stripe.members, isListing(m.node, m.position));
  }
}

}  // namespace

ReportEffect followReport(Stripe& stripe, const StripeCondition& state) {
  ReportEffect effect;
  if (state.report == nullptr) return effect;
  auto& report = *state.report;
  // The new epoch voids any report that would clear a mark on which the head is about to rely.
  effect.needsEpoch = !report.blockers.empty();
  for (auto& m : stripe.members) m.isStale = m.isStale || report.blockers.contains(m.node);
  if (!report.isChecked) return effect;
  if (report.hasManifests) effect.recoversManifests = std::exchange(stripe.manifestsLostAt, 0) != 0;
  if (stripe.manifestsLostAt != 0) return effect;
  if (report.isClean && report.blockers.empty()) {
    for (auto& m : stripe.members) {
      if (stripe.isTarget(m) && report.complete[m.position]) m.isStale = false;
    }
  }
  dropSources(stripe, state);
  return effect;
}

bool isProvenEmpty(const StripeCondition& state) {
  return state.isEmpty && state.isChecked();
}

void makeTarget(Stripe& stripe, NodeId node, uint8_t position) {
  auto listed = std::ranges::find_if(stripe.members, isListing(node, position));
  if (listed == stripe.members.end()) {
    stripe.members.push_back({node, position});
  } else {
    std::rotate(listed, listed + 1, stripe.members.end());
  }
}

bool lacksHolder(const ChainInfo* chain, NodeId node, const StripePosition& held) {
  auto stripe = chain == nullptr ? nullptr : chain->stripe(held.stripe.code);
  return stripe == nullptr ||
         (stripe->members.size() < kStripeMembersMax &&
          std::ranges::none_of(stripe->members, isListing(node, held.position)));
}

Stripe& addHolder(ChainInfo& chain, ErasureCode code, StripeMember holder) {
  if (chain.stripe(code) == nullptr) chain.stripes.push_back({.code = code, .isClosed = true});
  auto& stripe = *std::ranges::find(chain.stripes, code, &Stripe::code);
  stripe.members.insert(stripe.members.begin(), holder);
  return stripe;
}

}  // namespace dfs
