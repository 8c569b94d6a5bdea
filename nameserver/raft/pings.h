#pragma once
// Pings between the leader and the other members. They confirm leadership for reads (S4), tell a
// new leader when the last rights that its predecessors granted began (S10), and carry what members
// should know of each other.
//
// Thread: the loop's. Owner: RaftReplicator. The transport and the clock outlive this object.
// Invariants:
//   1. A round ends when a quorum has answered, in the leader's term, pings that were sent after
//      the round was requested.
//   2. At most one ping is in flight to each member, so all rounds that are requested meanwhile
//      share the next ping.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "nameserver/raft/group_clock.h"
#include "nameserver/raft/peer_transport.h"

#include <deque>
#include <functional>

namespace dfs {

struct Takeover {
  uint64_t lastRightMs = 0;
  // In bootMs. No right that an earlier leader granted or extended began later than this.

  bool warm = false;  // An earlier leader was heard seconds ago, so this is not a cold start.
};

struct PeerReport {
  Pong pong;              // The member's last reply.
  uint64_t silentMs = 0;  // The time since that reply, or since this member began to ping the peer.
  bool reachable = false;
};

class Pings {
 public:
  Pings(Env& env, PeerTransport* transport, GroupClock& clock, std::function<Ping()> describe);
  // `describe` gives term, commit, keepFrom and logs of the next ping.
  KJ_DISALLOW_COPY(Pings);

  // The leader's side.
  void lead(MemberId self, uint64_t term, const Configuration& configuration);
  // Call this again after each change of the configuration.

  void stopLeading();  // Fails the pending rounds.
  kj::Promise<void> round();
  Takeover takeover() const { return takeover_; }  // REQUIRES: a round of this term has ended
  PeerReport report(MemberId member) const;

  // The follower's side.
  Pong answer(const Ping& ping, uint64_t ownTerm);
  // Sets term, quietMs, heardLeader and wallTime in the reply.

  const Ping& lastPing() const { return lastPing_; }
  bool lostEntries(MemberId member, uint64_t lastIndex) const;
  // Returns whether the member has acknowledged more entries than it has, which means that its disk
  // was restored from an older copy (N2).

 private:
  struct Peer {
    bool voter = false;
    uint64_t round = 0;  // The last round that the peer has confirmed.
    Pong pong;
    uint64_t heardMs = 0;
    bool reachable = false;
    kj::Promise<void> pinging = nullptr;
  };
  struct Waiter {
    uint64_t round;
    kj::Own<kj::PromiseFulfiller<void>> done;
  };

  Task<void> pingForever(MemberId member, Peer& peer);
  void endRounds();
  void support(uint64_t term);
  void notePredecessor(uint64_t quietMs, bool heardLeader);
  void noteLogs(const Ping& ping);
  uint64_t nowMs() const { return env_.clock.bootMs(); }

  Env& env_;
  PeerTransport* const transport_;
  GroupClock& clock_;
  const std::function<Ping()> describe_;

  uint64_t supportedTerm_ = 0;  // The last term in which this member led, or answered the leader.
  uint64_t supportedMs_;        // When it last did so. Initially this is the time of its start.
  uint64_t earlierTerm_ = 0;    // This and earlierMs_ are the same for the term before that.
  uint64_t earlierMs_ = 0;
  Ping lastPing_;
  std::map<MemberId, uint64_t> logs_;  // The highest values of Ping::logs over all terms.

  uint64_t leadTerm_ = 0;
  size_t quorum_ = 1;
  uint64_t rounds_ = 0;
  Takeover takeover_;
  std::deque<Waiter> waiters_;
  Signal roundWanted_;
  std::map<MemberId, Peer> peers_;
};

}  // namespace dfs
