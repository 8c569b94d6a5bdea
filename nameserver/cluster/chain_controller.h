#pragma once
// The one actor that changes nodes and chains: it takes in registrations, finds silence, moves
// chains by chain_rules, makes missing ones, and tells those who wait for the view or for a fence.
//
// Thread: the loop's. Owner: the cluster. Invariants:
//   1. One step at a time; each is computed anew from the view, so one that broke off (or whose
//      outcome is unknown) is simply done again.
//   2. A new incarnation's chains move before its node record is written and its registration
//      answered (C4): a leader that dies between the two leaves a record by which the next one sees
//      the new incarnation again.

#include "common/async/work_budget.h"
#include "nameserver/cluster/chain_maker.h"
#include "nameserver/cluster/cluster.h"
#include "nameserver/cluster/cluster_state.h"
#include "nameserver/cluster/store_registry.h"
#include "nameserver/cluster/admin_plan.h"
#include "nameserver/cluster/proposer.h"
#include "nameserver/cluster/waiters.h"

#include <algorithm>
#include <list>

namespace dfs {

inline constexpr size_t kRecordsPerSlice =
    4096;  // chains or nodes that are visited without a pause

struct Enrolled {
  Errno err = Errno::OK;
  NodeId id;
  uint64_t registration = 0;
  Uuid cluster;
  std::string why;
};

struct DiskReport {
  // What a registering daemon says of its disk: schema::Registry.
  std::vector<uint64_t> saw;
  bool untouched = false;
  bool reports = false;  // its beats will tell what it holds
  std::set<ChainId> forgotten;
  // What it has of these is from before the last leap, and was not compared since (H6).

  bool olderThan(uint64_t incarnation) const {  // than the disk on which that one has started
    return !saw.empty() && saw[0] < incarnation &&
           std::find(saw.begin(), saw.end(), incarnation) == saw.end();
  }
};

class Membership final : private kj::TaskSet::ErrorHandler {
 public:
  Membership(Env& env, ClusterState& state, Proposer& proposer, NodeBook& book,
             ClusterOptions options);
  KJ_DISALLOW_COPY(Membership);

  const View& view() const { return view_; }
  void viewMayHaveChanged();
  void writeView(uint64_t base, Audience audience, schema::View::Builder b);
  kj::Promise<void> viewAfter(uint64_t version);
  kj::Promise<void> settled(uint64_t version);
  std::string unsettledBecause(uint64_t version);
  bool ready() const { return ready_; }
  kj::Promise<void> whenReady();
  std::vector<NodeId> awayNamesakes(const std::string& name, const std::string& host) const;
  ChainPlan plan();
  StoreLooks looks() const;
  const Moves& moves() const { return moves_; }

  kj::Promise<Enrolled> enroll(NodeInfo node, Uuid cluster, StoreSpace space, DiskReport disk,
                               schema::NodeControl::Client control);
  kj::Promise<OrderAnswer> order(NodeOrder order);
  kj::Promise<void> advanceEpochs(EpochScope scope);
  void beaten(NodeId node, bool news);
  // A beat was noted in the book; news: something in it may move a chain.
  void kick();  // a step now instead of at the next tick

 private:
  struct Enrolling {
    NodeInfo node;
    StoreSpace space;
    DiskReport disk;
    schema::NodeControl::Client control;
    kj::Own<kj::PromiseFulfiller<Enrolled>> done;
    bool taken = false;  // by the step that runs
    bool refused = false;
    bool isNew = false;
    bool olderDisk = false;  // C11
  };
  using Admitted = std::map<NodeId, const Enrolling*>;  // by the step that runs
  struct Ordered {
    NodeOrder order;
    kj::Own<kj::PromiseFulfiller<OrderAnswer>> done;
  };

  Task<void> run();
  Task<void> step();
  Task<void> enrollNewStores();
  Task<void> adoptChains();
  Task<void> moveChains();
  Task<void> writeNodes();
  Task<void> finishEnrolling();
  Task<void> makeChains();
  Task<Errno> putChains(std::vector<ChainInfo> chains);
  Task<Errno> putNode(NodeInfo node);
  void stepFailed(kj::Exception&& e);
  void admitOrRefuse(Enrolling& e);
  void refuse(Enrolling& e, Errno err, std::string why);
  void noteLost();
  void noteDisk(NodeId node, const DiskReport& disk);
  Admitted admitted() const;
  std::vector<ChainId> chainsThatMayMove(const StoreLooks& stores, const Admitted& arriving);
  ChainReports reportsFor(const ChainInfo& chain, const StoreLooks& stores,
                          const Admitted& arriving);
  std::vector<NodeId> usableNodes() const;
  void checkFences();
  void checkReady();
  void taskFailed(kj::Exception&& exception) override;

  // membership_duties.cc
  Task<void> followOrders();
  Task<OrderAnswer> setReplicas(NodeOrder order);
  Task<std::vector<ChainInfo>> planHealing(const StoreLooks& stores);
  // The chains to change; it updates moves(). The caller keeps `stores`.
  Task<void> writeEpochs();
  Task<Errno> carryOut(Verdict verdict);
  void takeDiskAsItIs(NodeId node);
  Task<void> supersede(NodeInfo by);
  Task<void> healChains();
  NodeRole nextRole(const NodeInfo& node, const StoreLook& look);

  Env& env_;
  ClusterState& state_;
  Proposer& proposer_;
  NodeBook& book_;
  const ClusterOptions options_;
  View view_;
  ViewChanges changes_;
  WorkBudget budget_{env_.clock.timer(), kRecordsPerSlice};
  std::map<NodeId, Presence> seen_;  // what the last whole step knew
  Moves moves_;
  uint64_t healedMs_ = 0;  // when healChains() ran last
  bool dirty_ = true;
  bool ready_ = false;
  std::list<Enrolling> enrolling_;  // at most kNodesMax
  std::list<Ordered> orders_;       // each by a person
  Waiters viewWaiters_;
  Waiters fenceWaiters_;
  Waiters readyWaiters_;
  Waiters epochWaiters_;
  uint64_t epochRequests_ = 0;
  uint64_t requestForAllEpochs_ = 0;  // the number of the last one
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> kick_;
  kj::TaskSet tasks_;
};

}  // namespace dfs
