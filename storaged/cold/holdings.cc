#include "storaged/cold/holdings.h"

namespace dfs {

void Findings::add(const Findings& other) {
  incomplete |= other.incomplete;
  degraded |= other.degraded;
  isInUse |= other.isInUse;
  hasLeftovers |= other.hasLeftovers;
  mayHaveOldSeals |= other.mayHaveOldSeals;
  mayLackManifests |= other.mayLackManifests;
  needsWork |= other.needsWork;
  needsReading |= other.needsReading;
  hasFailed |= other.hasFailed;
}

Positions silentPositions(const Holdings& holdings) {
  Positions silent;
  for (const auto& one : holdings) {
    if (!one.hasAnswered) silent.set(one.member.position);
  }
  return silent;
}

Findings assess(ErasureCode code, const Holdings& holdings, std::optional<uint64_t> manifest,
                uint64_t epoch) {
  auto silent = silentPositions(holdings);
  Findings found{.isInUse = manifest.has_value(), .mayLackManifests = silent.count() >= code.data};
  Positions all((1U << code.width()) - 1), present, good, complete, wanted, withSource;
  for (const auto& one : holdings) {
    auto position = one.member.position;
    bool isCurrent = manifest && one.has(*manifest);
    if (one.fragment && !isCurrent) {
      found.isInUse = found.hasLeftovers = found.needsWork = true;
      found.mayHaveOldSeals |= one.isTarget && one.member.isStale && one.fragment->sealedIn != 0;
    }
    if (isCurrent) present.set(position);
    if (isCurrent && !one.fragment->isBad) good.set(position);
    if (isCurrent && !one.isTarget) withSource.set(position);
    if (!one.isTarget || !one.hasAnswered) continue;
    bool isSealed = isCurrent && one.fragment->isSealedInGenerationOf(epoch);
    complete[position] = !manifest || (isSealed && !one.fragment->isBad);
    wanted[position] = manifest && one.wants(*manifest);
    found.needsWork |= isCurrent && !isSealed;
  }
  found.incomplete = all & ~complete;
  if (!manifest) return found;
  found.degraded = all & ~good;
  found.needsReading = (wanted & good).any() || (wanted.any() && present.count() >= code.data) ||
                       (good.count() < code.data && silent.none());
  found.needsWork |= found.needsReading || (withSource & complete).any();
  return found;
}

Task<StripeListing> listStripe(FragmentClient& client, Stripe stripe, uint64_t epoch, IdRange range,
                               Setbacks& setbacks) {
  kj::Vector<kj::Promise<Outcome<FragmentPage>>> calls;
  for (auto member : stripe.members) {
    FragmentRef above{range.above, stripe.code, member.position};
    calls.add(setbacks.silent.contains(member.node)
                  ? Outcome<FragmentPage>(Errno::AGAIN)
                  : client.list({member.node, epoch}, above, range.upTo));
  }
  auto pages = co_await kj::joinPromises(calls.releaseAsArray());
  StripeListing listing{{}, {}, range.upTo};
  for (size_t i = 0; i < pages.size(); ++i) {
    auto member = stripe.members[i];
    listing.none.push_back(
        {member, stripe.isTarget(member), pages[i].ok(), setbacks.full.contains(member.node)});
    if (!pages[i].ok()) {
      setbacks.silent.insert(member.node);
    } else if (!pages[i]->atEnd) {
      listing.upTo = std::min(listing.upTo, pages[i]->fragments.back().ref.block);
    }
  }
  for (size_t i = 0; i < pages.size(); ++i) {
    if (!pages[i].ok()) continue;
    for (const auto& fragment : pages[i]->fragments) {
      if (fragment.ref.block > listing.upTo) break;
      listing.blocks.try_emplace(fragment.ref.block, listing.none).first->second[i].fragment =
          fragment;
    }
  }
  co_return kj::mv(listing);
}

}  // namespace dfs
