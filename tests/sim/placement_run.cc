// Background work on nearly full disks. Whatever the administrator does, and whichever disk dies:
//   - history does not shrink and writes do not fail, unless status says that repair takes the space;
//   - work that cannot finish stays still;
//   - without a failure, no block ever survives less than at both ends of a change;
//   - health is ok only while the promises hold (tolerance_oracle.h).

#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/policies.h"
#include "tests/sim/run.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/stillness.h"
#include "tests/sim/workload.h"

#include <fcntl.h>

namespace dfs {
namespace {

constexpr uint64_t kMiB = 1U << 20;
constexpr uint32_t kPlacedBlockBytes = 512U << 10;
constexpr uint64_t kWorkMs = 80'000, kStillMs = 20'000;

SimShape placementShape(SimRandom& random) {
  SimShape shape{.clients = 1, .replicas = 2, .blockBytes = kPlacedBlockBytes};
  shape.storesPerHost = random.chance(50) ? 2 : 1;
  shape.stores = static_cast<uint32_t>(shape.storesPerHost == 2 ? 2 * random.between(2, 4)
                                                                : random.between(4, 6));
  if (shape.storesPerHost == 2) shape.classes = {StorageClass::SSD, StorageClass::HDD};
  shape.zones = random.chance(50) ? static_cast<uint32_t>(random.between(2, 3)) : 0;
  shape.storeDiskBytes = random.between(256, 512) * kMiB;
  shape.ssdDiskBytes = random.between(160, 256) * kMiB;
  shape.replaceAfterMs = 5'000;
  shape.watchesLastCopies = true;
  return shape;
}

class PlacementRun {
 public:
  PlacementRun(uint64_t seed, SimRandom& random, SimCluster& cluster, Journal& journal)
      : seed_(seed), random_(random), cluster_(cluster), journal_(journal) {}

  void run() {
    cluster_.configureStore = [](auto& options) { options.repairPercent = 100; };
    cluster_.create();
    fill();
    if (random_.chance(60)) changeCode();
    cluster_.pass(20'000);
    for (uint32_t i = 0; i < cluster_.stores(); ++i) addBallast(i);
    cluster_.pass(3'000);
    for (auto left = random_.between(2, 4); left > 0 && !journal_.failed(); --left) step();
    if (!journal_.failed()) checkContents();
  }

 private:
  using Order = schema::Admin::Order;

  template <typename T> T get(kj::Promise<T> promise) {
    return KJ_REQUIRE_NONNULL(cluster_.within<T>(120'000, kj::mv(promise)), "a call does not end");
  }
  Vfs& vfs() { return *cluster_.client(0).vfs; }
  Member& leader() { return *cluster_.member(cluster_.leader().value()); }
  uint64_t historyEntries() { return leader().queries().past().sums().entries; }
  bool says(const std::string& code) {
    return std::ranges::count(leader().leader()->cluster->health(), code, &HealthSentence::code) !=
           0;
  }

  kj::Array<kj::byte> blockOf(InodeId file, uint64_t index, size_t bytes) const {
    auto data = kj::heapArray<kj::byte>(bytes);
    for (size_t i = 0; i < bytes; ++i)
      data[i] = static_cast<kj::byte>(1 + (seed_ + file.value * 31 + index * 7 + i / 64) % 251);
    return data;
  }

  Errno write(InodeId directory, const std::string& name, uint64_t blocks, size_t blockBytes) {
    auto made = get(vfs().create(directory, name, 0644, O_RDWR | O_CREAT, {}));
    if (!made.ok()) return made.err();
    auto ino = made->attr.ino;
    auto err = Errno::OK;
    for (uint64_t i = 0; i < blocks && err == Errno::OK; ++i)
      err = get(vfs().write(made->opened.handle, i * blockBytes, blockOf(ino, i, blockBytes), {},
                            nullptr))
                .err();
    if (err == Errno::OK) err = get(vfs().fsync(ino, false, made->opened.handle));
    get(vfs().release(made->opened.handle));
    if (err == Errno::OK) files_[ino] = {blocks, blockBytes};
    vfs().forget(ino, 1);
    return err;
  }

  void fill() {
    KJ_REQUIRE(get(vfs().past().keep(kRootInode, {1, 0}, {})).ok());
    archive_ = get(vfs().mkdir(kRootInode, "archive", 0777, {}))->ino;
    fast_ = get(vfs().mkdir(kRootInode, "fast", 0777, {}))->ino;
    if (!cluster_.shape().classes.empty()) {
      auto err = get(vfs().policies().set(fast_, StoragePolicy{StorageClass::SSD}, {}, {}));
      KJ_REQUIRE(err == Errno::OK || err == Errno::RANGE, nameOf(err));
    }
    for (int i = 0; i < 12; ++i) {
      auto directory = i % 4 == 0 ? fast_ : archive_;
      auto name = "f" + std::to_string(i);
      KJ_REQUIRE(write(directory, name, random_.between(2, 6), kPlacedBlockBytes) == Errno::OK);
      if (i % 3 != 0) continue;
      files_.erase(std::prev(files_.end()));
      KJ_REQUIRE(get(vfs().unlink(directory, name, {})) == Errno::OK);
    }
    cluster_.pass(10'000);
    KJ_REQUIRE(historyEntries() != 0);
  }

  void addBallast(uint32_t i) {
    // Leaves it a little more than an eighth, which is where background work has to stop.
    auto& store = cluster_.store(i).store();
    auto space = store.space();
    auto spare = random_.chance(20) ? 60 * kMiB : random_.below(8 * kMiB);
    auto kept = store.reserveBytes() + space.totalBytes / 8 + spare;
    cluster_.machineOf(cluster_.storeName(i)).disk.setBallast(space.freeBytes - kept);
    journal_.note(kj::str(cluster_.storeName(i), " has ", spare, " bytes to spare").cStr());
  }

  void changeCode() {
    ColdRule rule;
    auto hosts = cluster_.stores() / cluster_.shape().storesPerHost;
    if (hosts >= 3 && random_.chance(70)) {
      auto width = random_.between(3, hosts);
      auto parity = random_.between(1, std::min<uint64_t>(width - 2, kParityFragmentsMax));
      rule = {{static_cast<uint8_t>(width - parity), static_cast<uint8_t>(parity)}, 0};
    } else if (!cluster_.shape().classes.empty() && random_.chance(60)) {
      rule = {kColdOnHdd, 0};
    }
    // Files that have just changed are not due under this one.
    if (rule && random_.chance(25)) rule.afterSec = kColdAfterSecDefault;
    auto err = get(vfs().policies().set(archive_, StoragePolicy(), {}, {}, ColdChange{rule}));
    journal_.note(
        kj::str("cold ", coldName(rule.code).c_str(), " after ", rule.afterSec, " = ", nameOf(err))
            .cStr());
  }

  bool act() {  // true: a disk has died
    auto store = static_cast<uint32_t>(random_.below(cluster_.stores()));
    auto choice = random_.below(10);
    if (choice < 4 || gone_.contains(store)) {
      changeCode();
    } else if (choice < 7 && !hasLostDisk_) {
      journal_.note(cluster_.storeName(store) + " dies");
      cluster_.loseDisk(store);
      gone_.insert(store);
      return hasLostDisk_ = true;
    } else if (choice < 9) {
      auto err = get<Errno>(cluster_.commands.order(store, Order::DRAIN));
      journal_.note("drain of " + cluster_.storeName(store) + " = " + nameOf(err).cStr());
    } else {
      journal_.note(cluster_.storeName(cluster_.addStore()) + " is added");
    }
    return false;
  }

  void step() {
    auto entries = historyEntries();
    auto before = storedForms(cluster_);
    bool hasFailure = act();
    auto least = before;
    for (uint64_t ms = 0; ms < kWorkMs; ms += 500) {
      cluster_.pass(500);
      repairTakesSpace_ = repairTakesSpace_ || says("REPAIR_TAKES_HISTORY");
      for (auto& [id, form] : storedForms(cluster_)) {
        if (!least.contains(id)) continue;
        auto& low = least.at(id).survives;
        low = {std::min(low.disks, form.survives.disks), std::min(low.hosts, form.survives.hosts),
               std::min(low.zones, form.survives.zones)};
      }
    }
    if (auto restless = restlessness(cluster_, kStillMs); !restless.empty())
      journal_.fail(restless);
    if (!hasFailure) checkTransitions(before, least);
    if (repairTakesSpace_) return;
    if (historyEntries() < entries) journal_.fail("history has expired before its time");
    checkWrites();
  }

  void checkTransitions(const std::map<BlockId, StoredForm>& before,
                        const std::map<BlockId, StoredForm>& least) {
    for (const auto& [id, after] : storedForms(cluster_)) {
      if (!before.contains(id)) continue;
      auto a = before.at(id).survives, b = after.survives;
      FailureTolerance ends{std::min(a.disks, b.disks), std::min(a.hosts, b.hosts),
                            std::min(a.zones, b.zones)};
      if (!isBelow(least.at(id).survives, ends)) continue;
      return journal_.fail("on its way from " + coldName(before.at(id).code) + " to " +
                           coldName(after.code) + ", block " + std::to_string(id.value) +
                           " survived " + textOf(least.at(id).survives) + " instead of " +
                           textOf(ends));
    }
  }

  void checkWrites() {
    for (auto directory : {kRootInode, fast_}) {
      auto err = write(directory, "new" + std::to_string(files_.size()), 1, kUnitBytes);
      if (err != Errno::OK)
        journal_.fail(std::string("a small write answered ") + nameOf(err).cStr());
    }
  }

  void checkContents() {
    for (auto [ino, shape] : files_) {
      auto [blocks, bytes] = shape;
      auto handle = get(vfs().open(ino, O_RDONLY, {}))->handle;
      for (uint64_t i = 0; i < blocks; ++i) {
        auto got = get(vfs().read(handle, i * bytes, static_cast<uint32_t>(bytes)));
        if (!got.ok() || got->asPtr() != blockOf(ino, i, bytes).asPtr())
          journal_.fail(kj::str("ino ", ino.value, " has lost block ", i).cStr());
      }
      get(vfs().release(handle));
    }
  }

  const uint64_t seed_;
  SimRandom& random_;
  SimCluster& cluster_;
  Journal& journal_;
  InodeId archive_, fast_;
  std::map<InodeId, std::pair<uint64_t, size_t>> files_;  // their blocks, and the bytes of each
  std::set<uint32_t> gone_;
  bool hasLostDisk_ = false, repairTakesSpace_ = false;
};

}  // namespace

RunResult runPlacementSeed(uint64_t seed, uint32_t /*nameservers*/) {
  SimRandom random(seed * 7919 + 9);
  auto shape = placementShape(random);
  SimCluster cluster(seed, shape);
  Journal journal(cluster.world.time);
  auto failure =
      kj::runCatchingExceptions([&]() { PlacementRun(seed, random, cluster, journal).run(); });
  KJ_IF_MAYBE(e, failure) journal.fail(kj::str("thrown: ", *e).cStr());
  if (journal.failed() && cluster.leader()) {
    for (const auto& one : cluster.member(*cluster.leader())->leader()->cluster->health())
      journal.note(one.code + ": " + one.what + "; " + one.effect + "; " + one.advice);
  }
  for (const auto& violation : cluster.lastCopies.violations()) journal.fail(violation);
  if (!cluster.tolerance.violation().empty()) journal.fail(cluster.tolerance.violation());
  for (const auto& end : cluster.unexpectedEnds) journal.fail(end);
  return {.failures = journal.failures(),
          .lines = journal.lines(),
          .about = kj::str(shape.stores, " stores, ", shape.storesPerHost, " on a host, ",
                           shape.zones, " zones")
                       .cStr(),
          .trace = journal.hash() ^ cluster.world.network.traceHash(),
          .virtualMs = cluster.world.time.nowNs() / 1'000'000};
}

}  // namespace dfs
