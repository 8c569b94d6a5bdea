#pragma once
// How a chain moves on: a pure function of the chain and of what is known about its members.
//
// Invariants:
//   1. The epoch grows with every change, and with every new start of a member (C4).
//   2. A member whose state is OFFLINE, WAITING or SYNCING serves again only by way of SYNCING and
//      its own word that all it was given is on its disk (Y6), or by 7. At most one is SYNCING.
//   3. LAST_SERVING members are exactly those that served together when service ended. Nothing was
//      acknowledged after that, for an acknowledgement needs each of them; so each is whole, and the
//      chain goes on with any one of them and with nobody else. They and SERVING ones never stand
//      side by side. After a restore others are among them, which do not count as whole (may_be_behind.h).
//   4. No member is SERVING when all that served are known to have restarted or gone.
//   5. A SYNCING member beside LAST_SERVING ones is the chosen one of them: it compares what it has
//      with theirs before it serves, and is one of them again if it goes.
//   6. Of two neighbours that are alive and apart one waits, and is not brought up behind one from which it is apart.
//   7. A member that leaves an idle chain is kUpToDate, and the others commit nothing while it is (C13). If it returns
//      from a clean stop and all that served last are gone, it serves in their place. If it returns from a crash while
//      none of them is alive, it is compared with them, as one that may be behind.
//   8. A member that has lost its memory serves without a comparison only if no other served last, or
//      it may serve alone. The others are latecomers then, and are not resynced before they have compared (C17).
//
// Why one whole member is enough after all have restarted (C5): what was published had been synced
// on each of them (Y1), and what was not is kept by its writers, whom Y3 tells to write it again.
// Why the chain stops while one of the others is in doubt: one that lives may hold memory that the
// restarted one lost, and to choose too early would throw that away.
// Why they are compared where all have lost their memory: a disk may have gone back (a snapshot, a
// disk that lies about its flushes), and what only another one has would be removed there.

#include "common/cluster/view.h"
#include "nameserver/cluster/suspicion.h"

namespace dfs {

enum class Presence {
  ALIVE,      // registered and beating
  RESTARTED,  // registers just now with a new incarnation: told once, then it is alive
  UNKNOWN,    // in doubt: late, or not yet registered with a name server that has just started
  GONE,       // silent for too long, or its store is broken
};

struct MemberReport {
  Presence presence = Presence::UNKNOWN;
  bool sinceChanged = false;  // with RESTARTED: what it had in memory is lost (Y8)
  bool asksToServe = false;   // it is synced, in this epoch of the chain (Y6)
  bool canCompare = false;    // It has registered, so it can take part in invariant 5.
  bool untouched =
      false;  // stopped cleanly, and has what it had then: equal to others of which that is true
  uint64_t incarnation = 0;     // grows with each start
  std::set<NodeId> apart = {};  // stores that it does not reach, or they it (H4)
  bool lacksRoom = false;       // for what another member has more of this chain
  Suspicion suspicion = {};
  bool idle = false, blocked = false;  // as in schema::Registration::Activity
  bool otherDisk = false;  // its disk is older than the one that served, or that was given up (C11)
  bool isOffline = false;  // in the view, so no other member would compare with it
  bool awaitsNobody = false;   // after a restore (H6), or once the newest replica is given up
  bool mayServeAlone = false;  // it has waited long enough for a second member, or was told to
  bool hasCompared = false;    // as a latecomer; also if it never will
};

using ChainReports = std::map<NodeId, MemberReport>;

inline bool isDeclaredLost(const NodeInfo& node) {  // its last disk, by an administrator
  return node.incarnation == 0 || node.role.duty == Duty::SUPERSEDED;
}

ChainInfo withAllThatIsLeft(const ChainInfo& chain);
// A person has given up what served last: each member may serve with what it has, the newest of it.
// Its stripes have to recover their manifests (Z9). The same if somebody serves.

ChainInfo withoutMember(const ChainInfo& chain, NodeId node);
// A person has removed that store. If it had the last whole copy: as withAllThatIsLeft().

ChainInfo withForgottenCopy(const ChainInfo& chain, NodeId node);
// That store has blocks of it from a history that the name server has lost (H6): the chain stops, and goes on when the store has been
// compared with those that have served.

NodeId loneMember(const ChainInfo& chain, const ChainReports& reports);
// The member that waits for a second one (invariant 8), perhaps in doubt; 0: none.
// REQUIRES: `chain` is a result of nextChain() with these reports.

ChainInfo nextChain(const ChainInfo& chain, const ChainReports& reports);
// The same if nothing changes, else with epoch + 1. A member without a report is UNKNOWN.
//
// servedFrom: of a SERVING member as in the schema; of a LAST_SERVING one kept while its since is
// unchanged and 0 after that; otherwise 0 or kUpToDate.

}  // namespace dfs
