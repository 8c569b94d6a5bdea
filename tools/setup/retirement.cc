#include "tools/setup/retirement.h"

#include "common/host/group_memory.h"
#include "common/net/trust.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "tools/security/security_client.h"
#include "tools/setup/starter.h"

#include <iostream>
#include <set>
#include <thread>

namespace dfs {
namespace {

using StoreOrder = schema::Admin::Order;

constexpr uint32_t kElectionWaitMs = 10'000;
constexpr int kStuckSecMax = 30, kProgressEverySec = 5;

void refuseNeededFragments(const ChainInfo& chain, const std::set<NodeId>& dead,
                           const std::set<NodeId>& answering) {
  for (auto& stripe : chain.stripes) {
    Positions leaving, remaining;
    for (auto& member : stripe.members) {
      if (dead.contains(member.node)) leaving.set(member.position);
      if (answering.contains(member.node)) remaining.set(member.position);
    }
    if (leaving.none() || remaining.count() >= stripe.code.data) continue;
    failCommand(kExitUnsafe,
                "cold data cannot be decoded without the machine's stores. Start them, or the "
                "other stores that are down; `dfs node remove --force` gives the data up");
  }
}

}  // namespace

std::vector<std::string> withRemembered(std::vector<std::string> nameservers) {
  std::ranges::copy(groupMemoryFor(nameservers).remembered.addresses,
                    std::back_inserter(nameservers));
  return nameservers;
}

void awaitLeader(Probe& probe, KnownCluster& cluster) {
  if (cluster.refresh()) return;
  if (!cluster.hasAnswered() && isDenial(probe.lastError()))
    failCommand(kExitDenied, firstDenialIn(probe.lastError()));
  if (waitUntil(kElectionWaitMs, [&]() { return cluster.refresh(); })) return;
  failCommand(kExitUnreachable, "no name server leads; `dfs status` says why");
}

Retirement::Retirement(Probe& probe, KnownCluster& cluster, const Filter& isItsStore,
                       const Filter& isItsMember)
    : probe_(probe), cluster_(cluster) {
  std::ranges::copy_if(cluster->stores, std::back_inserter(stores_), isItsStore);
  std::ranges::copy_if(cluster->nameServers, std::back_inserter(members_), isItsMember);
}

std::string Retirement::order(const ListedDaemon& store, StoreOrder what, bool planOnly) {
  return probe_.orderStore(cluster_.addresses(), store.node, what, planOnly);
}

void Retirement::refuseLastReplicas() {
  // The leader judges one store at a time, and counts on a silent one until it has taken that out of service.
  std::set<NodeId> dead, answering;
  for (auto& store : stores_) {
    if (!store.online) dead.emplace(store.node);
  }
  if (dead.empty()) return;
  for (auto& store : cluster_->stores) {
    if (store.online) answering.emplace(store.node);
  }
  auto isDead = [&](auto& one) { return dead.contains(one.node); };
  auto remains = [&](auto& one) {
    return one.state == MemberState::SERVING && answering.contains(one.node);
  };
  auto view = probe_.view(cluster_.addresses());
  for (auto& [id, chain] : view.chains) refuseNeededFragments(chain, dead, answering);
  auto lost = std::ranges::count_if(view.chains, [&](auto& chain) {
    return std::ranges::any_of(chain.second.members, isDead) &&
           std::ranges::none_of(chain.second.members, remains);
  });
  if (lost == 0) return;
  failCommand(kExitUnsafe, "the machine's stores hold the last replicas of " +
                               std::to_string(lost) +
                               " chains. Start them, or the other stores of these chains; `dfs "
                               "node remove --force` gives the data up");
}

void Retirement::plan() {
  refuseLastReplicas();
  auto isUseful = [](auto& store) { return store.online && !store.drained; };
  auto remaining =
      std::ranges::count_if(cluster_->stores, isUseful) - std::ranges::count_if(stores_, isUseful);
  for (auto& store : stores_) {
    auto text = order(store, store.online ? StoreOrder::DRAIN : StoreOrder::REMOVE, true);
    if (store.online && remaining < cluster_->replicas) {
      failCommand(kExitUnsafe, "only " + std::to_string(remaining) + " stores would remain for " +
                                   std::to_string(cluster_->replicas) +
                                   " replicas; add a store first, or lower `dfs replicas`");
    }
    printStep("plan: " + text);
  }
  for (auto& member : members_)
    printStep("plan: " + probe_.removeMember(cluster_.addresses(), member.member, true));
}

void Retirement::awaitDrain(const ListedDaemon& store) {
  for (int seconds = 0, stuckSec = 0;; ++seconds) {
    awaitLeader(probe_, cluster_);
    auto* now = findListed(cluster_->stores, [&](auto& one) { return one.uuid == store.uuid; });
    if (now == nullptr || now->drained) return;
    auto progress =
        "store " + store.name + ": " + (now->moving.empty() ? "not draining" : now->moving);
    stuckSec = now->stuck || now->moving.empty() ? stuckSec + 1 : 0;
    if (stuckSec == kStuckSecMax) {
      failCommand(kExitUnsafe, progress +
                                   ". Nothing is lost. Repair that and repeat the command, " +
                                   "or run `dfs node drain " + store.name + " --cancel`");
    }
    if (seconds % kProgressEverySec == 0) printStep(progress);
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

void Retirement::run() {
  // All at once, or data would move from one of them to the next.
  for (auto& store : stores_) {
    if (store.online) order(store, StoreOrder::DRAIN, false);
  }
  for (auto& store : stores_) {
    if (store.online) awaitDrain(store);
  }
  for (auto& store : stores_) printStep(order(store, StoreOrder::REMOVE, false));
  for (auto& member : members_) {
    probe_.removeMember(cluster_.addresses(), member.member);
    printStep("name server " + member.name + ": removed from the group");
  }
}

void removeMachine(const std::vector<std::string>& nameservers, const std::string& name,
                   bool planOnly) {
  Probe probe;
  KnownCluster cluster(probe);
  cluster.askAt(withRemembered(nameservers));
  awaitLeader(probe, cluster);
  auto security = [&]() {
    return SecurityClient(probe.env(), probe.io().waitScope, cluster.addresses());
  };
  std::vector<std::string> keys;
  auto status = security().status();
  bool isKnown = false;
  for (auto& machine : status.machines) {
    if (machine.name != name) continue;
    isKnown = true;
    if (!machine.revoked) keys.push_back(toString(machine.id).cStr());
    if (machine.id == probe.env().network.trust()->self())
      failCommand(kExitUsage, name + " is this machine; use `dfs leave`");
  }
  if (keys.size() > 1) {
    failCommand(kExitUsage,
                "several machines are called " + name +
                    "; see `dfs machine ls`, and revoke those that are gone by their id");
  }
  Retirement retirement(
      probe, cluster, [&](auto& store) { return store.host == name; },
      [&](auto& member) { return member.name == name; });
  if (retirement.isEmpty() && !isKnown) {
    failCommand(kExitNotFound,
                "there is no machine " + name + "; `dfs machine ls` and `dfs node ls` list them");
  }
  retirement.plan();
  for (auto& key : keys) printStep("plan: its key " + key.substr(0, 8) + " is revoked");
  if (planOnly) return;
  retirement.run();
  for (auto& key : keys) {
    auto answer = security().revoke(key, false, false, false).orFail();
    printStep(answer.text);
    if (!answer.value.empty()) std::cout << recoveryPhraseNotice(answer.value, true) << "\n";
  }
  printStep(name + " is removed");
}

}  // namespace dfs
