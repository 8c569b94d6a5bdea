#pragma once
// What befalls a cluster in a run. Each class of fault is on in half of the runs (swarm), so that
// one kind does not hide another.
//
// Thread: the simulator's. Owner: a run.

#include "tests/sim/workload.h"

#include <functional>
#include <map>

namespace dfs {

class Faults {
 public:
  enum class Target { kEverything, kGroup };  // kGroup spares the stores
  Faults(SimCluster& cluster, Workload& workload, Journal& journal, Target target = Target::kEverything);

  void expectSingleReplicas();  // no disk loses what it has synced, and any power cut may cost the rest
  void rage(uint64_t ms);  // faults come and go for so long
  void heal();             // everything runs, nothing is cut, full, slow or drained
  std::string kinds() const;
  bool clientsMissAnswers() const { return cluster_.world.time.nowNs() < answeredAgainNs_; }
  // Of the name server. Two such faults in a row outlast a session's period, so a recall would evict.
  bool diskWentBack() const { return diskWentBack_; }  // of a store, to an earlier state

 private:
  using Step = std::function<void()>;
  void one();
  void later(uint64_t ms, Step step);
  void passing(uint64_t ms);
  bool quiet(kj::Promise<void> promise);
  bool lossPossible(uint32_t cutStore);
  void noteStore(uint32_t i) { troubledNs_[i] = cluster_.world.time.nowNs(); }

  void killNames();
  void cutNames();
  void killStore(bool powerToo);
  void loseStore();
  void killAll(bool powerToo);
  void cutLink();
  void loseAnswers();
  void loseClient(bool killed);
  void slowDisk();
  void fullDisk();
  void awaitSpaceReport(uint32_t i, uint64_t afterMs, bool wasRunning);
  void rollBack();
  void loseDisk();
  void addStore();
  void drain();
  void partStores();
  void rot();

  // power_faults.cc
  void cutSitePower();
  void lieAndCutSitePower();
  void returnInAnyOrder(uint64_t withinMs);
  uint64_t outageMs();
  void failStoreFlush();
  void failNameFlush();
  void findDamage(uint32_t i);

  // group_faults.cc
  void chooseGroupFaults();
  std::string groupKinds() const;
  void oneOfTheGroup();
  void watchGroup();
  void loseMember(uint32_t i, uint8_t kind);
  void partMember(uint32_t i);
  void pauseMember(uint32_t i);
  void strandLeader();
  void hangDisk(uint32_t i);
  void fillDisk(uint32_t i);
  void replaceDisk(uint32_t i, bool olderCopy);
  void setClock(uint32_t i);

  bool order(uint32_t store,
             schema::Admin::Order what);  // false: it is not known to have been taken
  void noteLostMemory();
  void noteCut(uint64_t ms);
  bool calm();  // waits until no fault is left, a minute at most

  SimCluster& cluster_;
  Workload& workload_;
  Journal& journal_;
  const Target target_;
  SimRandom random_;
  std::vector<bool> on_;
  std::vector<uint8_t> groupKinds_;  // that are on; none with one name server
  std::set<uint32_t> busyMembers_;   // under a fault that no other may end
  bool clockWrong_ = false;
  uint64_t leaderTerm_ = 0;
  uint64_t comparedNs_ = 0;
  std::set<uint32_t> drained_;  // perhaps
  static constexpr uint64_t kSpaceHeardMs = 2000;  // until the name server knows of freed space
  uint32_t fullDisks_ = 0;                         // that the workload still expects
  uint64_t cutsToldNs_ =
      0;  // until then a cut that is over may still put a store out of its chains
  bool diskWentBack_ = false;
  bool hasSingleReplicas_ = false;
  uint64_t namesJudgeNs_ = 0;  // from then on the name server takes silent stores for gone
  uint64_t answeredAgainNs_ = 0;
  uint64_t movedOnNs_ = 0;     // by then chains have left a store that lost its memory
  std::multimap<uint64_t, Step> due_;
  std::map<uint32_t, uint64_t> troubledNs_;  // when a store was last not all right
  std::map<uint32_t, uint64_t> away_;        // clients that are lost at the moment
};

}  // namespace dfs
