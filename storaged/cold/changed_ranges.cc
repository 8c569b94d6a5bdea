#include "storaged/cold/changed_ranges.h"

#include "common/base/checksum.h"
#include "storaged/cold/leaf_digests.h"

namespace dfs {

Task<void> ChangedRanges::find() {
  changed_ = {window_};
  epoch_ = parts_.keeper.epochOf(id_.chain);
  auto stripe = *parts_.keeper.stripe(id_);
  auto own = co_await readLeafDigests(parts_.store, window_);
  if (!own) co_return;
  kj::Vector<kj::Promise<Outcome<FragmentSummary>>> calls;
  for (auto member : stripe.members) {
    auto& one = members_.emplace_back(
        Holding{member, stripe.isTarget(member), false, setbacks_.full.contains(member.node)});
    calls.add(setbacks_.silent.contains(member.node)
                  ? Outcome<FragmentSummary>(Errno::AGAIN)
                  : parts_.client.summary({member.node, epoch_}, refOf(one), own->upTo));
  }
  auto answers = co_await kj::joinPromises(calls.releaseAsArray());
  if (std::ranges::any_of(answers, [](auto& one) { return one.err() == Errno::NOT_SUP; }))
    co_return;

  own_ = kj::mv(own->ranges);
  window_.upTo = own->upTo;
  std::set<BlockId> firsts;
  for (const auto& range : own_) firsts.insert(range.first);
  summaries_.resize(members_.size());
  for (size_t i = 0; i < members_.size(); ++i) {
    members_[i].hasAnswered = answers[i].ok();
    if (!answers[i].ok()) {
      setbacks_.silent.insert(members_[i].member.node);
      continue;
    }
    window_.upTo = std::min(window_.upTo, answers[i]->upTo);
    summaries_[i] = kj::mv(answers[i]->ranges);
    for (const auto& [first, range] : summaries_[i]) {
      if (range.digest != 0) firsts.insert(first);
    }
  }
  changed_.clear();
  skipped_ = assess(id_.code, members_, std::nullopt, epoch_);
  bool continuesRun = false;
  for (auto first : firsts) {
    if (first < window_.above || first > window_.upTo) continue;
    bool isSkipped = skip(first);
    if (!isSkipped) {
      listed_[first];
      if (!continuesRun) changed_.push_back(idsOfLeaf(first));
      changed_.back().upTo = idsOfLeaf(first).upTo;
    }
    continuesRun = !isSkipped;
  }
}

uint64_t ChangedRanges::chainStateOf(BlockId first) const {
  // Seals count only within one generation (N6).
  auto found = own_.find(first);
  if (found == own_.end() || found->second == kUnsureDigest) return 0;
  const std::array<uint64_t, 2> state{found->second, leapOf(epoch_, kVersionBits)};
  return checksum(kj::arrayPtr(state.data(), state.size()).asBytes());
}

bool ChangedRanges::skip(BlockId first) {
  // If each member has all that it should or nothing, one cold block stands for all of the range.
  constexpr uint64_t kAnyManifest = 1;
  auto state = chainStateOf(first);
  std::optional<uint32_t> coldBlocks;
  auto holdings = members_;
  for (size_t i = 0; i < holdings.size(); ++i) {
    auto found = summaries_[i].find(first);
    if (found == summaries_[i].end()) continue;
    const auto& range = found->second;
    if (state == 0 || range.chainState != state) {
      if (range.digest != 0) return false;
      continue;
    }
    coldBlocks = range.coldBlocks;
    if (range.coldBlocks != 0) holdings[i].fragment = {{.manifest = kAnyManifest}, {}, epoch_};
  }
  if (!coldBlocks) return false;
  auto found = assess(id_.code, holdings,
                      *coldBlocks != 0 ? std::optional(kAnyManifest) : std::nullopt, epoch_);
  if (found.needsWork) return false;
  skipped_.add(found);
  skippedColdBlocks_ += *coldBlocks;
  return true;
}

void ChangedRanges::noteBlock(BlockId block, const Holdings& holdings,
                              std::optional<uint64_t> manifest) {
  auto range = listed_.find(leafOf(block));
  if (range == listed_.end()) return;
  range->second.coldBlocks += manifest.has_value();
  for (const auto& one : holdings) {
    bool isRight = manifest ? one.hasGood(*manifest) && one.fragment->isSealedInGenerationOf(epoch_)
                            : !one.fragment;
    if (!isRight) range->second.wrong.emplace(one.member.node, one.member.position);
  }
}

Task<void> ChangedRanges::confirm() {
  if (listed_.empty()) co_return;
  // What was listed is of the state that the digests name only if they are still the same.
  auto now = co_await readLeafDigests(parts_.store, window_);
  if (!now) co_return;
  std::erase_if(own_, [&](auto& range) { return now->ranges[range.first] != range.second; });
  kj::Vector<kj::Promise<Errno>> calls;
  for (size_t i = 0; i < members_.size(); ++i) {
    auto member = members_[i].member;
    if (setbacks_.silent.contains(member.node)) continue;
    auto ranges = summaries_[i];
    bool hasNews = false;
    for (const auto& [first, found] : listed_) {
      if (found.wrong.contains({member.node, member.position}) || chainStateOf(first) == 0)
        continue;
      FragmentRange right{ranges[first].digest, chainStateOf(first), found.coldBlocks};
      hasNews |= std::exchange(ranges[first], right) != right;
    }
    std::erase_if(ranges, [this](auto& range) {
      return range.second.chainState == 0 || range.second.chainState != chainStateOf(range.first);
    });
    if (hasNews)
      calls.add(parts_.client.confirm({member.node, epoch_}, refOf(members_[i]), window_.upTo,
                                      kj::mv(ranges)));
  }
  (void)co_await firstFailure(kj::mv(calls));  // the next pass lists them again
}

}  // namespace dfs
