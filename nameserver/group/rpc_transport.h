#pragma once
// The members' connections to each other. Each dials every other one and sends only through that connection, so a link that works in
// one direction alone is what it is.
//
// Thread: the loop's. Owner: Member. The capabilities that it gives out may outlive it.
// Invariants:
//   1. It talks only to members of the same group, under the id that they were dialed for.
//   2. A connection on which a call stays unanswered for seconds is dialed anew.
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
  // Nothing is sent or received before. REQUIRES: no turn of the loop lies between the receiver's end and this one's.
  void moveTo(std::vector<std::string> ownAddresses);
  Task<void> introduce(std::string address);  // whichever member answers there is dialed there
  schema::RaftPeer::Client newServer(MachineId caller);  // for one connection
  kj::Maybe<schema::CheckedPeer::Client> checkedPeer(MemberId member);  // null: not connected
  MachineId machineOf(MemberId member) const;  // whose key it connected with last; zero: none
  bool allLinksAreImpaired() const;
  // Pings are slow, or the others cannot open new connections to this member. False with fewer than two links.
  void fallSilent();  // for long enough that the others elect a leader
  bool heardLately(MemberId member) const;
  std::vector<std::string> addressesOf(MemberId member) const;  // none: unknown
  kj::Promise<void> foundClone() { return foundClone_.next(); }  // this one, again at each dial
  kj::Promise<void> outdated() { return outdated_.addBranch(); }
  // Resolves when a group of this cluster that this member knows nothing of calls it as one of its own: its data was restored from a
  // copy made before that group began.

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
    Channel* channel = nullptr;  // null: not connected
    bool kept = false;
    uint64_t heardMs = 0;
    MachineId machine;
    uint64_t instance = 0;  // at the other end of the channel
    uint64_t nextTestDialMs = 0;
    bool cannotDial = false;
    kj::Promise<void> keeping = nullptr, testingDial = nullptr;
  };

  void connect(MemberId member, std::vector<std::string> addresses);
  Task<void> keep(MemberId member, Link& link);
  Task<void> talk(MemberId member, Link& link);
  Task<void> testDial(Link& link);
  Task<MemberId> identify(capnp::Capability::Client door);  // 0: no member of this group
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
