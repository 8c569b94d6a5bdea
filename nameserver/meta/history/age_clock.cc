#include "nameserver/meta/history/age_clock.h"

#include "nameserver/meta/record_bytes.h"

#include <algorithm>

namespace dfs::meta {

AgeClock::AgeClock(Store& store) {
  KJ_IF_MAYBE(value, store.get(Table::META, key(MetaKey::AGE_CLOCK))) {
    Reader r(*value);
    lastReading_ = r.u64();
    while (!r.atEnd()) gaps_.push_back({r.u64(), r.u64()});
  }
}

RecordBytes AgeClock::encode() const {
  Writer w;
  w.u64(lastReading_);
  for (auto& gap : gaps_) w.u64(gap.from).u64(gap.to);
  return w.done();
}

uint64_t AgeClock::uncountedAfter(uint64_t time) const {
  uint64_t sum = 0;
  for (auto& gap : gaps_) sum += gap.to - std::clamp(time, gap.from, gap.to);
  return sum;
}

void AgeClock::advance(uint64_t now, uint64_t uncounted) {
  constexpr size_t kGapsMax = 64;
  lastReading_ = now;
  auto from = now - std::min(now, uncounted);
  std::erase_if(gaps_, [from](const Gap& gap) { return gap.from >= from; });
  if (!gaps_.empty()) gaps_.back().to = std::min(gaps_.back().to, from);
  if (from != now) gaps_.push_back({from, now});
  if (gaps_.size() <= kGapsMax) return;
  // The sum stays, so frequent restarts do not stop the oldest entries from ageing.
  gaps_[1].from -= gaps_[0].to - gaps_[0].from;
  gaps_.erase(gaps_.begin());
}

}  // namespace dfs::meta
