#pragma once
// One name server's copy of the metadata and its part in the group: store, log, peers, and the terms in which it leads.
//
// Thread: the loop's. Owner: NameServer, which makes a new one after it has replaced the data on disk. Dropping it is a kill.
// Invariants:
//   1. What depends on leading (Leader) is made anew for each term, and its calls end with it.
//   2. No step of opening depends on the number of inodes.
//   3. Once somebody is seen to know more than the store does, nobody is served before it has leapt ahead (N6). A group of several
//      leaps only when a person says so.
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

  // In this order: each uses those above it.
  Env env;  // with the cluster's clock
  kj::Own<Cluster> cluster;
  BlockSurveys surveys;  // it asks the sessions about leases only during a scan
  Sessions sessions;
  BackgroundWork background;
  BlockScan blocks;
  FindingsKeeper findings;
  Backups backups;
  Admin admin;
  Machines machines;
  kj::Own<void> observation;  // of the metadata, for cluster, surveys and sessions
};

class Member {
 public:
  static Task<kj::Own<Member>> open(Env& env, const NameServerOptions& options, bool create);
  // `options` outlive it. create: it makes the cluster in its first term. Throws with a sentence.
  Member(Env& env, const NameServerOptions& options, kj::Own<Kv> store, bool create);
  ~Member() noexcept(false);
  KJ_DISALLOW_COPY(Member);

  void start(MemberInfo self);  // when it listens: it talks to its peers from now on
  kj::Promise<void> failed();   // throws when it must be closed: for damage, or for good
  Task<void> stop();            // a clean end; hands leadership over first

  bool isAlone() const;                       // the only member
  Leader* leader() { return leader_.get(); }  // null while it does not serve
  Task<void> whenServing();
  kj::Promise<void> changed();  // state() may differ
  void state(schema::GroupState::Builder b);
  bool mustRecover() const { return mustRecover_; }
  uint32_t latestLeap() { return kj::max(queries_.lastLeap().number, supersession_.leap()); }
  void allowLeap() { leapAllowed_.wake(); }

  template <typename T> kj::Promise<T> whileOpen(kj::Promise<T> promise) {
    return calls_.wrap(
        kj::mv(promise));  // for what waits on behalf of a connection, which may outlive this
  }
  RaftReplicator& replicator() { return *replicator_; }
  KvReader& store() { return kv_; }
  Queries& queries() { return queries_; }
  RpcTransport& transport() { return transport_; }
  // These three require start().
  GroupManager& manager() { return *manager_; }
  Follower& follower() { return *follower_; }
  SnapshotSources& snapshots() { return *snapshots_; }

  bool ready();
  // Leading: sessions are served and blocks can be handed out. Following: it has caught up.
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
  bool hasRival_ = false;  // as in MemberCondition
  kj::Promise<void> followingAddresses_ = nullptr;
  kj::Promise<void> rememberingPeers_ = nullptr;
  Signal leapAllowed_;
  Signal changed_;
  kj::Canceler terms_;
  kj::ForkedPromise<void> run_ = nullptr;
  kj::Canceler calls_;
};

}  // namespace dfs
