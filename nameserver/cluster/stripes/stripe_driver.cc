#include "nameserver/cluster/stripes/stripe_driver.h"

#include "common/cluster/versions.h"
#include "nameserver/cluster/stripes/stripe_rules.h"

namespace dfs {
namespace {

constexpr uint64_t kWishMs = 60'000, kWishMsMax = 86'400'000;

}  // namespace

void StripeDriver::want(StripeId id) {
  if (!id.code.isValid() || c_.view.chain(id.chain) == nullptr) return;
  auto now = c_.clock.bootMs();
  auto& wish = wishes_.try_emplace(id, Wish{now}).first->second;
  // However slow the scan is, it finds the stripe still open when it comes by again.
  auto keptMs = std::clamp(2 * (now - wish.lastMs), kWishMs, kWishMsMax);
  wish = {now, std::max(wish.untilMs, now + keptMs)};
}

StripeWishes StripeDriver::currentWishes() {
  auto now = c_.clock.bootMs();
  std::erase_if(wishes_, [now](auto& one) { return now >= one.second.lastMs + kWishMsMax; });
  StripeWishes current{.areComplete = now >= c_.registry.startMs() + kWishMs, .round = ++rounds_};
  for (auto& [id, wish] : wishes_) {
    if (now < wish.untilMs) current.wanted.insert(current.wanted.end(), id);
  }
  return current;
}

ChainInfo& StripeDriver::edit(Edits& edits, ChainId id, NodeId finder) {
  auto [entry, isNew] = edits.try_emplace(id);
  if (isNew) {
    auto known = c_.view.chain(id);
    entry->second = known != nullptr ? *known : c_.foundChain(id, finder);
    entry->second.epoch += 1;
  }
  return entry->second;
}

bool StripeDriver::isUnlisted(const Edits& edits, NodeId node, const StripePosition& held) const {
  auto id = held.stripe.chain;
  if ((id.value >> kChainBits) != 0) return false;  // no chain can have that id
  return lacksHolder(edits.contains(id) ? &edits.at(id) : c_.view.chain(id), node, held);
}

bool StripeDriver::holds(const Arrivals& arrivals, NodeId node, const StripePosition& place) const {
  auto store = c_.registry.find(node);
  auto held = store == nullptr ? nullptr : store->fragments.get();
  if (arrivals.contains(node)) held = arrivals.at(node)->disk.fragments.get();
  return held != nullptr && held->contains(place);
}

void StripeDriver::markStale(Edits& edits, NodeId node, const FragmentBytes& held) {
  for (auto& [place, bytes] : held) {
    auto chain = c_.view.chain(place.stripe.chain);
    auto known = chain == nullptr ? nullptr : chain->stripe(place.stripe.code);
    StripeMember trusted{node, place.position, false};
    if (known == nullptr || std::ranges::count(known->members, trusted) == 0) continue;
    auto& stripe =
        *std::ranges::find(edit(edits, chain->id, node).stripes, known->code, &Stripe::code);
    std::ranges::find(stripe.members, trusted)->isStale = true;
  }
}

bool StripeDriver::hasOlderDisk(NodeId node, const PendingRegistration& pending) const {
  return pending.olderDisk || c_.view.nodes.at(node).incarnation == 0;  // or that was given up
}

Task<void> StripeDriver::distrustOlderDisks(const Arrivals& arrivals) {
  Edits edits;
  for (auto [node, pending] : arrivals) {
    auto& held = pending->disk.fragments;
    if (held != nullptr && hasOlderDisk(node, *pending)) markStale(edits, node, *held);
  }
  if (!edits.empty()) co_await write(kj::mv(edits));
}

Task<void> StripeDriver::admit(const Arrivals& arrivals) {
  Edits edits;
  for (auto [node, pending] : arrivals) {
    if (!pending->isNew) sound_.clear();
    auto& held = pending->disk.fragments;
    if (held == nullptr || held->empty()) continue;
    // run() lists the others once they are in service.
    if (!pending->disk.isBeforeLeap || hasOlderDisk(node, *pending)) continue;
    for (auto& [place, bytes] : *held) {
      if (!isUnlisted(edits, node, place)) continue;
      auto& stripe = addHolder(edit(edits, place.stripe.chain, node), place.stripe.code,
                               {node, place.position});
      if (!holds(arrivals, stripe.target(place.position), place))
        makeTarget(stripe, node, place.position);
    }
    co_await c_.budget.spend(held->size());
  }
  if (!edits.empty()) co_await write(kj::mv(edits));
}

Task<void> StripeDriver::write(Edits edits) {
  std::vector<ChainInfo> chains;
  chains.reserve(edits.size());
  for (auto& entry : edits) chains.push_back(kj::mv(entry.second));
  auto err = co_await c_.putChains(kj::mv(chains));
  KJ_REQUIRE(err == Errno::OK, "stores with fragments could not be listed", nameOf(err));
}

Task<Healing> StripeDriver::run(StoreSummaries& stores) {
  Edits edits;
  for (auto& [node, store] : stores) {
    if (!store.alive || store.fragments == nullptr || store.fragments->empty()) continue;
    for (auto& [place, bytes] : *store.fragments) {
      if (!isUnlisted(edits, node, place)) continue;
      addHolder(edit(edits, place.stripe.chain, node), place.stripe.code,
                {node, place.position, true});
    }
    co_await c_.budget.spend(store.fragments->size());
  }
  if (!edits.empty()) co_await write(kj::mv(edits));
  auto planned = co_await plan(stores);
  auto changed = std::exchange(planned.healing.changed, {});
  if (!changed.empty()) KJ_LOG(INFO, "the stripes of chains change", changed.size());
  auto err = co_await c_.putChains(kj::mv(changed), planned.recoversManifests);
  KJ_REQUIRE(err == Errno::OK, "stripes could not be changed", nameOf(err));
  co_return kj::mv(planned.healing);
}

Task<StripePlan> StripeDriver::plan(StoreSummaries& stores) {
  if (std::exchange(removedStores_, c_.view.removed.size()) != c_.view.removed.size())
    sound_.clear();
  auto wishes = currentWishes();
  StripePlan planned;
  if (!wishes.wanted.empty() || hasStripes(c_.view))
    planned = co_await planStripesInSlices(c_.view, stores, wishes, sound_, c_.budget);
  for (auto [node, bytes] : planned.bytesComing) stores.at(node).fragmentBytesComing = bytes;
  survey_ = planned.survey;
  for (auto& [node, summary] : stores) {
    if (summary.gone || summary.fragments == nullptr) continue;
    survey_.counts.fragmentBytes += summary.fragmentBytes;
    survey_.counts.badFragments += c_.registry.liveness(node).badFragments;
  }
  co_return kj::mv(planned);
}

}  // namespace dfs
