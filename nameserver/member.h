#pragma once
// One name server's copy of the metadata and its part in the group: store, log, peers, and the
// terms in which it leads.
//
// Thread: the loop's. Owner: NameServer, which makes a new Member after it has replaced the data on
// disk. Destroying a Member has the same effect as killing the process.
// Invariants:
//   1. Everything that depends on leading (Leader) is created for each term, and its calls end with
//      the term.
//   2. No step of opening depends on the number of inodes.
//   3. Once a store or client is seen to know newer metadata than this member, nobody is served
//      until a new recovery generation (`leap`) has begun (N6). A group of several members begins
//      one only at an administrator's command.
//   4. Nobody is served while the metadata has a format below kServedFormatMin (N7).

#include "nameserver/access/machines.h"
#include "nameserver/admin/admin.h"
#include "nameserver/group/follower.h"
#include "nameserver/group/manager.h"
#include "nameserver/group/rpc_transport.h"
#include "nameserver/group/state_comparison.h"
#include "nameserver/options.h"

namespace dfs {

struct Leader {
  Leader(Env& host, ScannedKv& kv, Queries& queries, RaftReplicator& replicator, ChangeLog& changes,
         const NameServerOptions& options, RosterSync& rosterSync, const Machines::Group& group);

  // The order matters, because each field uses those above it.
  Env env;  // Has the cluster's clock.
  kj::Own<Cluster> cluster;
  BlockSurveys surveys;  // Asks `sessions`, which comes later, about leases only during a scan.
  Sessions sessions;
  BackgroundWork background;
  BlockScan blocks;
  FindingsKeeper findings;
  Backups backups;
  Admin admin;
  Machines machines;
  kj::Own<void> observation;  // Reports writes of the metadata to cluster, surveys and sessions.
};

class Member {
 public:
  static Task<kj::Own<Member>> open(Env& env, const NameServerOptions& options, bool create);
  // `options` must outlive the member. If `create` is true, the member creates the cluster in its
  // first term. Throws an error message on failure.

  Member(Env& env, const NameServerOptions& options, kj::Own<Kv> store, bool create);
  ~Member() noexcept(false);
  KJ_DISALLOW_COPY(Member);

  void start(MemberInfo self);
  // Call this once the server listens. The member then begins to talk to its peers.

  kj::Promise<void> failed();
  // Throws when the member must be closed, either to repair damage or permanently.

  Task<void> stop();  // Hands over leadership, and then stops cleanly.

  bool isAlone() const;                       // Returns whether this is the group's only member.
  Leader* leader() { return leader_.get(); }  // Returns null while this member does not serve.
  Task<void> whenServing();
  kj::Promise<void> changed();  // Resolves when state() may have changed.
  void state(schema::GroupState::Builder b);
  bool mustRecover() const { return mustRecover_; }
  uint32_t latestLeap() { return kj::max(queries_.lastLeap().number, supersession_.leap()); }
  void allowLeap() { leapAllowed_.wake(); }

  template <typename T> kj::Promise<T> whileOpen(kj::Promise<T> promise) {
    return calls_.wrap(kj::mv(promise));
  }
  // Wraps work that waits on behalf of a connection, because the connection may outlive this
  // member.

  RaftReplicator& replicator() { return *replicator_; }
  KvReader& store() { return kv_; }
  Queries& queries() { return queries_; }
  RpcTransport& transport() { return transport_; }
  // These three require start().
  GroupManager& manager() { return *manager_; }
  Follower& follower() { return *follower_; }
  SnapshotSources& snapshots() { return *snapshots_; }

  bool ready();
  // A leader is ready when it serves sessions and can hand out blocks. A follower is ready when it
  // has caught up.

  std::string statusJson();
  std::string metrics();

 private:
  kj::Promise<void> prepareHandover();
  Task<void> run();
  Task<void> lead();
  kj::Promise<Moment> superseded();
  Task<void> followAddresses();
  Task<void> rememberPeers();
  Task<Errno> proposeOwn(kj::Function<void(schema::Command::Do::Builder)> fill);
  Task<void> makeCluster();
  Task<Errno> raiseFormat(uint32_t format);
  Task<void> raiseOldFormat();
  Task<void> beginTerm();
  Task<void> leapAhead(uint32_t seen);
  GroupFacts facts();

  Env& env_;
  const NameServerOptions& options_;
  bool create_;
  MemberInfo self_;
  DamageAlarm alarm_;
  ScannedKv kv_;
  ChangeLog changes_{env_.clock.timer(), options_.changeLogBytes};
  StateMachine machine_;
  StateDigests digests_;
  StateMachineApplier applier_;
  Queries queries_;
  RosterSync rosterSync_;
  Supersession supersession_{env_.disk};
  RpcTransport transport_;
  kj::Own<RaftReplicator> replicator_;
  kj::Own<GroupManager> manager_;
  kj::Own<Follower> follower_;
  kj::Own<SnapshotSources> snapshots_;
  kj::Own<StateComparison> comparison_;
  kj::Own<Leader> leader_;
  bool mustRecover_ = false;
  bool hasRival_ = false;  // See MemberCondition::hasRival.
  kj::Promise<void> followingAddresses_ = nullptr;
  kj::Promise<void> rememberingPeers_ = nullptr;
  Signal leapAllowed_;
  Signal changed_;
  kj::Canceler terms_;
  kj::ForkedPromise<void> run_ = nullptr;
  kj::Canceler calls_;
};

}  // namespace dfs
