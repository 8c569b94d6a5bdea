#pragma once
// The sessions of the clients at the leader: attaching, claims, renewal, their end (S), the two
// phases of a start (S5), every call of the Session capability, and what becomes of removed files.
//
// Thread: the loop's. Owner: Server. Lives for one term of this server's leadership; dropping it
// fails every call in flight.
// Invariants:
//   1. What a session holds passes to others only after the end of the session is committed and every
//      daemon has settled it (S1, C3).
//   2. Every answer that extends a right follows a confirmation of leadership that began after the
//      request arrived, and after its last wait for others (S4).
//   3. A command that was proposed keeps its Holds until its outcome is known, whatever becomes of the
//      call.
//   4. Calls of an older attach, and of a session whose end has begun, end with DISCONNECTED (G1, S1).

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/net/access.h"
#include "nameserver/cluster/cluster.h"
#include "nameserver/cluster/expiry.h"
#include "nameserver/meta/queries.h"
#include "nameserver/raft/replicator.h"
#include "nameserver/session/base/gate.h"
#include "nameserver/session/base/holders.h"
#include "nameserver/session/base/last_users.h"
#include "nameserver/session/base/stamper.h"
#include "nameserver/session/commands/needs.h"
#include "nameserver/session/leases/confinement.h"
#include "nameserver/session/leases/data_versions.h"
#include "nameserver/session/leases/lease_table.h"
#include "nameserver/session/leases/watches.h"
#include "nameserver/session/locks/lock_delegates.h"
#include "nameserver/session/locks/lock_pollers.h"
#include "nameserver/session/locks/lock_table.h"
#include "nameserver/session/quotas/quota_service.h"
#include "nameserver/session/snapshots/restored_blocks.h"
#include "nameserver/session/snapshots/snapshot_fence.h"
#include "nameserver/session/snapshots/snapshot_service.h"
#include "nameserver/session/space/tail_trimmer.h"

#include <kj/function.h>
#include <kj/refcount.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace dfs {

inline constexpr uint64_t kSessionPeriodMs =
    kSessionLeaseMs * (1000 + kDriftPerMille) / 1000 + kLeaseMarginMs;
// Silent for longer than this: the client has stopped serving from its leases.

struct CallOrigin {
  SessionId session;
  uint64_t attach;
};

struct SessionStatus {
  SessionId id;
  std::string host;
  std::string what;
  uint64_t silentMs;
  bool attached;
  bool claimed;
  bool ending;
  size_t leases;
  size_t pins;
  size_t locks;
  MachineId machine;
  std::string address;
};

struct LockReport {
  LockTable::Report lock;
  std::string path;  // empty: it has no name any more
  std::string host;
  std::string mount;
};

struct RecallReport {
  LeaseTable::RecallStatus recall;
  std::string path;     // of the inode; empty: it has no name any more
  std::string host;     // of the holder
  std::string fencing;  // the daemons that the end of the holder waits for; empty: it does not end
};

class Sessions final : private RecallSender, private kj::TaskSet::ErrorHandler {
 public:
  Sessions(Env& env, Queries& queries, Replicator& replicator, Cluster& cluster,
           uint64_t predecessorMs = 0, FormatUpgrade upgrade = {});
  // predecessorMs: bootMs; no earlier leader has extended a right that began later (S10). 0: it may have just now.
  ~Sessions() noexcept(false);
  KJ_DISALLOW_COPY(Sessions);

  schema::NameServer::Client nameServer(uint64_t connection, const RpcCaller& caller = {});
  // For one connection. Numbers are the caller's, never used twice.
  void connectionGone(uint64_t connection);
  // Its sessions are no longer attached; their calls in flight end.
  void endRevoked();  // the sessions of revoked machines (A11)
  using BlockRightsContext =
      capnp::CallContext<schema::Registry::BlockRightsParams, schema::Registry::BlockRightsResults>;
  kj::Promise<void> blockRights(BlockRightsContext context);

  bool serving() { return serving_.isOpen(); }  // the first phase is over
  kj::Promise<void> whenServing() { return serving_.wait(); }
  kj::Promise<void> failed() { return failed_.addBranch(); }
  // Throws if something failed that must not be passed over; the process ends.

  kj::Promise<void> prepareHandover();
  // Tells all clients (M7), and waits half a second at most. May outlive this object.
  kj::Promise<void> settleAll();
  // Every exclusive lease has been recalled once.
  Task<void> settleOne(InodeId ino);
  std::vector<SessionStatus> status();
  std::vector<RecallReport> recalls();
  Task<void> settleLocks();  // recalls all delegations, and waits a second at most
  std::vector<LockReport> locks(InodeId above, size_t locksMax);
  // In order of inode, those of one all together; at least those of the first above.
  std::vector<HealthSentence> health();
  QuotaSummary quotaSummary() { return quotas_.summary(); }
  SnapshotSummary snapshotSummary() { return snapshots_.summary(); }
  void beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next) {
    // To the metadata. next: null for an erasure.
    tails_.beforeWrite(table, key, next);
    snapshotFence_.beforeWrite(table, key, next);
  }
  TailTrimmer& tails() { return tails_; }
  struct Counters {
    uint64_t calls = 0, commands = 0, grants = 0, recallsSent = 0, ended = 0, reaped = 0;
  };
  const Counters& counters() const { return counters_; }
  size_t leaseCount() const { return leases_.size(); }
  size_t phaseOneWaits() const { return unclaimed_.size(); }

 private:
  struct Live {
    Live(SessionId liveId, std::string liveHost, std::string liveWhat, uint64_t nowMs)
        : id(liveId), host(kj::mv(liveHost)), what(kj::mv(liveWhat)), heardMs(nowMs) {}

    const SessionId id;
    std::string host;
    std::string what;
    uint64_t heardMs;
    std::string address;  // from which it attached last; empty until it has at this leader
    MachineId machine;                         // zero: it has not attached with a key (A9)
    std::optional<Restrictions> restrictions;  // of that machine
    bool followsLeader = true;  // as in NameServer.attach
    bool isCommand = false;     // likewise
    bool reservesQuota = false;       // likewise
    uint64_t recoveringMs = 0;        // when it last showed that it repeats evicted work (S8)
    ChainId stalledChain;             // as in Session.renew
    std::set<InodeId> mayHaveLocked;  // under an earlier leader, until it has claimed
    uint32_t lockWaiters = 0;         // calls of others that wait for these claims
    uint64_t attach = 0;  // number of the connection that counts; 0: none yet in this term
    uint64_t connection = 0;
    kj::Maybe<schema::Callback::Client> callback;  // null: not connected
    kj::Own<Gate> claimed = kj::heap<Gate>();
    std::map<InodeId, uint64_t> claiming;  // what the pieces so far held
    std::set<InodeId> claimingPins;
    std::vector<FileLock> claimingLocks;
    bool ending = false;
    uint64_t endedVersion = 0;  // of the view; 0: not committed yet
    kj::Own<Gate> ended = kj::heap<Gate>();
    std::set<InodeId> pins;
    std::set<InodeId> denied;  // removed inodes that it said it does not use (G4)
    bool delaysNames = false;  // they are on the disk soon after the answer
    bool ownsDirectories = false;
    uint32_t calls = 0;
    uint32_t lockCalls = 0;  // of lock(): they may wait for long, and in great numbers
    kj::Own<kj::Canceler> canceler = kj::heap<kj::Canceler>();
  };
  struct Link final : public kj::Refcounted {
    // How capabilities, which may live longer, reach this object.
    explicit Link(Sessions& target) : sessions(&target) {}
    Sessions* sessions;
  };
  class NameServerServer;
  class SessionServer;
  class CallCount;
  class LockWait;
  struct Applied;
  using Holds = std::map<InodeId, kj::Own<LeaseTable::Hold>>;

  // sessions.cc: the life of sessions
  template <typename Params, typename Results>
  kj::Promise<void> call(CallOrigin caller,
                         Task<void> (Sessions::*method)(CallOrigin,
                                                        capnp::CallContext<Params, Results>),
                         capnp::CallContext<Params, Results> context,
                         uint32_t Live::*count = &Live::calls,
                         uint32_t callsMax = kCallsPerSessionMax);
  Live* find(SessionId id);
  Live& current(CallOrigin caller);  // throws DISCONNECTED if it is not
  bool silent(const Live& live);
  void detach(Live& live, kj::StringPtr why);
  void beginEnd(SessionId id, bool clean, kj::StringPtr why);
  Task<void> endOne(SessionId id, bool clean);
  void claimedOrEnded(SessionId id);
  Task<void> hearWitnesses();
  void maybeServe();
  void presumeHolders();
  bool holds(const Holder& holder);
  void activateHolders();
  void nowHolds(SessionId session, InodeId ino) override { holders_.note({ino, session}); }
  Task<void> tickForever();
  void tick();
  void endSilentHolders();
  void endUnclaimed();
  Task<void> tellView();
  Task<void> proposeOwn(CommandMessage command, kj::StringPtr what);
  void sendRecall(SessionId session, InodeId ino, uint64_t sequence) override;
  kj::Promise<void> sendDrop(SessionId session, uint64_t count, const std::vector<InodeId>& inos);
  void taskFailed(kj::Exception&& exception) override;
  kj::Promise<void> servingGate();
  using AttachContext =
      capnp::CallContext<schema::NameServer::AttachParams, schema::NameServer::AttachResults>;
  Task<void> attach(uint64_t connection, RpcCaller caller, AttachContext context);
  using DiedContext =
      capnp::CallContext<schema::NameServer::DiedParams, schema::NameServer::DiedResults>;
  Task<void> died(RpcCaller caller, DiedContext context);
  static bool belongsTo(const Live& live, const RpcCaller& caller);
  bool delaysNames(schema::Names wanted);
  Task<Errno> startSession(SessionId id, std::string host, std::string what, MachineId machine);

  // restricted_calls.cc
  void bind(Live& live, MachineId machine);
  std::optional<Confinement> confinementOf(SessionId id);  // none: it is not restricted
  void recallLeasesOutside();
  PastQueries pastFor(CallOrigin caller);
  schema::Session::Client capabilityFor(CallOrigin caller);
  size_t sessionsOf(const MachineId& machine);
  Task<void> answerBlockRights(BlockRightsContext context);

  // session_calls.cc, apply_call.cc, ordered_call.cc, lock_calls.cc, past_calls.cc: the methods of a session
  template <typename P, typename R> using Ctx = capnp::CallContext<P, R>;
#define DFS_SESSION_CALL(method, Name) \
  Task<void> method(CallOrigin caller, \
                    Ctx<schema::Session::Name##Params, schema::Session::Name##Results> context)
  DFS_SESSION_CALL(claim, Claim);
  DFS_SESSION_CALL(renew, Renew);
  DFS_SESSION_CALL(lookup, Lookup);
  DFS_SESSION_CALL(getattr, Getattr);
  DFS_SESSION_CALL(readdir, Readdir);
  DFS_SESSION_CALL(readlink, Readlink);
  DFS_SESSION_CALL(rows, Rows);
  DFS_SESSION_CALL(apply, Apply);
  DFS_SESSION_CALL(applyInOrder, ApplyInOrder);
  DFS_SESSION_CALL(acquire, Acquire);
  DFS_SESSION_CALL(granted, Granted);
  DFS_SESSION_CALL(release, Release);
  DFS_SESSION_CALL(releasing, Releasing);
  DFS_SESSION_CALL(unpin, Unpin);
  DFS_SESSION_CALL(allot, Allot);
  DFS_SESSION_CALL(statfs, Statfs);
  DFS_SESSION_CALL(viewCall, View);
  DFS_SESSION_CALL(getxattr, Getxattr);
  DFS_SESSION_CALL(listxattr, Listxattr);
  DFS_SESSION_CALL(end, End);
  DFS_SESSION_CALL(lock, Lock);
  DFS_SESSION_CALL(testLock, TestLock);
  DFS_SESSION_CALL(cancelLock, CancelLock);
  DFS_SESSION_CALL(delegateLocks, DelegateLocks);
  DFS_SESSION_CALL(returnLocks, ReturnLocks);
  DFS_SESSION_CALL(sync, Sync);
  DFS_SESSION_CALL(lastUse, LastUse);
  DFS_SESSION_CALL(lookupAt, LookupAt);
  DFS_SESSION_CALL(readdirAt, ReaddirAt);
  DFS_SESSION_CALL(versions, Versions);
  DFS_SESSION_CALL(deleted, Deleted);
  DFS_SESSION_CALL(purge, Purge);
  DFS_SESSION_CALL(keeping, Keeping);
#undef DFS_SESSION_CALL
  kj::Promise<void> admitted(CallOrigin caller);
  // Past the first phase, and past the session's own claims.
  bool deniedTo(CallOrigin caller, InodeId ino);
  void attrToWire(const InodeAttr& attr, schema::Attr::Builder b);
  uint64_t grantTo(CallOrigin caller, InodeId ino, schema::Grant::Builder b);
  template <typename To> void tellFewRows(const InodeAttr& attr, To to);
  uint64_t offer(CallOrigin caller, const InodeAttr& attr, schema::Attr::Builder told);
  // The number of a grant that the caller did not wait for; 0: others have to do with the inode.
  void tellKeep(CallOrigin caller, InodeId directory, schema::Keep::Builder b);
  // directory: whose names are told; 0: none is.
  bool mayKeep(CallOrigin caller, const InodeAttr& attr);
  template <typename List> void acknowledged(CallOrigin caller, List grants) {
    for (auto one : grants) leases_.acknowledged(InodeId(one.getIno()), caller.session, one.getSequence());
  }
  Task<void> prepare(CallOrigin caller, schema::Command::Reader command, Needs* needs,
                     Holds* holds);
  Task<Errno> prepareUnderQuotas(CallOrigin caller, schema::Command::Reader command, Needs* needs,
                                 Applied* held);
  bool isRecovered(CallOrigin caller, schema::Command::Reader command);
  // It may be acknowledged work, which a client from before quotas does not mark as such.
  Errno admit(CallOrigin caller, schema::Command::Reader command, const Needs& needs,
              Applied& held);
  Task<void> proposeHeld(CallOrigin caller, CommandMessage command, Needs needs,
                         kj::Own<Applied> held, Durable when,
                         kj::Own<kj::PromiseFulfiller<kj::Own<Applied>>> done);
  template <typename Results>
  void answerAccessed(CallOrigin caller, capnp::List<schema::Access>::Reader all, Applied& applied,
                      Results results);
  template <typename Results>
  void answerApply(CallOrigin caller, schema::Command::Reader command, bool owns, Applied& applied,
                   Results results);

  // ordered_call.cc: commands that their client has answered
  struct InOrder;
  bool takeOrdered(CallOrigin caller, schema::Session::Ordered::Reader one, InOrder& all);
  kj::Promise<void> proposeOrdered(CallOrigin caller, capnp::List<schema::Session::Ordered>::Reader commands, InOrder& all);
  Task<void> endOrdered(kj::Promise<void> applied, kj::Own<InOrder> all,
                        kj::Own<kj::PromiseFulfiller<kj::Own<InOrder>>> done);
  bool mayKeepAll(CallOrigin caller, InOrder& all);

  // lock_calls.cc: file locks
  bool addClaims(Live& live, capnp::List<schema::FileLock>::Reader claims);
  // False: more than there can be, or none that could be.
  bool takeClaims(Live& live);
  Task<void> locksKnown(FileLock lock);
  // No session that has yet to claim may have a lock that matters to this one.
  bool isDelegatedToOther(SessionId session, const FileLock& lock);
  Task<void> locksReturned(InodeId ino);
  void recallLocks(InodeId ino);
  void tellLocks();
  // Who waits hears what the table has decided.
  void endSilentLockers();
  void endIfSilent(SessionId id);

  // tree_calls.cc: quotas and snapshots
  template <auto service, typename P, typename R>
  Task<void> delegate(CallOrigin caller, Ctx<P, R> context);
  std::set<InodeId> allPinned();
  bool recoversUnreserved(const Live& live);                // so quotas must not refuse it (Q5)
  bool lacksReservations(const Live& live, InodeId file);   // so it gets no lease
  bool mayOffer(CallOrigin caller, const InodeAttr& attr);  // a lease that was not asked for
  void notePublished(SessionId session, schema::Publish::Reader publish);
  Task<void> repeatChore(kj::Function<kj::Promise<bool>()> step);  // true: there is more to do

  // reaper.cc: removed inodes
  Task<void> reapForever();
  Task<bool> reapSome();
  // True: there may be more at once.
  Task<bool> askSome(std::map<SessionId, std::vector<InodeId>> questions, std::set<InodeId>* keep);
  Task<bool> askAll(std::vector<InodeId> inos, std::set<InodeId>* keep);
  Task<bool> askOne(SessionId id, std::vector<InodeId> inos, std::set<InodeId>* keep);
  bool pinned(InodeId ino);
  bool isSavedForPast(InodeId ino, const Space& space);
  uint64_t bytesOfRemoved();  // an upper bound of what was removed or truncated, and is neither free nor trash yet

  uint64_t now() {
    return env_.clock.bootMs();
  }

  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  Cluster& cluster_;
  const uint64_t term_;
  const uint64_t startMs_;
  kj::Own<Link> link_;
  Stamper stamper_;
  LeaseTable leases_;
  LockTable locks_;
  LockDelegates delegates_;
  LockPollers pollers_;
  Holders holders_;
  Watches watches_;
  std::map<uint64_t, LockWait*> lockWaits_;                          // by number in the table
  std::map<std::pair<SessionId, uint64_t>, LockWait*> lockTickets_;  // by the client's
  DataVersions versions_;
  LastUsers writers_, lockers_;
  Expiry expiry_;
  LeaseBarrier barrier_;
  QuotaLedger ledger_;
  QuotaAdmission admission_;
  TreeRequests treeRequests_;
  QuotaService quotas_;
  SnapshotService snapshots_;
  SnapshotFence snapshotFence_{env_, queries_, cluster_};
  RestoredBlocks restoredBlocks_{env_, queries_, cluster_};
  TailTrimmer tails_;
  Gate serving_;
  Counters counters_;
  uint64_t attaches_;
  size_t gateWaiters_ = 0;    // requests that wait for the first phase to end
  uint64_t deafUntilMs_ = 0;  // after a standstill of this process nobody counts as silent
  std::map<SessionId, kj::Own<Live>> live_;
  std::multiset<MachineId> starting_;  // one for each session whose start is proposed
  std::set<SessionId> unclaimed_;  // of the first phase
  Signal claimsChanged_;
  bool servesUnclaimed_ = false;   // the log says what they may hold, and they answer nothing from memory
  bool witnessed_ = false;         // nobody has seen more than this name server knows (N6)
  bool directoryMoved_ = false;    // since the last tick; perhaps out of a subtree (A14)
  std::set<NameKey> namesInFlight_;
  kj::Own<Gate> nameFreed_ = kj::heap<Gate>();
  InodeId reapCursor_;
  bool reapStalls_ = false;  // a session has not answered
  std::map<InodeId, bool> savedForPast_;  // orphans that are recalled; whether that is done
  std::map<SessionId, uint64_t> silentCallbacks_;  // asked in vain: not before that time again

  kj::Own<kj::PromiseFulfiller<void>> failFulfiller_;
  kj::ForkedPromise<void> failed_;
  kj::Canceler calls_;
  kj::TaskSet tasks_;
};

}  // namespace dfs
