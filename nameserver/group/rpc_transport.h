#pragma once
// The members' connections to each other. Each member dials every other one, and sends only through
// the connection that it has dialed. So a link that works in only one direction shows up as such.
//
// Thread: the loop's. Owner: Member. The capabilities that the transport gives out may outlive it.
// Invariants:
//   1. The transport talks only to members of the same group, and only if they have the id for
//      which they were dialed.
//   2. A connection on which a call stays unanswered for seconds is dialed again.
//   3. A member may call from any address, unless another process still answers under its id (N11).

#include "common/async/retry.h"
#include "common/net/wire.h"
#include "nameserver/group/state_digests.h"
#include "nameserver/group/supersession.h"
#include "nameserver/meta/queries.h"
#include "nameserver/raft/raft_replicator.h"

#include <kj/refcount.h>
#include <rpc-schema/group_check.capnp.h>

namespace dfs {

class RpcTransport final : public PeerTransport {
 public:
  RpcTransport(Env& env, Queries& queries, Supersession& supersession, StateDigests& digests);
  ~RpcTransport() noexcept(false) override;
  KJ_DISALLOW_COPY(RpcTransport);

  void start(RaftReplicator& receiver, std::vector<std::string> ownAddresses);
  // Nothing is sent or received before this call.
  // REQUIRES: the receiver and this transport are destroyed in the same turn of the event loop.

  void moveTo(std::vector<std::string> ownAddresses);
  Task<void> introduce(std::string address);
  // Finds out which member answers at this address, and dials that member there from then on.

  schema::RaftPeer::Client newServer(MachineId caller);  // Each server is for one connection.
  kj::Maybe<schema::CheckedPeer::Client> checkedPeer(MemberId member);
  // Returns null if the member is not connected.

  MachineId machineOf(MemberId member) const;
  // Returns the machine with whose key the member last connected, or zero if there is none.

  bool allLinksAreImpaired() const;
  // A link is impaired if its pings are slow, or if the peer cannot open new connections to this
  // member. Returns false if fewer than two links are connected.

  void fallSilent();  // Sends no Raft messages for long enough that the others elect a leader.
  bool heardLately(MemberId member) const;
  std::vector<std::string> addressesOf(MemberId member) const;
  // The result is empty if no address is known.

  kj::Promise<void> foundClone() { return foundClone_.next(); }
  // Resolves when a peer reports that another process runs under this member's id, so that this
  // process is a clone. That recurs at each dial.

  kj::Promise<void> outdated() { return outdated_.addBranch(); }
  // Resolves when a group of this cluster that this member does not know calls it as one of its own
  // members. This member's data was then restored from a copy made before that group began.

  void configure(MemberId self, const Configuration& configuration) override;
  void send(PeerMessage message) override;
  kj::Promise<Pong> ping(MemberId to, const Ping& ping) override;

 private:
  class Channel;
  class Server;
  struct Handle final : public kj::Refcounted {
    RpcTransport* transport = nullptr;
  };
  struct Link {
    explicit Link(Env& env);
    std::vector<std::string> addresses;
    Backoff backoff;
    Signal dialNow;
    Channel* channel = nullptr;  // Null if the link is not connected.
    bool kept = false;
    uint64_t heardMs = 0;
    MachineId machine;
    uint64_t instance = 0;  // Identifies the process at the other end of the channel.
    uint64_t nextTestDialMs = 0;
    bool cannotDial = false;
    kj::Promise<void> keeping = nullptr, testingDial = nullptr;
  };

  void connect(MemberId member, std::vector<std::string> addresses);
  Task<void> keep(MemberId member, Link& link);
  Task<void> talk(MemberId member, Link& link);
  Task<void> testDial(Link& link);
  Task<MemberId> identify(capnp::Capability::Client door);
  // Returns the id of the member behind that endpoint, or 0 if it is no member of this group.

  Uuid cluster();
  Channel* channelTo(MemberId member);

  Env& env_;
  Queries& queries_;
  Supersession& supersession_;
  StateDigests& digests_;
  const uint64_t instance_ = env_.random.next() | 1;
  kj::PromiseFulfillerPair<void> foundOutdated_ = kj::newPromiseAndFulfiller<void>();
  kj::ForkedPromise<void> outdated_ = foundOutdated_.promise.fork();
  Signal foundClone_;
  RaftReplicator* receiver_ = nullptr;
  uint64_t silentUntilMs_ = 0;
  MemberInfo self_;
  Configuration configuration_;
  kj::Own<Handle> handle_ = kj::refcounted<Handle>();
  std::map<MemberId, Link> links_;
};

}  // namespace dfs
