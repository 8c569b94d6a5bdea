// The faults of a group of name servers. None of them may cost anything that a client was told, nor a session.

#include "tests/sim/faults.h"

namespace dfs {
namespace {

enum GroupFault : uint8_t {
  kKillMember,
  kStopMember,
  kMemberLosesPower,
  kPartMember,
  kPauseMember,
  kHungDisk,
  kFilledDisk,
  kNewDisk,
  kOlderDisk,
  kWrongClock,
  kAddMember,
  kStrandLeader,
  kGroupFaults
};
constexpr const char* kGroupFaultNames[] = {
    "kill-member", "stop-member", "power-member", "part-member", "pause-member", "hung-disk",
    "filled-disk", "new-disk",    "older-disk",   "wrong-clock", "add-member",   "strand-leader"};
constexpr uint32_t kSimMembersMax = 5;
constexpr uint64_t kCompareEveryNs = 1'000'000'000;

}  // namespace

void Faults::chooseGroupFaults() {
  for (uint8_t kind = 0; kind < kGroupFaults; ++kind) {
    if (kind == kKillMember || random_.chance(50)) groupKinds_.push_back(kind);
  }
}

std::string Faults::groupKinds() const {
  std::string all;
  for (auto kind : groupKinds_) all += std::string(" ") + kGroupFaultNames[kind];
  return all;
}

void Faults::watchGroup() {
  if (auto leader = cluster_.leader()) {
    auto term = cluster_.member(*leader)->replicator().term();
    if (std::exchange(leaderTerm_, term) != term)
      journal_.note(cluster_.nameMachine(*leader) + " leads");
  }
  if (cluster_.world.time.nowNs() < comparedNs_ + kCompareEveryNs) return;
  comparedNs_ = cluster_.world.time.nowNs();
  if (auto differs = cluster_.divergence(); !differs.empty()) journal_.fail(differs);
}

void Faults::oneOfTheGroup() {
  auto kind = groupKinds_[random_.below(groupKinds_.size())];
  auto i = static_cast<uint32_t>(random_.below(cluster_.nameservers()));
  if (random_.chance(60)) i = cluster_.leader().value_or(i);
  if (busyMembers_.contains(i)) return;
  journal_.note(std::string(kGroupFaultNames[kind]) + " " + cluster_.nameMachine(i));
  switch (kind) {
    case kPartMember:
      return partMember(i);
    case kPauseMember:
      return pauseMember(i);
    case kStrandLeader:
      return strandLeader();
    case kHungDisk:
      return hangDisk(i);
    case kFilledDisk:
      return fillDisk(i);
    case kNewDisk:
    case kOlderDisk:
      return replaceDisk(i, kind == kOlderDisk);
    case kWrongClock:
      return setClock(i);
    case kAddMember:
      // A client that is cut off would be heard by the new one.
      if (cluster_.nameservers() < kSimMembersMax && away_.empty()) cluster_.addName();
      return;
    default:
      return loseMember(i, kind);
  }
}

void Faults::loseMember(uint32_t i, uint8_t kind) {
  // A machine without power closes no connection.
  bool silent = kind == kMemberLosesPower && away_.empty();
  if (silent) cluster_.isolateFromAll(cluster_.nameMachine(i));
  if (kind == kMemberLosesPower) cluster_.powerCutName(i);
  kind == kStopMember ? cluster_.stopName(i) : cluster_.killName(i);
  busyMembers_.insert(i);
  later(random_.chance(50) ? random_.between(0, 1500) : random_.between(1500, 15'000),
        [this, i, silent]() {
          if (silent) cluster_.unisolateFromAll(cluster_.nameMachine(i));
          busyMembers_.erase(i);
          cluster_.startName(i);
        });
}

void Faults::partMember(uint32_t i) {
  // From some of its peers, each in either direction or both. Clients and stores still reach it.
  auto ms = random_.between(300, 12'000);
  for (uint32_t other = 0; other < cluster_.nameservers(); ++other) {
    for (auto [from, to] : {std::pair(i, other), std::pair(other, i)}) {
      if (other == i || random_.chance(30)) continue;
      auto a = cluster_.nameMachine(from), b = cluster_.nameMachine(to);
      journal_.note(std::string("cut ").append(a).append(" -> ").append(b));
      cluster_.world.network.cut(a, b);
      later(ms, [this, a, b]() { cluster_.world.network.heal(a, b); });
    }
  }
}

void Faults::pauseMember(uint32_t i) {
  if (!away_.empty()) return;
  busyMembers_.insert(i);
  cluster_.pauseName(i, true);
  later(random_.between(300, 12'000), [this, i]() {
    busyMembers_.erase(i);
    cluster_.pauseName(i, false);
  });
}

void Faults::strandLeader() {
  // For longer than the client's right to its cache (S11), and not long enough to cost its session.
  if (cluster_.clients() < 2 || !calm()) return;
  auto leader = cluster_.leader();
  auto reader = static_cast<uint32_t>(random_.below(cluster_.clients()));
  auto writer = (reader + 1) % cluster_.clients();
  if (!leader || !cluster_.client(reader).attached || !cluster_.client(writer).attached) return;
  journal_.note(cluster_.clientName(reader) + " reaches only " + cluster_.nameMachine(*leader));
  cluster_.strandName(*leader, reader, true);
  auto probe = workload_.changeAndLook(writer, reader).eagerlyEvaluate(nullptr);
  passing(random_.between(3500, 6000));
  cluster_.strandName(*leader, reader, false);
  if (!quiet(kj::mv(probe))) journal_.fail("a call does not end after a partition");
  passing(1000);
}

void Faults::hangDisk(uint32_t i) {
  auto& disk = cluster_.machineOf(cluster_.nameMachine(i)).disk;
  auto syncUs = random_.chance(50) ? 400'000 : 6'000'000;
  busyMembers_.insert(i);
  disk.setDelayUs(5, 60, syncUs / 2, syncUs);
  later(random_.between(500, 8000), [this, i, &disk]() {
    busyMembers_.erase(i);
    disk.setDelayUs(5, 60, 100, 3000);
  });
}

void Faults::fillDisk(uint32_t i) {
  // While the others have room, nobody hears of it.
  if (!calm()) return;
  auto& disk = cluster_.machineOf(cluster_.nameMachine(i)).disk;
  disk.setCapacity(disk.usedBytes() + random_.below(200'000));
  disk.refuseCommits(true);
  passing(random_.between(500, 10'000));
  disk.refuseCommits(false);
  disk.setCapacity(uint64_t(1) << 40);
  passing(kSpaceHeardMs);
}

void Faults::replaceDisk(uint32_t i, bool olderCopy) {
  // The leader knows what it had acknowledged; so nothing else goes on until it has that again.
  auto& disk = cluster_.machineOf(cluster_.nameMachine(i)).disk;
  if (!calm()) return;
  if (!olderCopy) {
    cluster_.loseNameDisk(i);
    cluster_.startName(i);
    passing(500);
    calm();
    return;
  }
  auto copy = disk.copy();
  passing(random_.between(500, 5000));
  cluster_.killName(i);
  disk.putBack(copy);
  passing(random_.between(0, 2000));
  cluster_.startName(i);
  passing(3000);
  calm();
}

void Faults::setClock(uint32_t i) {
  constexpr int64_t kMonthSec = 30 * 86'400;
  if (std::exchange(clockWrong_, true)) return;
  auto& clock = cluster_.machineOf(cluster_.nameMachine(i)).clock;
  clock.wallOffsetSec = random_.chance(50) ? kMonthSec : -kMonthSec;
  later(random_.between(1000, 30'000), [this, &clock]() {
    clock.wallOffsetSec = 0;
    clockWrong_ = false;
  });
}

}  // namespace dfs
