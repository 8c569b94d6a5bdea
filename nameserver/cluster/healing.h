#pragma once
// Which chains get another member, and which let one go (H1 to H3). A pure function of the view and of what is known of the stores: no
// move is remembered anywhere, so each goes on under whichever name server leads.
//
// A chain gets a member, in this order: for a copy that it lacks; in place of one that is drained; for a higher replica count; to spread
// its copies; in place of one of the wrong class; to even out how full the stores of its class are. Only the first four may take a store of another class (J2).
//
// Invariants:
//   1. Only chains that serve change. A member goes only when as many others serve, and are alive, as there are to be copies.
//   2. A new member begins as WAITING: it serves when it has been brought up, as any other (chain_rules).
//   3. No move brings copies closer together (spread.h).
//   4. A move that evens out leaves the giver at least as full as the taker, so nothing moves back.
//   5. A store gets kChainsComingMax chains at a time that lack a copy, and as many others. A chain that is stuck takes no such place.
//   6. Each move is admitted by the SpaceBudget.
//   7. A call takes time in proportion to the chains: in a large cluster only some stores are considered for each.

#include "common/async/task.h"
#include "common/async/work_budget.h"
#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/store_summary.h"

namespace dfs {

inline constexpr size_t kChainsComingMax = 8;

enum class Obstacle {
  // Up to NO_SPARE_HDD, a later one is a store that came closer to taking the chain.
  NONE,
  NO_STORE,  // every store that is in service has the chain already
  SPREAD,    // the others lie on the host, or in the zone, of another copy
  APART,     // or do not reach its members
  NO_ROOM,
  NO_SPARE_ROOM,  // what they have is kept for history and writes (H14)
  NO_SPARE_SSD,   // likewise, and the data belongs on that class
  NO_SPARE_HDD,
  NOT_SERVED,  // nobody has it to give
  BAD_BLOCKS,
  OTHERS_AWAY,
  FEW_HOSTS,      // no host without a fragment of the stripe has a store in service
  FEW_FRAGMENTS,  // too few are within reach to decode
  MAINTENANCE,    // too many fragments would be on stores that may be stopped
};

inline bool lacksOnlySpareRoom(Obstacle why) {
  return why >= Obstacle::NO_SPARE_ROOM && why <= Obstacle::NO_SPARE_HDD;
}

struct Work {
  // What is still to be copied for one reason.
  size_t chains = 0;
  uint64_t bytes = 0;
  size_t stuck = 0;  // of these chains
  Obstacle why = Obstacle::NONE;
  size_t stripes = 0;  // of `chains`, so many are positions of stripes

  void add(const Work& more) {
    *this = {chains + more.chains, bytes + more.bytes, stuck + more.stuck, std::max(why, more.why),
             stripes + more.stripes};
  }
};

struct Healing {
  std::vector<ChainInfo> changed;  // each with its next epoch
  std::map<NodeId, Work> ofStore;  // away from one that is lost or drained; to one that is filling
  Work lacking;                    // of chains with too few members
  Work evening;                    // all else that is under way
  Work rebuilding;                 // of degraded stripes
  bool takesHistory = false;       // urgent work was admitted to a class that is short (H14)
};

enum class Horizon { NEXT_STEP, ALL_MOVES };  // the latter is for a forecast, and lifts invariant 5

Healing heal(const View& view, const StoreSummaries& stores, const Pools& pools,
             Horizon horizon = Horizon::NEXT_STEP);
// Each serving chain gets the replica count of its pool, a higher one only as the copies are admitted.
// All pools are planned together, since they compete for the stores' space and for the places of invariant 5.
Task<Healing> healInSlices(const View& view, const StoreSummaries& stores, const Pools& pools,
                           WorkBudget& budget);
// REQUIRES: the arguments outlive it, and the view's chains do not change meanwhile.

}  // namespace dfs
