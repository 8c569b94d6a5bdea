#pragma once
// The administrator of a seeded run with mixed classes. While workload and faults go on, it sets and
// removes policies, corrects classes, and converts files with a command that is killed now and then.
//
// Thread: the simulator's. Owner: a run; cluster and journal outlive it.
// Invariants:
//   1. It draws from its own random numbers.
//   2. One policy changes at a time, and the oracle checks all new blocks before each change.

#include "fuse-client/vfs/policies.h"
#include "tests/sim/redundancy_oracle.h"
#include "tests/sim/workload.h"

namespace dfs {

inline bool hasClasses(uint64_t seed) {
  return seed % 11 < 3;
}

Task<Outcome<uint64_t>> convertFile(Vfs& vfs, InodeId file, FileHandle keeper);
// All steps; returns the bytes that have moved. `vfs` outlives it.

class PolicyAdmin {
 public:
  PolicyAdmin(SimCluster& cluster, Journal& journal, uint64_t seed);
  ~PolicyAdmin() noexcept(false);
  KJ_DISALLOW_COPY(PolicyAdmin);

  bool usesSingleReplicas() const {
    return usesSingleReplicas_;
  }  // then no fault may destroy a disk
  void manage(InodeId directory) {
    directories_.push_back(directory);
  }                                 // its policy changes at any time
  void start(uint64_t pauseMsMax);  // between two of its actions
  void stop();                      // it ends the action that is under way
  void finalCheck();                // on a healthy cluster, when all operations have ended

  struct Change {
    bool isMade = false;
    std::optional<StoragePolicy> policy;
  };
  Task<Change> changePolicy(Vfs& by, InodeId directory);
  // To a random one, for a workload that has to know when. `by` is not lost meanwhile.

  size_t mark() const { return states_.size() - (isChanging_ ? 2 : 1); }
  std::vector<PolicyMap> statesSince(size_t mark) const;  // all that may have applied since then
  RedundancyOracle& oracle() { return oracle_; }
  uint64_t changes() const { return changes_; }
  uint64_t convertedBytes() const { return convertedBytes_; }

 private:
  struct Command {
    // A program on the administrator's machine, with a session of its own.
    kj::Own<SimProcess> process;
    kj::Own<Vfs> vfs;
  };
  Command newCommand();
  kj::Promise<void> pause(uint64_t ms);
  Task<void> awaitLeader();
  Task<void> act(uint64_t pauseMsMax);
  Task<void> correctClass();
  Task<void> convertSome();
  Task<void> convert(Vfs* vfs, std::vector<InodeId> files, bool mustSucceed);
  bool hasLostUnits(InodeId file);
  std::optional<StoragePolicy> randomPolicy();
  void checkNewBlocks();
  void settleClasses();
  void checkReplicas(const std::string& when);
  void checkHealth(Vfs& vfs, const std::string& when);

  SimCluster& cluster_;
  Journal& journal_;
  SimRandom random_;
  RedundancyOracle oracle_;
  const bool usesSingleReplicas_, correctsClasses_;
  std::vector<InodeId> directories_;
  std::vector<PolicyMap> states_{1};  // the last may be one that a change is trying to reach
  std::map<uint32_t, StorageClass> corrections_;  // which may or may not have been taken
  bool isChanging_ = false, isStopping_ = false, isActing_ = false;
  uint64_t changes_ = 0, convertedBytes_ = 0;
  kj::Promise<void> acting_ = nullptr;
};

}  // namespace dfs
