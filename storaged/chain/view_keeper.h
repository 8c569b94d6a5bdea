#pragma once
// The daemon's view of the cluster, and its own right to serve.
//
// Thread: the loop's. Owner: Server. Invariants:
//   1. The view never goes back to an older version.
//   2. The right to serve ends by the clock (bootMs) at a time counted from when the answered beat
//      was sent (C4). It is compared by every check and again at every reply; no timer ends it.
//   3. A chain counts as served only in a view that knows this incarnation of the daemon, and only
//      after what a start or an outage left there has been settled (recovering).

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"
#include "common/cluster/versions.h"
#include "common/cluster/view.h"

#include <rpc-schema/storage.capnp.h>

#include <kj/function.h>

#include <map>
#include <set>
#include <vector>

namespace dfs {

struct RequestContext {
  // The sender's view version, session, chain epoch and cluster: schema::At.
  uint64_t view = 0;
  SessionId session;
  uint64_t epoch = 0;
  uint64_t cluster = 0;
};
inline RequestContext fromWire(schema::At::Reader r) {
  return {r.getView(), SessionId(r.getSession()), r.getEpoch(), r.getCluster()};
}

uint64_t manifestsLostAt(const ChainInfo& chain);  // the latest of its stripes

class ViewKeeper {
 public:
  explicit ViewKeeper(Env& env) : env_(env) {}
  KJ_DISALLOW_COPY(ViewKeeper);

  void registered(NodeId self, Uuid cluster, uint64_t incarnation);
  void install(View view);
  // Ignored unless newer. REQUIRES: asked for after registered(), so that a view from before this
  // incarnation is never taken (C4).
  void onInstall(kj::Function<void()> hook) { hooks_.push_back(kj::mv(hook)); }
  // Called in each install, before anybody who waits goes on. REQUIRES: its owner goes with us.
  const std::vector<ChainId>& reconfigured() const { return reconfigured_; }
  // The chains that have a new epoch in the last installed view.
  void extendRight(uint64_t untilBootMs);
  void loseRight() { rightUntilMs_ = 0; }

  const View& view() const { return view_; }
  NodeId self() const { return self_; }
  bool mayServe() const;
  kj::Promise<void> changed() { return changed_.next(); }
  // The next installed view, or the end of a recovery.
  kj::Promise<void> moved(ChainId chain, uint64_t epoch);
  // Resolves when the chain is no longer in that epoch.

  Task<Errno> caughtUp(RequestContext sender);
  // Waits, at most kViewWaitMs, for a view that is not older than the sender's. WRONG_CLUSTER;
  // WRONG_EPOCH if it does not come.
  Errno admits(const RequestContext& sender, ChainId chain) const;
  // May a client's request be served by this member now: cluster, right, session (0 passes), epoch,
  // state. WRONG_CLUSTER, WRONG_EPOCH, NOT_LIVE.
  Errno admitsHead(const RequestContext& sender, ChainId chain) const;
  // The same, and this member is the head.
  Errno admitsReplica(const RequestContext& sender, ChainId chain) const;
  // May a predecessor's update enter here: cluster, epoch, state serving or syncing. Ended sessions
  // pass (C3).
  Errno checkCluster(
      const RequestContext& sender) const;  // WRONG_CLUSTER; AGAIN before the first view
  RequestContext ownContext(uint64_t epoch) const {
    return {view_.version, {}, epoch, view_.cluster.low};
  }
  void fillContext(schema::At::Builder b, uint64_t epoch) const;  // with that

  bool isOnline(NodeId node) const;
  bool isHead(ChainId chain) const;
  bool isComplete(ChainId chain) const;
  // Enough members serve, no other is listed, and neither a manifest nor a latecomer is awaited.
  const Stripe* stripe(StripeId id) const;    // null: none. Valid until the next view
  bool predatesRestore(BlockId block) const;  // its id was given before the last one (N6)
  bool serves(ChainId chain) const;                       // by the view; not asking for the right
  MemberState stateOf(ChainId chain, NodeId node) const;  // OFFLINE if it is no member
  MemberState stateIn(ChainId chain) const { return stateOf(chain, self_); }
  uint64_t epochOf(ChainId chain) const;  // 0: no such chain

  std::vector<ChainId> recovering() const { return {recovering_.begin(), recovering_.end()}; }
  bool recovers(ChainId chain) const { return recovering_.count(chain) != 0; }
  bool compares(ChainId chain) const;
  // Nobody serves it, and this member was chosen to: first it compares what it has with the others
  // that served last (C5).
  void recovered(ChainId chain);
  void markSynced(ChainId chain);  // it is complete and durable here; ignored unless SYNCING
  const std::map<ChainId, uint64_t>& synced() const { return synced_; }
  // Those that this member asks to serve, with their epochs (Y6).

  uint64_t lateSince(
      ChainId chain) const;  // as Latecomer::epoch of this store; 0: it is none (C17)
  bool hasLatecomers(ChainId chain) const;
  // Then only a write may raise a block's version, or it could pass that of a write which was lost.
  void markCompared(ChainId chain, uint64_t epoch);  // ignored unless that is lateSince()
  const std::map<ChainId, uint64_t>& compared() const { return compared_; }

  bool caughtUpWithChains() const;
  // It serves each of its chains, except those that have all their replicas without it.

  bool untouched() const { return untouched_; }
  // Since this start no chain has been served here, nor resynced.
  bool owesNothing() const;
  // No chain waits for what an earlier start had, or is being settled.

 private:
  bool knowsUs() const;

  Env& env_;
  NodeId self_;
  Uuid cluster_;
  uint64_t incarnation_ = 0;
  uint64_t rightUntilMs_ = 0;
  View view_;
  std::set<ChainId> recovering_;
  std::map<ChainId, uint64_t> synced_;
  std::map<ChainId, uint64_t> compared_;
  std::vector<ChainId> reconfigured_;
  bool untouched_ = true;
  std::vector<kj::Function<void()>> hooks_;
  Signal changed_;
};

}  // namespace dfs
