// What status says of chains that nobody serves (C5), or that resumed with one member (C17).

#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "nameserver/cluster/health/health.h"
#include "nameserver/meta/may_be_behind.h"

namespace dfs {
namespace {

struct WaitingChains {
  size_t count = 0;
  std::set<NodeId> awaited;

  void add(const ChainInfo& chain, NodeId present) {
    count += 1;
    for (auto& m : chain.members) {
      if (m.state == MemberState::LAST_SERVING && m.servedFrom != kMayBeBehind && m.node != present)
        awaited.insert(m.node);
    }
  }

  std::string names(const View& view) const {
    std::string text;
    for (auto node : awaited) {
      if (auto info = view.node(node)) text += (text.empty() ? "" : ", ") + info->name;
    }
    return text;
  }

  uint64_t sinceMs(const StoreRegistry& registry) const {
    uint64_t silentMs = 0;
    for (auto node : awaited) silentMs = std::max(silentMs, registry.silentMs(node));
    return registry.nowMs() - silentMs;
  }
};

void waitingChains(std::vector<HealthSentence>& all, const HealthFacts& f) {
  WaitingChains forAny, forSecond;
  uint64_t shortestWaitMs = UINT64_MAX;
  auto& waits = f.registry.loneWaits().all();
  for (auto& [id, chain] : f.view.chains) {
    if (chain.servingCount() != 0) continue;
    if (!waits.contains(id)) {
      forAny.add(chain, NodeId());
      continue;
    }
    forSecond.add(chain, waits.at(id).member);
    shortestWaitMs = std::min(shortestWaitMs, f.registry.nowMs() - waits.at(id).sinceMs);
  }
  if (forAny.count + forSecond.count == 0) return;
  std::erase_if(forSecond.awaited,
                [&](NodeId node) { return isDeclaredLost(f.view.nodes.at(node)); });
  HealthSentence s{true,
                   "CHAINS_WAITING",
                   std::to_string(forAny.count + forSecond.count) + " of " +
                       std::to_string(f.view.chains.size()) + " chains have no serving member",
                   "reads and writes of their blocks wait",
                   "",
                   "start these daemons with their data",
                   std::min(forAny.sinceMs(f.registry), forSecond.sinceMs(f.registry))};
  if (forSecond.count != 0) {
    s.doing = "after a power failure one disk cannot tell what it has lost, so " +
              std::to_string(forSecond.count) +
              " wait for a second store to compare with: " + forSecond.names(f.view);
    if (auto limitMs = f.options.resumeAfterMs) {
      s.doing += "; they resume without it in " +
                 durationText((limitMs - std::min(limitMs, shortestWaitMs)) / 1000 + 1);
    }
    s.advice += "; to go on now with the stores that are up, run `dfs node resume`";
  }
  if (forAny.count != 0) {
    s.doing += forSecond.count == 0 ? "they" : "; the others";
    s.doing +=
        " resume when one of the stores that served them last returns: " + forAny.names(f.view);
    s.advice +=
        "; older replicas are used only after `dfs give-up-disk NAME` declares the disk lost, or "
        "`dfs node remove NAME --force` removes the store";
  }
  all.push_back(kj::mv(s));
}

void uncomparedChains(std::vector<HealthSentence>& all, const HealthFacts& f) {
  std::map<NodeId, size_t> chainsOf;
  for (auto& [id, chain] : f.view.chains) {
    for (auto& late : chain.latecomers) chainsOf[late.node] += 1;
  }
  for (auto [id, chains] : chainsOf) {
    auto node = f.view.node(id);
    if (node == nullptr) continue;
    bool isAway = f.summaries.at(id).gone;
    all.push_back(
        {false, "STORE_UNCOMPARED",
         counted(chains, "chain has", "chains have") + " resumed after a power failure without " +
             node->name,
         "if a disk has dropped synced writes, some files have older contents; these chains "
         "neither trim nor encode blocks meanwhile",
         std::string(isAway ? "when it returns, it compares" : "it compares") +
             " its replicas, and sets aside those that may be newer",
         isAway
             ? "start " + node->name +
                   " with its disk; if that is lost for good: dfs give-up-disk " + node->name
             : "wait; if this lasts, see the log of " + node->name + ", which may need free space",
         0});
  }
}

}  // namespace

void outageHealth(std::vector<HealthSentence>& all, const HealthFacts& facts) {
  waitingChains(all, facts);
  uncomparedChains(all, facts);
}

}  // namespace dfs
