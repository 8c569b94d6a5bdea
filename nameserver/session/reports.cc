#include "nameserver/session/reports.h"

namespace dfs {

static constexpr uint64_t kRecallPatienceMs = 5'000;

std::string SessionReports::pathOf(InodeId ino) {
  auto paths = queries_.paths(ino);
  return paths.ok() && !paths->empty() ? paths->front() : "";
}

std::vector<SessionStatus> SessionReports::status() {
  std::vector<SessionStatus> all;
  for (auto& [id, live] : sessions_.all()) {
    all.push_back({id, live.host, live.what, now() - live.heardMs, live.callback != nullptr,
                   live.reclaimed->isOpen(), live.ending, leases_.heldCount(id), pins_.countOf(id),
                   locks_.table().locksOf(id), live.machine, live.address, live.programVersion,
                   live.recoveries, live.load.calls()});
  }
  return all;
}

status::ClusterLoad SessionReports::load() {
  constexpr size_t kClientsMax = 128;    // with all their rows they fit in a frame
  constexpr size_t kPerMachineMax = 32;  // so that one cannot crowd out the others
  std::multimap<double, dfs::status::ClientRates, std::greater<>> byWeight;
  for (auto& [id, live] : sessions_.all()) {
    auto rates = live.load.rates(now());
    rates.machine = live.machineName;
    rates.what = live.what;
    double weight = rates.calls;
    for (auto& one : rates.programs)
      weight += one.operations + (one.bytesRead + one.bytesWritten) / kBytesPerOperation;
    if (weight > 0) byWeight.emplace(weight, kj::mv(rates));
  }
  dfs::status::ClusterLoad load;
  std::map<std::string, size_t> perMachine;
  for (auto& [weight, rates] : byWeight) {
    if (load.clients.size() < kClientsMax && perMachine[rates.machine]++ < kPerMachineMax)
      load.clients.push_back(kj::mv(rates));
  }
  load.omitted = byWeight.size() - load.clients.size();
  return load;
}

std::vector<RecallReport> SessionReports::recalls() {
  constexpr size_t kReportsMax = 100;
  std::vector<RecallReport> all;
  for (auto& recall : leases_.recalls()) {
    if (all.size() == kReportsMax) break;
    RecallReport report;
    report.recall = recall;
    report.path = pathOf(recall.ino);
    if (auto holder = sessions_.find(recall.holder)) {
      report.host = holder->host;
      if (holder->endedVersion != 0)
        report.fencing = cluster_.unsettledBecause(holder->endedVersion);
    }
    all.push_back(kj::mv(report));
  }
  return all;
}

std::vector<LockReport> SessionReports::locks(InodeId above, size_t locksMax) {
  std::vector<LockReport> all;
  for (auto& lock : locks_.table().list(above, locksMax)) {
    bool sameFile = !all.empty() && all.back().lock.lock.ino == lock.lock.ino;
    auto owner = sessions_.find(lock.session);
    all.push_back({lock, sameFile ? all.back().path : pathOf(lock.lock.ino),
                   owner == nullptr ? "" : owner->host, owner == nullptr ? "" : owner->what});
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

void SessionReports::addHealth(std::vector<HealthSentence>& all) {
  addRecallHealth(all);
  addClientHealth(all);
  if (!grace_.isOver()) addGraceHealth(all);
}

void SessionReports::addRecallHealth(std::vector<HealthSentence>& all) {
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
    all.back().hide(r.path);
  }
}

void SessionReports::addClientHealth(std::vector<HealthSentence>& all) {
  struct Silent {
    uint32_t clients = 0;
    uint64_t sinceMs = 0;
    std::string what;
    bool replaced = true;  // each by a new session, as after a reboot
  };
  std::map<std::string, Silent> silentOn;
  std::set<std::tuple<std::string, std::string, MachineId>> running;
  std::map<std::string, ChainId> stalledOn;
  for (auto& [id, live] : sessions_.all()) {
    if (live.ending || sessions_.isUnresponsive(live)) continue;
    running.emplace(live.host, live.what, live.machine);
    if (cluster_.view().chain(live.stalledChain)) stalledOn[live.host] = live.stalledChain;
  }
  for (auto& [host, chain] : stalledOn) all.push_back(stalledClient(host, cluster_.view(), chain));
  for (auto& [id, live] : sessions_.all()) {
    // As after each unmount for a moment.
    if (live.ending && now() - live.heardMs < kRecallPatienceMs) continue;
    if (live.ending && live.endedVersion != 0) {
      all.push_back({false, "SESSION_ENDING", "the session of " + live.host + " is being fenced",
                     "its leases and locks are not granted to others yet",
                     cluster_.unsettledBecause(live.endedVersion), "none needed", live.heardMs});
    } else if (sessions_.isUnresponsive(live)) {
      auto& on = silentOn[live.host];
      if (on.clients++ == 0 || live.heardMs < on.sinceMs) on.sinceMs = live.heardMs;
      on.what = live.what;
      on.replaced = on.replaced && running.contains({live.host, live.what, live.machine});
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
    all.back().hide(silent.what);
  }
}

void SessionReports::addGraceHealth(std::vector<HealthSentence>& all) {
  if (!grace_.waitsForClients()) {
    auto awaited = cluster_.unsettledBecause(queries_.viewVersion());
    all.push_back({true, "STORES_AWAITED",
                   "storage daemons that were in service have not reconnected since the start",
                   "requests wait", awaited.empty() ? "they resume in a moment" : awaited,
                   "none needed", grace_.startMs()});
  } else {
    all.push_back(
        {true, "SESSIONS_CLAIMING",
         std::to_string(grace_.awaitedCount()) + " clients have not reconnected since the start",
         "requests wait",
         "those that do not reconnect are evicted after " +
             std::to_string(kSessionPeriodMs / 1000) + " s if others are waiting",
         "none needed", grace_.startMs()});
  }
}

}  // namespace dfs
