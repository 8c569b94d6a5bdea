// Flushes that fail or are only confirmed, and the power failure of a whole site. None of them may cost synced data.

#include "tests/sim/faults.h"

namespace dfs {
namespace {

constexpr uint64_t kShortOutageMs = 25'000;  // longer than a new name server waits for stores
constexpr uint64_t kLongOutageMs = 240'000;  // shorter than a store waits for a second one (C17)

}  // namespace

uint64_t Faults::outageMs() {
  return random_.chance(15) ? kLongOutageMs : kShortOutageMs;
}

void Faults::returnInAnyOrder(uint64_t withinMs) {
  cutNames();
  for (uint32_t i = 0; i < cluster_.stores(); ++i) {
    noteStore(i);
    cluster_.powerCutStore(i);
    later(random_.between(0, withinMs), [this, i]() {
      noteStore(i);
      cluster_.startStore(i);
    });
  }
  workload_.storeLoss();
  later(random_.between(0, random_.chance(30) ? withinMs : 3000),
        [this]() { cluster_.startNames(); });
}

void Faults::cutSitePower() {
  // All disks are honest, so one store may as well serve alone.
  if (!quiet(workload_.beforeNameLoss()) || !quiet(workload_.beforeStoreLoss())) return;
  auto ms = outageMs();
  journal_.note("power cut of the site; machines return within " + std::to_string(ms));
  returnInAnyOrder(ms);
  bool isImpatient = random_.chance(60);
  for (uint64_t waited = 0; waited < ms && !journal_.failed(); waited += 2000) {
    passing(2000);
    if (!isImpatient || !cluster_.namesRun()) continue;
    auto resumed = kj::Promise<Errno>(cluster_.commands.resume()).catch_([](kj::Exception&&) {
      return Errno::AGAIN;
    });
    if (cluster_.within(200, kj::mv(resumed)).orDefault(Errno::AGAIN) != Errno::OK) continue;
    journal_.note("chains resume with one member");
    if (ms == kShortOutageMs) return;  // other faults meet the latecomers
  }
}

void Faults::lieAndCutSitePower() {
  // Only the other disks are sure to have what was synced: so nothing else goes on until all is whole again.
  auto i = static_cast<uint32_t>(random_.below(cluster_.stores()));
  auto& disk = cluster_.machineOf(cluster_.storeName(i)).disk;
  if (!calm()) return;
  journal_.note("the disk of " + cluster_.storeName(i) + " confirms flushes that it does not do");
  disk.setLiesAboutFlushes(true);
  passing(random_.between(200, 5000));
  if (!calm() || !quiet(workload_.beforeNameLoss()) || !quiet(workload_.beforeStoreLoss())) {
    disk.setLiesAboutFlushes(false);
    return;
  }
  auto ms = outageMs();
  journal_.note("power cut of the site; machines return within " + std::to_string(ms));
  cluster_.expectEnds(true);
  diskWentBack_ = true;
  returnInAnyOrder(ms);
  passing(ms);
  findDamage(i);
}

void Faults::findDamage(uint32_t i) {
  // A start does not read every block, and a disk that lies can leave an index that does not open.
  for (int tries = 0; tries < 2 && !journal_.failed(); ++tries) {
    if (calm()) {
      quiet(cluster_.commands.scrub(i));
      passing(5000);
      if (calm()) break;
    }
    if (cluster_.storeRuns(i) && cluster_.store(i).ready()) continue;
    journal_.note("the disk of " + cluster_.storeName(i) + " is replaced: " + cluster_.trouble());
    cluster_.loseDisk(i);
    cluster_.startStore(i);
  }
  for (uint32_t s = 0; s < cluster_.stores(); ++s) noteStore(s);
}

void Faults::failStoreFlush() {
  auto i = static_cast<uint32_t>(random_.below(cluster_.stores()));
  auto& disk = cluster_.machineOf(cluster_.storeName(i)).disk;
  if (!calm()) return;
  bool loss = lossPossible(i);
  if (loss && !quiet(workload_.beforeStoreLoss())) return;
  journal_.note("a flush of " + cluster_.storeName(i) + " fails");
  cluster_.expectEnds(true);
  auto before = disk.failedFlushes();
  disk.failNextFlushes(1);
  for (int waited = 0; waited < 400 && disk.failedFlushes() == before; ++waited) passing(20);
  disk.failNextFlushes(0);
  if (loss) workload_.storeLoss();
  passing(2000);
  noteStore(i);
  noteLostMemory();
  if (!calm()) return;
  // What the new process has taken from the page cache alone goes now.
  loss = lossPossible(i);  // its new boot id makes clients give up what they have not synced (Y3)
  if (loss && !quiet(workload_.beforeStoreLoss())) return;
  journal_.note("clean reboot of " + cluster_.storeName(i));
  cluster_.stopStore(i);
  disk.dropCaches();
  if (loss) workload_.storeLoss();
  cluster_.startStore(i);
  noteStore(i);
  calm();
}

void Faults::failNameFlush() {
  auto i = static_cast<uint32_t>(random_.below(cluster_.nameservers()));
  bool delaysNames = cluster_.shape().delaysNames && cluster_.nameservers() == 1;
  if (delaysNames || !busyMembers_.insert(i).second) return;
  auto& disk = cluster_.machineOf(cluster_.nameMachine(i)).disk;
  journal_.note("a flush of " + cluster_.nameMachine(i) + " fails");
  cluster_.expectEnds(true);
  disk.failNextFlushes(1);
  later(random_.between(2000, 8000), [this, i, &disk]() {
    journal_.note("clean reboot of " + cluster_.nameMachine(i));
    disk.failNextFlushes(0);
    cluster_.killName(i);
    disk.dropCaches();
    cluster_.startName(i);
    busyMembers_.erase(i);
  });
}

}  // namespace dfs
