#include "nameserver/blocks/orphan_finder.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kOrphansPerChainMax = 65536, kOrphanSuspectsMax = size_t(1) << 20;
constexpr uint64_t kOrphanSliceMs = 5;

}  // namespace

Task<void> OrphanFinder::examine(const ScanPage& page) {
  if (!page.unused) co_return;
  auto& previous = previous_[page.chain];
  auto& current = current_[page.chain];
  std::vector<BlockId> orphans;
  auto sliceEndMs = clock_.bootMs() + kOrphanSliceMs;
  for (auto block : *page.unused) {
    if (clock_.bootMs() >= sliceEndMs) {
      co_await clock_.timer().afterDelay(kj::MILLISECONDS);
      sliceEndMs = clock_.bootMs() + kOrphanSliceMs;
    }
    if (!cluster_.mayBeOrphan(block)) continue;
    if (std::binary_search(previous.begin(), previous.end(), block)) {
      orphans.push_back(block);
      continue;
    }
    bool fits = current.size() < kOrphansPerChainMax && count_ < kOrphanSuspectsMax;
    if (!fits || (!current.empty() && block <= current.back())) continue;
    current.push_back(block);
    ++count_;
  }
  if (!orphans.empty()) co_await cluster_.discard(kj::mv(orphans), false);
}

void OrphanFinder::finish(ChainId chain) {
  auto current = current_.extract(chain);
  if (current.empty()) return;
  count_ -= std::exchange(previous_[chain], kj::mv(current.mapped())).size();
}

}  // namespace dfs
