#include "nameserver/cluster/admin_plan.h"

#include "common/cluster/versions.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "nameserver/cluster/capacity.h"
#include "nameserver/cluster/chain_maker.h"
#include "nameserver/cluster/chain_rules.h"
#include "nameserver/cluster/class_assignment.h"
#include "nameserver/cluster/drain_plan.h"
#include "nameserver/cluster/history_loss.h"
#include "nameserver/cluster/stripes/stripe_planner.h"

#include <algorithm>

namespace dfs {
namespace {

using Order = schema::Admin::Order;

constexpr uint64_t kMaintenanceSecMax = uint64_t(30) * 86'400;

std::string movementText(uint64_t bytes) {
  if (bytes == 0) return "no data moves";
  return "up to " + sizeText(static_cast<double>(bytes)) + " will move in the background";
}

std::string fullClassText(HistoryLoss loss) {
  return "a class would be nearly full, so " + loss.text() + ": add a store, or remove files";
}

struct AdminPlanner {
  const AdminCommand& command;
  const View& view;
  const Pools& pools;
  const StoreSummaries& stores;
  int64_t nowSec;
  NodeInfo node;
  uint64_t setAside;  // versions that the store keeps

  AdminPlan granted(std::string text, std::vector<ChainInfo> chains = {},
                    bool losesData = false) const {
    return {{Errno::OK, kj::mv(text)}, kj::mv(chains), node, 0, losesData};
  }
  AdminPlan unchanged(const std::string& text) const { return {{Errno::OK, node.name + text}}; }

  View changedStores() const {  // without chains
    View then{.version = view.version, .nodes = view.nodes};
    then.nodes[node.id] = node;
    return then;
  }

  std::string policiesLeftShort() const {
    // Empty, or a sentence to append. REQUIRES: `node` is as the command leaves it.
    auto then = changedStores();
    if (node.role.duty == Duty::REMOVED) then.nodes.erase(node.id);
    Pools after(then, pools.settings());
    for (auto policy : pools.settings().policies) {
      size_t wanted = pools.replicas(policy.replicas),
             left = after.domains(policy.storageClass).stores;
      if (left >= wanted || left >= pools.domains(policy.storageClass).stores) continue;
      std::string ofClass;
      if (policy.storageClass != StorageClass::ANY)
        ofClass = std::string(" of class ") + className(policy.storageClass);
      return ". A storage policy needs " + counted(wanted, "store", "stores") + ofClass +
             ", and this leaves " + std::to_string(left) + ": see `dfs policy ls`";
    }
    return "";
  }

  size_t lastCopies(bool countsEmpty = true) const {
    // Chains of which it may have what no store in service has.
    const auto& own = stores.at(node.id);
    size_t count = 0;
    for (auto& [id, chain] : view.chains) {
      auto other = [&, of = id](const ChainMember& m) {
        auto& summary = stores.at(m.node);
        return m.node != node.id && m.state == MemberState::SERVING && summary.hasSoundCopyOf(of);
      };
      bool isEmpty = own.alive && own.counted && own.heldOf(id) == 0 && chain.stripes.empty() &&
                     chain.stateOf(node.id).orDefault({}) == MemberState::SERVING;
      count += chain.stateOf(node.id) != nullptr && (countsEmpty || !isEmpty) &&
               std::none_of(chain.members.begin(), chain.members.end(), other);
    }
    return count;
  }

  template <typename Is>
  size_t countStripes(Is is) const {  // of the chains in which it has a position
    size_t count = 0;
    for (auto& [id, chain] : view.chains) {
      if (!isInStripes(chain, node.id)) continue;
      for (auto& stripe : chain.stripes) count += is(StripeCondition(chain, stripe, stores));
    }
    return count;
  }

  size_t uncomparedChains() const {
    return std::ranges::count_if(
        view.chains, [this](auto& one) { return one.second.latecomer(node.id) != nullptr; });
  }

  size_t dependentStripes() const { return stripesDependingOn(view, stores, node.id); }

  std::string conflictWithMaintenance() const {
    // Says why files would be unavailable without this store and those in maintenance, or is empty.
    if (command.force || stores.at(node.id).gone) return "";
    std::set<std::string> names;
    auto note = [&](const auto& members) {
      for (const auto& m : members) {
        if (m.node != node.id && stores.at(m.node).isMaintained)
          names.insert(view.nodes.at(m.node).name);
      }
    };
    for (const auto& [id, chain] : view.chains) {
      auto staysUp = [&, of = id](const ChainMember& m) {
        const auto& other = stores.at(m.node);
        return m.node != node.id && m.state == MemberState::SERVING && other.hasSoundCopyOf(of) &&
               !other.isMaintained;
      };
      // An empty chain counts too, since it takes new blocks until the stores are stopped.
      if (chain.stateOf(node.id) != nullptr && std::ranges::none_of(chain.members, staysUp))
        note(chain.members);
      if (!isInStripes(chain, node.id)) continue;
      for (const auto& stripe : chain.stripes) {
        if (StripeCondition(chain, stripe, stores).dependsOn(node.id, Maintained::ARE_DOWN))
          note(stripe.members);
      }
    }
    if (names.empty()) return "";
    std::string others;
    for (const auto& name : names) others += (others.empty() ? "" : ", ") + name;
    return "some files would be unavailable without " + node.name + " during the maintenance of " +
           others + ": end that first with `dfs node maintain " + *names.begin() + " --end`";
  }

  AdminPlan drain() {
    bool isDraining = node.role.duty == Duty::DRAINING;
    if (isDraining && (!command.force || node.role.isForced))
      return unchanged(
          node.role.isForced
              ? " is being drained already"
              : " is being drained already; --force lets it take the space of history");
    node.role.duty = Duty::DRAINING;
    node.role.isForced = command.force;
    auto forecast = forecastDrain(view, stores, pools, node);
    if (!isDraining) {
      node.role.sinceSec = nowSec;
      node.role.bytes = forecast.bytes;
    }
    return granted(forecast.text + toleranceLostWithout(view, pools, node.id) +
                   policiesLeftShort());
  }

  AdminPlan cancelDrain() {
    if (node.role.duty != Duty::DRAINING) return unchanged(" is not being drained");
    node.role = {Duty::FILLING, nowSec, 0, node.role.maintainedUntilSec};
    return granted(node.name + " stays, and receives its share of the data again");
  }

  AdminPlan maintain() {
    if (command.seconds == 0 || command.seconds > kMaintenanceSecMax) {
      return {{Errno::INVAL,
               "maintenance lasts from a second to 30 days; drain a store that will be down for "
               "longer"}};
    }
    // A store that has not registered with a new leader yet may well be running.
    bool mayRun = !stores.at(node.id).gone;
    auto last = mayRun ? lastCopies(false) : 0;
    if (last != 0 && !command.force) {
      return {{Errno::BUSY, node.name + " alone serves " + std::to_string(last) +
                                " chains: their files would be unavailable while it is down"}};
    }
    auto dependent = mayRun ? dependentStripes() : 0;
    if (dependent != 0 && !command.force) {
      return {{Errno::BUSY, node.name + " is needed to read " +
                                counted(dependent, "stripe", "stripes") +
                                ": their cold data would be unavailable while it is down"}};
    }
    if (auto conflict = conflictWithMaintenance(); !conflict.empty())
      return {{Errno::BUSY, conflict}};
    node.role.maintainedUntilSec = nowSec + static_cast<int64_t>(command.seconds);
    return granted(node.name + " may be down until " + isoTime(node.role.maintainedUntilSec) +
                   " without being replaced");
  }

  AdminPlan endMaintenance() {
    if (node.role.maintainedUntilSec == 0) return unchanged(" is not in maintenance");
    node.role.maintainedUntilSec = 0;
    return granted("the maintenance of " + node.name + " is over");
  }

  std::string removalText(size_t lastOfChains, size_t dependent) const {
    auto chains = std::ranges::count_if(
        view.chains, [this](auto& one) { return one.second.stateOf(node.id) != nullptr; });
    auto stripes = countStripes([this](const StripeCondition& state) {
      auto isOwn = [this](auto& m) { return m.node == node.id && m.mayHold(); };
      return !state.isEmpty && std::ranges::any_of(state.members, isOwn);
    });
    auto text = node.name + " leaves the cluster for good";
    if (chains == 0 && stripes == 0) text += "; it holds nothing that is needed";
    if (chains != 0) {
      text += "; " + std::to_string(chains) +
              " chains have one replica fewer until other stores have rebuilt it";
    }
    if (stripes != 0)
      text += "; " + counted(stripes, "stripe loses", "stripes lose") + " its fragments";
    if (auto uncompared = uncomparedChains())
      text += "; its replicas of " + counted(uncompared, "chain", "chains") + " are never compared";
    if (setAside != 0)
      text +=
          "; " + counted(setAside, "set-aside version goes", "set-aside versions go") + " with it";
    if (lastOfChains != 0)
      text += "; data that only it holds in " + std::to_string(lastOfChains) + " chains is lost";
    if (lastOfChains != 0 && hasStripes(view))
      text += ", except cold blocks with enough fragments elsewhere";
    if (dependent != 0)
      text += "; cold data in " + counted(dependent, "stripe", "stripes") + " may be lost";
    return text + toleranceLostWithout(view, pools, node.id) + policiesLeftShort();
  }

  void forgetLatecomer(ChainInfo& chain) const {
    std::erase_if(chain.latecomers, [this](auto& late) { return late.node == node.id; });
  }

  AdminPlan remove() {
    auto last = lastCopies();
    if (last != 0 && !command.force) {
      return {
          {Errno::BUSY, node.name + " holds the last replica of " + std::to_string(last) +
                            " chains: drain it first, or start the other stores of these chains"}};
    }
    auto dependent = dependentStripes();
    if (dependent != 0 && !command.force) {
      return {{Errno::BUSY, node.name + " is needed to read " +
                                counted(dependent, "stripe", "stripes") +
                                " of cold data: drain it first, or start their other stores"}};
    }
    if (uncomparedChains() != 0 && !command.force) {
      return {{Errno::BUSY, node.name + " may have the only copy of writes from before a power " +
                                "failure: start it, so that it compares its replicas"}};
    }
    if (setAside != 0 && !command.force) {
      return {{Errno::BUSY, node.name + " keeps versions of blocks that no other store has: " +
                                "extract or drop them with `dfs set-aside` while it runs"}};
    }
    if (auto conflict = conflictWithMaintenance(); !conflict.empty())
      return {{Errno::BUSY, conflict}};
    auto loss = historyLossOfRemoval(view, stores, pools.replicas(), node.id);
    if (loss.bytes != 0 && stores.at(node.id).alive && !command.force) {
      return {{Errno::BUSY, "when other stores rebuild what " + node.name + " holds, " +
                                loss.text() + ": add a store, and drain this one first"}};
    }
    auto heir = std::find_if(stores.begin(), stores.end(),
                             [&](auto& s) { return s.first != node.id && s.second.alive; });
    std::vector<ChainInfo> chains;
    for (auto& [id, chain] : view.chains) {
      bool isMember = chain.stateOf(node.id) != nullptr;
      if (!isMember && !isInStripes(chain, node.id) && chain.latecomer(node.id) == nullptr)
        continue;
      auto& next = chains.emplace_back(isMember ? withoutMember(chain, node.id) : chain);
      next.epoch = chain.epoch + 1;
      forgetLatecomer(next);
      for (auto& stripe : next.stripes)
        std::erase_if(stripe.members, [this](auto& m) { return m.node == node.id; });
      if (!next.members.empty()) continue;
      if (heir == stores.end())
        return {{Errno::INVAL, "no other store is in service: start one first"}};
      // So that reads fail instead of waiting.
      next.members.push_back({heir->first, MemberState::LAST_SERVING, 0});
    }
    node.role = {Duty::REMOVED, nowSec};
    node.online = false;
    auto text = removalText(last, dependent);
    if (loss.bytes != 0) text += ". During the rebuild, " + loss.text();
    return granted(text, kj::mv(chains), last + dependent != 0);
  }

  AdminPlan setClass() {
    auto wanted = command.storageClass;
    if (wanted != StorageClass::SSD && wanted != StorageClass::HDD)
      return {{Errno::INVAL, "the class of a store is ssd or hdd"}};
    auto name = std::string(className(wanted));
    if (node.storageClass == wanted) return unchanged(" has class " + name + " already");
    node.storageClass = wanted;
    if (node.role.duty == Duty::NORMAL && separateClasses(view).size() > 1)
      node.role = {Duty::FILLING, nowSec, 0, node.role.maintainedUntilSec};
    auto then = changedStores();
    auto bytes =
        assignClasses(then, view.chains, stores, Pools(then, pools.settings())).bytesToMove;
    for (auto [id, held] : stores.at(node.id).held) {
      auto chain = view.chain(id);
      if (chain != nullptr && !node.isIn(chain->pool.storageClass)) bytes += held;
    }
    if (wanted == StorageClass::SSD) bytes += stores.at(node.id).fragmentBytes;
    auto hasClass = [](auto& one) { return one.second.pool.storageClass != StorageClass::ANY; };
    bool separates = std::ranges::any_of(view.chains, hasClass) ||
                     Pools(then, pools.settings()).of({}).size() > 1;
    auto loss = historyLossOfClasses(view, then, stores, pools.replicas(), separates);
    if (loss.bytes != 0 && !command.force) return {{Errno::BUSY, fullClassText(loss)}};
    return granted(node.name + " gets class " + name + "; " + movementText(bytes) + ", and " +
                   loss.text() + policiesLeftShort());
  }

  AdminPlan giveUpDisk() {
    auto chains = chainsWaitingFor(view, node.id);
    if (!stores.at(node.id).gone ||
        chains.size() + dependentStripes() + uncomparedChains() + setAside == 0)
      return {{Errno::INVAL, "no data waits for the disk of " + node.name}};
    for (auto& chain : chains) chain = withAllThatIsLeft(chain);
    for (auto& [id, chain] : view.chains) {
      bool isListed = chain.stateOf(node.id).orDefault({}) == MemberState::LAST_SERVING;
      if (chain.latecomer(node.id) != nullptr && !isListed) chains.emplace_back(chain).epoch += 1;
    }
    for (auto& chain : chains) forgetLatecomer(chain);
    node.incarnation = node.since = 0;  // its next registration is taken as it is
    node.setAside = {};
    return granted("the last disk of " + node.name + " is given up", kj::mv(chains), true);
  }
};

std::string shortageFor(uint8_t replicas, uint64_t dataBytes, const View& view, const Pool& pool,
                        const StoreSummaries& stores, const StoreRegistry& registry) {
  std::map<NodeId, StoreSpace> emptied;
  for (auto& [id, summary] : stores) {
    auto store = registry.find(id);
    if (summary.gone || store == nullptr || view.nodes.at(id).role.duty == Duty::DRAINING) continue;
    auto& space = emptied[id] = store->space;
    for (auto [chain, bytes] : summary.held) {
      if (view.chain(chain) == nullptr || view.chain(chain)->pool.replicas == 0)
        space.free += bytes;
    }
  }
  auto count = std::to_string(replicas);
  if (emptied.size() < replicas) {
    return count + " replicas need " + count + " stores in service, and the cluster has " +
           std::to_string(emptied.size()) + ": add or start a store";
  }
  auto fits = usableSpace(view, pool, emptied, replicas).bytesFree;
  if (dataBytes <= fits) return "";
  return "with " + count + " replicas the stores hold " + sizeText(static_cast<double>(fits)) +
         ", and there is " + sizeText(static_cast<double>(dataBytes)) +
         " of data: add a store, or remove files and purge the trash";
}

std::vector<ChainInfo> chainsRaisedTo(uint8_t replicas, const View& view) {
  // They lack replicas from then on, so their copying outranks history. That records the consent.
  std::vector<ChainInfo> chains;
  for (auto& [id, chain] : view.chains) {
    if (chain.pool.replicas != 0 || chain.replicas >= replicas || chain.servingCount() == 0)
      continue;
    chains.emplace_back(chain).replicas = replicas;
    chains.back().epoch += 1;
  }
  return chains;
}

AdminPlan planReplicaCount(const AdminCommand& command, const View& view, const Pool& pool,
                           const StoreSummaries& stores, const StoreRegistry& registry,
                           bool hasStatedCount) {
  auto current = pool.replicas();
  auto wanted = command.replicas;
  if (wanted == 0 || wanted > kReplicasMax)
    return {{Errno::INVAL, "the replica count is from 1 to " + std::to_string(kReplicasMax)}};
  auto raised = command.force ? chainsRaisedTo(wanted, view) : std::vector<ChainInfo>();
  auto granted = [wanted, &raised](std::string text) {
    return AdminPlan{.reply = {Errno::OK, kj::mv(text)}, .chains = raised, .replicas = wanted};
  };
  auto loss = historyLossOfReplicas(view, stores, wanted);
  auto lossText = loss.bytes == 0 && command.force
                      ? "history expires early if the stores run short of space meanwhile"
                      : loss.text();
  // Written all the same, since it ends "auto".
  if (wanted == current) {
    return granted("the replica count stays " + std::to_string(wanted) +
                   (raised.empty() ? "" : "; the missing replicas are copied, and " + lossText));
  }
  uint64_t dataBytes = 0, coldCopyBytes = 0;
  std::string weakerCode;
  for (auto& [id, chain] : view.chains) {
    if (chain.pool.replicas != 0) continue;
    dataBytes += bytesOf(chain, stores);
    for (auto& stripe : chain.stripes) {
      if (stripe.code.data == 1) {
        coldCopyBytes += StripeCondition(chain, stripe, stores).bytes;
      } else if (stripe.code.parity + 1 < wanted && weakerCode.empty()) {
        weakerCode =
            ". Cold data keeps the code " + stripe.code.text() + ", which survives fewer failures";
      }
    }
  }
  auto text = "the replica count goes from " + std::to_string(current) + " to " +
              std::to_string(wanted) + "; " +
              sizeText(static_cast<double>(dataBytes + coldCopyBytes) * std::abs(wanted - current));
  if (wanted < current) {
    text += " of surplus replicas will be deleted";
    if (hasStatedCount)
      text +=
          ". Files that are older than their directory's replica count follow too: see `dfs policy "
          "ls`";
    if (wanted == 1) text += ". With one replica, any failed disk or damaged block loses data";
    return granted(raised.empty() ? text : text + ". For missing replicas, " + lossText);
  }
  if (view.chains.size() > chainsMax(wanted) * 3 / 2) {
    return {{Errno::INVAL, "a cluster of this size cannot change to " + std::to_string(wanted) +
                               " replicas: its view would exceed the largest message"}};
  }
  auto shortage = shortageFor(wanted, dataBytes, view, pool, stores, registry);
  if (!shortage.empty() && !command.force) return {{Errno::BUSY, shortage}};
  if (loss.bytes != 0 && !command.force) {
    return {{Errno::BUSY, "with " + std::to_string(wanted) + " replicas, " + loss.text() +
                              ": add a store, or remove files and purge the trash"}};
  }
  return granted(text + " will be copied in the background, and " + lossText + "; " +
                 (shortage.empty() ? "`dfs status` shows the progress" : shortage) + weakerCode);
}

AdminPlan planUseOfClasses(const AdminCommand& command, const View& view, const Pools& pools,
                           const StoreSummaries& stores) {
  if (pools.settings().usesClasses) return {{Errno::OK, "the cluster uses classes already"}};
  for (auto& [id, node] : view.nodes) {
    if (node.storageClass != StorageClass::ANY || command.force) continue;
    return {{Errno::BUSY, "the class of " + node.name + " is not known: start it, or " +
                              "run `dfs node class " + node.name + " ssd` (or hdd)"}};
  }
  auto then = pools.withClasses();
  std::string text = "new small files will go to SSDs, and large ones to hard disks";
  if (then.of({}).size() < 2) {
    text += ", once each class has stores on enough hosts and zones for " +
            std::to_string(pools.replicas()) + " replicas";
  }
  auto loss = historyLossOfClasses(view, view, stores, pools.replicas(),
                                   then.of({}).size() > 1 || separateClasses(view).size() > 1);
  if (loss.bytes != 0 && !command.force) return {{Errno::BUSY, fullClassText(loss)}};
  text += "; " + movementText(assignClasses(view, view.chains, stores, then).bytesToMove) +
          ", and " + loss.text();
  return {.reply = {Errno::OK, text}, .useClasses = true};
}

AdminPlan planServingAlone(const View& view, const StoreRegistry& registry) {
  std::vector<ChainInfo> chains;
  for (auto [id, wait] : registry.loneWaits().all()) {
    auto& chain = view.chains.at(id);
    ChainReports reports;
    for (auto& m : chain.members) {
      reports[m.node] = {.presence = registry.sampled(m.node),
                         .otherDisk = isDeclaredLost(view.nodes.at(m.node))};
    }
    reports[wait.member].canCompare = reports[wait.member].mayServeAlone = true;
    auto next = nextChain(chain, reports);
    if (chain.servingCount() == 0 && next.servingCount() != 0) chains.push_back(kj::mv(next));
  }
  if (chains.empty())
    return {{Errno::INVAL, "no chain waits for a second store: see `dfs status`"}};
  auto text = counted(chains.size(), "chain resumes", "chains resume") +
              " with one store; when the others return, their blocks that differ are set aside";
  return {{Errno::OK, kj::mv(text)}, kj::mv(chains)};
}

}  // namespace

std::vector<ChainInfo> chainsWaitingFor(const View& view, NodeId node) {
  std::vector<ChainInfo> chains;
  for (auto& [id, chain] : view.chains) {
    if (chain.stateOf(node).orDefault(MemberState::OFFLINE) == MemberState::LAST_SERVING)
      chains.push_back(chain);
  }
  return chains;
}

AdminPlan planAdminCommand(const AdminCommand& command, const View& view, const Pools& pools,
                           const StoreRegistry& registry, int64_t nowSec) {
  auto stores = registry.summaries(view);
  if (command.what == Order::SET_REPLICAS)
    return planReplicaCount(command, view, Pool(view, pools.settings().replicas), stores, registry,
                            pools.isCountInUse(pools.replicas()));
  if (command.what == Order::USE_CLASSES) return planUseOfClasses(command, view, pools, stores);
  if (command.what == Order::SERVE_ALONE) return planServingAlone(view, registry);
  auto node = view.node(command.node);
  if (node == nullptr) return {{Errno::NO_ENT, "there is no such store"}};
  AdminPlanner of{command, view, pools, stores, nowSec, *node, registry.setAside(*node).count};
  switch (command.what) {
    case Order::DRAIN:
      return of.drain();
    case Order::CANCEL_DRAIN:
      return of.cancelDrain();
    case Order::REMOVE:
      return of.remove();
    case Order::MAINTAIN:
      return of.maintain();
    case Order::END_MAINTENANCE:
      return of.endMaintenance();
    case Order::SET_CLASS:
      return of.setClass();
    case Order::GIVE_UP_DISK:
      return of.giveUpDisk();
    default:
      return {{Errno::NOT_SUP,
               "this name server does not support that command: install the newer dfs-nameserver"}};
  }
}

}  // namespace dfs
