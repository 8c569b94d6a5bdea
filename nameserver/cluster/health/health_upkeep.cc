// The sentences about what the cluster does to keep itself whole: moves, maintenance, scrub.

#include "common/cluster/space_rule.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "nameserver/cluster/health/health.h"
#include "nameserver/cluster/partial_failures.h"
#include "nameserver/cluster/spread.h"

#include <algorithm>

namespace dfs {
namespace {

using Sentences = std::vector<HealthSentence>;

constexpr int64_t kMendedToldSec = int64_t(7) * 86'400;
constexpr const char* kAllCopies = "no replica is deleted before its replacement is in service";

HealthSentence notice(const char* code, std::string what, std::string effect, std::string doing,
                      std::string advice, int64_t sinceSec) {
  return {false,          code, kj::mv(what), kj::mv(effect), kj::mv(doing),
          kj::mv(advice), 0,    true,         sinceSec};
}

std::set<NodeId> drainedStores(const View& view) {
  std::set<NodeId> drained;
  for (auto& [id, node] : view.nodes) {
    if (node.role.duty == Duty::DRAINING) drained.insert(id);
  }
  for (auto& [id, chain] : view.chains) {
    if (drained.empty()) break;
    for (auto& m : chain.members) drained.erase(m.node);
    for (auto& stripe : chain.stripes) {
      for (auto& m : stripe.members) drained.erase(m.node);
    }
  }
  return drained;
}

void duty(Sentences& all, const HealthFacts& f, const NodeInfo& node, bool isDrained) {
  auto& role = node.role;
  auto found = f.moves.ofStore.find(node.id);
  auto progress = found == f.moves.ofStore.end() ? MoveProgress() : found->second;
  std::string advice = wordsOf(progress.work().why).advice;
  if (isDrained) {
    all.push_back(notice("STORE_DRAINED", node.name + " is drained",
                         "it holds nothing that is needed", "it gets no new data",
                         "dfs node remove " + node.name + " --yes", role.sinceSec));
  } else if (role.duty == Duty::DRAINING) {
    all.push_back(
        notice("STORE_DRAINING", node.name + " is being drained", kAllCopies, progress.text(),
               advice + "; to cancel: dfs node drain " + node.name + " --cancel", role.sinceSec));
    all.back().notice = !progress.stands();
  } else if (role.duty == Duty::FILLING && f.summaries.at(node.id).alive) {
    all.push_back(notice("STORE_FILLING", node.name + " is receiving its share of the data",
                         kAllCopies, progress.text(), advice, role.sinceSec));
  }
  if (role.maintainedUntilSec != 0) {
    all.push_back(notice("STORE_MAINTAINED", node.name + " is in maintenance",
                         "while it is down its chains have one replica fewer",
                         "it is not replaced before " + isoTime(role.maintainedUntilSec),
                         "when the work is done: dfs node maintain " + node.name + " --end", 0));
  }
}

void diskState(Sentences& all, const HealthFacts& f, const NodeInfo& node,
               const StoreDiskState& report) {
  if (report.blocksToConvert != 0) {
    all.push_back(
        notice("STORE_CONVERTING", node.name + " is converting its index to a new format",
               "extra disk load", std::to_string(report.blocksToConvert) + " blocks are left",
               "wait, and free some space if it is full; it may be restarted meanwhile", 0));
  }
  if (report.damages != 0 && f.nowSec - report.lastDamageAtSec < kMendedToldSec) {
    all.push_back(notice(
        "STORE_RECORDS_DAMAGED", "on " + node.name + ", " + report.lastDamage,
        "damaged index pages, checksums or logs since its start: " + std::to_string(report.damages),
        "it restores them from its second copy or from other replicas",
        "check its disk on " + node.host + "; if more appear: dfs node drain " + node.name,
        report.lastDamageAtSec));
    all.back().hide(report.lastDamage);
  }
  if (report.isOutOfInodes) {
    all.push_back(notice(
        "STORE_OUT_OF_INODES", "the file system of " + node.name + " is out of inodes",
        "writes that need a new segment file are refused as on a full disk",
        "it serves everything else",
        "delete other files from its disk on " + node.host + ", or enlarge the file system", 0));
    all.back().notice = false;
  }
  if (report.isIndexDiskFull) {
    all.push_back(
        notice("STORE_INDEX_DISK_FULL", "the disk with the index of " + node.name + " is full",
               "the store takes no new data, and overwrites may wait", "it serves everything else",
               "free some space where its directory `index` leads, on " + node.host, 0));
    all.back().notice = false;
  }
  if (report.isOutOfDescriptors) {
    all.push_back(notice("STORE_OUT_OF_DESCRIPTORS", node.name + " has run out of file descriptors",
                         "it is slower, and may refuse connections", "it keeps fewer files open",
                         "raise the limit of dfs-storaged on " + node.host +
                             " (LimitNOFILE, or ulimit -n), and restart it",
                         0));
    all.back().notice = false;
  }
}

void disk(Sentences& all, const HealthFacts& f, const NodeInfo& node, const StoreLiveness& store) {
  diskState(all, f, node, store.diskState);
  auto& scrub = store.scrub;
  auto read = std::to_string(scrub.read) + " of " +
              std::to_string(std::max(scrub.read, scrub.blocks)) + " blocks are read";
  if (store.bad.isUnverified) {
    all.push_back(notice(
        "STORE_UNVERIFIED", node.name + " may have more bad replicas than it has found",
        "some data may have fewer good replicas than it should; no other replica is dropped",
        "it verifies and repairs all its blocks: " + read,
        "keep the other stores running, and check its disk on " + node.host, scrub.beganSec));
    all.back().notice = false;
  }
  if (scrub.hurried) {
    all.push_back(notice("SCRUB_RUNNING", node.name + " is scrubbing",
                         "bad replicas are repaired as they are found", read, "dfs scrub status",
                         scrub.beganSec));
  } else if (scrub.periodSec != 0 && scrub.beganSec != 0 &&
             f.nowSec - scrub.beganSec > static_cast<int64_t>(scrub.periodSec)) {
    all.push_back(
        notice("SCRUB_LATE",
               node.name + " has not completed a scrub within " + durationText(scrub.periodSec),
               "a bad replica stays unnoticed for longer",
               "it scrubs as fast as client load allows: " + read,
               "if this happens again, raise its --repair-share or --scrub-days", scrub.beganSec));
    all.back().notice = false;
  }
  if (scrub.mended != 0 && f.nowSec - scrub.mendedAtSec < kMendedToldSec) {
    all.push_back(
        notice("BLOCKS_MENDED",
               node.name + " has repaired " + std::to_string(scrub.mended) + " bad replicas",
               "no data was lost through these",
               "this notice stays for a week after the last one, or until the store restarts",
               "check its disk on " + node.host + "; if more appear: dfs node drain " + node.name,
               scrub.mendedAtSec));
  }
  if (!store.space.full() && store.space.free < store.space.total / kExpiryShare) {
    all.push_back(notice(
        "STORE_NEARLY_FULL",
        node.name + " has room for " + sizeText(static_cast<double>(store.space.usable())),
        "none yet", "it gets fewer new blocks, and its data moves to stores that are much emptier",
        "remove files, or add a store", 0));
  }
}

void apart(Sentences& all, const HealthFacts& f) {
  std::string doing = "it resyncs when the connection is restored";
  if (f.options.replaceAfterMs != 0) {
    doing += "; after " + durationText(f.options.replaceAfterMs / 1000) +
             " another store takes its place, where there is one";
  }
  auto failures = partialFailures(f.view, f.registry);
  auto texts = symptoms(f.view, f.registry);
  for (auto& [id, failure] : failures) {
    if (!isToBlame(failures, id)) continue;
    auto& node = f.view.nodes.at(id);
    all.push_back({false, "STORE_IMPAIRED",
                   node.name + " on " + node.host + " is impaired: " + texts.at(id),
                   "its chains continue without it wherever they have another replica",
                   "it resyncs when the fault is repaired",
                   (failure.suspicion.diskStalls ? "check that disk on "
                                                 : "check the firewall, MTU and cabling of ") +
                       node.host,
                   failure.apart.begin()->second});
  }
  for (auto& [id, failure] : failures) {
    for (auto& [other, sinceMs] : failure.apart) {
      if (failure.suspicion.diskStalls || failures.at(other).suspicion.diskStalls) continue;
      auto &one = f.view.nodes.at(id), &two = f.view.nodes.at(other);
      if (std::pair(two.name, other) < std::pair(one.name, id)) continue;
      all.push_back({false, "STORES_APART",
                     one.name + " and " + two.name + " cannot reach each other",
                     std::string("chains that contain both continue without one of them; ") +
                         f.stripes.availability(),
                     doing,
                     "check the network between " + one.host + " and " + two.host +
                         ", and the addresses that they advertise",
                     sinceMs});
      all.back().stores = {one.name, two.name};
    }
  }
}

void replicasTogether(Sentences& all, const HealthFacts& f) {
  Spread spread(f.view);
  std::map<std::string, size_t> chains;  // by the host or zone that they share
  std::vector<NodeId> serving;
  for (auto& [id, chain] : f.view.chains) {
    serving.clear();
    for (auto& member : chain.members) {
      if (member.state == MemberState::SERVING) serving.push_back(member.node);
    }
    auto hasData = [&f, of = id](auto& m) {
      // A new leader does not know yet what the stores hold.
      const auto& store = f.summaries.at(m.node);
      return store.heldOf(of) != 0 || (store.alive && !store.counted);
    };
    if (spread.lack(serving, chain.replicas) == 0 || std::ranges::none_of(chain.members, hasData))
      continue;
    std::set<std::string> seen, shared;
    for (auto one : serving) {
      auto& node = f.view.nodes.at(one);
      for (auto& domain : {"host " + node.host, "zone " + node.zone}) {
        if (!seen.insert(domain).second) shared.insert(domain);
      }
    }
    if (!shared.empty()) chains[*shared.begin()] += 1;
  }
  for (auto& [domain, count] : chains) {
    all.push_back({false, "REPLICAS_TOGETHER",
                   domain + " holds several replicas of " + std::to_string(count) + " chains",
                   "its failure would take them all",
                   "they move apart as far as stores elsewhere have room",
                   "if no data is moving, add a store outside " + domain, 0});
  }
}

void spaceOfHistory(Sentences& all, const HealthFacts& f) {
  constexpr uint64_t kToldMs = 86'400'000;
  auto isSettingAside = [&f](auto& entry) {
    const auto* store = f.registry.find(entry.first);
    return store != nullptr && f.registry.setAside(entry.second).count != 0 &&
           store->space.usable() < store->space.total / kBackgroundShare;
  };
  bool hasRepaired = f.moves.tookHistoryMs && f.registry.nowMs() < *f.moves.tookHistoryMs + kToldMs;
  if (!hasRepaired && std::ranges::none_of(f.view.nodes, isSettingAside)) return;
  all.push_back(notice("REPAIR_TAKES_HISTORY",
                       hasRepaired
                           ? "repair or a forced command takes the space that is kept for history"
                           : "set-aside versions take the space that is kept for history",
                       "deleted files and old versions may expire early",
                       "redundancy comes first; after a repair this notice stays for a day",
                       "replace the lost store, add one, or remove files", 0));
}

void slowStores(Sentences& all, const HealthFacts& f) {
  auto msText = [](double ms) { return std::to_string(static_cast<uint64_t>(ms) + 1) + " ms"; };
  for (auto& [id, latency] : f.registry.latencies(f.view)) {
    if (!latency.slow()) continue;
    auto& node = f.view.nodes.at(id);
    bool isDisk = !latency.response.outlier;
    auto& measure = isDisk ? latency.disk : latency.response;
    all.push_back({false, "STORE_SLOW",
                   node.name + " is slow: " + (isDisk ? "its disk syncs in " : "it responds in ") +
                       msText(*measure.ms) + ", the others in " + msText(measure.othersMs),
                   "writes to its chains wait for it", "clients read from the faster replica",
                   (isDisk ? "check its disk on " : "check the load and the network of ") +
                       node.host + "; to move its data away: dfs node drain " + node.name,
                   0});
  }
}

}  // namespace

void upkeep(Sentences& all, const HealthFacts& f) {
  apart(all, f);
  replicasTogether(all, f);
  slowStores(all, f);
  spaceOfHistory(all, f);
  auto drained = drainedStores(f.view);
  for (auto& [id, node] : f.view.nodes) {
    duty(all, f, node, drained.contains(id));
    if (f.summaries.at(id).alive) disk(all, f, node, *f.registry.find(id));
  }
  auto &lacking = f.moves.lacking, &evening = f.moves.evening;
  Pool pool(f.view, f.pools.settings().replicas);
  if (lacking.work().chains != 0 && pool.width() == pool.replicas()) {
    std::string advice = wordsOf(lacking.work().why).advice;
    if (lacksOnlySpareRoom(lacking.work().why)) {
      advice += "; to let history expire early for a higher replica count: dfs replicas " +
                std::to_string(pool.replicas()) + " --force";
    }
    all.push_back({false, "CHAINS_SHORT",
                   std::to_string(lacking.work().chains) + " chains have too few members",
                   "their blocks have too few replicas", lacking.text(), advice,
                   lacking.sinceMs()});
  }
  if (evening.work().chains != 0) {
    all.push_back(
        {false, "DATA_MOVING", "data moves to emptier stores, or to other hosts and zones",
         kAllCopies,
         std::to_string(evening.work().chains) + " " + unitsOf(evening.work()) + " are being moved",
         wordsOf(evening.work().why).advice, evening.sinceMs(), true});
  }
}

}  // namespace dfs
