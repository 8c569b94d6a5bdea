// The half of Membership that decides where copies lie: people's orders, the duties of stores, and the chains that follow from them.

#include "nameserver/cluster/chain_controller.h"

#include "common/cluster/moment.h"
#include "nameserver/cluster/partial_failures.h"

namespace dfs {

StoreLooks Membership::looks() const {
  StoreLooks stores;
  auto tooLong = [this](uint64_t ms) {
    return options_.replaceAfterMs != 0 && ms >= options_.replaceAfterMs;
  };
  for (auto& [id, node] : view_.nodes) {
    auto& look = stores[id];
    look.alive = book_.usable(node);
    look.gone = book_.presence(node) == Presence::GONE;
    bool maintained = node.role.maintainedUntilSec != 0;
    look.lost = look.gone &&
                (node.role.duty == Duty::SUPERSEDED || (tooLong(book_.goneMs(id)) && !maintained));
    auto heard = book_.find(id);
    if (heard == nullptr) continue;
    look.counted = !heard->counting;
    look.room = heard->space.usable();
    look.held = heard->held;
    for (auto& [block, lost] : heard->bad) {
      if (!lost) look.bad.insert(block.chain());  // no member needs to stay for a lost one
    }
  }
  for (auto& [id, failure] : partialFailures(view_, book_)) {
    stores[id].suspicion = failure.suspicion;
    for (auto& [other, sinceMs] : failure.apart)
      stores[id].apart[other] = tooLong(book_.nowMs() - sinceMs);
  }
  return stores;
}

kj::Promise<OrderAnswer> Membership::order(NodeOrder order) {
  auto paf = kj::newPromiseAndFulfiller<OrderAnswer>();
  // Only a store that is heard after the order counts for a copy: it may have died a moment ago.
  bool countsCopies =
      order.what == schema::Admin::Order::REMOVE || order.what == schema::Admin::Order::MAINTAIN;
  auto heard =
      env_.clock.timer().afterDelay((countsCopies ? kInDoubtMs + kBeatMs : 0) * kj::MILLISECONDS);
  tasks_.add(heard.then([this, order, done = kj::mv(paf.fulfiller)]() mutable {
    orders_.push_back({order, kj::mv(done)});
    kick();
  }));
  return kj::mv(paf.promise);
}

Task<void> Membership::followOrders() {
  for (; !orders_.empty(); orders_.pop_front()) {
    auto order = orders_.front().order;
    if (order.what == schema::Admin::Order::SET_REPLICAS) {
      auto answer = co_await setReplicas(order);
      orders_.front().done->fulfill(kj::mv(answer));
      continue;
    }
    auto verdict = judge(order, view_, looks(), env_.clock.wallTime().sec);
    auto answer = verdict.answer;
    if (verdict.node && !order.planOnly) {
      KJ_LOG(WARNING, "by an administrator's command", answer.text);
      auto err = co_await carryOut(kj::mv(verdict));
      KJ_REQUIRE(err == Errno::OK, "an order could not be written", nameOf(err));
      if (order.what == schema::Admin::Order::GIVE_UP_DISK) takeDiskAsItIs(order.node);
      // Who asks next sees what follows from it.
      auto stores = looks();
      co_await planHealing(stores);
    }
    orders_.front().done->fulfill(kj::mv(answer));
  }
}

Task<OrderAnswer> Membership::setReplicas(NodeOrder order) {
  // Only the count is recorded. Healing fits the chains to it, also after a restart.
  auto answer = judgeReplicas(order, view_, looks(), book_, plan().replicas);
  if (answer.err != Errno::OK || order.planOnly) co_return answer;
  KJ_LOG(WARNING, "by an administrator's command", answer.text);
  auto message = proposer_.command();
  message->getRoot<schema::Command>().getDo().initPutChains().setReplicas(order.replicas);
  auto outcome = co_await proposer_.propose(kj::mv(message));
  auto err = outcome->getRoot<schema::Outcome>().getErr();
  KJ_REQUIRE(err == Errno::OK, "the replica count could not be written", nameOf(err));
  viewMayHaveChanged();
  // Health must not say "ok" between this answer and the first new replica.
  auto stores = looks();
  co_await planHealing(stores);
  co_return answer;
}

Task<std::vector<ChainInfo>> Membership::planHealing(const StoreLooks& stores) {
  auto replicas = plan().replicas;
  uint8_t replicasMax = UINT8_MAX;  // "auto" never lowers the count of a chain
  KJ_IF_MAYBE(cluster, state_.cluster()) {
    if (cluster->replicas != 0) replicasMax = replicas;
  }
  auto healing = co_await healInSlices(view_, stores, replicas, replicasMax, budget_);
  moves_.see(healing, book_.nowMs());
  co_return kj::mv(healing.changed);
}

Task<Errno> Membership::carryOut(Verdict verdict) {
  // No chain may name a node that has left the view. Otherwise the record goes first: it alone lets no chain go on.
  bool leaves = verdict.node->role.duty == Duty::REMOVED;
  auto err = Errno::OK;
  if (!leaves) err = co_await putNode(*verdict.node);
  if (err == Errno::OK) err = co_await putChains(kj::mv(verdict.chains));
  if (err == Errno::OK && leaves) err = co_await putNode(*verdict.node);
  viewMayHaveChanged();
  co_return err;
}

kj::Promise<void> Membership::advanceEpochs(EpochScope scope) {
  kick();
  ++epochRequests_;
  if (scope == EpochScope::ALL_CHAINS) requestForAllEpochs_ = epochRequests_;
  return epochWaiters_.wait(epochRequests_);
}

Task<void> Membership::writeEpochs() {
  epochWaiters_.forgetCancelled();
  if (epochWaiters_.empty()) co_return;
  auto requests = epochRequests_;
  bool all = epochWaiters_.least() <= requestForAllEpochs_;
  viewMayHaveChanged();
  std::vector<ChainInfo> chains;
  for (auto& [id, chain] : view_.chains) {
    bool resyncs =
        std::ranges::count(chain.members, MemberState::SYNCING, &ChainMember::state) != 0;
    if (chain.servingCount() != 0 && (all || !resyncs))
      chains.emplace_back(chain).epoch += kEpochStride;
  }
  auto err = co_await putChains(kj::mv(chains));
  viewMayHaveChanged();
  if (err == Errno::OK) epochWaiters_.reached(requests);
}

void Membership::takeDiskAsItIs(NodeId node) {
  for (auto& e : enrolling_) {
    if (e.node.uuid == view_.nodes.at(node).uuid) e.olderDisk = false;
  }
  if (!book_.hasOlderDisk(book_.heard(node))) return;
  book_.awaited(node);
  seen_[node] = Presence::UNKNOWN;
}

Task<void> Membership::supersede(NodeInfo by) {
  // A new store begins beside one of its name and host that is away only by a person's word that this is lost (N1).
  // Of several it does not say which.
  auto away = awayNamesakes(by.name, by.host);
  if (away.size() != 1) co_return;
  auto node = view_.nodes.at(away[0]);
  node.role = {Duty::SUPERSEDED, env_.clock.wallTime().sec};
  (void)co_await putNode(node);  // else it is replaced like any other
}

std::vector<NodeId> Membership::awayNamesakes(const std::string& name,
                                              const std::string& host) const {
  std::vector<NodeId> away;
  for (auto& [id, node] : view_.nodes) {
    bool missed = !book_.usable(node) && node.role.duty != Duty::SUPERSEDED;
    if (missed && node.name == name && node.host == host) away.push_back(id);
  }
  return away;
}

Task<void> Membership::adoptChains() {
  // Those that were made after the backup: their blocks are kept (N6), so they must be mended and moved like others.
  std::map<ChainId, ChainInfo> found;
  auto epoch = firstAfter(leapOf(view_.version, kVersionBits), kVersionBits);
  for (auto [id, e] : admitted()) {
    for (auto chain : e->disk.forgotten) {
      if (!e->olderDisk && view_.chain(chain) == nullptr)
        found[chain] = {chain, epoch, plan().replicas, {{id, MemberState::LAST_SERVING, 0}}};
    }
  }
  std::vector<ChainInfo> chains;
  chains.reserve(found.size());
  for (auto& entry : found) chains.push_back(kj::mv(entry.second));
  auto err = co_await putChains(kj::mv(chains));
  if (err != Errno::OK) KJ_LOG(WARNING, "chains that only a store knows were refused", nameOf(err));
  viewMayHaveChanged();
}

NodeRole Membership::nextRole(const NodeInfo& node, const StoreLook& look) {
  auto role = node.role;
  auto now = env_.clock.wallTime().sec;
  if (role.maintainedUntilSec <= now) role.maintainedUntilSec = 0;
  bool work = moves_.ofStore.count(node.id) != 0;
  auto becomes = [&](Duty duty) {
    return NodeRole{duty, duty == Duty::NORMAL ? 0 : now, 0, role.maintainedUntilSec};
  };
  if (role.duty == Duty::NORMAL && look.lost) return becomes(Duty::FILLING);  // should it come back
  if (role.duty == Duty::FILLING && look.alive && look.apart.empty() && !work)
    return becomes(Duty::NORMAL);
  if (role.duty == Duty::SUPERSEDED && look.alive) return becomes(Duty::FILLING);
  if (role.duty == Duty::SUPERSEDED && look.lost && !work) return becomes(Duty::FORGOTTEN);
  return role;
}

Task<void> Membership::healChains() {
  healedMs_ = book_.nowMs();
  auto stores = looks();
  auto changed = co_await planHealing(stores);
  std::vector<NodeInfo> nodes;
  for (auto& [id, node] : view_.nodes) {
    auto role = nextRole(node, stores.at(id));
    if (role != node.role) nodes.emplace_back(node).role = role;
  }
  if (!changed.empty()) KJ_LOG(INFO, "chains get or lose a member", changed.size());
  auto err = co_await putChains(kj::mv(changed));
  for (auto& node : nodes) {
    if (err == Errno::OK) err = co_await putNode(node);
  }
  KJ_REQUIRE(err == Errno::OK, "chains could not be given other stores", nameOf(err));
  viewMayHaveChanged();
}

}  // namespace dfs
