#include "nameserver/admin/admin.h"

#include "common/base/identity.h"
#include "common/base/limits.h"
#include "nameserver/cluster/stripe_wire.h"
#include "nameserver/meta/block_references.h"
#include "nameserver/meta/history/past_queries.h"
#include "nameserver/meta/policy_records.h"
#include "nameserver/meta/snapshots/preimages.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint32_t kPathsMax = 4096;
constexpr uint32_t kLocksAskedMax = 512;  // of several inodes
constexpr uint32_t kLocksOfOneMax = 2048;
constexpr auto kFirstLoadReports = 2 * kj::SECONDS;  // until then a new leader sees an idle cluster

}  // namespace

Admin& Admin::Link::get() {
  if (admin == nullptr)
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the name server stops"));
  return *admin;
}

class Admin::Server final : public schema::Admin::Server {
 public:
  Server(kj::Own<Link> link, std::string caller) : link_(kj::mv(link)), caller_(kj::mv(caller)) {}

 protected:
#define DFS_FORWARD(rpc, Name)                              \
  kj::Promise<void> rpc(Name##Context context) override {   \
    return admin().calls_.wrap<void>(admin().rpc(context)); \
  }
  DFS_FORWARD(status, Status)
  DFS_FORWARD(view, View)
  DFS_FORWARD(resolve, Resolve)
  DFS_FORWARD(rows, Rows)
  DFS_FORWARD(check, Check)
  DFS_FORWARD(namedBlocks, NamedBlocks)
  DFS_FORWARD(blockUses, BlockUses)
  DFS_FORWARD(blockPaths, BlockPaths)
  DFS_FORWARD(paths, Paths)
  DFS_FORWARD(settle, Settle)
  DFS_FORWARD(locks, Locks)
  DFS_FORWARD(load, Load)
  DFS_FORWARD(giveUpDisk, GiveUpDisk)
  DFS_FORWARD(order, Order)
  DFS_FORWARD(discard, Discard)
  DFS_FORWARD(stripes, Stripes)
  DFS_FORWARD(purge, Purge)
  DFS_FORWARD(dump, Dump)
  DFS_FORWARD(backUp, BackUp)
#undef DFS_FORWARD
  kj::Promise<void> breakLocks(BreakLocksContext context) override {
    return admin().calls_.wrap<void>(admin().breakLocks(context, caller_));
  }

 private:
  Admin& admin() {
    return link_->get();
  }

  kj::Own<Link> link_;
  const std::string caller_;  // as RpcCaller::text()
};

Admin::Admin(Env& env, ScannedKv& kv, Queries& queries, Replicator& replicator, Cluster& cluster,
             Sessions& sessions, BlockScan& blocks, FindingsKeeper& findings, Backups& backups,
             AdminOptions options)
    : env_(env),
      kv_(kv),
      queries_(queries),
      replicator_(replicator),
      cluster_(cluster),
      sessions_(sessions),
      blocks_(blocks),
      findings_(findings),
      backups_(backups),
      options_(kj::mv(options)),
      link_(kj::refcounted<Link>(*this)) {}

Admin::~Admin() noexcept(false) {
  link_->admin = nullptr;
  calls_.cancel(KJ_EXCEPTION(DISCONNECTED, "the name server stops"));
}

schema::Admin::Client Admin::client(const RpcCaller& caller) {
  return kj::heap<Server>(kj::addRef(*link_), caller.text());
}

Task<void> Admin::view(Ctx<schema::Admin::ViewParams, schema::Admin::ViewResults> context) {
  co_await replicator_.confirm();
  auto view = queries_.view();
  auto reply = context.getResults().initView();
  toWire(view, reply);
  std::vector<const ChainInfo*> withLatecomers;
  for (const auto& [id, chain] : view.chains) {
    if (!chain.latecomers.empty()) withLatecomers.push_back(&chain);
  }
  setLatecomers(reply, withLatecomers);
}

Task<Outcome<InodeAttr>> Admin::resolvePath(Bytes path) {
  // REQUIRES: the path outlives it. A mount may know names that it has not told yet.
  auto at = queries_.getattr(kRootInode);
  for (size_t i = 0; i < path.size();) {
    size_t end = i;
    while (end < path.size() && path[end] != '/') ++end;
    if (end > i) {
      if (!at.ok()) co_return kj::mv(at);
      co_await sessions_.recallLease(at->ino);
      auto found = queries_.lookup(at->ino, path.slice(i, end));
      if (!found.ok()) co_return found.err();
      at = queries_.getattr(found->ino);
    }
    i = end + 1;
  }
  co_return kj::mv(at);
}

Task<void> Admin::resolve(
    Ctx<schema::Admin::ResolveParams, schema::Admin::ResolveResults> context) {
  auto path = context.getParams().getPath();
  auto results = context.getResults();
  if (path.size() > kPathsMax) {
    results.setErr(Errno::NAME_TOO_LONG);
    co_return;
  }
  co_await replicator_.confirm();
  auto attr = co_await resolvePath(path);
  results.setErr(attr.err());
  if (attr.ok()) toWire(*attr, results.initAttr());
}

Task<void> Admin::rows(Ctx<schema::Admin::RowsParams, schema::Admin::RowsResults> context) {
  auto params = context.getParams();
  auto results = context.getResults();
  co_await replicator_.confirm();
  auto max = std::min(params.getCount(), kRowsPerAnswerMax);
  if (max == 0) max = kRowsPerAnswerMax;
  auto rows = queries_.rows(InodeId(params.getIno()), params.getFirst(), UINT64_MAX, max);
  results.setErr(rows.err());
  if (!rows.ok()) co_return;
  if (auto store = queries_.store(); params.getFirst() == 0) {
    InodeId ino(params.getIno());
    toWire(meta::policyOf(store, ino), results.initPolicy());
    results.setColdAboveBytes(meta::coldAboveBytes(store, ino, env_.clock.wallTime().sec));
  }
  results.setAtEnd(rows->size() < max);
  auto list = results.initRows(static_cast<unsigned>(rows->size()));
  for (unsigned i = 0; i < list.size(); ++i) toWire((*rows)[i], list[i]);
}

Task<void> Admin::check(Ctx<schema::Admin::CheckParams, schema::Admin::CheckResults> context) {
  co_await replicator_.confirm();
  auto step = dfs::check(kv_, context.getParams().getCursor());
  auto results = context.getResults();
  auto problems = results.initProblems(static_cast<unsigned>(step.problems.size()));
  for (unsigned i = 0; i < problems.size(); ++i) {
    problems[i].setText(step.problems[i].text.c_str());
    problems[i].setSeverity(step.problems[i].severity);
  }
  results.setNext(asBytes(step.next));
  results.setInodes(step.inodes);
  results.setRows(step.rows);
}

Task<void> Admin::namedBlocks(
    Ctx<schema::Admin::NamedBlocksParams, schema::Admin::NamedBlocksResults> context) {
  auto params = context.getParams();
  co_await replicator_.confirm();
  auto max = std::min(params.getBlocksMax(), kInventoryBlocksMax);
  if (max == 0) max = kInventoryBlocksMax;
  BlockId above(params.getAbove());
  auto named = queries_.namedBlocks(above, max);
  // What lies in a range that a session still has, and is named nowhere, in between.
  auto handedOut = queries_.handedOut(above, max);
  size_t n = 0, h = 0;
  std::vector<Queries::NamedBlock> all;
  while (all.size() < max && (n < named.size() || h < handedOut.size())) {
    if (n < named.size() && (h == handedOut.size() || named[n].block <= handedOut[h])) {
      if (h < handedOut.size() && named[n].block == handedOut[h]) ++h;
      all.push_back(named[n++]);
    } else {
      all.push_back({handedOut[h++], InodeId(), 0, 0, schema::Admin::Use::HANDED_OUT});
    }
  }
  auto results = context.getResults();
  results.setAtEnd(all.size() < max);
  auto list = results.initBlocks(static_cast<unsigned>(all.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setBlock(all[i].block.value);
    list[i].setIno(all[i].ino.value);
    list[i].setIndex(all[i].index);
    list[i].setEnd(all[i].end);
    list[i].setUse(all[i].use);
  }
}

Task<void> Admin::blockUses(
    Ctx<schema::Admin::BlockUsesParams, schema::Admin::BlockUsesResults> context) {
  co_await replicator_.confirm();
  auto after = context.getParams().getAfter();
  auto uses =
      dfs::blockUses(kv_, {BlockId(after.getBlock()), InodeId(after.getIno()), after.getIndex()},
                     kInventoryBlocksMax);
  auto store = queries_.store();
  auto list = context.getResults().initUses(static_cast<unsigned>(uses.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setBlock(uses[i].block.value);
    list[i].setIno(uses[i].ino.value);
    list[i].setIndex(uses[i].index);
    list[i].setEnd(uses[i].end);
    list[i].setUser(userOf(kv_, uses[i]));
    list[i].setBackupEpoch(backupEpoch(kv_, uses[i].block.chain()));
    list[i].setNotLive(meta::liveEnd(store, uses[i]) == 0);
    if (store.fromBeforeLeap(uses[i].block) && meta::newestContaining(store, uses[i].ino) != 0)
      list[i].setOverwriteEpoch(meta::overwriteEpoch(store, uses[i].block.chain(), 0));
  }
}

Task<void> Admin::blockPaths(
    Ctx<schema::Admin::BlockPathsParams, schema::Admin::BlockPathsResults> context) {
  constexpr size_t kPathBytesMax = 256U << 10;  // well within a frame
  co_await replicator_.confirm();
  auto params = context.getParams();
  auto asked = params.getUse();
  BlockUse use{BlockId(asked.getBlock()), InodeId(asked.getIno()), asked.getIndex()};
  auto writtenIn = params.getWrittenIn();
  auto store = queries_.store();
  std::vector<std::string> paths;
  if (writtenIn == 0 && meta::liveEnd(store, use) > params.getFromByte()) {
    auto live = queries_.paths(use.ino);
    if (live.ok() && !live->empty()) paths.push_back(live->front());
  }
  size_t bytes = 0, more = 0;
  for (auto [snapshot, end] : meta::snapshotsUsing(store, use)) {
    if (end <= params.getFromByte()) continue;
    if (writtenIn != 0 && !meta::isOverwritten(store, use.block, writtenIn, snapshot)) continue;
    if (bytes < kPathBytesMax) {
      bytes += paths.emplace_back(meta::pathInSnapshot(kv_, snapshot, use.ino)).size();
    } else {
      ++more;
    }
  }
  context.getResults().setMore(more);
  auto list = context.getResults().initPaths(paths.size());
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, asBytes(paths[i]));
}

Task<void> Admin::paths(Ctx<schema::Admin::PathsParams, schema::Admin::PathsResults> context) {
  co_await replicator_.confirm();
  auto results = context.getResults();
  InodeId ino(context.getParams().getIno());
  auto paths = queries_.paths(ino);
  auto store = queries_.store();
  auto snapshot = meta::findSnapshot(store, meta::newestContaining(store, ino));
  if (snapshot && (!paths.ok() || paths->empty())) {
    paths = std::vector{"inode " + std::to_string(ino.value) + " (deleted, but in the snapshot " + snapshot->name + ")"};
  } else if (queries_.past().isKept(ino) ||
             (queries_.isOrphan(ino) && queries_.past().holds(ino))) {
    paths = std::vector{queries_.past().lastPath(ino) + " (deleted, or an old version: `dfs trash purge` drops it)"};
  }
  results.setErr(paths.err());
  if (!paths.ok()) co_return;
  auto count = static_cast<unsigned>(std::min<size_t>(paths->size(), 256));  // a frame has a bound
  auto list = results.initPaths(count);
  for (unsigned i = 0; i < count; ++i) list.set(i, asBytes((*paths)[i]));
}

Task<void> Admin::settle(Ctx<schema::Admin::SettleParams, schema::Admin::SettleResults> context) {
  co_await sessions_.whenServing();
  co_await replicator_.confirm();
  co_await sessions_.recallAllLeases();
  context.getResults().setErr(Errno::OK);
}

Task<void> Admin::load(Ctx<schema::Admin::LoadParams, schema::Admin::LoadResults> context) {
  co_await env_.clock.timer().atTime(began_ + kFirstLoadReports);
  co_await replicator_.confirm();
  auto report = sessions_.reports().load();
  report.limits = sessions_.loadLimits();
  context.getResults().setJson(toJson(report).c_str());
}

Task<void> Admin::locks(Ctx<schema::Admin::LocksParams, schema::Admin::LocksResults> context) {
  auto params = context.getParams();
  co_await sessions_.whenServing();
  co_await sessions_.recallLockDelegations();
  co_await replicator_.confirm();
  auto max = std::min(params.getLocksMax(), kLocksAskedMax);
  if (max == 0) max = kLocksAskedMax;
  auto locks = sessions_.reports().locks(InodeId(params.getAbove()), max);
  auto results = context.getResults();
  results.setAtEnd(locks.empty());
  if (locks.size() > kLocksOfOneMax) locks.resize(kLocksOfOneMax);
  auto list = results.initLocks(static_cast<unsigned>(locks.size()));
  auto wall = env_.clock.wallTime();
  uint64_t wallMs = static_cast<uint64_t>(wall.sec) * 1000 + wall.nsec / 1'000'000;
  InodeId last;
  for (unsigned i = 0; i < list.size(); ++i) {
    auto& [report, path, host, mount] = locks[i];
    auto& lock = report.lock;
    list[i].setIno(lock.ino.value);
    if (lock.ino != last) list[i].setPath(path.c_str());
    last = lock.ino;
    list[i].setHost(host.c_str());
    list[i].setMount(mount.c_str());
    list[i].setPid(lock.pid);
    list[i].setUid(lock.uid);
    list[i].setSession(report.session.value);
    list[i].setOwner(lock.owner);
    list[i].setFlock(lock.space == schema::FileLock::Space::FLOCK);
    list[i].setWrite(lock.kind == schema::FileLock::Kind::WRITE);
    list[i].setStart(lock.span.start);
    list[i].setEnd(lock.span.end);
    list[i].setWaiting(report.waiting);
    list[i].setSinceMs(wallMs - std::min(wallMs, env_.clock.bootMs() - report.sinceMs));
  }
}

}  // namespace dfs
