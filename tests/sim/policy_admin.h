#pragma once
// The administrator of a seeded run with mixed classes. While the workload and the faults go on, it
// sets and removes policies, corrects the classes of stores, and converts files with a command that
// is killed now and then.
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
// Runs all steps of a file's conversion to its policy, and returns the number of bytes moved. `vfs`
// must outlive the task.

class PolicyAdmin {
 public:
  PolicyAdmin(SimCluster& cluster, Journal& journal, uint64_t seed);
  ~PolicyAdmin() noexcept(false);
  KJ_DISALLOW_COPY(PolicyAdmin);

  bool usesSingleReplicas() const { return usesSingleReplicas_; }
  // If this is true, no fault may destroy a disk.

  void manage(InodeId directory) { directories_.push_back(directory); }
  // Lets the administrator change the directory's policy at any time.

  void start(uint64_t pauseMsMax);  // `pauseMsMax` limits the pause between two actions.
  void stop();                      // Waits for the current action to finish.
  void finalCheck();  // REQUIRES: the cluster is healthy, and all operations have ended.

  struct Change {
    bool isMade = false;
    std::optional<StoragePolicy> policy;
  };
  Task<Change> changePolicy(Vfs& by, InodeId directory);
  // Gives the directory a random policy, or none. This is for a workload that has to know when the
  // policy changes. The client `by` must survive the call.

  size_t mark() const { return states_.size() - (isChanging_ ? 2 : 1); }
  std::vector<PolicyMap> statesSince(size_t mark) const;
  // Returns all sets of policies that may have been in force since that result of mark().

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
  std::vector<PolicyMap> states_{1};  // The last one may be the goal of a change in progress.
  std::map<uint32_t, StorageClass> corrections_;
  // The classes that were ordered for stores. The orders may or may not have taken effect.

  bool isChanging_ = false, isStopping_ = false, isActing_ = false;
  uint64_t changes_ = 0, convertedBytes_ = 0;
  kj::Promise<void> acting_ = nullptr;
};

}  // namespace dfs
