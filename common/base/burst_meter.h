#pragma once
// Tells whether an event occurs at a high rate, which by default is 500 times a second. It judges
// by the current period and the one before.
//
// Thread: any; a value.

#include <kj/time.h>

#include <algorithm>

namespace dfs {

class BurstMeter {
 public:
  static constexpr auto kPeriod = 500 * kj::MILLISECONDS;

  explicit BurstMeter(size_t highPerPeriod = 250, kj::Duration period = kPeriod)
      : highPerPeriod_(highPerPeriod), period_(period) {}

  void add(kj::TimePoint now) {
    advance(now);
    ++current_;
  }
  bool isHigh(kj::TimePoint now) {
    advance(now);
    return std::max(current_, previous_) >= highPerPeriod_;
  }

 private:
  void advance(kj::TimePoint now) {
    if (now < began_ + period_) return;
    previous_ = now < began_ + 2 * period_ ? current_ : 0;
    current_ = 0;
    began_ = now;
  }

  size_t highPerPeriod_;
  kj::Duration period_;
  kj::TimePoint began_ = kj::origin<kj::TimePoint>();
  size_t current_ = 0, previous_ = 0;
};

}  // namespace dfs
