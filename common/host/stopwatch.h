#pragma once
// Measures elapsed real time, for the timeout of a blocking wait. Counting sleeps instead would
// stretch the timeout on a busy machine.
//
// Thread: any, outside event loops, which have Env's clock.

#include <unistd.h>

#include <chrono>
#include <cstdint>

namespace dfs {

class Stopwatch {
 public:
  uint64_t ms() const { return us() / 1000; }
  uint64_t us() const {
    auto elapsed = std::chrono::steady_clock::now() - start_;
    return static_cast<uint64_t>(elapsed / std::chrono::microseconds(1));
  }

 private:
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
};

template <typename Condition>
bool pollUntil(uint32_t limitMs, const Condition& condition, uint32_t intervalMs = 20) {
  // Returns false on timeout. Checks the condition at least once.
  for (Stopwatch waited; !condition(); usleep(intervalMs * 1000)) {
    if (waited.ms() >= limitMs) return false;
  }
  return true;
}

}  // namespace dfs
