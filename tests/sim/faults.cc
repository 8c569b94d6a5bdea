#include "tests/sim/faults.h"

namespace dfs {
namespace {

enum FaultKind : uint8_t {
  kKillNames,
  kCutNamesPower,
  kKillStore,
  kCutStorePower,
  kKillAll,
  kCutAllPower,
  kCutLink,
  kKillClient,
  kIsolateClient,
  kSlowDisk,
  kFullDisk,
  kLoseAnswers,
  kRollBack,
  kLoseStore,
  kLoseDisk,
  kAddStore,
  kDrain,
  kPartStores,
  kRot,
  kCutSitePower,
  kLyingDisk,
  kFailStoreFlush,
  kFailNameFlush,
  kFaultKinds
};
constexpr const char* kNames[] = {
    "kill-names", "power-names", "kill-store", "power-store", "kill-all",  "power-all",
    "cut-link",   "kill-client", "cut-client", "slow-disk",   "full-disk", "lose-answers",
    "roll-back",  "lose-store",  "lose-disk",  "add-store",   "drain",     "part-stores",
    "rot",        "power-site",  "lying-disk", "store-flush", "name-flush"};
constexpr uint32_t kSimStoresMax = 5, kSimStoresWithClassesMax = 7;
constexpr uint64_t kSettledNs = 30'000'000'000;
constexpr uint64_t kMovedOnNs = 4'000'000'000;  // until chains have gone on without a store

bool hitsStores(uint64_t kind) {
  return kind != kKillNames && kind != kCutNamesPower && kind != kKillClient &&
         kind != kIsolateClient && kind != kFailNameFlush;
}

}  // namespace

Faults::Faults(SimCluster& cluster, Workload& workload, Journal& journal, Target target)
    : cluster_(cluster),
      workload_(workload),
      journal_(journal),
      target_(target),
      random_(cluster.world.random.next()) {
  for (int i = 0; i < kFaultKinds; ++i) {
    on_.push_back(random_.chance(50) && (target == Target::kEverything || !hitsStores(i) || i == kLoseAnswers));
  }
  // A disk that fills was never so roomy that writes were answered early.
  on_[kFullDisk] = cluster_.shape().storeDiskBytes < kHeadroomBytes;
  if (cluster_.nameservers() > 1) chooseGroupFaults();
}

void Faults::expectSingleReplicas() {
  hasSingleReplicas_ = true;
  for (auto kind : {kRollBack, kLoseDisk, kRot, kLyingDisk}) on_[kind] = false;
}

std::string Faults::kinds() const {
  std::string all;
  for (size_t i = 0; i < on_.size(); ++i) {
    if (on_[i]) all += std::string(all.empty() ? "" : " ") + kNames[i];
  }
  return all + groupKinds();
}

void Faults::later(uint64_t ms, Step step) {
  due_.emplace(cluster_.world.time.nowNs() + ms * 1'000'000, kj::mv(step));
}

void Faults::passing(uint64_t ms) {
  auto end = cluster_.world.time.nowNs() + ms * 1'000'000;
  while (cluster_.world.time.nowNs() < end && !journal_.failed()) {
    cluster_.pass(20);
    auto term = leaderTerm_;
    if (!groupKinds_.empty()) watchGroup();
    if (!cluster_.namesRun() || term != leaderTerm_) {
      // No chain moves without it, and after its start it waits for stores that are away (C5).
      namesJudgeNs_ = cluster_.world.time.nowNs() + kNodesSettleMs * 1'000'000;
      if (cluster_.world.time.nowNs() < movedOnNs_) noteLostMemory();
    }
    while (!due_.empty() && due_.begin()->first <= cluster_.world.time.nowNs()) {
      auto step = kj::mv(due_.begin()->second);
      due_.erase(due_.begin());
      step();
    }
  }
}

bool Faults::quiet(kj::Promise<void> promise) {
  // Pending heals go on meanwhile: what the workload waits for may wait for them.
  bool is = false;
  auto running = promise
                     .then([&is]() { is = true; },
                           [&](kj::Exception&& e) {
                             journal_.note("not quiet: " + std::string(e.getDescription().cStr()));
                           })
                     .eagerlyEvaluate(nullptr);
  for (int i = 0; i < 6000 && !is && !journal_.failed(); ++i) passing(20);
  return is;
}

void Faults::cutNames() {
  // After beforeNameLoss().
  workload_.nameLoss() ? cluster_.powerCutNames() : cluster_.killNames();
}

void Faults::rage(uint64_t ms) {
  auto end = cluster_.world.time.nowNs() + ms * 1'000'000;
  while (cluster_.world.time.nowNs() < end && !journal_.failed()) {
    bool focused = target_ == Target::kGroup;
    passing(random_.chance(50) ? random_.between(20, 900) : random_.between(900, focused ? 4000 : 8000));
    if (journal_.failed()) return;
    !groupKinds_.empty() && random_.chance(focused ? 80 : 55) ? oneOfTheGroup() : one();
  }
}

void Faults::heal() {
  journal_.note("heal");
  auto fullDisks = std::exchange(fullDisks_, 0);
  while (!due_.empty()) {
    auto step = kj::mv(due_.begin()->second);
    due_.erase(due_.begin());
    step();
  }
  cluster_.world.network.healAll();
  cluster_.startAll();
  if (fullDisks != 0) cluster_.pass(kSpaceHeardMs);
  for (; fullDisks != 0; --fullDisks) workload_.fullDiskEnds();
  for (auto i : drained_) {
    for (int tries = 0; tries < 100 && !order(i, schema::Admin::Order::CANCEL_DRAIN); ++tries)
      cluster_.pass(200);
  }
}

void Faults::one() {
  std::vector<uint64_t> kinds;
  for (uint64_t kind = 0; kind < kFaultKinds; ++kind) {
    if (on_[kind]) kinds.push_back(kind);
  }
  if (kinds.empty() || random_.chance(40)) return;
  auto kind = kinds[random_.below(kinds.size())];
  // A store has lost its memory. Were the others gone too before their chains know that, it might be the one to go on, without what was
  // not synced: the writers would be told.
  if (hitsStores(kind) && cluster_.world.time.nowNs() < movedOnNs_) return;
  switch (kind) {
    case kKillNames:
    case kCutNamesPower: {
      if (!cluster_.namesRun()) return;
      bool power = kind == kCutNamesPower;
      if (power && !quiet(workload_.beforeNameLoss())) return;
      journal_.note(power ? "power cut of the name server" : "kill of the name server");
      power ? cutNames() : cluster_.killNames();
      later(random_.between(0, 4000), [this]() { cluster_.startNames(); });
      return;
    }
    case kKillStore:
    case kCutStorePower:
      return killStore(kind == kCutStorePower);
    case kKillAll:
    case kCutAllPower:
      return killAll(kind == kCutAllPower);
    case kCutLink:
      return cutLink();
    case kKillClient:
    case kIsolateClient:
      return loseClient(kind == kKillClient);
    case kSlowDisk:
      return slowDisk();
    case kFullDisk:
      return fullDisk();
    case kLoseAnswers:
      return loseAnswers();
    case kRollBack:
      return rollBack();
    case kLoseStore:
      return loseStore();
    case kLoseDisk:
      return loseDisk();
    case kAddStore:
      return addStore();
    case kDrain:
      return drain();
    case kPartStores:
      return partStores();
    case kRot:
      return rot();
    case kCutSitePower:
      return cutSitePower();
    case kLyingDisk:
      return lieAndCutSitePower();
    case kFailStoreFlush:
      return failStoreFlush();
    case kFailNameFlush:
      return failNameFlush();
  }
}

bool Faults::lossPossible(uint32_t cutStore) {
  // Only where no other store has been there all the time may a power cut cost unsynced data.
  auto now = cluster_.world.time.nowNs();
  for (uint32_t i = 0; i < cluster_.stores(); ++i) {
    if (i == cutStore) continue;
    auto found = troubledNs_.find(i);
    if (!cluster_.storeRuns(i)) return true;
    if (found != troubledNs_.end() && now < found->second + kSettledNs) return true;
  }
  return cluster_.shape().replicas == 1 || hasSingleReplicas_;
}

void Faults::killStore(bool power) {
  auto i = static_cast<uint32_t>(random_.below(cluster_.stores()));
  if (!cluster_.storeRuns(i)) return;
  bool loss = power && lossPossible(i);
  if (loss && !quiet(workload_.beforeStoreLoss())) return;
  if (!cluster_.storeRuns(i)) return;
  journal_.note((power ? "power cut of " : "kill of ") + cluster_.storeName(i) +
                (loss ? ", which may cost data" : ""));
  noteStore(i);
  power ? cluster_.powerCutStore(i) : cluster_.killStore(i);
  if (power) noteLostMemory();
  if (loss) workload_.storeLoss();
  later(random_.chance(50) ? random_.between(0, 1500) : random_.between(1500, 9000), [this, i]() {
    noteStore(i);
    cluster_.startStore(i);
  });
}

void Faults::loseStore() {
  // For so long that others take its place, where there are any.
  auto i = static_cast<uint32_t>(random_.below(cluster_.stores()));
  if (!cluster_.storeRuns(i)) return;
  auto ms = random_.between(8'000, 30'000);
  journal_.note(cluster_.storeName(i) + " is away for " + std::to_string(ms));
  noteStore(i);
  cluster_.killStore(i);
  later(ms, [this, i]() {
    noteStore(i);
    cluster_.startStore(i);
  });
}

void Faults::killAll(bool power) {
  if (power && !quiet(workload_.beforeNameLoss())) return;
  if (power && !quiet(workload_.beforeStoreLoss())) return;
  journal_.note(power ? "power cut of all servers" : "kill of all servers");
  power ? cutNames() : cluster_.killNames();
  later(random_.between(0, 3000), [this]() { cluster_.startNames(); });
  for (uint32_t i = 0; i < cluster_.stores(); ++i) {
    noteStore(i);
    power ? cluster_.powerCutStore(i) : cluster_.killStore(i);
    later(random_.between(0, 6000), [this, i]() {
      noteStore(i);
      cluster_.startStore(i);
    });
  }
  if (power) workload_.storeLoss();
}

void Faults::cutLink() {
  // Short where a client is at one end: what cuts a client off is a fault of its own.
  auto machines = cluster_.servers();
  size_t serverCount = machines.size();
  for (uint32_t i = 0; i < cluster_.clients(); ++i) machines.push_back(cluster_.clientName(i));
  auto a = random_.below(machines.size()), b = random_.below(machines.size());
  if (a == b || (a >= serverCount && b >= serverCount)) return;
  bool client = a >= serverCount || b >= serverCount;
  auto from = machines[a], to = machines[b];
  bool both = random_.chance(50);
  // Without a store a client goes by way of another; without the name server its session ends.
  bool names = a < cluster_.nameservers() || b < cluster_.nameservers();
  auto ms = client && names ? random_.between(50, 2500) : random_.between(50, 9000);
  noteCut(ms);
  journal_.note("cut " + from + (both ? " <-> " : " -> ") + to + " for " + std::to_string(ms));
  for (uint32_t i = 0; i < cluster_.stores(); ++i) {
    if (cluster_.storeName(i) == from || cluster_.storeName(i) == to) noteStore(i);
  }
  cluster_.world.network.cut(from, to);
  if (both) cluster_.world.network.cut(to, from);
  later(ms, [this, from, to, both]() {
    for (uint32_t i = 0; i < cluster_.stores(); ++i) {
      if (cluster_.storeName(i) == from || cluster_.storeName(i) == to) noteStore(i);
    }
    cluster_.world.network.heal(from, to);
    if (both) cluster_.world.network.heal(to, from);
  });
}

void Faults::loseAnswers() {
  // What a server does for clients, or a store for another one, is done, and nobody hears of it: who
  // asked gives the silent connection up and asks again, mostly a server that was killed meanwhile.
  // Shorter than a session's period: nobody's session ends of it.
  auto machines = cluster_.servers();
  bool names = random_.chance(50) || target_ == Target::kGroup;
  auto store = static_cast<uint32_t>(random_.below(cluster_.stores()));
  auto other = static_cast<uint32_t>(random_.below(cluster_.stores()));
  bool chain = !names && other != store && random_.chance(30);
  auto from = names ? machines[cluster_.leader().value_or(0)] : cluster_.storeName(store);
  std::vector<std::string> deaf;
  if (chain) deaf.push_back(cluster_.storeName(other));
  for (uint32_t i = 0; i < cluster_.clients() && !chain; ++i)
    deaf.push_back(cluster_.clientName(i));
  bool kill = random_.chance(70);
  auto ms = chain ? random_.between(8000, 12'000) : random_.between(6000, 9000);
  auto downMs = random_.between(0, 3000);
  journal_.note("answers of " + from + (chain ? " to " + deaf[0] : std::string()) +
                " are lost for " + std::to_string(ms) + (kill ? ", then it is killed" : ""));
  auto troubled = [this, names, chain, store, other]() {
    if (!names) noteStore(store);
    if (chain) noteStore(other);
  };
  troubled();
  for (auto& to : deaf) cluster_.world.network.cut(from, to);
  if (names) answeredAgainNs_ = cluster_.world.time.nowNs() + (ms + downMs + 3000) * 1'000'000;
  later(ms, [this, from, deaf, names, store, kill, troubled, downMs]() {
    troubled();
    if (kill) names ? cluster_.killNames() : cluster_.killStore(store);
    for (auto& to : deaf) cluster_.world.network.heal(from, to);
    if (!kill) return;
    later(downMs, [this, names, store, troubled]() {
      troubled();
      names ? cluster_.startNames() : cluster_.startStore(store);
    });
  });
}

void Faults::loseClient(bool killed) {
  auto i = static_cast<uint32_t>(random_.below(cluster_.clients()));
  if (away_.count(i) != 0 || !cluster_.client(i).attached) return;
  away_[i] = 1;
  if (!quiet(workload_.beforeClientLoss(i))) {
    away_.erase(i);
    return;
  }
  auto ms = killed ? random_.between(0, 5000) : random_.between(5000, 20'000);
  journal_.note((killed ? "kill of " : "cut from everybody: ") + cluster_.clientName(i) + " for " +
                std::to_string(ms));
  workload_.clientLossBegins(i);
  if (killed) {
    cluster_.killClient(i);
    later(ms, [this, i]() {
      cluster_.startClient(i);
      workload_.clientLossEnds(i);
      away_.erase(i);
    });
  } else {
    cluster_.isolate(cluster_.clientName(i));
    later(ms, [this, i]() { cluster_.unisolate(cluster_.clientName(i)); });
    later(ms + 16'000, [this, i]() {
      workload_.clientLossEnds(i);
      away_.erase(i);
    });
  }
}

void Faults::slowDisk() {
  auto i = static_cast<uint32_t>(random_.below(cluster_.stores()));
  auto& disk = cluster_.machineOf(cluster_.storeName(i)).disk;
  journal_.note("slow disk of " + cluster_.storeName(i));
  disk.setDelayUs(1000, 20'000, 20'000, 500'000);
  later(random_.between(500, 8000), [&disk]() { disk.setDelayUs(5, 60, 100, 3000); });
}

void Faults::noteLostMemory() {
  movedOnNs_ = std::max(cluster_.world.time.nowNs(), namesJudgeNs_) + kMovedOnNs;
}

void Faults::noteCut(uint64_t ms) {
  cutsToldNs_ = std::max(cutsToldNs_, cluster_.world.time.nowNs() + ms * 1'000'000 + kMovedOnNs);
}

bool Faults::calm() {
  for (int i = 0; i < 600 && !journal_.failed(); ++i) {
    passing(100);
    if (due_.empty() && cluster_.world.time.nowNs() >= cutsToldNs_ && cluster_.trouble().empty())
      return true;
  }
  return false;
}

void Faults::rollBack() {
  // A store's disk is put back as it was some seconds ago, after its own death or a power cut of all. While another whole copy is
  // there nothing is lost by that: so nothing else goes on before, nor until it has been made whole.
  auto i = static_cast<uint32_t>(random_.below(cluster_.stores()));
  auto& disk = cluster_.machineOf(cluster_.storeName(i)).disk;
  bool startsBetween = random_.chance(50);
  bool all = random_.chance(50);
  if (!calm()) return;
  auto copy = disk.copy();
  if (startsBetween) {
    cluster_.killStore(i);
    cluster_.startStore(i);
  }
  passing(random_.between(500, 5000));
  noteStore(i);
  if (!calm() || (all && !quiet(workload_.beforeNameLoss()))) return;
  if (all && !quiet(workload_.beforeStoreLoss())) return;
  journal_.note("the disk of " + cluster_.storeName(i) + " goes back" +
                (startsBetween ? " behind its last start" : "") +
                (all ? ", amid a power cut of all servers" : ""));
  cluster_.killStore(i);
  if (all) {
    cutNames();
    for (uint32_t s = 0; s < cluster_.stores(); ++s) cluster_.powerCutStore(s);
    workload_.storeLoss();
  }
  disk.putBack(copy);
  diskWentBack_ = true;
  later(random_.between(0, 3000), [this]() { cluster_.startNames(); });
  for (uint32_t s = 0; s < cluster_.stores(); ++s) {
    later(random_.between(0, 6000), [this, s]() { cluster_.startStore(s); });
  }
  calm();
  for (uint32_t s = 0; s < cluster_.stores(); ++s) noteStore(s);
}

void Faults::loseDisk() {
  // For good, where every chain has another copy. A new store begins there, before or after the others have made up for it.
  auto i = static_cast<uint32_t>(random_.below(cluster_.stores()));
  if (!calm()) return;
  journal_.note("the disk of " + cluster_.storeName(i) + " is lost");
  noteStore(i);
  cluster_.loseDisk(i);
  noteLostMemory();
  later(random_.between(1500, 15'000), [this, i]() {
    noteStore(i);
    cluster_.startStore(i);
  });
}

void Faults::addStore() {
  auto most = cluster_.shape().classes.empty() ? kSimStoresMax : kSimStoresWithClassesMax;
  if (cluster_.stores() < most && away_.empty())
    journal_.note(cluster_.storeName(cluster_.addStore()) + " is added");
}

bool Faults::order(uint32_t store, schema::Admin::Order what) {
  auto answer =
      kj::Promise<Errno>(cluster_.commands.order(store, what)).catch_([](kj::Exception&&) {
        return Errno::AGAIN;
      });
  return cluster_.within(200, kj::mv(answer)).orDefault(Errno::AGAIN) == Errno::OK;
}

void Faults::drain() {
  auto i = static_cast<uint32_t>(random_.below(cluster_.stores()));
  auto ms = random_.between(500, 20'000);
  journal_.note(cluster_.storeName(i) + " is drained for " + std::to_string(ms));
  drained_.insert(i);
  order(i, schema::Admin::Order::DRAIN);
  later(ms, [this, i]() { order(i, schema::Admin::Order::CANCEL_DRAIN); });
}

void Faults::partStores() {
  // One from another, or from all others, for so long that their chains go on without one of them.
  auto one = static_cast<uint32_t>(random_.below(cluster_.stores()));
  auto other = static_cast<uint32_t>(random_.below(cluster_.stores()));
  auto ms = random_.between(8'000, 25'000);
  noteCut(ms);
  for (uint32_t i = 0; i < cluster_.stores(); ++i) {
    if (i == one || (i != other && other != one)) continue;
    auto from = cluster_.storeName(one), to = cluster_.storeName(i);
    journal_.note("cut " + from + " -> " + to + " for " + std::to_string(ms));
    cluster_.world.network.cut(from, to);
    for (auto s : {one, i}) noteStore(s);
    later(ms, [this, from, to, one, i]() {
      for (auto s : {one, i}) noteStore(s);
      cluster_.world.network.heal(from, to);
    });
  }
}

void Faults::rot() {
  // Nothing is lost by that while the other copies are there: so nothing else goes on until it has been found.
  auto i = static_cast<uint32_t>(random_.below(cluster_.stores()));
  if (!calm()) return;
  journal_.note("the disk of " + cluster_.storeName(i) + " rots");
  cluster_.rot(i, random_);
  passing(random_.between(0, 3000));
  quiet(cluster_.commands.scrub(i));
  passing(5000);
  calm();
}

void Faults::fullDisk() {
  auto i = static_cast<uint32_t>(random_.below(cluster_.stores()));
  auto& disk = cluster_.machineOf(cluster_.storeName(i)).disk;
  if (!quiet(workload_.beforeFullDisk())) return;
  journal_.note("full disk of " + cluster_.storeName(i));
  cluster_.expectEnds(true);  // a daemon cannot start on it
  disk.setCapacity(disk.usedBytes() + random_.below(200'000));
  auto ms = random_.between(500, 6000);
  later(ms, [this, &disk]() { disk.setCapacity(cluster_.shape().storeDiskBytes); });
  ++fullDisks_;
  awaitSpaceReport(i, ms, true);
}

void Faults::awaitSpaceReport(uint32_t i, uint64_t afterMs, bool wasRunning) {
  later(afterMs + kSpaceHeardMs, [this, i, wasRunning]() {
    if (fullDisks_ == 0) return;  // heal() has taken over
    // A store that is down or unreachable counts with its last report, and fallocate needs room at every member (R9).
    bool reports = cluster_.storeRuns(i);
    for (uint32_t name = 0; name < cluster_.nameservers(); ++name) {
      auto server = cluster_.servers().at(name);
      reports = reports && !cluster_.world.network.isCut(server, cluster_.storeName(i)) &&
                !cluster_.world.network.isCut(cluster_.storeName(i), server);
    }
    if (!wasRunning || !reports) return awaitSpaceReport(i, 0, reports);
    --fullDisks_;
    workload_.fullDiskEnds();
  });
}

}  // namespace dfs
