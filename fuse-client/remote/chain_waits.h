#pragma once
// Tracks the chains for which requests of this client are waiting, and since when.
//
// Thread: the loop's. Owner: Session, which outlives the requests. Times are bootMs.

#include "common/base/ids.h"

#include <map>

namespace dfs {

class ChainWaits {
 public:
  class Wait {
   public:
    Wait(ChainWaits& all, ChainId chain, uint64_t sinceMs)
        : all_(all), place_(all.waits_.emplace(sinceMs, chain)) {}
    ~Wait() { all_.waits_.erase(place_); }
    KJ_DISALLOW_COPY(Wait);

   private:
    ChainWaits& all_;
    std::multimap<uint64_t, ChainId>::iterator place_;
  };

  ChainId longest() const { return waits_.empty() ? ChainId() : waits_.begin()->second; }
  ChainId stalled(uint64_t nowMs) const {
    // Returns the chain of the oldest wait if that has lasted for kStalledMs, or else zero.
    constexpr uint64_t kStalledMs = 8'000;
    return longest() && nowMs >= waits_.begin()->first + kStalledMs ? longest() : ChainId();
  }

 private:
  std::multimap<uint64_t, ChainId> waits_;
};

}  // namespace dfs
