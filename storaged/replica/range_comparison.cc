#include "storaged/replica/range_comparison.h"

#include <set>

namespace dfs {
namespace {

struct RangeComparison {
  BlockStore& store;
  AskRangeDigests askOther;
  std::vector<IdRange> ranges = {};
  bool extendsLast = false;  // no equal blocks lie after the last range
  bool lacksDigests = false;  // on either side

  void add(BlockId first, uint8_t bits) {
    BlockId last(first.value | ((uint64_t{1} << bits) - 1));
    if (!std::exchange(extendsLast, true))
      ranges.push_back({std::max(BlockId(first.value - 1), idsOf(first.chain()).above)});
    ranges.back().upTo = last;
  }

  Task<Errno> compare(BlockId first, size_t level) {
    auto here = co_await store.rangeDigests(first, kRangeBits[level]);
    lacksDigests = here.ok() && !*here;
    if (!here.ok() || lacksDigests) co_return here.err();
    auto there = co_await askOther(first, kRangeBits[level]);
    lacksDigests = there.ok() && !*there;
    if (!there.ok() || lacksDigests) co_return there.err();
    const KnownDigests &ours = *here, &theirs = *there;
    auto bits = kRangeBits[level + 1];
    std::set<BlockId> parts;
    for (const auto* side : {&*ours, &*theirs}) {
      for (const auto& entry : *side) parts.insert(entry.first);
    }
    for (auto part : parts) {
      if ((part.value ^ first.value) >> kRangeBits[level] != 0 ||
          part.value % (uint64_t{1} << bits) != 0)
        co_return Errno::INVAL;
      bool bothHaveIt = ours->contains(part) && theirs->contains(part);
      if (bothHaveIt && ours->at(part) == theirs->at(part)) {
        extendsLast = false;
      } else if (bothHaveIt && bits != kRangeBits.back()) {
        auto err = co_await compare(part, level + 1);
        if (err != Errno::OK || lacksDigests) co_return err;
      } else {
        add(part, bits);
      }
    }
    co_return Errno::OK;
  }
};

}  // namespace

Task<Outcome<std::vector<IdRange>>> differingRanges(BlockStore& store, ChainId chain,
                                                    AskRangeDigests askOther) {
  RangeComparison comparison{store, kj::mv(askOther)};
  auto err = co_await comparison.compare(BlockId(chain, 0), 0);
  if (comparison.lacksDigests) co_return std::vector(1, idsOf(chain));
  if (err != Errno::OK) co_return err;
  co_return kj::mv(comparison.ranges);
}

}  // namespace dfs
