#pragma once
// Makes keys, tokens and cluster ids depend on the seed, so that a run of a secure cluster is as
// repeatable as any other. The simulator's programs replace gnutls_rnd(), which is the source of
// all secrets. While no SeededSecrets exists, the replacement returns the system's random bytes.
//
// Thread: the simulator's. Owner: SimCluster.
// Invariant: objects that exist at the same time share the first one's generator, so two clusters
// never get the same id.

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
