#include "storaged/chain/view_keeper.h"

#include "common/async/retry.h"
#include "common/base/limits.h"
#include "common/cluster/moment.h"

namespace dfs {
namespace {

MemberState stateIn(const View& view, NodeId node, ChainId id) {
  auto chain = view.chain(id);
  if (chain == nullptr) return MemberState::OFFLINE;
  return chain->stateOf(node).orDefault(MemberState::OFFLINE);
}

bool comparesIn(const View& view, NodeId node, ChainId id) {
  return stateIn(view, node, id) == MemberState::SYNCING && view.chain(id)->servingCount() == 0;
}

}  // namespace

void ViewKeeper::registered(NodeId self, Uuid cluster, uint64_t incarnation) {
  // Another id than before: the name server was put back from a copy that did not know this store (N6). All views are newer then.
  self_ = self;
  cluster_ = cluster;
  incarnation_ = incarnation;
}

void ViewKeeper::install(View view) {
  if (view.version <= view_.version) return;
  KJ_REQUIRE(view.cluster == cluster_, "a view of another cluster");
  reconfigured_.clear();
  for (auto& entry : view.chains) {
    auto id = entry.first;
    if (entry.second.epoch != epochOf(id)) reconfigured_.push_back(id);
    auto before = dfs::stateIn(view_, self_, id);
    auto now = dfs::stateIn(view, self_, id);
    untouched_ = untouched_ && !takesUpdates(now);
    if (comparesIn(view, self_, id)) {
      // Also anew in each epoch: another member may have come with what it has.
      if (view.chain(id)->epoch != epochOf(id)) recovering_.insert(id);
    } else if (now != MemberState::SERVING) {
      recovering_.erase(id);
    } else if (!takesUpdates(before)) {
      // Serving without having been resynced: what lies uncommitted here is the chain's now.
      recovering_.insert(id);
    }
  }
  view_ = kj::mv(view);
  std::erase_if(synced_, [this](const auto& entry) {
    return epochOf(entry.first) != entry.second || stateIn(entry.first) != MemberState::SYNCING;
  });
  std::erase_if(compared_,
                [this](const auto& entry) { return lateSince(entry.first) != entry.second; });
  for (auto& hook : hooks_) hook();
  changed_.wake();
}

void ViewKeeper::recovered(ChainId chain) {
  recovering_.erase(chain);
  changed_.wake();
}

void ViewKeeper::markSynced(ChainId chain) {
  if (stateIn(chain) == MemberState::SYNCING) synced_[chain] = epochOf(chain);
}

uint64_t ViewKeeper::lateSince(ChainId chain) const {
  const auto* late = view_.chain(chain) == nullptr ? nullptr : view_.chain(chain)->latecomer(self_);
  return late == nullptr ? 0 : late->epoch;
}

bool ViewKeeper::hasLatecomers(ChainId chain) const {
  return view_.chain(chain) != nullptr && !view_.chain(chain)->latecomers.empty();
}

void ViewKeeper::markCompared(ChainId chain, uint64_t epoch) {
  if (lateSince(chain) == epoch) compared_[chain] = epoch;
}

void ViewKeeper::extendRight(uint64_t untilBootMs) {
  rightUntilMs_ = kj::max(rightUntilMs_, untilBootMs);
}

bool ViewKeeper::mayServe() const {
  return env_.clock.bootMs() < rightUntilMs_;
}

bool ViewKeeper::knowsUs() const {
  auto node = view_.node(self_);
  return node != nullptr && node->incarnation == incarnation_;
}

bool ViewKeeper::compares(ChainId chain) const {
  return comparesIn(view_, self_, chain);
}

bool ViewKeeper::owesNothing() const {
  if (!knowsUs() || !recovering_.empty()) return false;
  for (auto& [id, chain] : view_.chains) {
    if (stateIn(id) == MemberState::LAST_SERVING || compares(id)) return false;
  }
  return true;
}

bool ViewKeeper::caughtUpWithChains() const {
  if (!knowsUs() || !recovering_.empty()) return false;
  for (auto& [id, chain] : view_.chains) {
    bool needed = chain.stateOf(self_) != nullptr && chain.servingCount() < chain.replicas;
    if (needed && !serves(id)) return false;
  }
  return true;
}

MemberState ViewKeeper::stateOf(ChainId chain, NodeId node) const {
  return dfs::stateIn(view_, node, chain);
}

uint64_t ViewKeeper::epochOf(ChainId chain) const {
  auto c = view_.chain(chain);
  return c == nullptr ? 0 : c->epoch;
}

uint64_t manifestsLostAt(const ChainInfo& chain) {
  uint64_t epoch = 0;
  for (const auto& stripe : chain.stripes) epoch = std::max(epoch, stripe.manifestsLostAt);
  return epoch;
}

Errno ViewKeeper::checkCluster(const RequestContext& sender) const {
  if (sender.cluster == view_.cluster.low) return Errno::OK;
  return view_.cluster ? Errno::WRONG_CLUSTER : Errno::AGAIN;
}

void ViewKeeper::fillContext(schema::At::Builder b, uint64_t epoch) const {
  b.setView(view_.version);
  b.setEpoch(epoch);
  b.setCluster(view_.cluster.low);
}

bool ViewKeeper::isOnline(NodeId node) const {
  return view_.node(node) != nullptr && view_.node(node)->online;
}

bool ViewKeeper::isHead(ChainId chain) const {
  return view_.chain(chain) != nullptr && view_.chain(chain)->head().orDefault(NodeId()) == self_;
}

bool ViewKeeper::isComplete(ChainId id) const {
  const auto* chain = view_.chain(id);
  return chain != nullptr && chain->servingCount() == chain->members.size() &&
         chain->members.size() >= chain->replicas && manifestsLostAt(*chain) == 0 &&
         chain->latecomers.empty();
}

const Stripe* ViewKeeper::stripe(StripeId id) const {
  return view_.chain(id.chain) == nullptr ? nullptr : view_.chain(id.chain)->stripe(id.code);
}

bool ViewKeeper::predatesRestore(BlockId block) const {
  return leapOf(block.sequence(), kSequenceBits) < leapOf(view_.version, kVersionBits);
}

bool ViewKeeper::serves(ChainId chain) const {
  return knowsUs() && stateIn(chain) == MemberState::SERVING && recovering_.count(chain) == 0;
}

static Task<void> waitMoved(ViewKeeper* keeper, ChainId chain, uint64_t epoch) {
  while (keeper->epochOf(chain) == epoch) co_await keeper->changed();
}

kj::Promise<void> ViewKeeper::moved(ChainId chain, uint64_t epoch) {
  return waitMoved(this, chain, epoch);
}

static Task<bool> waitVersion(ViewKeeper* keeper, uint64_t version) {
  while (keeper->view().version < version) co_await keeper->changed();
  co_return true;
}

// Before its first registration a daemon knows no cluster: that is no refusal for good, for who asks
// would give up, but a view that is not there yet.
Task<Errno> ViewKeeper::caughtUp(RequestContext sender) {
  if (cluster_ && sender.cluster != cluster_.low) co_return Errno::WRONG_CLUSTER;
  if (view_.version >= sender.view) co_return Errno::OK;
  // The long poll for the next view is always under way: it is only to be waited for.
  kj::Promise<bool> came = waitVersion(this, sender.view);
  auto late =
      env_.clock.timer().afterDelay(kViewWaitMs * kj::MILLISECONDS).then([]() { return false; });
  auto ok = co_await came.exclusiveJoin(kj::mv(late));
  co_return ok ? Errno::OK : Errno::WRONG_EPOCH;
}

Errno ViewKeeper::admits(const RequestContext& sender, ChainId chain) const {
  if (cluster_ && sender.cluster != cluster_.low) return Errno::WRONG_CLUSTER;
  if (!mayServe() || view_.version < sender.view) return Errno::WRONG_EPOCH;
  if (sender.session && !view_.live(sender.session)) return Errno::NOT_LIVE;
  if (epochOf(chain) != sender.epoch || !serves(chain)) return Errno::WRONG_EPOCH;
  return Errno::OK;
}

Errno ViewKeeper::admitsHead(const RequestContext& sender, ChainId chain) const {
  auto refusal = admits(sender, chain);
  if (refusal != Errno::OK) return refusal;
  auto head = KJ_ASSERT_NONNULL(view_.chain(chain)->head());
  return head == self_ ? Errno::OK : Errno::WRONG_EPOCH;
}

Errno ViewKeeper::admitsReplica(const RequestContext& sender, ChainId chain) const {
  if (cluster_ && sender.cluster != cluster_.low) return Errno::WRONG_CLUSTER;
  if (view_.version < sender.view || !knowsUs()) return Errno::WRONG_EPOCH;
  if (epochOf(chain) != sender.epoch || sender.epoch == 0) return Errno::WRONG_EPOCH;
  return takesUpdates(stateIn(chain)) ? Errno::OK : Errno::WRONG_EPOCH;
}

}  // namespace dfs
