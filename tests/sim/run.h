#pragma once
// One run of the simulator: a cluster, a workload and faults under a seed; then everything heals
// and must be healthy, whole and right.

#include <cstdint>
#include <string>
#include <vector>

namespace dfs {

struct RunResult {
  std::vector<std::string> failures;
  std::vector<std::string> lines;  // the journal
  std::string about;               // shape, workload, kinds of faults
  uint64_t trace = 0;              // of all deliveries, operations and answers
  uint64_t virtualMs = 0;
  uint64_t listedAhead = 0;  // amid the faults, by the clients that run at their end (M13)
  uint64_t policyChanges = 0, convertedBytes = 0;
  uint64_t encodings = 0;  // of blocks, at least
};

// In all other kinds than cold, the seeds for which hasClasses() holds have stores of both classes and changing policies.

RunResult runSeed(uint64_t seed, uint32_t nameservers = 0);
// 0: by the last digit of the seed: three for 1 and 4, five for 6, else one.

RunResult runColdSeed(uint64_t seed, uint32_t nameservers = 0);
// The same on three to six stores, whose blocks keep changing between replicas and fragments (Z).
// Its only policy is that. 0: three for every fifth seed, else one.

RunResult runPlacementSeed(uint64_t seed, uint32_t nameservers = 0);
// Small, unequal and nearly full disks, in zones. Users are idle, while disks die, stores are drained or added, and codes change.
// One name server.

RunResult runGroupSeed(uint64_t seed, uint32_t nameservers = 0);
// A short run on the smallest cluster, with twice the rate of faults in the group of name servers and none in the stores.
// 0: five for every third seed, else three.

RunResult runPageRaces(uint64_t seed, uint32_t nameservers = 0);
// One name server, and no faults but late threads in the clients' kernels (V7).

RunResult runPageFailovers(uint64_t seed, uint32_t nameservers = 0);
// The same while the leader is stopped or killed again and again (V13). 0: one for every seventh seed, else three.

RunResult runReplayRaces(uint64_t seed, uint32_t nameservers = 0);
// A mount crashes or loses its session with queued changes, and others work on the same names (D5).
// 0: three for every third seed, else one.

RunResult runSquashedReplayRaces(uint64_t seed, uint32_t nameservers = 0);
// The same in a secure cluster, where that mount is restricted by root squash (A22).

// Those kinds on three stores, with blocks that keep changing between two replicas and 2+1.
RunResult runColdGroupSeed(uint64_t seed, uint32_t nameservers = 0);
RunResult runColdPageRaces(uint64_t seed,
                           uint32_t nameservers = 0);  // 0: failovers for every seventh seed
RunResult runColdReplayRaces(uint64_t seed, uint32_t nameservers = 0);

}  // namespace dfs
