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
  needsCopy |= other.needsCopy;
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
  Findings found{.isInUse = manifest.has_value(),
                 .mayHaveOldSeals = silent.any(),
                 .mayLackManifests = silent.count() >= code.data};
  Positions all((1U << code.width()) - 1), good, complete;
  for (const auto& one : holdings) {
    bool isGood = manifest && one.hasGood(*manifest);
    if (isGood) good.set(one.member.position);
    if (one.fragment && one.fragment->ref.manifest != manifest) {
      found.isInUse = found.hasLeftovers = found.needsWork = true;
      found.mayHaveOldSeals |= one.member.isStale && one.fragment->sealedIn != 0;
    }
    found.needsWork |= one.fragment && !one.isTarget;
    if (!one.isTarget || !one.hasAnswered) continue;
    bool isComplete = !manifest || (isGood && one.fragment->isSealedInGenerationOf(epoch));
    complete[one.member.position] = isComplete;
    found.needsWork |= !isComplete;
    found.needsCopy |= manifest && !isGood;
  }
  found.incomplete = all & ~complete;
  if (manifest) found.degraded = all & ~good;
  found.needsWork |= manifest && (good | silent).count() < code.data;  // it may be lost
  return found;
}

Task<StripeListing> listStripe(FragmentClient& client, Stripe stripe, uint64_t epoch, IdRange range,
                               std::set<NodeId>& silent) {
  kj::Vector<kj::Promise<Outcome<FragmentPage>>> calls;
  for (auto member : stripe.members) {
    FragmentRef above{range.above, stripe.code, member.position};
    calls.add(silent.contains(member.node) ? Outcome<FragmentPage>(Errno::AGAIN)
                                           : client.list({member.node, epoch}, above, range.upTo));
  }
  auto pages = co_await kj::joinPromises(calls.releaseAsArray());
  StripeListing listing{{}, {}, range.upTo};
  for (size_t i = 0; i < pages.size(); ++i) {
    auto member = stripe.members[i];
    listing.none.push_back({member, stripe.isTarget(member), pages[i].ok()});
    if (!pages[i].ok()) {
      silent.insert(member.node);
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
