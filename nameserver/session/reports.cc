// What people are told of sessions: who is there, what is recalled, what is wrong.

#include "nameserver/session/sessions.h"

namespace dfs {

std::vector<SessionStatus> Sessions::status() {
  std::vector<SessionStatus> all;
  for (auto& [id, live] : live_) {
    all.push_back({id, live->host, live->what, now() - live->heardMs, live->callback != nullptr,
                   live->claimed->isOpen(), live->ending, leases_.heldCount(id), live->pins.size(),
                   locks_.locksOf(id), live->machine, live->address});
  }
  return all;
}

std::vector<RecallReport> Sessions::recalls() {
  constexpr size_t kReportsMax = 100;
  std::vector<RecallReport> all;
  for (auto& recall : leases_.recalls()) {
    if (all.size() == kReportsMax) break;
    RecallReport report;
    report.recall = recall;
    auto paths = queries_.paths(recall.ino);
    if (paths.ok() && !paths->empty()) report.path = (*paths)[0];
    auto live = find(recall.holder);
    if (live != nullptr) {
      report.host = live->host;
      if (live->endedVersion != 0) report.fencing = cluster_.unsettledBecause(live->endedVersion);
    }
    all.push_back(kj::mv(report));
  }
  return all;
}

static HealthSentence stalledClient(const std::string& host, const View& view, ChainId chain) {
  std::string stores;
  for (auto& member : view.chain(chain)->members)
    stores += (stores.empty() ? "" : " or ") + view.nodes.at(member.node).name;
  return {false,
          "CLIENT_STALLED",
          host + " has a client that waits for " + stores,
          "its programs wait",
          "it keeps trying",
          "if these stores are healthy, check the firewall and MTU between them and " + host,
          0};
}

std::vector<HealthSentence> Sessions::health() {
  constexpr uint64_t kRecallPatienceMs = 5'000;
  auto all = expiry_.health();
  snapshots_.addHealth(all);
  for (auto& r : recalls()) {
    if (now() - r.recall.sinceMs < kRecallPatienceMs) continue;
    auto file = r.path.empty() ? "inode " + std::to_string(r.recall.ino.value) : r.path;
    auto waits = !r.fencing.empty()          ? r.fencing
                 : r.recall.waitsFor.empty() ? std::string("its answer")
                                             : r.recall.waitsFor;
    all.push_back({false, "RECALL_WAITING",
                   "the client on " + r.host + " has not released its lease on " + file,
                   std::to_string(r.recall.waiters) + " requests for it wait", "waits for " + waits,
                   "check that client and what it waits for; a client that does not respond for " +
                       std::to_string(kSessionLeaseMs / 1000) + " s is evicted automatically",
                   r.recall.sinceMs});
  }
  struct Silent {
    uint32_t clients = 0;
    uint64_t sinceMs = 0;
    std::string what;
    bool replaced = true;  // each by a new session, as after a reboot
  };
  std::map<std::string, Silent> silentOn;
  std::set<std::tuple<std::string, std::string, MachineId>> running;
  std::map<std::string, ChainId> stalledOn;
  for (auto& [id, live] : live_) {
    if (live->ending || silent(*live)) continue;
    running.emplace(live->host, live->what, live->machine);
    if (cluster_.view().chain(live->stalledChain)) stalledOn[live->host] = live->stalledChain;
  }
  for (auto& [host, chain] : stalledOn) all.push_back(stalledClient(host, cluster_.view(), chain));
  for (auto& [id, live] : live_) {
    // As after each unmount for a moment.
    if (live->ending && now() - live->heardMs < kRecallPatienceMs) continue;
    if (live->ending && live->endedVersion != 0) {
      all.push_back({false, "SESSION_ENDING", "the session of " + live->host + " is being fenced",
                     "its leases and locks are not granted to others yet",
                     cluster_.unsettledBecause(live->endedVersion), "none needed", live->heardMs});
    } else if (silent(*live)) {
      auto& on = silentOn[live->host];
      if (on.clients++ == 0 || live->heardMs < on.sinceMs) on.sinceMs = live->heardMs;
      on.what = live->what;
      on.replaced = on.replaced && running.contains({live->host, live->what, live->machine});
    }
  }
  for (auto& [host, silent] : silentOn) {
    bool one = silent.clients == 1;
    all.push_back(
        {false, "SESSION_SILENT",
         one ? "the client on " + host + " is unreachable: " + silent.what
             : std::to_string(silent.clients) + " clients on " + host + " are unreachable",
         "their unsynced writes are at risk as soon as others need those files",
         "they may reconnect; each is evicted when another client needs what it holds, or after an "
         "hour",
         "nothing if they were killed; otherwise check that machine and its network",
         silent.sinceMs, silent.replaced});
  }
  if (!serving() && (unclaimed_.empty() || servesUnclaimed_)) {
    auto awaited = cluster_.unsettledBecause(queries_.viewVersion());
    all.push_back({true, "STORES_AWAITED",
                   "storage daemons that were in service have not reconnected since the start",
                   "requests wait", awaited.empty() ? "they resume in a moment" : awaited,
                   "none needed", startMs_});
  } else if (!serving()) {
    all.push_back(
        {true, "SESSIONS_CLAIMING",
         std::to_string(unclaimed_.size()) + " clients have not reconnected since the start",
         "requests wait",
         "those that do not reconnect are evicted after " +
             std::to_string(kSessionPeriodMs / 1000) + " s if others are waiting",
         "none needed", startMs_});
  }
  return all;
}

}  // namespace dfs
