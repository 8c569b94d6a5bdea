#pragma once
// How the next flushes of a simulated disk go wrong.
//
// Thread: the simulator's. Owner: SimDisk, which shares it with its key-value stores.

#include <cstdint>

namespace dfs {

struct FlushFaults {
  uint32_t failuresLeft = 0;
  uint64_t failed = 0;
  bool lies = false;

  bool takeFailure() {
    if (failuresLeft == 0) return false;
    --failuresLeft;
    ++failed;
    return true;
  }
};

}  // namespace dfs
