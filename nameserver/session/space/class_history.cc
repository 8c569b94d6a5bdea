#include "nameserver/session/space/class_history.h"

#include "nameserver/meta/history/past_queries.h"

namespace dfs {
namespace {

constexpr uint64_t kClassRestMsMin = 2'000, kClassRestMsPerStep = 250;  // between complete scans
constexpr uint64_t kClassCurrentMs = 1'000;

}  // namespace

Task<void> ClassHistory::refresh() {
  auto sums = queries_.past().sums();
  State state{sums.entries, sums.bytes, cluster_.view().version};
  if (!measured_ || (state != measured_->scanned && clock_.bootMs() >= measured_->nextScanMs)) {
    HistoryShares shares;
    auto steps = co_await scan(0, shares);
    auto restMs = std::max(kClassRestMsMin, steps * kClassRestMsPerStep);
    measured_ = Measured{kj::mv(shares), state, clock_.bootMs() + restMs};
  } else if (sums.last != measured_->upTo) {
    co_await scan(measured_->upTo, measured_->shares);
  }
  measured_->upTo = sums.last;
  measured_->bytesOfAll = sums.bytes;
  measured_->refreshedMs = clock_.bootMs();
}

Task<uint64_t> ClassHistory::scan(uint64_t after, HistoryShares& into) {
  uint64_t steps = 0;
  for (bool inGrace : {true, false}) {
    HistoryScan entries(queries_.store(), HistoryCost::DATA, inGrace, class_, after);
    for (; !entries.done(); ++steps) {
      for (auto& entry : entries.next(queries_.store(), cluster_.view()))
        into[entry.consumer] += entry.bytes;
      co_await clock_.timer().afterDelay(kj::MILLISECONDS);
    }
  }
  co_return steps;
}

uint64_t ClassHistory::bytes() {
  auto all = queries_.past().sums().bytes;
  if (!measured_) return all;
  // Otherwise writers would wait for as long as the other class's history grows.
  bool isCurrent = clock_.bootMs() < measured_->refreshedMs + kClassCurrentMs;
  auto unseen = isCurrent ? 0 : all - std::min(all, measured_->bytesOfAll);
  return std::min(all, totalOf(measured_->shares) + unseen);
}

}  // namespace dfs
