#include "nameserver/cluster/stripes/stripe_survey.h"

namespace dfs {
namespace {

bool updateSoundness(const ChainInfo& chain, const Stripe& stripe, const StripeCondition& state,
                     SoundStripes& sound) {
  StripeId id{chain.id, stripe.code};
  bool isSound = state.withGone.none() && stripe.manifestsLostAt == 0 &&
                 std::ranges::none_of(stripe.members, &StripeMember::isStale);
  if (state.isChecked()) {
    auto unfilled = state.listed & ~state.report->complete & ~state.withSources;
    isSound = isSound && state.degraded().none() && unfilled.none();
    if (isSound) sound[id] = chain.epoch;
  } else {
    if (state.isEmpty) sound[id] = 0;
    // If a check is withdrawn within its epoch, a member has come or gone.
    auto last = sound.find(id);
    isSound = isSound && state.listed.count() == stripe.code.width() && last != sound.end() &&
              (state.report == nullptr || last->second != chain.epoch);
  }
  if (!isSound) sound.erase(id);
  return isSound;
}

}  // namespace

bool StripeSurvey::add(const ChainInfo& chain, const Stripe& stripe, const StripeCondition& state,
                       SoundStripes& sound) {
  codes.insert(stripe.code);
  bool isSound = updateSoundness(chain, stripe, state, sound);
  if (state.isEmpty) return isSound;
  counts.stripes += 1;
  counts.lostBlocks += state.lostBlocks;
  recovering += stripe.manifestsLostAt != 0;
  if (isSound) return true;
  if (state.isUnavailable()) {
    counts.unavailable += 1;
    for (auto& m : state.members) {
      if (m.store->gone) awaited.insert(m.node);
    }
  } else if (state.degraded().any()) {
    counts.degraded += 1;
  } else if (stripe.manifestsLostAt == 0) {
    unchecked += 1;
  }
  return false;
}

}  // namespace dfs
