#include "tests/sim/run.h"

#include "common/cluster/moment.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/quotas.h"
#include "tests/sim/cold_admin.h"
#include "tests/sim/faults.h"
#include "tests/sim/policy_admin.h"
#include "tests/sim/stillness.h"

#include <nlohmann/json.hpp>

namespace dfs {
namespace {

constexpr uint64_t kHealMs = 120'000;  // then everything must be healthy
constexpr uint64_t kEndMs = 120'000;   // and all operations have ended
constexpr uint64_t kOrphansMs = 1'300'000;

struct RunPlan {
  SimShape shape;
  bool model = false;  // the model workload; otherwise the shared one
  uint64_t rageMs = 0;
  Faults::Target target = Faults::Target::kEverything;
  bool isCold = false;
};

SimShape shapeOf(SimRandom& random, uint32_t nameservers) {
  SimShape shape;
  shape.stores = static_cast<uint32_t>(random.between(2, 4));
  shape.clients = static_cast<uint32_t>(random.between(1, 3));
  shape.replicas = shape.stores >= 3 && random.chance(40) ? 3 : 2;
  shape.blockBytes = random.chance(80) ? 16 * 4096 : kBlockBytes;
  if (random.chance(50)) shape.storeDiskBytes = kHeadroomBytes / 2;
  shape.delaysNames = random.chance(50);
  shape.readAheadPieceBytes = 2 * kUnitBytes;  // the workloads' files are small
  shape.replaceAfterMs = 5'000;
  shape.watchesLastCopies = true;
  shape.nameservers = nameservers;
  shape.shortLog = nameservers > 1 && random.chance(70);
  return shape;
}

void mixClasses(SimRandom& random, SimShape& shape) {
  // Mostly both classes suffice for the replica count; in the others only a policy can choose one.
  shape.classes = {StorageClass::SSD, StorageClass::HDD};
  if (random.chance(50)) std::swap(shape.classes[0], shape.classes[1]);
  shape.stores = static_cast<uint32_t>(random.between(3, 6));
  bool isHybrid = shape.stores >= 2U * shape.replicas - 1 && random.chance(50);
  shape.storesPerHost = isHybrid ? 2 : 1;
}

uint32_t zonesOf(uint64_t seed) {
  return seed % 13 < 3 ? 2 : seed % 13 < 5 ? 3 : 0;
}

std::string classesOf(const SimShape& shape, const PolicyAdmin* admin) {
  if (admin == nullptr) return "";
  return std::string(", classes") + (shape.storesPerHost > 1 ? " on hybrid hosts" : "") +
         (admin->usesSingleReplicas() ? ", single replicas" : "");
}

void history(SimCluster& cluster, Workload& work, Journal& journal, Faults& faults,
             PolicyAdmin* admin, ColdAdmin* cold, const RunPlan& plan, RunResult& result) {
  work.prepare();
  if (cold != nullptr) cold->start(faults);
  if (admin != nullptr) admin->start(plan.target == Faults::Target::kEverything ? 3000 : 1000);
  bool ended = false;
  auto running =
      work.run()
          .then([&ended]() { ended = true; },
                [&](kj::Exception&& e) {
                  ended = true;
                  journal.fail("the workload ended: " + std::string(e.getDescription().cStr()));
                })
          .eagerlyEvaluate(nullptr);
  cluster.pass(plan.target == Faults::Target::kEverything ? 2000 : 500);
  faults.rage(plan.rageMs);
  for (uint32_t i = 0; i < cluster.clients(); ++i) {
    if (auto* vfs = cluster.client(i).vfs.get())
      result.listedAhead +=
          nlohmann::json::parse(vfs->describe())["name"]["listedAhead"].get<uint64_t>();
  }
  faults.heal();
  auto stopIf = [&journal]() { return journal.failed(); };
  if (stopIf()) return;
  if (!cluster.waitHealthy(kHealMs)) return journal.fail("not healthy: " + cluster.trouble());
  if (admin != nullptr) admin->stop();
  if (cold != nullptr) cold->stop();
  // Until clients avoid no store any more.
  cluster.pass(plan.target == Faults::Target::kEverything ? 17'000 : 1000);
  work.stop();
  if (!cluster.passUntil([&]() { return ended; }, kEndMs)) {
    return journal.fail("does not end: " + work.waitsFor());
  }
  if (stopIf()) return;
  KJ_IF_MAYBE(view, cluster.view()) {
    if (leapOf(view->version, kVersionBits) != 0)
      journal.fail("the name server took itself for an older one");
  }
  work.finalCheck();
  expectNoContradiction(cluster, journal);
  if (auto differs = cluster.divergence(); !differs.empty()) journal.fail(differs);
  if (stopIf()) return;
  if (admin != nullptr) admin->finalCheck();
  if (stopIf()) return;
  auto problems = cluster.fsck();
  if (!problems.empty() && faults.diskWentBack()) {
    // Blocks that it had deleted are back, until the search for orphans has come by twice.
    cluster.pass(kOrphansMs);
    problems = cluster.fsck();
  }
  for (auto& problem : problems) journal.fail("fsck: " + problem);
  if (stopIf()) return;

  // By then names are on the disk unasked, too.
  auto restless = restlessness(cluster, plan.target == Faults::Target::kEverything ? 10'000 : 3000);
  if (!restless.empty()) return journal.fail(restless);
  work.beforePowerCut();
  journal.note("power cut of every machine");
  cluster.expectEnds(false);
  cluster.powerCutAll();
  cluster.pass(500);
  cluster.startAll();
  if (!cluster.waitHealthy(kHealMs)) {
    return journal.fail("not healthy after the power cut: " + cluster.trouble());
  }
  work.afterPowerCut();
  if (stopIf()) return;
  for (auto& problem : cluster.fsck()) journal.fail("fsck after the power cut: " + problem);
}

RunResult runPlan(uint64_t seed, const RunPlan& plan) {
  RunResult result;
  auto& shape = plan.shape;
  SimCluster cluster(seed, shape.withDiskCacheFor(seed));
  if (plan.isCold) ColdAdmin::unthrottle(cluster);
  Journal journal(cluster.world.time);
  auto admin = hasClasses(seed) && !plan.isCold
                   ? std::make_unique<PolicyAdmin>(cluster, journal, seed)
                   : nullptr;
  kj::Own<Workload> work;
  auto failure = kj::runCatchingExceptions([&]() {
    cluster.create();
    if (seed % 2 == 0) {  // in others little gets old enough for the past
      auto kept = cluster.within(10'000, cluster.client(0).vfs->past().keep(kRootInode, {1, 0}, {}));
      KJ_REQUIRE(KJ_REQUIRE_NONNULL(kept).ok());
    }
    if (seed % 7 < 3) {  // never reached, but all writes reserve their room
      auto set = cluster.client(0).vfs->quotas().set(kRootInode, {1ULL << 36, 1U << 20}, {});
      KJ_REQUIRE(cluster.within(10'000, kj::mv(set)).orDefault(Errno::IO) == Errno::OK);
    }
    work = (plan.model ? newModelWorkload : newSharedWorkload)(cluster, journal, admin.get());
    work = withDurabilityCheck(cluster, journal, admin.get(), kj::mv(work));
    Faults faults(cluster, *work, journal, plan.target);
    if (admin && admin->usesSingleReplicas()) faults.expectSingleReplicas();
    result.about = std::string(plan.model ? "model" : "shared") + ", " +
                   std::to_string(shape.nameservers) + " name servers, " +
                   std::to_string(shape.stores) + " stores, " + std::to_string(shape.replicas) +
                   " copies, " + std::to_string(shape.clients) + " clients, blocks of " +
                   std::to_string(shape.blockBytes) + (shape.delaysNames ? ", names delayed" : "") +
                   ", " + std::to_string(shape.zones) + " zones" + classesOf(shape, admin.get()) +
                   "; " + faults.kinds();
    auto cold = plan.isCold ? std::make_unique<ColdAdmin>(cluster, journal, seed) : nullptr;
    history(cluster, *work, journal, faults, admin.get(), cold.get(), plan, result);
    if (cold) result.encodings = cold->encodings();
  });
  if (journal.failed()) {
    // How things stood then helps whoever looks for the reason.
    kj::runCatchingExceptions([&]() {
      for (auto& problem : cluster.fsck()) journal.note("fsck: " + problem);
    });
  }
  KJ_IF_MAYBE(e, failure) journal.fail(kj::str("thrown: ", *e).cStr());
  for (auto& violation : cluster.lastCopies.violations()) journal.fail(violation);
  if (!cluster.tolerance.violation().empty()) journal.fail(cluster.tolerance.violation());
  for (auto& end : cluster.unexpectedEnds) journal.fail(end);
  result.failures = journal.failures();
  result.lines = journal.lines();
  result.trace = journal.hash() ^ cluster.world.network.traceHash();
  result.virtualMs = cluster.world.time.nowNs() / 1'000'000;
  if (admin) {
    result.policyChanges = admin->changes();
    result.convertedBytes = admin->convertedBytes();
  }
  for (uint32_t i = 0; i < cluster.clients(); ++i) cluster.killClient(i);
  work = nullptr;
  return result;
}

RunPlan groupPlan(uint64_t seed, uint32_t nameservers) {
  if (nameservers == 0) nameservers = seed % 3 == 0 ? 5 : 3;
  SimRandom random(seed * 7919 + 2);
  RunPlan plan{shapeOf(random, nameservers)};
  plan.shape.stores = plan.shape.replicas = 1;
  plan.shape.clients = 2;
  plan.shape.blockBytes = 16 * 4096;
  plan.shape.storeDiskBytes = SimShape().storeDiskBytes;
  plan.model = random.chance(30);
  plan.rageMs = random.between(6000, 14'000);
  plan.target = Faults::Target::kGroup;
  return plan;
}

}  // namespace

RunResult runSeed(uint64_t seed, uint32_t nameservers) {
  if (nameservers == 0) nameservers = seed % 10 == 6 ? 5 : seed % 10 == 1 || seed % 10 == 4 ? 3 : 1;
  SimRandom random(seed * 7919 + 1);
  RunPlan plan{shapeOf(random, nameservers)};
  plan.model = random.chance(50);
  plan.rageMs = random.between(20'000, 60'000);
  if (hasClasses(seed)) mixClasses(random, plan.shape);
  if (!hasClasses(seed)) plan.shape.zones = zonesOf(seed);
  return runPlan(seed, plan);
}

RunResult runColdSeed(uint64_t seed, uint32_t nameservers) {
  if (nameservers == 0) nameservers = seed % 5 == 0 ? 3 : 1;
  SimRandom random(seed * 7919 + 4);
  RunPlan plan{shapeOf(random, nameservers)};
  plan.isCold = true;
  plan.model = random.chance(50);
  plan.rageMs = random.between(15'000, 40'000);
  plan.shape.stores = static_cast<uint32_t>(random.between(3, random.chance(70) ? 4 : 6));
  if (plan.shape.stores >= 2U * plan.shape.replicas && random.chance(50))
    plan.shape.classes = {StorageClass::SSD, StorageClass::HDD};
  plan.shape.zones = zonesOf(seed);
  return runPlan(seed, plan);
}

RunResult runColdGroupSeed(uint64_t seed, uint32_t nameservers) {
  auto plan = groupPlan(seed, nameservers);
  plan.isCold = true;
  plan.shape.stores = 3;
  plan.shape.replicas = 2;
  return runPlan(seed, plan);
}

RunResult runGroupSeed(uint64_t seed, uint32_t nameservers) {
  auto plan = groupPlan(seed, nameservers);
  if (hasClasses(seed)) {
    plan.shape.stores = 2;
    plan.shape.classes = {StorageClass::SSD, StorageClass::HDD};
  }
  return runPlan(seed, plan);
}

}  // namespace dfs
