#include "nameserver/cluster/health/health.h"

#include "common/text/time_text.h"
#include "nameserver/cluster/partial_failures.h"

#include <algorithm>
#include <unordered_map>

namespace dfs {
namespace {

constexpr size_t kForecastChainsMax = 256;

struct Effect {
  size_t chains = 0;
  size_t fewer = 0;    // serve with fewer copies than wanted
  size_t waiting = 0;  // serve nobody
  size_t toResync = 0;
  std::string symptom;
  Work replacement;  // if it does not come back; of a sample of its chains
  bool isInStripes = false;
  const char* availability = "";  // of all but the chains that are `waiting`

  bool holdsNothing() const { return chains == 0 && !isInStripes; }
};
using Effects = std::unordered_map<uint64_t, Effect>;  // by node

void forecastReplacements(Effects& effects, const HealthFacts& f) {
  std::set<NodeId> awaited;
  for (auto& [id, summary] : f.summaries) {
    if (summary.gone && !summary.lost) awaited.insert(id);
  }
  if (awaited.empty()) return;
  View sample{.nodes = f.view.nodes};
  StoreSummaries then;
  for (auto& [id, summary] : f.summaries) {
    then[id] = {summary.alive, summary.gone, summary.gone, false,
                summary.room,  {},           summary.bad,  summary.apart};
  }
  for (auto& [id, chain] : f.view.chains) {
    if (sample.chains.size() == kForecastChainsMax) break;
    if (std::ranges::none_of(chain.members, [&](auto& m) { return awaited.contains(m.node); }))
      continue;
    sample.chains[id] = chain;
    for (auto& m : chain.members) then[m.node].held[id] = f.summaries.at(m.node).heldOf(id);
  }
  for (auto& [id, work] : heal(sample, then, f.pools).ofStore) effects[id.value].replacement = work;
}

Effects effectsOf(const HealthFacts& f) {
  Effects effects;
  for (auto& [id, chain] : f.view.chains) {
    for (auto& stripe : chain.stripes) {
      for (auto& m : stripe.members) effects[m.node.value].isInStripes = true;
    }
    auto serving = chain.servingCount();
    for (auto& m : chain.members) {
      auto& effect = effects[m.node.value];
      effect.chains += 1;
      if (serving >= chain.replicas) continue;  // at most it moves
      (serving == 0 ? effect.waiting : effect.fewer) += 1;
      effect.toResync += m.state == MemberState::SYNCING || m.state == MemberState::WAITING;
    }
  }
  for (auto& [id, symptom] : symptoms(f.view, f.registry)) effects[id.value].symptom = symptom;
  auto failures = partialFailures(f.view, f.registry);
  for (auto& [id, failure] : failures) {
    if (isToBlame(failures, id)) effects[id.value].toResync = 0;  // not before it is repaired
  }
  forecastReplacements(effects, f);
  return effects;
}

std::string effectText(const Effect& e) {
  auto of = " of " + std::to_string(e.chains) + " chains ";
  std::string text;
  if (e.fewer != 0) text = std::to_string(e.fewer) + of + "have too few replicas";
  if (e.waiting != 0) {
    if (!text.empty()) text += "; ";
    return text + std::to_string(e.waiting) + of + "are unavailable";
  }
  return text.empty() ? e.availability : text + "; " + e.availability;
}

void addReplacement(HealthSentence& s, const HealthFacts& f, const NodeInfo& node,
                    const Work& work) {
  // What becomes of the copies of a store that is away, unless it comes back before.
  auto moving = f.moves.ofStore.find(node.id);
  if (moving != f.moves.ofStore.end()) {
    auto& progress = moving->second;
    if (node.role.duty == Duty::SUPERSEDED) {
      s.what = "the former " + node.name + " is lost";
      s.doing = "a new store has taken its place";
      s.advice = wordsOf(progress.work().why).advice;
      if (s.critical) {  // its name is the new store's too
        s.advice += "; to give up the data that only the former one held: dfs node remove " +
                    std::to_string(node.id.value) + " --force --yes";
      }
    } else if (progress.work().stuck != 0 && progress.work().why != Obstacle::NOT_SERVED) {
      s.advice += std::string("; or ") + wordsOf(progress.work().why).advice;
    }
    s.doing += (progress.stands() ? "; its replicas need to be rebuilt: "
                                  : "; its replicas are being rebuilt on other stores: ") +
               progress.text();
  } else if (node.role.maintainedUntilSec != 0) {
    s.doing +=
        "; it is in maintenance, and not replaced before " + isoTime(node.role.maintainedUntilSec);
  } else if (f.options.replaceAfterMs != 0) {
    auto waits =
        f.options.replaceAfterMs - std::min(f.options.replaceAfterMs, f.registry.goneMs(node.id));
    if (work.stuck != 0 && work.stuck == work.chains) {
      s.doing += std::string("; it cannot be replaced: ") + wordsOf(work.why).reason;
      return;
    }
    s.doing += "; if it is not back in " + durationText(waits / 1000 + 1) +
               " its replicas are rebuilt on other stores";
    s.advice += "; to wait longer for it: dfs node maintain " + node.name + " --for 1h";
  }
}

void outOfService(std::vector<HealthSentence>& all, const HealthFacts& f, const NodeInfo& node,
                  const Effect& effect) {
  auto& view = f.view;
  auto& registry = f.registry;
  auto store = registry.find(node.id);
  if (effect.holdsNothing() && node.role.duty == Duty::DRAINING) return;
  uint64_t since = registry.nowMs() - registry.silentMs(node.id);
  HealthSentence s;
  s.critical = effect.waiting != 0 || f.stripes.awaited.contains(node.id);
  s.effect = effectText(effect);
  if (store != nullptr && !store->broken.empty()) {
    s.code = "STORE_BROKEN";
    s.what = "the store of " + node.name + " is out of service: " + store->broken;
    s.hide(store->broken);
    s.doing = "the other members of its chains continue without it";
    s.advice = "check the disk of " + node.name + " on " + node.host;
    since = store->silentSinceMs != 0 ? store->silentSinceMs : since;
  } else if (store != nullptr && registry.hasOlderDisk(*store)) {
    s.code = "STORE_DISK_OLDER";
    s.what = "the disk of " + node.name +
             " is older than the one it last used, or its log or index was damaged";
    s.doing = "nothing on it is used or changed until its chains have another complete replica";
    s.advice = "start " + node.name +
               " with its newer disk, or the other stores of its chains; if that disk is lost for "
               "good: dfs give-up-disk " +
               node.name;
  } else {
    s.code = "STORE_DOWN";
    s.what = node.name + " is unreachable";
    if (!effect.symptom.empty()) s.what += ": " + effect.symptom;
    s.doing = "when it returns, it resyncs and serves again";
    s.advice = "start dfs-storaged on " + node.host + ", or check the network to it";
    if (view.roster.roleOf(node.machine) == Role::REVOKED) {
      s.what = node.name + " is on a revoked machine";
      s.advice = "to use it again, run `dfs join INVITATION` on " + node.host +
                 "; otherwise `dfs node remove " + node.name + "`";
    }
  }
  if (!effect.holdsNothing()) {
    addReplacement(s, f, node, effect.replacement);
  } else {
    s.doing = "other stores have its replicas; when it returns, it is used again";
    s.advice += "; if it is gone for good: dfs node remove " + node.name + " --yes";
  }
  s.sinceMs = since;
  all.push_back(kj::mv(s));
}

void unheard(std::vector<HealthSentence>& all, const Effect& effect, const StoreRegistry& registry,
             const NodeInfo& node) {
  // A short silence is nothing yet; but after a start of this server nobody can say that all is well before the store has spoken.
  auto store = registry.find(node.id);
  if (store != nullptr && store->lastBeatMs != 0) {
    // Whoever restarts one store after the other waits for "ok" in between.
    if (store->connected || effect.holdsNothing()) return;
    all.push_back({false, "STORE_UNHEARD", node.name + " has disconnected", effectText(effect),
                   "it counts as down in a few seconds unless it reconnects", "wait",
                   store->lastBeatMs});
    return;
  }
  all.push_back({false, "STORE_UNHEARD",
                 node.name + " has not reported since this name server started", effectText(effect),
                 "it counts as down " + std::to_string(kNodesSettleMs / 1000) +
                     " s after the start unless it reports",
                 "wait", registry.startMs()});
}

bool waitsForItsDisk(std::vector<HealthSentence>& all, const Effect& effect,
                     const StoreRegistry& registry, const NodeInfo& node) {
  KJ_IF_MAYBE(command, registry.replacementCommand(node.id)) {
    all.push_back({effect.waiting != 0, "STORE_EMPTY",
                   "dfs-storaged finds an empty directory where " + node.name + " should be",
                   effectText(effect), "it waits, and continues as soon as the disk is mounted",
                   "mount the disk of " + node.name + " on " + node.host +
                       "; if the store is lost, create a new one: " + *command,
                   registry.nowMs() - registry.silentMs(node.id)});
    all.back().hide(*command);
    return true;
  }
  return false;
}

std::string storeToAdd(const HealthFacts& f, const NodeInfo& like) {
  bool isHybrid = f.pools.domains(StorageClass::SSD).stores != 0 &&
                  f.pools.domains(StorageClass::HDD).stores != 0;
  if (!isHybrid) return "a storage daemon";
  return like.isIn(StorageClass::SSD) ? "an ssd store" : "an hdd store";
}

void inService(std::vector<HealthSentence>& all, const Effect& effect, const HealthFacts& f,
               const NodeInfo& node) {
  if (effect.toResync != 0) {
    all.push_back(
        {false, "STORE_SYNCING",
         node.name + " is resyncing: " + std::to_string(effect.toResync) + " chains remaining",
         effectText(effect), "it catches up automatically", "wait", 0});
  }
  auto store = f.registry.find(node.id);
  if (store != nullptr && store->registration != 0 && store->space.full()) {
    all.push_back({true, "STORE_FULL",
                   node.name + " is full: " + std::to_string(store->space.free >> 20) +
                       " MiB are free, all of them reserved",
                   "writes to its chains that need space are refused",
                   "it serves reads and removals; freed blocks are deleted without delay, and its "
                   "data moves to stores with free space",
                   "remove files, or add " + storeToAdd(f, node), store->fullSinceMs});
  }
}

std::string blocksText(size_t count, const char* one, const char* many) {
  return std::to_string(count) + (count == 1 ? " block " : " blocks ") + (count == 1 ? one : many);
}

void badBlocks(std::vector<HealthSentence>& all, const View& view, const StoreRegistry& registry) {
  struct Reporters {
    std::string stores;
    uint64_t sinceMs = UINT64_MAX;

    void add(const NodeInfo& node, const StoreLiveness& store) {
      stores += (stores.empty() ? "" : ", ") + node.name;
      sinceMs = std::min(sinceMs, store.badSinceMs);
    }
  } lost, bad;
  std::vector<const BadBlockReport*> reports;
  std::set<ChainId> chains;
  for (auto& [id, node] : view.nodes) {
    auto store = registry.find(id);
    if (store == nullptr) continue;
    reports.push_back(&store->bad);
    auto toRepair = store->bad.chainsToRepair();
    if (store->bad.hasLost()) lost.add(node, *store);
    if (!toRepair.empty()) bad.add(node, *store);
    chains.merge(toRepair);
  }
  auto counts = countBadBlocks(reports);
  if (counts.lost != 0) {
    all.push_back(
        {true, "BLOCKS_LOST",
         blocksText(counts.lost, "is lost: no replica of it matches its checksums",
                    "are lost: no replica of them matches its checksums") +
             " (" + lost.stores + ")",
         "reads of these parts of files fail (Input/output error)",
         "if a store that is down returns with a good replica, the others are repaired from it",
         "`dfs lost ls` lists the files: restore them, or run `dfs lost rm`; then check the "
         "disks of these stores",
         lost.sinceMs});
  }
  if (counts.repairable != 0) {
    bool alone = std::ranges::any_of(chains, [&](ChainId id) {
      auto chain = view.chain(id);
      return chain != nullptr && chain->servingCount() < 2;
    });
    all.push_back({alone, "BLOCKS_BAD",
                   blocksText(counts.repairable, "has a replica that fails its checksums",
                              "have a replica that fails its checksums") +
                       " (" + bad.stores + ")",
                   alone ? "some reads fail until the stores with the other replicas return"
                         : "reads use the other replicas",
                   "the bad replicas are repaired from good ones",
                   alone ? "start the stores that are down; do not remove them"
                         : "check the disk of that store if it happens again",
                   bad.sinceMs});
  }
}

void degradedProtection(std::vector<HealthSentence>& all, const HealthFacts& f) {
  auto shortfalls = shortfallsOf(f.agreedProtection, f.view);
  if (shortfalls.empty()) return;
  all.push_back({false, "PROTECTION_DEGRADED",
                 "the stores are on fewer machines or in fewer zones than they were",
                 shortfallText(shortfalls), "data moves apart again once there are enough",
                 "add a store on another machine, or in another zone; to agree to the lower "
                 "protection, run `dfs node accept --yes`",
                 0});
}

}  // namespace

void storeHealth(std::vector<HealthSentence>& all, const HealthFacts& facts) {
  auto& view = facts.view;
  auto& registry = facts.registry;
  Pool pool(view, facts.pools.settings().replicas);
  outageHealth(all, facts);
  badBlocks(all, view, registry);
  auto effects = effectsOf(facts);
  for (auto& [id, node] : view.nodes) {
    auto& effect = effects[id.value];
    effect.availability = facts.stripes.availability();
    auto presence = registry.presence(node);
    if (presence != Presence::ALIVE && waitsForItsDisk(all, effect, registry, node)) continue;
    // A person has said that it is lost: who waits for "ok" after changing a disk must not hear it before the copies are made.
    if (presence == Presence::UNKNOWN && node.role.duty == Duty::SUPERSEDED)
      presence = Presence::GONE;
    switch (presence) {
      case Presence::GONE:
        outOfService(all, facts, node, effect);
        break;
      case Presence::UNKNOWN:
        unheard(all, effect, registry, node);
        break;
      default:
        inService(all, effect, facts, node);
        break;
    }
  }
  stripeHealth(all, facts);
  degradedProtection(all, facts);
  bool none = view.chains.empty();
  if (pool.width() < pool.replicas() || none) {
    auto wanted = std::max<size_t>(pool.replicas(), none ? facts.options.nodesExpected : 0);
    all.push_back({none, "FEW_STORES",
                   std::to_string(view.nodes.size()) + " storage daemons have registered, " +
                       std::to_string(wanted) + " are wanted",
                   none ? "no file can be written yet" : "new blocks have too few replicas",
                   "chains are created when more daemons register", "start more storage daemons",
                   registry.startMs()});
  }
}

}  // namespace dfs
