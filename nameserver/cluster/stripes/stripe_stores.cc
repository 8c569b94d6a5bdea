#include "nameserver/cluster/stripes/stripe_stores.h"

namespace dfs {
namespace {

using StoreCost = std::optional<std::tuple<bool, bool, double>>;  // none: it is out of the question

bool mayTakeWithoutNeed(const StripeStores::Slot& slot, const StripeStore& store) {
  return (store.isHdd || slot.state.code.data != 1) &&
         store.summary.room >= store.comingBytes + slot.state.bytes + kSpareBytes;
}

template <typename Cost> auto rankIn(const StripeStores::Slot& slot, Cost cost) {
  return [&slot, cost](const StripeStore& store) {
    auto price = cost(store);
    if (price && slot.collidesWith(store)) price.reset();
    return price ? std::optional(std::pair(slot.flaws(store), *price)) : std::nullopt;
  };
}

auto checkIn(const StripeStores::Slot& slot) {
  return [&slot](const StripeStore& store) { return slot.obstacleTo(store); };
}

}  // namespace

uint64_t StripeStores::Slot::missingAt(const StripeStore& store) const {
  return state.bytes - std::min(state.bytes, state.bytesAt(store.id, position));
}

StripeStores::Flaws StripeStores::Slot::flaws(const StripeStore& store) const {
  size_t onHost = std::ranges::count(otherTargets, store.host, &StripeStore::host);
  size_t inZone = std::ranges::count(otherTargets, store.zone, &StripeStore::zone) + 1;
  if (layout.isSingleHost) onHost = std::ranges::count(otherTargets, &store);
  return {onHost, inZone - std::min(inZone, layout.perZoneMax),
          layout.storageClass == StorageClass::HDD && !store.isHdd};
}

SpaceClaim StripeStores::Slot::claimOn(const StripeStore& store) const {
  return claimOfFragment(stores.view_, chain, stripe, {store.id, position},
                         state.degraded()[position]);
}

bool StripeStores::Slot::collidesWith(const StripeStore& store) const {
  auto collides = [&](auto* other) {
    return other == &store || (other->host == store.host && !mayShareHost);
  };
  return !store.takes() || &store == target || std::ranges::any_of(otherTargets, collides) ||
         std::ranges::any_of(otherSources, collides);
}

Obstacle StripeStores::Slot::obstacleTo(const StripeStore& store) const {
  if (collidesWith(store)) return Obstacle::FEW_HOSTS;
  if (store.summary.apart.contains(chain.head().orDefault(NodeId()))) return Obstacle::APART;
  auto isMaintained = [](const StripeStore* one) { return one->summary.isMaintained; };
  bool isRepair = !state.isEmpty && state.degraded()[position];
  if (isMaintained(&store) && !isRepair &&
      std::ranges::count_if(otherTargets, isMaintained) >= state.code.parity)
    return Obstacle::MAINTENANCE;
  auto missing = missingAt(store);
  if (missing == 0) return Obstacle::NONE;
  if (store.summary.room < store.comingBytes + missing + kBlockBytes) return Obstacle::NO_ROOM;
  bool hasClasses = chain.pool.storageClass != StorageClass::ANY;
  bool isWithinClass =
      target != nullptr && !target->leaves() && (!hasClasses || target->isHdd == store.isHdd);
  auto claim = claimOn(store);
  if (stores.budget_.admits({store.id, missing, claim, isWithinClass})) return Obstacle::NONE;
  if (!hasClasses) return lackOfSpareRoom(StorageClass::ANY);
  bool wantsHdd = store.isHdd != (claim == SpaceClaim::OTHER_CLASS);
  return lackOfSpareRoom(wantsHdd ? StorageClass::HDD : StorageClass::SSD);
}

StripeStores::StripeStores(const View& view, const StoreSummaries& summaries, uint64_t round)
    : view_(view),
      spread_(view),
      budget_(view, summaries, [this](NodeId id) { return at(id).comingBytes; }),
      search_(round) {
  for (auto& [id, node] : view.nodes) {
    StripeStore store{id,
                      summaries.at(id),
                      node.role.duty,
                      node.isIn(StorageClass::HDD),
                      spread_.hostOf(id),
                      spread_.zoneOf(id)};
    all_.push_back(&byId_.emplace(id, store).first->second);
  }
}

const StripeLayout& StripeStores::layout(ErasureCode code) {
  return layouts_.try_emplace(code, view_, spread_, code).first->second;
}

size_t StripeStores::hostsOf(const Stripe& stripe) {
  std::vector<size_t> hosts;
  hosts.reserve(stripe.code.width());
  for (auto& m : stripe.members) {
    auto host = at(m.node).host;
    if (stripe.isTarget(m) && std::ranges::count(hosts, host) == 0) hosts.push_back(host);
  }
  return hosts.size();
}

StripeStores::Slot StripeStores::slot(const ChainInfo& chain, const Stripe& stripe,
                                      const StripeCondition& state, uint8_t position) {
  Slot slot{*this, chain, stripe, state, position, layout(stripe.code)};
  slot.otherTargets.reserve(stripe.code.width());
  for (auto& m : stripe.members) {
    auto& store = at(m.node);
    if (m.position == position) {
      slot.target = &store;
    } else if (stripe.isTarget(m)) {
      slot.otherTargets.push_back(&store);
    } else if (!store.summary.lost) {
      slot.otherSources.push_back(&store);
    }
  }
  auto targets = slot.otherTargets.size() + (slot.target != nullptr);
  slot.mayShareHost = slot.layout.isSingleHost ||
                      (slot.layout.hosts < stripe.code.width() && hostsOf(stripe) < targets);
  work_ += 1;
  return slot;
}

template <typename Cost> StripeStores::Choice StripeStores::search(const Slot& slot, Cost cost) {
  std::vector<StripeStore*> members;
  members.reserve(slot.chain.members.size());
  for (const auto& m : slot.chain.members) members.push_back(&at(m.node));
  auto isFlawless = [&slot](const StripeStore& store) { return slot.flaws(store) == Flaws(); };
  auto choice =
      search_.search(all_, kj::mv(members), rankIn(slot, cost), checkIn(slot), isFlawless);
  if (choice.store == nullptr && choice.why == Obstacle::NONE) choice.why = Obstacle::FEW_HOSTS;
  return choice;
}

const StripeStore* StripeStores::forNewStripe(const Slot& slot) {
  auto cost = [&](const StripeStore& store) -> StoreCost {
    if (slot.state.code.data == 1 && !store.isHdd) return std::nullopt;
    // A member of the chain gains more room by each conversion than its fragment takes.
    bool isShort = store.isFull() || store.fill() > kNearlyFull || budget_.isBelowFloor(store.id);
    bool isOwn = slot.chain.stateOf(store.id) != nullptr;
    auto room = store.capacity * (1 - std::min(store.fill(), kNearlyFull));
    return {{isShort, isShort && !isOwn, static_cast<double>(store.places + 1) / room}};
  };
  const auto* store = search(slot, cost).store;
  return store != nullptr && slot.flaws(*store).exceedsZone == 0 ? store : nullptr;
}

StripeStores::Choice StripeStores::replacement(const Slot& slot) {
  bool isDegraded = slot.state.degraded()[slot.position];
  auto choice = search(slot, [&](const StripeStore& store) -> StoreCost {
    auto fill = store.fill(static_cast<double>(slot.state.bytes));
    return {{fill > kNearlyFull, store.isBusy(isDegraded), fill}};
  });
  // Only a repair may give up the tolerance of a zone.
  if (choice.store == nullptr || isDegraded || slot.target == nullptr ||
      slot.flaws(*choice.store).exceedsZone <= slot.flaws(*slot.target).exceedsZone)
    return choice;
  return {nullptr, std::max(choice.why, Obstacle::SPREAD)};
}

void StripeStores::chooseTakers() {
  for (auto* group : {&everything_, &hardDisks_}) {
    auto among = all_;
    std::erase_if(among,
                  [&](auto* s) { return !s->takes() || (group == &hardDisks_ && !s->isHdd); });
    double load = 0, capacity = 1;
    for (auto* s : among) {
      load += s->fill() * s->capacity;
      capacity += s->capacity;
    }
    group->takers = search_.takers(
        kj::mv(among), [](auto* s) { return std::pair(s->duty != Duty::FILLING, s->fill()); });
    group->mean = load / capacity;
  }
}

const StripeStore* StripeStores::withFewerFlaws(const Slot& slot) {
  auto flaws = slot.flaws(*slot.target);
  if (flaws == Flaws()) return nullptr;
  auto cost = [&](const StripeStore& store) -> StoreCost {
    auto fill = store.fill(static_cast<double>(slot.state.bytes));
    if (!mayTakeWithoutNeed(slot, store) || (fill > kNearlyFull && flaws.sharesHost == 0))
      return std::nullopt;
    return {{false, store.isBusy(false), fill}};
  };
  auto store = search(slot, cost).store;
  return store != nullptr && slot.flaws(*store) < flaws ? store : nullptr;
}

const StripeStore* StripeStores::emptier(const Slot& slot) {
  auto& from = *slot.target;
  auto& group = slot.layout.storageClass == StorageClass::HDD ? hardDisks_ : everything_;
  auto bytes = static_cast<double>(slot.state.bytes);
  auto freed = static_cast<double>(slot.state.bytesAt(from.id, slot.position));
  if (freed == 0 || from.duty == Duty::FILLING || group.takers.empty()) return nullptr;
  bool isOverfull = from.isFull() || from.fill() > group.mean + kUneven;
  auto wants = [&](const StripeStore& to) {
    return isOverfull || to.duty == Duty::FILLING || to.fill() < group.mean - kUneven;
  };
  if (!wants(*group.takers[0])) return nullptr;
  auto cost = [&](const StripeStore& to) -> StoreCost {
    if (!wants(to) || to.fill(bytes) > from.fill(-bytes) || !mayTakeWithoutNeed(slot, to))
      return std::nullopt;
    return {{false, to.isBusy(false), to.fill(bytes)}};
  };
  auto store = search_.best(group.takers, rankIn(slot, cost), checkIn(slot)).store;
  return store != nullptr && slot.flaws(*store) <= slot.flaws(from) ? store : nullptr;
}

}  // namespace dfs
