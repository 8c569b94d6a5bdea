#include "tests/sim/cold_admin.h"

#include "fuse-client/vfs/policies.h"
#include "storaged/cold/cold_data.h"
#include "tests/sim/fragment_oracle.h"

namespace dfs {

void convertAtHead(SimCluster& cluster, BlockId block, ErasureCode code) {
  if (code) cluster.member(*cluster.leader())->leader()->cluster->wantStripe(block.chain(), code);
  for (uint32_t i = 0; i < cluster.stores(); ++i) {
    auto* cold = cluster.storeRuns(i) ? cluster.store(i).cold() : nullptr;
    if (cold == nullptr || !cold->parts.keeper.isHead(block.chain())) continue;
    cold->queue.add(block, {cold->parts.store.find(block).orDefault(StoredBlock()).at, code});
  }
}

ColdAdmin::ColdAdmin(SimCluster& cluster, Journal& journal, uint64_t seed)
    : cluster_(cluster),
      journal_(journal),
      random_(seed * 7919 + 5),
      process_(cluster.machineOf("admin").process("/command")),
      vfs_(cluster.newCommand(*process_, "dfs policy")) {}

ColdAdmin::~ColdAdmin() noexcept(false) = default;

kj::Promise<void> ColdAdmin::pause(uint64_t ms) {
  return cluster_.world.time.timer.afterDelay(ms * kj::MILLISECONDS);
}

void ColdAdmin::unthrottle(SimCluster& cluster) {
  cluster.configureStore = [](auto& options) { options.repairPercent = 100; };
}

void ColdAdmin::start(const Faults& faults) {
  faults_ = &faults;
  running_ = kj::Promise<void>(changeRules()).exclusiveJoin(agitate(300)).eagerlyEvaluate(nullptr);
}

void ColdAdmin::startWithOneRule(uint64_t pauseMsMax) {
  KJ_REQUIRE(cluster_.done(10'000, vfs_->attach()));
  KJ_REQUIRE(cluster_.promptly(10'000, setRule({randomCode(), kColdAfterSecDefault})) == Errno::OK);
  KJ_REQUIRE(cluster_.done(10'000, vfs_->detach()));
  running_ = agitate(pauseMsMax);
  cluster_.pass(1500);  // until there are stripes
}

void ColdAdmin::stop() {
  isStopping_ = true;
  auto running = kj::mv(running_);
  if (faults_ != nullptr && !cluster_.done(180'000, kj::mv(running)))
    journal_.fail("a cold rule cannot be set");
}

void ColdAdmin::finalCheck() {
  stop();
  if (!cluster_.waitHealthy(120'000)) return journal_.fail("not healthy: " + cluster_.trouble());
  for (const auto& problem : cluster_.fsck()) journal_.fail("fsck: " + problem);
}

ErasureCode ColdAdmin::randomCode() {
  if (!cluster_.shape().classes.empty() && random_.chance(60)) return kColdOnHdd;
  auto width = random_.between(3, cluster_.stores());
  auto parity = random_.between(1, std::min<uint64_t>(width - 2, kParityFragmentsMax));
  return {static_cast<uint8_t>(width - parity), static_cast<uint8_t>(parity)};
}

kj::Promise<Errno> ColdAdmin::setRule(ColdRule rule) {
  auto set = vfs_->policies().set(kRootInode, StoragePolicy(), std::nullopt, {}, ColdChange{rule});
  return set.then([this, rule](Errno err) {
    journal_.note("cold " + coldName(rule.code) + " = " + nameOf(err).cStr());
    // RANGE: too few stores are in service. BUSY: holders of leases wait for stores that are down.
    if (err != Errno::OK && err != Errno::RANGE && err != Errno::BUSY)
      journal_.fail(std::string("a cold rule answered ") + nameOf(err).cStr());
    if (err == Errno::OK) rule_ = rule;
    return err;
  });
}

Task<void> ColdAdmin::changeRules() {
  co_await vfs_->attach();
  while (!isStopping_) {
    auto rule = rule_ && random_.chance(20) ? ColdRule() : ColdRule{randomCode(), 0};
    while (faults_->clientsMissAnswers()) co_await pause(1000);
    (void)co_await setRule(rule);
    for (auto left = random_.below(rule_ ? 40 : 5) + 1; left != 0 && !isStopping_; --left)
      co_await pause(1000);
  }
  ColdRule last{rule_.code, rule_ ? kColdAfterSecDefault : 0};
  while (faults_->clientsMissAnswers()) co_await pause(1000);
  (void)co_await setRule(last);
  co_await vfs_->detach();
}

Task<void> ColdAdmin::agitate(uint64_t pauseMsMax) {
  for (;;) {
    co_await pause(random_.below(pauseMsMax));
    if (!cluster_.leader()) continue;
    FragmentOracle oracle(cluster_);
    auto problem = oracle.undecodable();
    if (problem.empty() && (faults_ == nullptr || !faults_->diskWentBack()))
      problem = oracle.revivable();
    if (!problem.empty() && !journal_.failed()) journal_.fail(problem);
    auto wanted = rule_.codeFor(cluster_.shape().replicas);
    auto& leader = *cluster_.member(*cluster_.leader())->leader()->cluster;
    for (const auto& chain : leader.view().chains) {
      // Most blocks do not live until their chain has got a stripe.
      if (wanted && chain.first.value % 4 != 0) leader.wantStripe(chain.first, wanted);
    }
    for (const auto& [id, block] : oracle.blocks()) {
      if (!block.isNamed || block.replicas.empty()) continue;
      const auto& manifest = block.replicas[0].manifest;
      if (manifest) manifests_.insert(manifest->id());
      if (isStopping_ || random_.below(oracle.blocks().size() + 8) >= (manifest ? 1 : 12)) continue;
      convertAtHead(cluster_, id, manifest && manifest->code == wanted ? ErasureCode() : wanted);
    }
  }
}

}  // namespace dfs
