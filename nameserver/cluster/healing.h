#pragma once
// Plans which chains gain a member and which drop one (H1 to H3). The plan is a pure function of
// the view and the stores' summaries. No move is remembered anywhere, so each continues under
// whichever name server leads.
//
// A chain gains a member for these reasons, in order of priority: to restore a missing replica, to
// replace a draining store, to reach a higher replica count, to spread its replicas, to replace a
// store of the wrong class, and to balance how full the stores of its class are. Only the first
// four may use a store of another class (J2).
//
// Invariants:
//   1. Only serving chains change. A member is dropped only when as many other members are serving
//      and alive as the chain is to have replicas.
//   2. A new member begins as WAITING, and serves after a resync like any other (chain_rules).
//   3. No move brings replicas closer together (spread.h).
//   4. A balancing move leaves the source at least as full as the recipient, so nothing moves back.
//   5. At a time, a store receives at most kChainsComingMax chains that lack a replica, and as many
//      other chains. A chain that is stuck does not count against this limit.
//   6. Each move is admitted by the SpaceBudget.
//   7. A call takes time in proportion to the number of chains, because in a large cluster only
//      some stores are considered for each chain.

#include "common/async/task.h"
#include "common/async/work_budget.h"
#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/store_summary.h"

namespace dfs {

inline constexpr size_t kChainsComingMax = 8;

enum class Obstacle {
  // Why data cannot move. Up to NO_SPARE_HDD, a later value means that some store came closer to
  // qualifying as the chain's new member.
  NONE,
  NO_STORE,  // Every store in service is already a member of the chain.
  SPREAD,    // The other stores share a host or zone with another replica.
  APART,     // The other stores cannot reach the chain's members.
  NO_ROOM,
  NO_SPARE_ROOM,  // The stores' free space is reserved for history and writes (H14).
  NO_SPARE_SSD,   // Like NO_SPARE_ROOM, for data that belongs on this class.
  NO_SPARE_HDD,
  NOT_SERVED,  // No serving member has the data to copy from.
  BAD_BLOCKS,
  OTHERS_AWAY,
  FEW_HOSTS,      // No host without a fragment of the stripe has a store in service.
  FEW_FRAGMENTS,  // Too few fragments are reachable to decode the data.
  MAINTENANCE,    // Too many fragments would be on stores that may be stopped.
};

inline bool lacksOnlySpareRoom(Obstacle why) {
  return why >= Obstacle::NO_SPARE_ROOM && why <= Obstacle::NO_SPARE_HDD;
}

struct Work {
  // The data that remains to be copied for one reason.
  size_t chains = 0;
  uint64_t bytes = 0;
  size_t stuck = 0;  // How many of `chains` cannot move.
  Obstacle why = Obstacle::NONE;
  size_t stripes = 0;  // How many of `chains` are positions of stripes.

  void add(const Work& more) {
    *this = {chains + more.chains, bytes + more.bytes, stuck + more.stuck, std::max(why, more.why),
             stripes + more.stripes};
  }
};

struct Healing {
  std::vector<ChainInfo> changed;  // The changed chains, each with its next epoch.
  std::map<NodeId, Work> ofStore;
  // The moves away from a lost or draining store, or onto a filling one.

  Work lacking;     // The work for chains with too few members.
  Work evening;     // All other moves that are under way.
  Work rebuilding;  // The work for degraded stripes.
  bool takesHistory = false;
  // Urgent work was admitted to a class that is short of space, so history may expire early (H14).
};

enum class Horizon { NEXT_STEP, ALL_MOVES };  // ALL_MOVES is for forecasts, and lifts invariant 5.

Healing heal(const View& view, const StoreSummaries& stores, const Pools& pools,
             Horizon horizon = Horizon::NEXT_STEP);
// Gives each serving chain the replica count of its pool. A count rises only as the additional
// replicas are admitted. All pools are planned together, since they compete for the stores' space
// and share the limit of invariant 5.

Task<Healing> healInSlices(const View& view, const StoreSummaries& stores, const Pools& pools,
                           WorkBudget& budget);
// REQUIRES: the arguments outlive the task, and the view's chains do not change meanwhile.

}  // namespace dfs
