#pragma once
// Tells whether something happens at least 500 times a second, judged by the current half second and the one before.
//
// Thread: any; a value.

#include <kj/time.h>

#include <algorithm>

namespace dfs {

class BurstMeter {
 public:
  static constexpr auto kPeriod = 500 * kj::MILLISECONDS;

  void add(kj::TimePoint now) {
    advance(now);
    ++current_;
  }
  bool isHigh(kj::TimePoint now) {
    advance(now);
    return std::max(current_, previous_) >= kHighPerPeriod;
  }

 private:
  static constexpr size_t kHighPerPeriod = 250;

  void advance(kj::TimePoint now) {
    if (now < began_ + kPeriod) return;
    previous_ = now < began_ + 2 * kPeriod ? current_ : 0;
    current_ = 0;
    began_ = now;
  }

  kj::TimePoint began_ = kj::origin<kj::TimePoint>();
  size_t current_ = 0, previous_ = 0;
};

}  // namespace dfs
