#pragma once
// The RPC face to storage daemons: register, beat, view, the fates of blocks.
//
// Thread: the loop's. Owner: the connections; it outlives the cluster, which it reaches through a
// leash that is cut when the term ends. From then on it answers NOT_LEADER.

#include "common/async/waiting.h"
#include "nameserver/cluster/reclaim.h"
#include "nameserver/cluster/store_admission.h"
#include "nameserver/cluster/witnesses.h"

#include <kj/refcount.h>

namespace dfs {

class Leash final : public kj::Refcounted {
 public:
  struct Ends {
    StoreAdmission& admission;
    ViewPublisher& publisher;
    StoreRegistry& registry;
    Replicator& replicator;
    ClusterState& state;
    Witnesses& witnesses;
    WorkBudget& viewBudget;
    Reclaim& reclaim;
  };
  Leash() = default;
  explicit Leash(Ends ends) : ends_(ends) {}
  void cut() { ends_ = nullptr; }
  kj::Maybe<Ends&> ends() { return ends_; }

  FifoLock viewAnswers;  // all stores ask for each view at the same moment

 private:
  kj::Maybe<Ends> ends_;
};

schema::Registry::Client newRegistry(kj::Own<Leash> leash, Origin caller);
// For one caller. A daemon on another machine must name an address at which it can be called from here.
schema::Registry::Client newLeaderlessRegistry();  // answers NOT_LEADER

}  // namespace dfs
