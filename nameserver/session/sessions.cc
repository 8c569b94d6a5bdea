#include "nameserver/session/sessions.h"

#include "nameserver/session/calls/fair_calls.h"
#include "nameserver/session/restricted_session.h"

namespace dfs {
namespace {

template <typename Results>
kj::Promise<void> replyWith(Results results, kj::Promise<Errno> handled) {
  return handled.then([results](Errno err) mutable { results.setErr(err); });
}

Task<Errno> afterHoldersCommitted(kj::Promise<Errno> handled, Holders& holders, SessionId id) {
  auto err = co_await kj::mv(handled);
  // With nothing pending the reply leaves at once, before the session's end can cancel it.
  if (holders.pending(id)) co_await holders.committed(id);
  co_return err;
}

}  // namespace

struct Sessions::WeakRef final : public kj::Refcounted {
  // For the capabilities, which belong to their connection and may outlive the term.
  Sessions* sessions = nullptr;

  Sessions& get() {
    if (sessions == nullptr)
      kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the name server stops"));
    return *sessions;
  }
};

Sessions::Sessions(Env& env, Queries& queries, Replicator& replicator, ChangeLog& changes,
                   Cluster& cluster, BlockSurveys& surveys, uint64_t predecessorMs)
    : clock_(env.clock),
      replicator_(replicator),
      cluster_(cluster),
      self_(kj::refcounted<WeakRef>()),
      audit_(clock_, queries),
      stamper_(clock_),
      table_(env, queries, replicator, cluster, stamper_, tasks_),
      grace_(clock_, queries, cluster, table_),
      holders_(env, queries, replicator, stamper_, table_),
      pins_(table_),
      treeRequests_(queries, replicator),
      leases_(env, queries, table_, grace_, holders_, tasks_),
      caches_(env, queries, table_, leases_.table()),
      barrier_(env, queries, replicator, stamper_, leases_.table(), tasks_),
      locks_(clock_, queries, replicator, table_, grace_, holders_, pins_),
      ledger_(clock_, queries, table_, pins_),
      quotaAdmission_(env, queries, barrier_, ledger_),
      oldData_(surveys.oldData),
      quotas_(env, queries, stamper_, barrier_, ledger_, quotaAdmission_, treeRequests_, oldData_),
      snapshots_(env, queries, cluster, stamper_, barrier_, treeRequests_, caches_.watches(),
                 oldData_, tasks_),
      offsite_(queries, stamper_, table_, barrier_, treeRequests_),
      limits_(clock_, queries, stamper_, table_, treeRequests_),
      policies_(queries, cluster, cluster, stamper_, barrier_, treeRequests_, surveys.policies,
                surveys.cold),
      snapshotFence_(env, queries, cluster, cluster),
      restoredBlocks_(env, queries, cluster),
      integrity_(env, queries, cluster, surveys.damage, restoredBlocks_),
      holes_(env, queries, replicator, cluster, stamper_, table_, leases_, caches_.watches(),
             quotaAdmission_),
      tails_(env, queries, replicator, cluster, cluster, table_, leases_.table()),
      reaper_(env, queries, replicator, cluster, stamper_, table_, grace_, pins_, leases_),
      freeSpace_(env, queries, replicator, cluster, grace_, quotas_, tails_, reaper_, oldData_),
      lifecycle_(clock_, queries, replicator, cluster, stamper_, table_, leases_, caches_),
      recovery_(queries, replicator, table_, grace_, pins_, leases_, locks_),
      storage_(clock_, queries, replicator, cluster, stamper_, table_, grace_, leases_),
      grants_(queries, stamper_, table_, leases_, caches_, barrier_, quotaAdmission_),
      writerReports_(clock_, stamper_, table_, leases_),
      reads_(queries, replicator, grace_, pins_, leases_.table(), caches_, grants_, writerReports_),
      blockMaps_(clock_, queries, replicator, grace_, pins_, leases_, caches_, barrier_,
                 snapshotFence_, grants_),
      history_(queries, replicator, stamper_, table_, grace_, leases_, barrier_, restoredBlocks_,
               caches_.watches(), treeRequests_),
      changes_(clock_, queries, replicator, changes, table_, grace_),
      admission_(queries, replicator, table_, pins_, leases_, barrier_, quotaAdmission_,
                 integrity_),
      proposer_(queries, replicator, stamper_, table_, holders_, leases_, barrier_, quotaAdmission_,
                holes_, tasks_),
      replies_(queries, pins_, leases_, caches_, grants_),
      unsynced_(queries, replicator, stamper_, table_, grace_, holders_, leases_),
      commands_(queries, replicator, cluster, grace_, leases_, caches_, admission_, proposer_,
                replies_, unsynced_),
      ordered_(queries, replicator, cluster, stamper_, table_, grace_, holders_, leases_, caches_,
               quotaAdmission_, commands_, unsynced_, tasks_),
      reports_(clock_, queries, cluster, table_, grace_, pins_, leases_.table(), locks_) {
  self_->sessions = this;
  startTasks(predecessorMs == 0 ? grace_.startMs() : predecessorMs);
}

Sessions::~Sessions() noexcept(false) {
  self_->sessions = nullptr;
  table_.disconnectAll();
  calls_.cancel(KJ_EXCEPTION(DISCONNECTED, "the name server stops"));
}

void Sessions::beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next) {
  tails_.beforeWrite(table, key, next);
  snapshotFence_.beforeWrite(table, key, next);
  // Removing a directory or reaping a file may end the use of a policy, which moves the view.
  if (table == meta::Table::META && key.size() == sizeof(meta::Key<3>) &&
      meta::keyNumber(key, 0) == static_cast<uint64_t>(meta::MetaKey::POLICY_COUNT))
    tasks_.add(kj::evalLater([this]() { cluster_.viewMayHaveChanged(); }));
}

kj::Promise<void> Sessions::recallAllLeases() {
  auto& table = leases_.table();
  auto inos = table.allHeld(InodeId(), table.size());
  for (auto [ino, session] : table.suspended()) inos.push_back(ino);
  kj::Promise<void> recalled = barrier_.recallEvenIfStuck(kj::mv(inos));
  return calls_.wrap(kj::mv(recalled));
}

Sessions::Counters Sessions::counters() {
  return {.calls = callCount_,
          .commands = commands_.commandCount() + ordered_.commandCount(),
          .grants = grants_.grantCount(),
          .recallsSent = leases_.recallsSent(),
          .ended = table_.endedCount(),
          .reaped = reaper_.reapedCount(),
          .leases = leases_.table().size(),
          .awaitedSessions = grace_.awaitedCount()};
}

std::vector<HealthSentence> Sessions::health() {
  auto all = freeSpace_.health();
  snapshots_.addHealth(all);
  offsite_.addHealth(all);
  policies_.addHealth(all);
  reports_.addHealth(all);
  return all;
}

// --- timers ---

void Sessions::startTasks(uint64_t predecessorMs) {
  tasks_.add(grace_.awaitCacheExpiry(predecessorMs + kMemoryPeriodMs));
  table_.inheritRights(predecessorMs + kMemoryPeriodMs);
  tasks_.add(holders_.run());
  tasks_.add(fairQueue_.run());
  tasks_.add(grace_.awaitStores());
  tasks_.add(tickForever());
  tasks_.add(storage_.announceViews());
  tasks_.add(changes_.announce());
}

Task<void> Sessions::tickForever() {
  for (;;) {
    co_await table_.nextTick();
    fairQueue_.tick();
    grace_.tick();
    leases_.tick();
    if (grace_.isOver()) {
      holders_.activateInGroup();
      ledger_.tick();
      locks_.tick();
    }
    caches_.watches().tick();
    table_.evictAbandoned();
  }
}

void Sessions::taskFailed(kj::Exception&& exception) {
  if (exception.getType() == kj::Exception::Type::DISCONNECTED) return;  // the term is over anyway
  KJ_LOG(ERROR, "the session layer failed", exception);
  failure_.fulfiller->reject(kj::mv(exception));
}

// --- routing ---

class Sessions::SessionRouter final : public schema::Session::Server {
  // The Session capability of one attach.
 public:
  SessionRouter(WeakRef& owner, CallOrigin caller) : owner_(kj::addRef(owner)), caller_(caller) {}

 protected:
#define DFS_ROUTE(method, Name, handler)                             \
  kj::Promise<void> method(Name##Context context) override {         \
    return route(context, [this](auto params, auto results) {        \
      return owner_->get().handler.method(caller_, params, results); \
    });                                                              \
  }
#define DFS_ROUTE_CONFIRMED(method, Name, handler)              \
  kj::Promise<void> method(Name##Context context) override {    \
    return route(context, [this](auto params, auto results) {   \
      return confirmed(owner_->get().handler, params, results); \
    });                                                         \
  }
  DFS_ROUTE(renew, Renew, lifecycle_)
  DFS_ROUTE(claim, Claim, recovery_)
  DFS_ROUTE(lastUse, LastUse, recovery_)
  DFS_ROUTE(appliedRequests, AppliedRequests, recovery_)
  DFS_ROUTE(lookup, Lookup, reads_)
  DFS_ROUTE(getattr, Getattr, reads_)
  DFS_ROUTE(readlink, Readlink, reads_)
  DFS_ROUTE(getxattr, Getxattr, reads_)
  DFS_ROUTE(listxattr, Listxattr, reads_)
  DFS_ROUTE(rows, Rows, blockMaps_)
  DFS_ROUTE(acquire, Acquire, blockMaps_)
  DFS_ROUTE(release, Release, leases_)
  DFS_ROUTE(releasing, Releasing, leases_)
  DFS_ROUTE(apply, Apply, commands_)
  DFS_ROUTE(publishMany, PublishMany, commands_)
  DFS_ROUTE(sync, Sync, commands_)
  DFS_ROUTE(applyInOrder, ApplyInOrder, ordered_)
  DFS_ROUTE(takeOver, TakeOver, ordered_)
  DFS_ROUTE(applyAgain, ApplyAgain, unsynced_)
  DFS_ROUTE(unpin, Unpin, pins_)
  DFS_ROUTE(allot, Allot, storage_)
  DFS_ROUTE(view, View, storage_)
  DFS_ROUTE(statfs, Statfs, freeSpace_)
  DFS_ROUTE(lock, Lock, locks_)
  DFS_ROUTE(testLock, TestLock, locks_)
  DFS_ROUTE(cancelLock, CancelLock, locks_)
  DFS_ROUTE(delegateLocks, DelegateLocks, locks_)
  DFS_ROUTE(returnLocks, ReturnLocks, locks_)
  DFS_ROUTE(lookupAt, LookupAt, history_)
  DFS_ROUTE(readdirAt, ReaddirAt, history_)
  DFS_ROUTE(versions, Versions, history_)
  DFS_ROUTE(deleted, Deleted, history_)
  DFS_ROUTE(purge, Purge, history_)
  DFS_ROUTE(keeping, Keeping, history_)
  DFS_ROUTE(changes, Changes, changes_)
  DFS_ROUTE(watched, Watched, changes_)
  DFS_ROUTE_CONFIRMED(usage, Usage, quotas_)
  DFS_ROUTE_CONFIRMED(quotas, Quotas, quotas_)
  DFS_ROUTE_CONFIRMED(setQuota, SetQuota, quotas_)
  DFS_ROUTE_CONFIRMED(setDefaultQuota, SetDefaultQuota, quotas_)
  DFS_ROUTE_CONFIRMED(reserve, Reserve, quotas_)
  DFS_ROUTE_CONFIRMED(historyUsage, HistoryUsage, quotas_)
  DFS_ROUTE_CONFIRMED(snapshots, Snapshots, snapshots_)
  DFS_ROUTE_CONFIRMED(changeSnapshots, ChangeSnapshots, snapshots_)
  DFS_ROUTE_CONFIRMED(diff, Diff, snapshots_)
  DFS_ROUTE_CONFIRMED(offsite, Offsite, offsite_)
  DFS_ROUTE_CONFIRMED(changeOffsite, ChangeOffsite, offsite_)
  DFS_ROUTE_CONFIRMED(settings, Settings, offsite_)
  DFS_ROUTE_CONFIRMED(loadLimits, LoadLimits, limits_)
  DFS_ROUTE_CONFIRMED(setLoadLimit, SetLoadLimit, limits_)
  DFS_ROUTE_CONFIRMED(nearestPolicy, NearestPolicy, policies_)
  DFS_ROUTE_CONFIRMED(policies, Policies, policies_)
  DFS_ROUTE_CONFIRMED(planPolicy, PlanPolicy, policies_)
  DFS_ROUTE_CONFIRMED(setPolicy, SetPolicy, policies_)
  DFS_ROUTE_CONFIRMED(checkFile, CheckFile, integrity_)
  DFS_ROUTE_CONFIRMED(suspectsLoss, SuspectsLoss, integrity_)
#undef DFS_ROUTE
#undef DFS_ROUTE_CONFIRMED

  kj::Promise<void> readdir(ReaddirContext context) override {
    return route(context, [this](auto params, auto results) {
      return owner_->get().reads_.readdir(caller_, params, results, listingMax());
    });
  }
  kj::Promise<void> listTrees(ListTreesContext context) override {
    return route(context, [this](auto params, auto results) {
      return owner_->get().reads_.listTrees(caller_, params, results, listingMax());
    });
  }
  kj::Promise<void> end(EndContext context) override {
    auto& owner = owner_->get();
    return owner.calls_.wrap(replyWith(context.getResults(), owner.lifecycle_.end(caller_)));
  }

 private:
  enum class CallKind { ORDINARY, RENEWAL, LOCK };

  uint32_t listingMax() {
    return owner_->get().fairQueue_.listingMax(caller_.session);
  }

  template <typename Context, typename Handle>
  kj::Promise<void> route(Context context, Handle handle) {
    auto kind = CallKind::ORDINARY;
    if (std::is_same_v<Context, RenewContext>) kind = CallKind::RENEWAL;
    if (std::is_same_v<Context, LockContext>) kind = CallKind::LOCK;
    auto params = context.getParams();
    auto results = context.getResults();
    auto audited = [&](LiveSession& session) {
      count(session, params);
      if constexpr (std::is_same_v<Context, RenewContext>)
        owner_->get().limits_.renewed(session, params, results);
      auto start = [handle, params, results]() -> kj::Promise<Errno> {
        return handle(params, results);
      };
      return owner_->get().audit_.around(session, params, results, [&]() -> kj::Promise<Errno> {
        return startFairly(owner_->get().fairQueue_, session.id, params, results, start);
      });
    };
    auto handled = run(kind, audited);
    if constexpr (requires { results.getGrant().getLease(); }) {
      handled = handled.then([this, results](Errno err) {
        owner_->get().leases_.replying(caller_, InodeId(results.asReader().getAttr().getIno()),
                                       results.asReader().getGrant().getSequence());
        return err;
      });
    }
    return replyWith(results, kj::mv(handled));
  }

  template <typename Params> void count(LiveSession& session, Params params) {
    auto& owner = owner_->get();
    if constexpr (std::is_same_v<Params, schema::Session::RenewParams::Reader>) {
      std::optional<LoadReport> report;
      if (params.hasLoad()) report = fromWire(params.getLoad());
      if (report) owner.loadTotals_.add(session.machineName, *report);
      session.load.renewed(session.heardMs, kj::mv(report));
    } else {
      session.load.called();
      owner.loadTotals_.called(session.machineName);
    }
  }

  kj::Promise<Errno> run(CallKind kind,
                         kj::FunctionParam<kj::Promise<Errno>(LiveSession&)> handle) {
    auto& owner = owner_->get();
    if (owner.table_.find(caller_.session) == nullptr) return Errno::STALE;
    auto& session = owner.table_.current(caller_);
    session.heardMs = owner.clock_.bootMs();
    owner.callCount_ += 1;
    bool isLock = kind == CallKind::LOCK;
    auto& inFlight = isLock ? session.lockCalls : session.calls;
    if (inFlight >= (isLock ? kLockCallsPerSessionMax : kCallsPerSessionMax))
      return Errno::OVERLOADED;
    if (kind == CallKind::RENEWAL) owner.table_.extendCacheRight(session.id, kMemoryPeriodMs);
    bool isCharged = kind != CallKind::RENEWAL;
    if (isCharged) owner.fairQueue_.callBegan(session.id);
    auto handled = handle(session);
    if (kind != CallKind::RENEWAL)
      handled = afterHoldersCommitted(kj::mv(handled), owner.holders_, session.id);
    inFlight += 1;  // a session's calls are cancelled before it leaves the table
    auto ended = kj::defer([&inFlight, &owner, id = session.id, isCharged]() {
      inFlight -= 1;
      if (isCharged) owner.fairQueue_.callEnded(id);
    });
    return session.canceler.wrap(handled.attach(kj::mv(ended)));
  }

  template <typename Service, typename Params, typename Results>
  Task<Errno> confirmed(Service& service, Params params, Results results) {
    auto& owner = owner_->get();
    auto caller = caller_;
    co_await owner.grace_.admit(caller);
    co_await owner.replicator_.confirm();
    TreeClient client{caller.session, owner.table_.current(caller).restrictions};
    co_return co_await service.serve(client, params, results);
  }

  kj::Own<WeakRef> owner_;
  const CallOrigin caller_;
};

class Sessions::NameServerRouter final : public schema::NameServer::Server {
  // The NameServer capability of one connection.
 public:
  NameServerRouter(WeakRef& owner, uint64_t connection, RpcCaller peer)
      : owner_(kj::addRef(owner)), connection_(connection), peer_(kj::mv(peer)) {}

 protected:
  kj::Promise<void> attach(AttachContext context) override {
    auto& owner = owner_->get();
    auto results = context.getResults();
    kj::Promise<Outcome<Attached>> attaching =
        owner.lifecycle_.attach(connection_, peer_, context.getParams(), results);
    return owner.calls_.wrap(
        attaching.then([&owner, results](Outcome<Attached>&& attached) mutable {
          results.setErr(attached.err());
          if (!attached.ok()) return;
          owner.table_.extendCacheRight(attached->origin.session, kMemoryPeriodMs);
          owner.limits_.attached(attached->origin.session, results);
          results.setHasWatchers(owner.changes_.hasWatchers());
          results.setSession(capabilityFor(*owner.self_, *attached));
        }));
  }

  kj::Promise<void> died(DiedContext context) override {
    auto& owner = owner_->get();
    SessionId id(context.getParams().getSession());
    return owner.calls_.wrap(replyWith(context.getResults(), owner.lifecycle_.died(peer_, id)));
  }

 private:
  using Attached = SessionLifecycle::Attached;

  static schema::Session::Client capabilityFor(WeakRef& owner, Attached attached) {
    auto caller = attached.origin;
    schema::Session::Client ordinary = kj::heap<SessionRouter>(owner, caller);
    if (!attached.restricted) return ordinary;
    return newRestrictedSession(
        kj::mv(ordinary), caller.session, [weak = kj::addRef(owner), caller]() mutable {
          auto& sessions = weak->get();
          return sessions.leases_.confinementOf(sessions.table_.current(caller).id).value();
        });
  }

  kj::Own<WeakRef> owner_;
  const uint64_t connection_;
  const RpcCaller peer_;
};

schema::NameServer::Client Sessions::nameServer(uint64_t connection, const RpcCaller& caller) {
  return kj::heap<NameServerRouter>(*self_, connection, caller);
}

kj::Promise<void> Sessions::blockRights(BlockRightsContext context) {
  auto results = context.getResults();
  return calls_.wrap(replyWith(results, storage_.blockRights(context.getParams(), results)));
}

}  // namespace dfs
