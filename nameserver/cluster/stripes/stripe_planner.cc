#include "nameserver/cluster/stripes/stripe_planner.h"

#include "common/cluster/versions.h"
#include "nameserver/cluster/stripes/stripe_rules.h"
#include "nameserver/cluster/stripes/stripe_stores.h"
#include "nameserver/meta/stripe_limits.h"

#include <deque>

namespace dfs {
namespace {

constexpr size_t kNewStripesPerPlan = 256;
constexpr size_t kPlannedMembersMax = kStripeMembersMax * 3 / 4;  // the rest is for found holders

struct PlannedStripe {
  const ChainInfo& chain;  // as in the view
  Stripe next;
  StripeCondition state;  // before any target was changed
  bool isSound = false, isRemoved = false, needsEpoch = false;
  Positions moved = {};
  std::map<uint8_t, Obstacle> waiting = {};  // positions that need a target; NONE: for their turn

  StripeId id() const { return {chain.id, next.code}; }
  uint64_t missingAt(NodeId node, uint8_t position) const {
    return state.bytes - std::min(state.bytes, state.bytesAt(node, position));
  }
  Obstacle obstacle() const {
    if (chain.servingCount() == 0) return Obstacle::NOT_SERVED;
    bool isDecodable = state.isEmpty || isSound || state.reachable.count() >= next.code.data;
    return isDecodable ? Obstacle::NONE : Obstacle::FEW_FRAGMENTS;
  }
  bool isFilling(uint8_t position) const {
    if (moved[position]) return true;
    if (state.isChecked()) return !state.isComplete(position);
    return state.withSources[position] ||
           (!isSound && missingAt(next.target(position), position) != 0);
  }
};

class StripePlanner {
 public:
  StripePlanner(const View& view, const StoreSummaries& summaries, const StripeWishes& wishes,
                SoundStripes& sound)
      : view_(view),
        summaries_(summaries),
        wishes_(wishes),
        sound_(sound),
        stores_(view, summaries, wishes.round) {}

  size_t advance() {
    // Does a little, and tells how much, in records visited. 0: it is done.
    if (nextChain_ != view_.chains.end()) {
      survey((nextChain_++)->second);
    } else if (!byRedundancy_.empty()) {
      repair(*byRedundancy_.extract(byRedundancy_.begin()).mapped());
    } else if (nextWish_ != wishes_.wanted.end()) {
      create(*nextWish_++);
    } else if (finished_ < stripes_.size()) {
      if (finished_ == 0) stores_.chooseTakers();
      auto& stripe = stripes_[finished_++];
      improve(stripe);
      tally(stripe);
      collect(stripe);
    } else {
      return 0;
    }
    return 1 + std::exchange(work_, 0) + stores_.takeWork();
  }

  StripePlan result() {
    for (auto& [id, chain] : changed_) plan_.healing.changed.push_back(kj::mv(chain));
    for (auto* store : stores_.all()) {
      if (store->fragmentChange != 0) plan_.bytesComing[store->id] = store->fragmentChange;
    }
    return kj::mv(plan_);
  }

 private:
  using Slot = StripeStores::Slot;

  Slot slotOf(const PlannedStripe& s, uint8_t position) {
    return stores_.slot(s.chain, s.next, s.state, position);
  }

  // --- how things stand

  void survey(const ChainInfo& chain) {
    countResyncs(chain);
    for (auto& stripe : chain.stripes) {
      work_ += stripe.members.size();
      auto& s = stripes_.emplace_back(PlannedStripe{chain, stripe, {chain, stripe, summaries_}});
      s.isSound = plan_.survey.add(chain, stripe, s.state, sound_);
      auto& layout = stores_.layout(stripe.code);
      plan_.survey.together +=
          !s.state.isEmpty && !layout.isSingleHost &&
          stores_.hostsOf(stripe) < std::min(layout.hosts, s.state.listed.count());
      if (!s.state.isEmpty && stores_.spread().hasZones()) surveyZones(s);
      auto effect = followReport(s.next, s.state);
      s.needsEpoch = effect.needsEpoch;
      plan_.recoversManifests = plan_.recoversManifests || effect.recoversManifests;
      openOrClose(s);
      if (s.next.members != stripe.members) s.state = {chain, s.next, summaries_};
      for (auto& m : s.state.members) count(s, m);
      bool isAtRest = s.isSound && s.state.withSources.none() && keepsAllTargets(s);
      if (!isAtRest && !s.state.isEmpty && s.obstacle() == Obstacle::NONE)
        byRedundancy_.emplace(stripe.code.parity - static_cast<int>(s.state.degraded().count()),
                              &s);
    }
  }

  void surveyZones(const PlannedStripe& s) {
    auto code = s.next.code;
    const auto& spread = stores_.spread();
    auto promised = stores_.layout(code).tolerance.zones;
    auto holders = s.state.holders();
    plan_.survey.inFewZones +=
        holders.size() == code.width() && spread.toleranceOf(holders, code.data).zones < promised;
    if (promised != 0 || plan_.survey.withoutZoneTolerance.contains(code)) return;
    std::vector<NodeId> replicas(s.chain.members.size());
    std::ranges::transform(s.chain.members, replicas.begin(), &ChainMember::node);
    if (replicas.size() == s.chain.replicas && spread.toleranceOf(replicas, 1).zones != 0)
      plan_.survey.withoutZoneTolerance.insert(code);
  }

  bool keepsZonePromise(const PlannedStripe& s) {
    return !stores_.spread().hasZones() ||
           dfs::keepsZonePromise(stores_.spread(), stores_.layout(s.next.code), s.next);
  }

  void countResyncs(const ChainInfo& chain) {
    for (auto& m : chain.members) {
      if (m.state != MemberState::WAITING && m.state != MemberState::SYNCING) continue;
      auto& store = stores_.at(m.node);
      auto missing = bytesOf(chain, summaries_) - store.summary.heldOf(chain.id);
      store.replicaChange += static_cast<int64_t>(missing);
      store.comingBytes += missing;
    }
  }

  void count(const PlannedStripe& s, const StripeCondition::Member& m) {
    auto& store = stores_.at(m.node);
    if (!m.isTarget) {
      store.fragmentChange -= static_cast<int64_t>(m.bytes);
      return;
    }
    store.places += 1;
    if (s.isFilling(m.position) && s.obstacle() == Obstacle::NONE) expect(s, m.position, store);
  }

  static void expect(const PlannedStripe& s, uint8_t position, StripeStore& store) {
    auto missing = s.missingAt(store.id, position);
    store.fragmentChange += static_cast<int64_t>(missing);
    store.comingBytes += missing;
    store.coming[s.state.degraded()[position]] += 1;
  }

  bool keepsAllTargets(const PlannedStripe& s) {
    auto stays = [this](auto& m) { return m.isTarget && !stores_.at(m.node).leaves(); };
    return std::ranges::count_if(s.state.members, stays) == s.next.code.width();
  }

  // --- stripes come and go

  void openOrClose(PlannedStripe& s) {
    // Closing voids the report that showed it empty, so it stays closed until the next one.
    bool mayBeEmpty = s.state.isEmpty || (s.next.isClosed && !s.state.isChecked());
    bool isUseless = mayBeEmpty && (!keepsAllTargets(s) || !keepsZonePromise(s));
    if (wishes_.wanted.contains(s.id()) && !isUseless) {
      s.next.isClosed = false;
    } else if (isProvenEmpty(s.state) && (wishes_.areComplete || isUseless || s.next.isClosed)) {
      s.isRemoved = std::exchange(s.next.isClosed, true);
    }
    if (!s.state.isEmpty || s.chain.servingCount() != 0) return;
    // No head can report, or encode. A store that has fragments after all is listed again.
    std::erase_if(s.next.members, [this](auto& m) {
      return stores_.at(m.node).summary.alive && stores_.at(m.node).duty == Duty::DRAINING;
    });
  }

  bool isPossible(ErasureCode code) {
    auto [known, isNew] = possible_.try_emplace(code);
    if (isNew) {
      work_ += view_.nodes.size();
      known->second =
          stripeObstacle(view_, stores_.spread(), summaries_, plan_.survey.codes, code).empty();
    }
    return known->second &&
           (plan_.survey.codes.contains(code) || plan_.survey.codes.size() < kCodesInUseMax);
  }

  void create(StripeId id) {
    auto chain = view_.chain(id.chain);
    if (chain == nullptr || chain->stripe(id.code) != nullptr || chain->servingCount() == 0) return;
    if (created_ == kNewStripesPerPlan || !isPossible(id.code)) return;
    Stripe stripe{id.code};
    StripeCondition state(*chain, stripe, summaries_);
    for (uint8_t i = 0; i < id.code.width(); ++i) {
      // Reads go to the first k positions, so these must not always get the same stores.
      auto position = static_cast<uint8_t>((id.chain.value + i) % id.code.width());
      auto store = stores_.forNewStripe(stores_.slot(*chain, stripe, state, position));
      if (store == nullptr) return;
      makeTarget(stripe, store->id, position);
    }
    std::ranges::sort(stripe.members, {}, &StripeMember::position);
    for (auto& m : stripe.members) stores_.at(m.node).places += 1;
    created_ += 1;
    plan_.survey.codes.insert(id.code);
    change(*chain).stripes.push_back(kj::mv(stripe));
  }

  // --- positions move

  void move(PlannedStripe& s, const Slot& slot, NodeId to) {
    if (slot.target != nullptr)
      stores_.at(slot.target->id).fragmentChange -= static_cast<int64_t>(s.state.bytes);
    auto& store = stores_.at(to);
    store.places += 1;
    store.fragmentChange += static_cast<int64_t>(s.state.bytesAt(to, slot.position));
    auto missing = slot.missingAt(store);
    if (!plan_.healing.takesHistory && slot.claimOn(store) == SpaceClaim::URGENT)
      plan_.healing.takesHistory = stores_.budget().shortensClass(to, missing);
    expect(s, slot.position, store);
    stores_.budget().taken(to, missing);
    makeTarget(s.next, to, slot.position);
    s.moved.set(slot.position);
  }

  static bool needsTarget(const PlannedStripe& s, const Slot& slot) {
    // A closed stripe may be nothing but leftovers that a store has reported.
    if (slot.target == nullptr)
      return !s.next.isClosed || (s.state.isChecked() && s.state.degraded()[slot.position]);
    auto& target = *slot.target;
    if (target.leaves()) return true;
    bool isUnfilled = s.state.isChecked() ? !s.state.isComplete(slot.position)
                                          : s.state.withSources[slot.position];
    if (!target.summary.alive || !isUnfilled) return false;
    auto apart = target.summary.apart.find(s.chain.head().orDefault(NodeId()));
    bool refuses = target.isFull() || (slot.stores.budget().isBelowFloor(target.id) &&
                                       slot.claimOn(target) != SpaceClaim::URGENT);
    return (refuses && slot.missingAt(target) != 0) ||
           (apart != target.summary.apart.end() && apart->second);
  }

  NodeId betterSource(const PlannedStripe& s, const Slot& slot) {
    const StripeCondition::Member* best = nullptr;
    for (auto& m : s.state.members) {
      if (m.position != slot.position || m.isTarget || !m.holds) continue;
      auto& store = stores_.at(m.node);
      if (slot.obstacleTo(store) != Obstacle::NONE) continue;
      auto& target = *slot.target;
      bool hasReturned = store.duty == Duty::FILLING && !s.state.isComplete(m.position) &&
                         slot.missingAt(store) < slot.missingAt(target) &&
                         slot.flaws(store) <= slot.flaws(target);
      // A stale one may have been dropped before, and hold mostly what has been deleted since.
      bool isBetter = needsTarget(s, slot) || target.summary.gone || (hasReturned && !m.isStale);
      if (isBetter && (best == nullptr || m.bytes > best->bytes)) best = &m;
    }
    return best == nullptr ? NodeId() : best->node;
  }

  void repair(PlannedStripe& s) {
    auto degraded = s.state.degraded();
    for (bool isUrgent : {true, false}) {  // there may be only one spare host
      for (uint8_t p = 0; p < s.next.code.width(); ++p) {
        if (degraded[p] == isUrgent) repair(s, slotOf(s, p), isUrgent);
      }
    }
  }

  void repair(PlannedStripe& s, const Slot& slot, bool isUrgent) {
    if (auto source = betterSource(s, slot)) return move(s, slot, source);
    if (!needsTarget(s, slot)) return;
    auto choice = stores_.replacement(slot);
    bool yields = !isUrgent && std::ranges::any_of(s.waiting, [](auto& other) {
      return other.second == Obstacle::NONE;
    });
    if (choice.store == nullptr) {
      s.waiting[slot.position] = choice.why;
    } else if (yields ||
               (choice.store->isBusy(isUrgent) && wishes_.horizon == Horizon::NEXT_STEP) ||
               s.next.members.size() >= kPlannedMembersMax) {
      s.waiting[slot.position] = Obstacle::NONE;
    } else {
      move(s, slot, choice.store->id);
    }
  }

  void improve(PlannedStripe& s) {
    auto isWell = [this](auto& m) { return stores_.at(m.node).takes(); };
    if (!isCounted_ || s.state.isEmpty || s.obstacle() != Obstacle::NONE ||
        s.state.listed.count() != s.next.code.width() || s.state.degraded().any() ||
        !std::ranges::all_of(s.next.members, isWell))
      return;
    std::vector<Slot> slots;
    slots.reserve(s.next.code.width());
    for (uint8_t p = 0; p < s.next.code.width(); ++p) slots.push_back(slotOf(s, p));
    const Slot* from = nullptr;
    const StripeStore* to = nullptr;
    auto rank = [](auto& slot) { return std::pair(slot.flaws(*slot.target), slot.target->fill()); };
    for (auto& slot : slots) {
      if (from != nullptr && rank(slot) <= rank(*from)) continue;
      auto store = stores_.withFewerFlaws(slot);
      if (store == nullptr) store = stores_.emptier(slot);
      if (store == nullptr) continue;
      from = &slot;
      to = store;
    }
    if (from == nullptr) return;
    bool isReady =
        s.isSound && s.state.isChecked() && s.next.members.size() == slots.size() &&
        std::ranges::count(s.chain.members, MemberState::SYNCING, &ChainMember::state) == 0;
    if (isReady && !to->isBusy(false)) {
      move(s, *from, to->id);
    } else if (to->duty == Duty::FILLING) {
      plan_.healing.ofStore.try_emplace(to->id);  // it does not have its share yet
    }
  }

  // --- what is left to do

  Work workOf(const PlannedStripe& s, uint8_t position) {
    auto target = s.next.target(position);
    auto why = s.obstacle();
    auto bytes = s.missingAt(target, position);
    if (why != Obstacle::NONE || s.waiting.contains(position)) {
      if (why == Obstacle::NONE) why = s.waiting.at(position);
      bytes = s.state.bytes;
    } else if (!s.state.isEmpty && target && stores_.at(target).summary.gone) {
      why = Obstacle::OTHERS_AWAY;
      bytes = s.state.bytes;
    } else if (!s.state.isEmpty && s.state.isUnavailable()) {
      why = Obstacle::FEW_FRAGMENTS;
    }
    return {1, bytes, why != Obstacle::NONE, why, 1};
  }

  void tally(const PlannedStripe& s) {
    if (s.isRemoved) return;
    auto& result = plan_.healing;
    auto degraded = s.state.isEmpty || s.isSound ? Positions() : s.state.degraded();
    auto moving = s.moved | s.state.withSources;
    auto told = degraded;
    for (auto& m : s.next.members) {
      auto& store = stores_.at(m.node);
      bool fills = store.duty == Duty::FILLING && store.summary.alive && moving[m.position] &&
                   s.next.isTarget(m);
      if (!store.leaves() && !fills) continue;
      result.ofStore[m.node].add(workOf(s, m.position));
      told.set(m.position);
    }
    for (uint8_t p = 0; p < s.next.code.width(); ++p) {
      if (degraded[p]) result.rebuilding.add(workOf(s, p));
      if (moving[p] && !told[p]) result.evening.add(workOf(s, p));
    }
  }

  ChainInfo& change(const ChainInfo& chain) {
    auto& next = changed_.try_emplace(chain.id, chain).first->second;
    next.epoch = chain.epoch + 1;
    return next;
  }

  void collect(const PlannedStripe& s) {
    if (!s.isRemoved && !s.needsEpoch && s.next == *s.chain.stripe(s.next.code)) return;
    auto& stripes = change(s.chain).stripes;
    auto place = std::ranges::find(stripes, s.next.code, &Stripe::code);
    if (s.isRemoved) {
      stripes.erase(place);
      sound_.erase(s.id());
    } else {
      *place = s.next;
    }
  }

  const View& view_;
  const StoreSummaries& summaries_;
  const StripeWishes& wishes_;
  SoundStripes& sound_;
  StripeStores stores_;
  const bool isCounted_ = std::ranges::all_of(
      summaries_, [](auto& one) { return one.second.counted || !one.second.alive; });
  std::deque<PlannedStripe> stripes_;
  std::multimap<int, PlannedStripe*> byRedundancy_;  // those that may need a target
  std::map<ErasureCode, bool> possible_;
  std::map<ChainId, ChainInfo> changed_;
  std::map<ChainId, ChainInfo>::const_iterator nextChain_ = view_.chains.begin();
  std::set<StripeId>::const_iterator nextWish_ = wishes_.wanted.begin();
  size_t created_ = 0, finished_ = 0, work_ = 0;
  StripePlan plan_;
};

}  // namespace

StripePlan planStripes(const View& view, const StoreSummaries& stores, const StripeWishes& wishes,
                       SoundStripes& sound) {
  StripePlanner planner(view, stores, wishes, sound);
  while (planner.advance() != 0) continue;
  return planner.result();
}

Task<StripePlan> planStripesInSlices(const View& view, const StoreSummaries& stores,
                                     const StripeWishes& wishes, SoundStripes& sound,
                                     WorkBudget& budget) {
  co_await budget.spend(view.chains.size());
  StripePlanner planner(view, stores, wishes, sound);
  for (auto work = view.nodes.size() + 1; work != 0; work = planner.advance()) {
    if (budget.exhausts(work)) co_await budget.pause();
  }
  co_return planner.result();
}

}  // namespace dfs
