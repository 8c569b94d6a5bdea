#include "nameserver/cluster/chain_controller.h"

#include "common/cluster/versions.h"
#include "nameserver/cluster/chain_maker.h"
#include "nameserver/cluster/standstill.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kTickMs = 100;

}  // namespace

ChainController::ChainController(Clock& clock, ClusterState& state, Proposer& proposer,
                                 StoreRegistry& registry, ViewPublisher& publisher,
                                 uint32_t storesExpected)
    : storesExpected_(storesExpected), c_{clock, state, registry, publisher, proposer} {
  tasks_.add(run());
}

Task<void> ChainController::run() {
  for (;;) {
    auto tick = c_.clock.timer().afterDelay(kTickMs * kj::MILLISECONDS);
    auto next = c_.publisher.trigger.isDue() ? kj::Promise<void>(kj::READY_NOW)
                                             : tick.exclusiveJoin(c_.publisher.trigger.whenFired());
    auto before = c_.clock.bootMs();
    co_await kj::mv(next);
    if (c_.clock.bootMs() > before + kTickMs + kStandstillMs) c_.registry.noteLocalPause();
    c_.registry.checkOverload();
    if (!c_.proposer.leading()) {
      stepFailed(KJ_EXCEPTION(DISCONNECTED, "this name server does not lead"));
      co_return;  // the owner makes a new one when it leads again
    }
    kj::Promise<void> work = step();
    bool failed = false;
    auto done = work.catch_([this, &failed](kj::Exception&& e) {
      failed = true;
      stepFailed(e);
    });
    co_await kj::mv(done);
    if (failed) {
      co_await c_.clock.timer().afterDelay(kTickMs * kj::MILLISECONDS);
    }
  }
}

void ChainController::stepFailed(const kj::Exception& e) {
  // Whoever registers comes again; everything else is computed anew by the next step.
  KJ_LOG(WARNING, "a change of stores and chains failed and will be retried", e.getDescription());
  admission_.abort();
  commands_.abort();
  c_.publisher.trigger.schedule();
}

void ChainController::taskFailed(kj::Exception&& exception) {
  // run() catches what a step throws; this is a bug, and without the loop nothing would ever move.
  KJ_LOG(ERROR, "monitoring of stores and chains has stopped", exception);
  tasks_.add(run());
}

Task<void> ChainController::step() {
  c_.publisher.refresh();
  auto batch = admission_.takeBatch();
  for (auto* pending : batch) {
    admission_.validate(*pending);
    co_await c_.budget.spend(c_.view.nodes.size() / kRecordsPerMove);
  }
  bool presenceChanged = c_.registry.takeSample(c_.view);
  if (!presenceChanged && !c_.publisher.trigger.isDue()) {
    if (!healing_.isDue()) co_return;
    // Who is to serve first depends on free space too.
    auto isDown = [](auto& chain) { return chain.second.servingCount() == 0; };
    if (std::ranges::any_of(c_.view.chains, isDown)) c_.publisher.trigger.schedule();
    co_await recordSetAside();
    co_await protection_.update();
    co_await healing_.run();
    co_return;
  }
  if (!admission_.hasMore()) c_.publisher.trigger.clear();

  c_.registry.deregisterGone(c_.view);  // before anything is proposed
  co_await recordSetAside();
  co_await protection_.update();  // before a command or a registration can change the layout
  co_await commands_.executeQueued();
  co_await admission_.addNewStores();
  co_await adoptChains();
  auto arrivals = admission_.arrivals();
  co_await stripes_.admit(arrivals);
  co_await reconfigureChains();
  co_await writeOnlineFlags();
  admission_.refuseOlderDisks();
  arrivals = admission_.arrivals();
  co_await stripes_.distrustOlderDisks(arrivals);
  co_await protection_.noteFirstZones(arrivals);
  co_await admission_.finishBatch();
  co_await writeEpochs();
  co_await createChains();
  co_await healing_.run();

  c_.publisher.refresh();
  c_.publisher.checkFences();
}

Task<void> ChainController::recordSetAside() {
  if (!isFinalized(c_.view.format)) co_return;
  std::vector<NodeInfo> changed;
  for (const auto& [id, node] : c_.view.nodes) {
    const auto& reported = c_.registry.setAside(node);
    if (reported != node.setAside) changed.emplace_back(node).setAside = reported;
  }
  for (auto& node : changed) {
    auto err = co_await c_.putNode(node);
    KJ_REQUIRE(err == Errno::OK, "a node could not be written", node.name, nameOf(err));
  }
  if (!changed.empty()) c_.publisher.refresh();
}

Task<void> ChainController::adoptChains() {
  // Those that were made after the backup: their blocks are kept (N6), so they must be mended and moved like others.
  std::map<ChainId, ChainInfo> found;
  for (auto [id, pending] : admission_.arrivals()) {
    for (auto chain : pending->disk.forgotten) {
      if (!pending->olderDisk && c_.view.chain(chain) == nullptr)
        found[chain] = c_.foundChain(chain, id);
    }
  }
  std::vector<ChainInfo> chains;
  chains.reserve(found.size());
  for (auto& entry : found) chains.push_back(kj::mv(entry.second));
  auto err = co_await c_.putChains(kj::mv(chains));
  if (err != Errno::OK) KJ_LOG(WARNING, "chains that only a store knows were refused", nameOf(err));
  c_.publisher.refresh();
}

Task<void> ChainController::reconfigureChains() {
  std::vector<ChainInfo> moved;
  auto stores = c_.registry.summaries(c_.view);
  co_await c_.budget.spend(c_.view.chains.size());
  auto arrivals = admission_.arrivals();
  std::map<ChainId, std::vector<NodeId>> forgotten;
  for (auto [id, pending] : arrivals) {
    if (pending->olderDisk) continue;
    for (auto chain : pending->disk.forgotten) forgotten[chain].push_back(id);
  }
  auto chains = chainsThatMayChange(stores, arrivals);
  co_await c_.budget.spend(c_.view.chains.size());
  for (auto id : chains) {
    auto next = c_.view.chains.at(id);
    for (auto node : forgotten[id]) next = withForgottenCopy(next, node);
    auto reports = reportsFor(next, stores, arrivals);
    next = nextChain(next, reports);
    c_.registry.loneWaits().note(next, reports, c_.registry.nowMs());
    if (next.epoch != c_.view.chains.at(id).epoch) moved.push_back(kj::mv(next));
    co_await c_.budget.spend(kRecordsPerMove);
  }
  if (!moved.empty()) {
    KJ_LOG(INFO, "chains are reconfigured", moved.size());
    auto err = co_await c_.putChains(moved);
    KJ_REQUIRE(err == Errno::OK, "chains could not be moved", nameOf(err));
    c_.publisher.trigger.schedule();  // what moved may now move further
  }
  c_.publisher.refresh();
  for (auto& chain : moved) {
    for (auto& m : chain.members) {
      if (m.state != MemberState::LAST_SERVING)
        c_.registry.liveness(m.node).untouched.erase(chain.id);
      if (chain.servingCount() != 0) c_.registry.liveness(m.node).awaitsNobodyIn.erase(chain.id);
    }
  }
  for (auto& [id, presence] : c_.registry.sample()) {
    if (presence != Presence::GONE) continue;
    auto& store = c_.registry.liveness(id);
    if (store.outAt == 0) store.outAt = c_.view.version;
  }
}

std::vector<ChainId> ChainController::chainsThatMayChange(const StoreSummaries& stores,
                                                          const Arrivals& arrivals) {
  std::set<NodeId> troubled;
  for (auto& [id, presence] : c_.registry.sample()) {
    bool isApart = stores.contains(id) && !stores.at(id).apart.empty();
    if (presence == Presence::GONE || isApart) troubled.insert(id);
  }
  bool restores = false;
  for (auto [id, pending] : arrivals) {
    auto& known = c_.view.nodes.at(id);
    if (pending->node.incarnation != known.incarnation || pending->node.since != known.since)
      troubled.insert(id);
    restores = restores || !pending->disk.forgotten.empty();
  }
  auto isWell = [&](auto& m) {
    return m.state == MemberState::SERVING && !troubled.contains(m.node);
  };
  std::vector<ChainId> chains;
  for (auto& [id, chain] : c_.view.chains) {
    if (restores || !chain.latecomers.empty() || c_.registry.loneWaits().all().contains(id) ||
        !std::ranges::all_of(chain.members, isWell))
      chains.push_back(id);
  }
  return chains;
}

ChainReports ChainController::reportsFor(const ChainInfo& chain, const StoreSummaries& stores,
                                         const Arrivals& arrivals) {
  using Activity = schema::Registration::Activity;
  ChainReports reports;
  uint64_t most = 0;
  for (auto& m : chain.members) {
    if (stores.at(m.node).alive) most = std::max(most, stores.at(m.node).heldOf(chain.id));
  }
  for (auto& m : chain.members) {
    auto node = c_.view.node(m.node);
    if (node == nullptr) continue;
    MemberReport report;
    report.incarnation = node->incarnation;
    report.presence = c_.registry.sampled(m.node);
    auto& summary = stores.at(m.node);
    for (auto& [other, forLong] : summary.apart) report.apart.insert(report.apart.end(), other);
    report.suspicion = summary.suspicion;
    report.lacksRoom = summary.counted && summary.heldOf(chain.id) < most &&
                       summary.heldOf(chain.id) + summary.room < most + kBlockBytes;
    auto store = c_.registry.find(m.node);
    if (store != nullptr) {
      auto ask = store->asks.find(chain.id);
      report.asksToServe = ask != store->asks.end() && ask->second == chain.epoch;
      report.canCompare = store->canCompare;
      report.untouched = store->untouched.count(chain.id) != 0;
      report.idle = store->activity == Activity::IDLE;
      report.blocked = store->activity == Activity::BLOCKED;
      report.otherDisk = c_.registry.hasOlderDisk(*store);
    }
    if (arrivals.contains(m.node)) {
      auto& pending = *arrivals.at(m.node);
      bool sinceChanged = pending.node.since != node->since;
      bool restarted = pending.node.incarnation != node->incarnation || sinceChanged;
      if (restarted) {
        report = {.presence = Presence::RESTARTED,
                  .sinceChanged = sinceChanged,
                  .canCompare = true,
                  .untouched = pending.disk.untouched,
                  .incarnation = pending.node.incarnation};
      }
      if (!restarted && !pending.disk.forgotten.empty())
        report.presence = Presence::UNKNOWN;  // whatever it was: it is waited for
      if (pending.olderDisk) report = {.presence = Presence::GONE, .otherDisk = true};
    }
    if (isDeclaredLost(*node)) report.otherDisk = true;
    report.isOffline = !node->online;
    report.awaitsNobody = (store != nullptr && store->awaitsNobodyIn.contains(chain.id)) ||
                          (arrivals.contains(m.node) && arrivals.at(m.node)->disk.isBeforeLeap);
    report.mayServeAlone = c_.registry.loneWaits().isOver(chain.id, m.node, c_.registry.nowMs());
    reports[m.node] = report;
  }
  for (auto& late : chain.latecomers) reports[late.node].hasCompared = hasCompared(chain.id, late);
  return reports;
}

bool ChainController::hasCompared(ChainId chain, Latecomer late) const {
  auto node = c_.view.node(late.node);
  if (node == nullptr || node->role.duty == Duty::SUPERSEDED) return true;  // declared lost
  if (c_.registry.sampled(late.node) != Presence::ALIVE) return false;
  auto& store = *c_.registry.find(late.node);
  // One record takes the place of the other, so the store is never without both.
  bool isUnrecorded = node->setAside.count == 0 && c_.registry.setAside(*node).count != 0;
  if (isUnrecorded && isFinalized(c_.view.format)) return false;
  auto told = store.compared.find(chain);
  return told != store.compared.end() && told->second == late.epoch;
}

Task<void> ChainController::writeOnlineFlags() {
  // What silence changed; registrations come after this.
  std::vector<NodeInfo> changed;
  for (auto& [id, node] : c_.view.nodes) {
    // A broken store that is well again needs no registration to be online.
    if (c_.registry.sampled(id) == (node.online ? Presence::GONE : Presence::ALIVE))
      changed.emplace_back(node).online = !node.online;
  }
  for (auto& node : changed) {
    auto err = co_await c_.putNode(node);
    KJ_REQUIRE(err == Errno::OK, "a node could not be written", node.name, nameOf(err));
  }
  c_.publisher.refresh();
}

kj::Promise<void> ChainController::advanceEpochs(EpochScope scope) {
  c_.publisher.trigger.fire();
  ++epochRequests_;
  if (scope == EpochScope::ALL_CHAINS) requestForAllEpochs_ = epochRequests_;
  return epochWaiters_.wait(epochRequests_);
}

Task<void> ChainController::writeEpochs() {
  epochWaiters_.forgetCancelled();
  if (epochWaiters_.empty()) co_return;
  auto requests = epochRequests_;
  bool all = epochWaiters_.least() <= requestForAllEpochs_;
  c_.publisher.refresh();
  std::vector<ChainInfo> chains;
  for (auto& [id, chain] : c_.view.chains) {
    bool resyncs =
        std::ranges::count(chain.members, MemberState::SYNCING, &ChainMember::state) != 0;
    if (chain.servingCount() != 0 && (all || !resyncs))
      chains.emplace_back(chain).epoch += kEpochStride;
  }
  auto err = co_await c_.putChains(kj::mv(chains));
  c_.publisher.refresh();
  if (err == Errno::OK) epochWaiters_.reached(requests);
}

Task<void> ChainController::createChains() {
  std::vector<NodeId> usable;
  for (auto& [id, node] : c_.view.nodes) {
    if (c_.registry.usable(node) && node.role.duty != Duty::DRAINING) usable.push_back(id);
  }
  if (c_.view.chains.empty() && usable.size() < storesExpected_) co_return;
  auto pools = c_.publisher.pools();
  for (auto id : pools.inUse()) {
    co_await c_.budget.spend(c_.view.chains.size());
    auto mayJoin = [&](auto& entry) {
      return entry.second.pool.replicas == id.replicas && pools.awaitsClass(entry.second);
    };
    if (std::ranges::any_of(c_.view.chains, mayJoin)) continue;
    auto members = usable;
    std::erase_if(members,
                  [&](NodeId node) { return !c_.view.nodes.at(node).isIn(id.storageClass); });
    Pool pool(c_.view, pools.settings().replicas, id);
    ChainMaker maker(c_.view, members, pool, c_.view.cluster.low ^ c_.view.cluster.high,
                     chainsPerNode(pools, id));
    co_await c_.budget.spend(c_.view.chains.size());
    std::vector<ChainInfo> chains;
    while (auto chain = maker.next()) {
      chains.push_back(kj::mv(*chain));
      co_await c_.budget.spend(usable.size() / kRecordsPerMove);
    }
    if (chains.empty()) continue;
    KJ_LOG(INFO, "new chains", chains.size(), members.size());
    auto err = co_await c_.putChains(kj::mv(chains));
    KJ_REQUIRE(err == Errno::OK, "chains could not be made", nameOf(err));
    c_.publisher.refresh();
  }
}

}  // namespace dfs
