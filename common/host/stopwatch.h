#pragma once
// Elapsed real time, for the limit of a blocking wait. Counting sleeps would stretch that limit on a busy machine.
//
// Thread: any, outside event loops, which have Env's clock.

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

}  // namespace dfs
