#pragma once
// Makes keys, tokens and cluster ids depend on the seed, so that a secure history repeats like any other. The simulator's programs
// replace gnutls_rnd(), which is the source of all secrets. While no SeededSecrets exists, it returns the system's random bytes.
//
// Thread: the simulator's. Owner: SimCluster.
// Invariant: objects that exist together share the sequence of the first, so two clusters never get the same id.

#include "tests/sim/world/sim_random.h"

#include <memory>

namespace dfs {

class SeededSecrets {
 public:
  explicit SeededSecrets(uint64_t seed);

 private:
  std::shared_ptr<SimRandom> generator_;
};

}  // namespace dfs
