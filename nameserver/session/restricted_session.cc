#include "nameserver/session/restricted_session.h"

#include "common/base/cold_rule.h"
#include "common/base/load_limit.h"
#include "nameserver/session/commands/needs.h"
#include "nameserver/session/confined_calls.h"

namespace dfs {
namespace {

template <typename List, typename Init, typename Keep> void copyIf(List all, Init init, Keep keep) {
  std::vector<unsigned> kept;
  for (unsigned i = 0; i < all.size(); ++i) {
    if (keep(all[i])) kept.push_back(i);
  }
  if (kept.size() == all.size()) return;
  auto list = init(static_cast<unsigned>(kept.size()));
  for (unsigned i = 0; i < list.size(); ++i) list.setWithCaveats(i, all[kept[i]]);
}

Errno unlessReadOnly(Confinement& c) {
  return c.isReadOnly() ? Errno::RO_FS : Errno::OK;
}

Errno needsWriteBehind(Confinement& c) {
  return c.mayWriteBehind() ? Errno::OK : Errno::PERM;
}

class RestrictedSession final : public schema::Session::Server {
 public:
  RestrictedSession(schema::Session::Client inner, SessionId id,
                    kj::Function<Confinement()> confinement)
      : inner_(inner), id_(id), calls_(kj::mv(inner), kj::mv(confinement)) {}

 protected:
  // --- what the session holds already; ClientRecovery checks the claims ---

  kj::Promise<void> claim(ClaimContext context) override {
    auto request = inner_.claimRequest();
    request.setLeases(context.getParams().getLeases());
    request.setLast(context.getParams().getLast());
    request.setLocks(context.getParams().getLocks());
    return calls_.pass(context, kj::mv(request));
  }
  kj::Promise<void> takeOver(TakeOverContext context) override {
    auto request = inner_.takeOverRequest();
    request.setSessions(context.getParams().getSessions());
    request.setCommands(context.getParams().getCommands());
    request.setFiles(context.getParams().getFiles());
    return calls_.pass(context, kj::mv(request));
  }
  kj::Promise<void> applyAgain(ApplyAgainContext context) override {
    // UnsyncedCommands checks and rewrites each command.
    auto request = inner_.applyAgainRequest();
    request.setCommands(context.getParams().getCommands());
    return calls_.pass(context, kj::mv(request));
  }
  kj::Promise<void> renew(RenewContext context) override {
    auto request = inner_.renewRequest();
    request.setStalledChain(context.getParams().getStalledChain());
    if (context.getParams().hasLoad())
      toWire(fromWire(context.getParams().getLoad()), request.initLoad());
    if (context.getParams().hasSharesUsed())
      dfs::toWire(fromWire(context.getParams().getSharesUsed()), request.initSharesUsed());
    return calls_.pass(context, kj::mv(request));
  }
  kj::Promise<void> release(ReleaseContext context) override {
    auto request = inner_.releaseRequest();
    request.setLeases(context.getParams().getLeases());
    return calls_.pass(context, kj::mv(request));
  }
  kj::Promise<void> releasing(ReleasingContext context) override {
    auto request = inner_.releasingRequest();
    request.setIno(context.getParams().getIno());
    request.setSequence(context.getParams().getSequence());
    request.setWaitsFor(context.getParams().getWaitsFor());
    request.setWaitsForChain(context.getParams().getWaitsForChain());
    return calls_.pass(context, kj::mv(request));
  }
  kj::Promise<void> unpin(UnpinContext context) override {
    auto request = inner_.unpinRequest();
    request.setInos(context.getParams().getInos());
    return calls_.pass(context, kj::mv(request));
  }
  kj::Promise<void> cancelLock(CancelLockContext context) override {
    auto request = inner_.cancelLockRequest();
    request.setTicket(context.getParams().getTicket());
    return calls_.pass(context, kj::mv(request));
  }
  kj::Promise<void> sync(SyncContext context) override {
    auto request = inner_.syncRequest();
    request.setMade(context.getParams().getMade());
    return calls_.pass(context, kj::mv(request));
  }
  kj::Promise<void> end(EndContext context) override {
    return calls_.pass(context, inner_.endRequest());
  }

  // --- the cluster ---

  kj::Promise<void> statfs(StatfsContext context) override {
    InodeId ino(context.getParams().getIno());
    auto request = inner_.statfsRequest();
    if (calls_.confinement().concerns(ino)) request.setIno(ino.value);
    toWire(fromWire(context.getParams().getPolicy()), request.initPolicy());
    return calls_.pass(context, kj::mv(request));
  }
  kj::Promise<void> view(ViewContext context) override {
    auto request = inner_.viewRequest();
    request.setKnown(context.getParams().getKnown());
    return calls_.pass(context, kj::mv(request)).then([this, context]() mutable {
      auto view = context.getResults().getView();
      bool isLive = false;
      for (auto id : view.getSessions()) isLive |= id == id_.value;
      auto sessions = view.initSessions(isLive ? 1 : 0);
      if (isLive) sessions.set(0, id_.value);
    });
  }
  kj::Promise<void> allot(AllotContext context) override {
    auto request = inner_.allotRequest();
    request.setBlocks(context.getParams().getBlocks());
    if (calls_.confinement().mayWriteBehind()) request.setInodes(context.getParams().getInodes());
    request.setOnChains(context.getParams().getOnChains());
    toWire(fromWire(context.getParams().getPolicy()), request.initPolicy());
    request.setSmall(context.getParams().getSmall());
    return calls_.change(context, kj::mv(request), unlessReadOnly);
  }

  // --- queries. LeaseGrants checks the offers of leases (`own`). ---

  kj::Promise<void> lookup(LookupContext context) override {
    auto params = context.getParams();
    InodeId parent(params.getParent());
    bool isHidden = calls_.confinement().tree().hides(parent, params.getName());
    bool isAboveTop = isHidden && params.getName() == meta::bytesOf("..");
    auto request = inner_.lookupRequest();
    request.setParent(parent.value);
    request.setName(isAboveTop ? meta::bytesOf(".") : Bytes(params.getName()));
    request.setSaved(params.getSaved());
    request.setOwn(params.getOwn());
    request.setListBelow(params.getListBelow());  // ListingReplies checks the right to list
    return calls_.query(context, kj::mv(request), [parent, isHidden, isAboveTop](Confinement& c) {
      auto err = c.search(parent);
      return err == Errno::OK && isHidden && !isAboveTop ? Errno::NO_ENT : err;
    });
  }
  kj::Promise<void> getattr(GetattrContext context) override {
    InodeId ino(context.getParams().getIno()), below(context.getParams().getBelow());
    auto request = inner_.getattrRequest();
    request.setIno(ino.value);
    request.setTakesReport(context.getParams().getTakesReport());
    if (below && calls_.confinement().tree().contains(below)) request.setBelow(below.value);
    return calls_.query(context, kj::mv(request), [ino](Confinement& c) { return c.see(ino); });
  }
  kj::Promise<void> readdir(ReaddirContext context) override {
    auto params = context.getParams();
    InodeId ino(params.getIno());
    auto request = inner_.readdirRequest();
    request.setIno(ino.value);
    request.setCookie(params.getCookie());
    // An answer with nothing but a hidden name would give no cookie to go on from.
    request.setEntriesMax(params.getEntriesMax() == 1 ? 2 : params.getEntriesMax());
    request.setAttrs(params.getAttrs() && calls_.confinement().tree().maySearch(ino));
    request.setAttrsOnlyAtEnd(params.getAttrsOnlyAtEnd());
    request.setOwn(params.getOwn());
    bool hasAttrs = request.getAttrs();
    return calls_.query(
        context, kj::mv(request),
        [ino, hasAttrs](Confinement& c) { return hasAttrs ? c.list(ino) : c.read(ino); },
        [ino](Confinement& c, auto& answer, auto results) {
          if (ino == c.tree().top()) results.setParent(ino.value);
          copyIf(
              answer.getEntries(), [&](unsigned size) { return results.initEntries(size); },
              [&](auto entry) { return !c.tree().hides(ino, entry.getName()); });
        });
  }
  kj::Promise<void> listTrees(ListTreesContext context) override {
    // ListingReplies checks each directory as it reads it.
    auto params = context.getParams();
    if (params.getTrees().size() > kDirEntriesPerAnswerMax)
      return calls_.refuse(context, [](Confinement&) { return Errno::INVAL; });
    auto request = inner_.listTreesRequest();
    request.setTrees(params.getTrees());
    request.setOwn(params.getOwn());
    request.setEntriesMax(params.getEntriesMax());
    return calls_.pass(context, kj::mv(request));
  }
  kj::Promise<void> readlink(ReadlinkContext context) override {
    InodeId ino(context.getParams().getIno());
    auto request = inner_.readlinkRequest();
    request.setIno(ino.value);
    return calls_.query(context, kj::mv(request), [ino](Confinement& c) { return c.see(ino); });
  }
  kj::Promise<void> rows(RowsContext context) override {
    InodeId ino(context.getParams().getIno());
    auto request = inner_.rowsRequest();
    request.setIno(ino.value);
    request.setFirst(context.getParams().getFirst());
    request.setCount(context.getParams().getCount());
    request.setSaved(context.getParams().getSaved());
    return calls_.query(context, kj::mv(request), [ino](Confinement& c) { return c.read(ino); });
  }
  kj::Promise<void> getxattr(GetxattrContext context) override {
    InodeId ino(context.getParams().getIno());
    auto name = context.getParams().getName();
    auto request = inner_.getxattrRequest();
    request.setIno(ino.value);
    request.setName(name);
    return calls_.query(context, kj::mv(request),
                        [ino, name](Confinement& c) { return c.readXattr(ino, name); });
  }
  kj::Promise<void> listxattr(ListxattrContext context) override {
    InodeId ino(context.getParams().getIno());
    auto request = inner_.listxattrRequest();
    request.setIno(ino.value);
    return calls_.query(context, kj::mv(request), [ino](Confinement& c) { return c.see(ino); });
  }
  kj::Promise<void> testLock(TestLockContext context) override {
    InodeId ino(context.getParams().getLock().getIno());
    auto request = inner_.testLockRequest();
    request.setLock(context.getParams().getLock());
    return calls_.query(context, kj::mv(request), [ino](Confinement& c) { return c.read(ino); });
  }
  kj::Promise<void> lastUse(LastUseContext context) override {
    auto params = context.getParams();
    InodeId ino(params.getIno());
    auto confinement = calls_.confinement();
    // A replay asks about its locks also for an inode that it is about to create (D5).
    if (confinement.mayWriteBehind() && !confinement.concerns(ino)) ino = InodeId();
    auto request = inner_.lastUseRequest();
    request.setIno(ino.value);
    request.setSessions(params.getSessions());
    request.setLocked(params.getLocked());
    bool isAbsent = !ino && confinement.mayWriteBehind();
    auto locked = request.getLocked();
    for (unsigned i = 0; i < locked.size(); ++i) {
      if (!confinement.concerns(InodeId(locked[i]))) locked.set(i, 0);
    }
    return calls_.query(
        context, kj::mv(request),
        [ino, isAbsent](Confinement& c) { return isAbsent ? Errno::OK : c.see(ino); },
        [ino](Confinement& c, auto&, auto results) {
          results.setPath(meta::bytesOf(c.tree().path(ino)));
        });
  }

  // --- changes ---

  kj::Promise<void> apply(ApplyContext context) override {
    auto params = context.getParams();
    auto command = params.getCommand();
    auto what = command.getDo();
    auto confinement = calls_.confinement();
    bool isAccess = what.isAccessed() || (what.isSetattr() && what.getSetattr().getAccess());
    if (isAccess && confinement.isReadOnly()) return kj::READY_NOW;
    if (auto err = checkClientCommand(command, id_); err != Errno::OK) {
      context.getResults().setErr(err);
      return kj::READY_NOW;
    }
    auto request = inner_.applyRequest();
    request.setCommand(command);
    request.setForgot(params.getForgot());
    request.setOwn(params.getOwn());
    confinement.rewrite(request.getCommand());
    return calls_.change(context, kj::mv(request),
                         [command](Confinement& c) { return c.command(command); });
  }
  kj::Promise<void> applyInOrder(ApplyInOrderContext context) override {
    // OrderedCommands checks and rewrites each command, as it does for takeOver().
    auto request = inner_.applyInOrderRequest();
    request.setCommands(context.getParams().getCommands());
    request.setKeepTimes(context.getParams().getKeepTimes());
    return calls_.change(context, kj::mv(request), needsWriteBehind);
  }
  kj::Promise<void> appliedRequests(AppliedRequestsContext context) override {
    auto request = inner_.appliedRequestsRequest();
    request.setSession(context.getParams().getSession());
    return calls_.change(context, kj::mv(request), needsWriteBehind);
  }
  kj::Promise<void> acquire(AcquireContext context) override {
    InodeId ino(context.getParams().getIno());
    auto request = inner_.acquireRequest();
    request.setIno(ino.value);
    request.setRelocates(context.getParams().getRelocates());
    return calls_.change(context, kj::mv(request), [ino](Confinement& c) { return c.lease(ino); });
  }
  kj::Promise<void> lock(LockContext context) override {
    auto params = context.getParams();
    auto request = inner_.lockRequest();
    request.setLock(params.getLock());
    request.setWait(params.getWait());
    request.setTicket(params.getTicket());
    return calls_.change(context, kj::mv(request), [params](Confinement& c) {
      auto lock = fromWire(params.getLock());
      return lock.ok() ? c.lock(*lock) : lock.err();
    });
  }

  // --- history. PastQueries and SnapshotQueries leave out what lies outside. ---

  kj::Promise<void> lookupAt(LookupAtContext context) override {
    auto params = context.getParams();
    InodeId directory(params.getDirectory());
    bool isSelf = params.getName().size() == 0;
    bool opens = params.hasOpener() && !isSelf;
    auto request = inner_.lookupAtRequest();
    request.setDirectory(directory.value);
    request.setName(params.getName());
    request.setAt(params.getAt());
    request.setFirstRow(params.getFirstRow());
    request.setRowCount(params.getRowCount());
    request.setXattrs(params.getXattrs());
    request.setRoot(calls_.confinement().historyRoot(InodeId(params.getRoot())).value);
    if (params.hasOpener()) {
      request.setOpener(params.getOpener());
      calls_.confinement().rewrite(request.getOpener());
    }
    if (params.getSnapshot() != 0 || params.hasSnapshotName()) {
      request.setSnapshot(params.getSnapshot());
      if (params.hasSnapshotName()) request.setSnapshotName(params.getSnapshotName());
      return calls_.pass(context, kj::mv(request));
    }
    return calls_.query(
        context, kj::mv(request),
        [directory, isSelf](Confinement& c) {
          return isSelf ? c.see(directory) : c.search(directory);
        },
        [opens](Confinement& c, auto& answer, auto results) {
          InodeId ino(answer.getAttr().getIno());
          if (c.read(ino) != Errno::OK) {
            results.initRows(0);
            bool wouldReadZeros = answer.getRows().size() != 0;
            if ((opens && ino) || wouldReadZeros) results.setErr(Errno::ACCESS);
          }
          copyIf(
              answer.getXattrs(), [&](unsigned size) { return results.initXattrs(size); },
              [&](auto xattr) { return c.readXattr(ino, xattr.getName()) == Errno::OK; });
        });
  }
  kj::Promise<void> readdirAt(ReaddirAtContext context) override {
    auto params = context.getParams();
    InodeId directory(params.getDirectory());
    auto request = inner_.readdirAtRequest();
    request.setDirectory(directory.value);
    request.setAt(params.getAt());
    request.setCookie(params.getCookie());
    request.setEntriesMax(params.getEntriesMax());
    request.setRoot(calls_.confinement().historyRoot(InodeId(params.getRoot())).value);
    request.setSnapshot(params.getSnapshot());
    if (params.getSnapshot() != 0) return calls_.pass(context, kj::mv(request));
    return calls_.query(context, kj::mv(request),
                        [directory](Confinement& c) { return c.list(directory); });
  }
  kj::Promise<void> versions(VersionsContext context) override {
    auto scope = context.getParams().getScope();
    auto request = inner_.versionsRequest();
    setScope(request, scope);
    return calls_.query(context, kj::mv(request),
                        [scope](Confinement& c) { return c.scope(scope); });
  }
  kj::Promise<void> deleted(DeletedContext context) override {
    auto scope = context.getParams().getScope();
    auto request = inner_.deletedRequest();
    setScope(request, scope);
    request.setRecursive(context.getParams().getRecursive());
    request.setCursor(context.getParams().getCursor());
    return calls_.query(context, kj::mv(request),
                        [scope](Confinement& c) { return c.scope(scope); });
  }
  kj::Promise<void> purge(PurgeContext context) override {
    auto scope = context.getParams().getScope();
    auto request = inner_.purgeRequest();
    setScope(request, scope);
    request.setCursor(context.getParams().getCursor());
    return calls_.change(context, kj::mv(request), [scope](Confinement& c) {
      return c.isReadOnly() ? Errno::RO_FS : c.scope(scope);
    });
  }
  kj::Promise<void> keeping(KeepingContext context) override {
    auto params = context.getParams();
    auto request = inner_.keepingRequest();
    request.setDirectory(params.getDirectory());
    request.setCredentials(params.getCredentials());
    calls_.confinement().rewrite(request.getCredentials());
    if (params.hasSet()) request.setSet(params.getSet());
    return calls_.change(context, kj::mv(request), [params](Confinement& c) {
      auto err = c.see(InodeId(params.getDirectory()));
      if (err != Errno::OK || !params.hasSet()) return err;
      return c.isReadOnly() ? Errno::RO_FS : c.see(InodeId(params.getSet().getDirectory()));
    });
  }

  // --- quotas and snapshots ---

  kj::Promise<void> usage(UsageContext context) override {
    InodeId directory(context.getParams().getDirectory());
    auto request = inner_.usageRequest();
    request.setDirectory(directory.value);
    request.setSettle(context.getParams().getSettle());
    return calls_.query(context, kj::mv(request),
                        [directory](Confinement& c) { return c.list(directory); });
  }
  kj::Promise<void> quotas(QuotasContext context) override {
    auto request = inner_.quotasRequest();
    request.setDefaults(context.getParams().getDefaults());
    return listBelow(context, kj::mv(request));
  }
  kj::Promise<void> historyUsage(HistoryUsageContext context) override {
    auto params = context.getParams();
    InodeId directory(params.getDirectory());
    auto request = inner_.historyUsageRequest();
    request.setDirectory(directory.value);
    request.setCursor(params.getCursor());
    request.setCredentials(params.getCredentials());
    calls_.confinement().rewrite(request.getCredentials());
    return calls_.query(context, kj::mv(request),
                        [directory](Confinement& c) { return c.list(directory); });
  }

  kj::Promise<void> setQuota(SetQuotaContext context) override { return calls_.forbid(context); }
  kj::Promise<void> setDefaultQuota(SetDefaultQuotaContext context) override {
    return calls_.forbid(context);
  }
  kj::Promise<void> offsite(OffsiteContext context) override { return calls_.forbid(context); }
  kj::Promise<void> changeOffsite(ChangeOffsiteContext context) override {
    return calls_.forbid(context);
  }
  kj::Promise<void> loadLimits(LoadLimitsContext context) override {
    return calls_.forbid(context);
  }
  kj::Promise<void> setLoadLimit(SetLoadLimitContext context) override {
    return calls_.forbid(context);
  }
  kj::Promise<void> settings(SettingsContext context) override { return calls_.forbid(context); }
  kj::Promise<void> reserve(ReserveContext context) override {
    auto params = context.getParams();
    auto request = inner_.reserveRequest();
    // One that lies above the subtree applies to its top too.
    auto confinement = calls_.confinement();
    InodeId quota(params.getQuota());
    request.setQuota(confinement.concerns(quota) ? quota.value : confinement.tree().top().value);
    request.setHeld(params.getHeld());
    request.setNeededBytes(params.getNeededBytes());
    request.setWanted(params.getWanted());
    return calls_.change(context, kj::mv(request), unlessReadOnly);
  }
  kj::Promise<void> snapshots(SnapshotsContext context) override {
    auto request = inner_.snapshotsRequest();
    request.setBelow(context.getParams().getBelow());
    return listBelow(context, kj::mv(request));
  }
  kj::Promise<void> changeSnapshots(ChangeSnapshotsContext context) override {
    auto request = inner_.changeSnapshotsRequest();
    request.setCredentials(context.getParams().getCredentials());
    calls_.confinement().rewrite(request.getCredentials());
    request.setChange(context.getParams().getChange());
    if (calls_.confinement().concerns(InodeId(context.getParams().getRollsBack())))
      request.setRollsBack(context.getParams().getRollsBack());
    if (request.getChange().isPin() || request.getChange().isUnpin())
      return calls_.pass(context,
                         kj::mv(request));  // a read-only machine copies from snapshots too
    return calls_.change(context, kj::mv(request), unlessReadOnly);
  }
  kj::Promise<void> diff(DiffContext context) override {
    auto request = inner_.diffRequest();
    request.setQuery(context.getParams().getQuery());
    calls_.confinement().rewrite(request.getQuery().getCredentials());
    InodeId directory(request.getQuery().getDirectory());
    return calls_.query(context, kj::mv(request),
                        [directory](Confinement& c) { return c.search(directory); });
  }

  // --- storage policies ---

  kj::Promise<void> nearestPolicy(NearestPolicyContext context) override {
    InodeId directory(context.getParams().getDirectory());
    auto request = inner_.nearestPolicyRequest();
    request.setDirectory(directory.value);
    return calls_.query(context, kj::mv(request),
                        [directory](Confinement& c) { return c.see(directory); });
  }
  kj::Promise<void> policies(PoliciesContext context) override {
    return listBelow(context, inner_.policiesRequest());
  }
  kj::Promise<void> planPolicy(PlanPolicyContext context) override {
    auto set = context.getParams().getSet();
    InodeId directory(set.getDirectory());
    auto request = inner_.planPolicyRequest();
    request.initSet().setDirectory(directory.value);
    if (set.hasPolicy()) toWire(fromWire(set.getPolicy()), request.getSet().initPolicy());
    if (set.hasCold()) toWire(fromWire(set.getCold()), request.getSet().initCold());
    return calls_.query(context, kj::mv(request),
                        [directory](Confinement& c) { return c.see(directory); });
  }
  kj::Promise<void> setPolicy(SetPolicyContext context) override { return calls_.forbid(context); }

  // --- the change feed. ChangeService leaves out what lies outside. ---

  kj::Promise<void> changes(ChangesContext context) override {
    auto request = inner_.changesRequest();
    request.setQuery(context.getParams().getQuery());
    if (request.getQuery().hasUser()) calls_.confinement().rewrite(request.getQuery().getUser());
    return calls_.pass(context, kj::mv(request));
  }
  kj::Promise<void> watched(WatchedContext context) override {
    auto request = inner_.watchedRequest();
    request.setRoot(context.getParams().getRoot());
    return calls_.pass(context, kj::mv(request));
  }

  // --- lost data ---

  kj::Promise<void> checkFile(CheckFileContext context) override {
    auto params = context.getParams();
    auto request = inner_.checkFileRequest();
    request.setIno(params.getIno());
    request.setSnapshot(params.getSnapshot());
    request.setFirst(params.getFirst());
    request.setSuspectedOnly(params.getSuspectedOnly());
    return calls_.query(context, kj::mv(request),
                        [file = InodeId(params.getIno()), snapshot = params.getSnapshot()](
                            Confinement& c) { return c.readIn(snapshot, file); });
  }
  kj::Promise<void> suspectsLoss(SuspectsLossContext context) override {
    return calls_.pass(context, inner_.suspectsLossRequest());
  }

 private:
  template <typename Context, typename Request>
  kj::Promise<void> listBelow(Context context, Request request) {
    auto params = context.getParams();
    InodeId directory(params.getDirectory());
    request.setDirectory(directory.value);
    request.setAfter(params.getAfter());
    request.setCredentials(params.getCredentials());
    calls_.confinement().rewrite(request.getCredentials());
    return calls_.query(context, kj::mv(request),
                        [directory](Confinement& c) { return c.search(directory); });
  }

  template <typename Request> void setScope(Request& request, schema::PastScope::Reader scope) {
    request.setScope(scope);
    calls_.confinement().rewrite(request.getScope());
  }

  schema::Session::Client inner_;
  const SessionId id_;
  ConfinedCalls calls_;
};

}  // namespace

schema::Session::Client newRestrictedSession(schema::Session::Client inner, SessionId id,
                                             kj::Function<Confinement()> confinement) {
  return kj::heap<RestrictedSession>(kj::mv(inner), id, kj::mv(confinement));
}

}  // namespace dfs
