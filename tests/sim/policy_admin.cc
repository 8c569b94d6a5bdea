#include "tests/sim/policy_admin.h"

#include "common/async/waiting.h"

#include <fcntl.h>
#include <nlohmann/json.hpp>

namespace dfs {
namespace {

constexpr uint64_t kAdminCallMs = 180'000;
constexpr uint64_t kClassesHealedMs = 300'000;
constexpr uint64_t kPoliciesScannedMs = 60'000;  // far less than a round of the block scan (R10)

}  // namespace

Task<Outcome<uint64_t>> convertFile(Vfs& vfs, InodeId file, FileHandle keeper) {
  uint64_t bytes = 0;
  for (std::optional<uint64_t> offset = 0; offset;) {
    auto step = co_await vfs.policies().convert(file, *offset, keeper);
    if (!step.ok()) co_return step.err();
    bytes += step->bytes;
    offset = step->next;
  }
  co_return bytes;
}

PolicyAdmin::PolicyAdmin(SimCluster& cluster, Journal& journal, uint64_t seed)
    : cluster_(cluster),
      journal_(journal),
      random_(seed * 7919 + 3),
      oracle_(cluster),
      usesSingleReplicas_(random_.chance(35) || cluster.shape().replicas == 1),
      correctsClasses_(random_.chance(50)) {}

PolicyAdmin::~PolicyAdmin() noexcept(false) = default;

PolicyAdmin::Command PolicyAdmin::newCommand() {
  Command command{cluster_.machineOf("admin").process("/command"), {}};
  command.vfs = cluster_.newCommand(*command.process, "dfs policy");
  return command;
}

kj::Promise<void> PolicyAdmin::pause(uint64_t ms) {
  return cluster_.world.time.timer.afterDelay(ms * kj::MILLISECONDS);
}

Task<void> PolicyAdmin::awaitLeader() {
  while (!cluster_.leader()) co_await pause(10);
}

// --- while the workload runs ---

void PolicyAdmin::start(uint64_t pauseMsMax) {
  isActing_ = true;
  acting_ = kj::Promise<void>(act(pauseMsMax))
                .catch_([this](kj::Exception&& e) {
                  journal_.fail(kj::str("the administrator has ended: ", e).cStr());
                })
                .then([this]() { isActing_ = false; })
                .eagerlyEvaluate(nullptr);
}

void PolicyAdmin::stop() {
  isStopping_ = true;
  if (!cluster_.passUntil([this]() { return !isActing_; }, kAdminCallMs))
    journal_.fail("the administrator's command does not end");
}

Task<void> PolicyAdmin::act(uint64_t pauseMsMax) {
  auto command = newCommand();
  co_await command.vfs->attach();
  while (!isStopping_ && !journal_.failed()) {
    co_await pause(random_.below(pauseMsMax));
    auto kind = random_.below(10);
    if (kind < 5 && !directories_.empty()) {
      co_await changePolicy(*command.vfs, directories_[random_.below(directories_.size())]);
    } else if (kind == 5 && correctsClasses_) {
      co_await correctClass();
    } else if (kind > 5) {
      co_await convertSome();
    }
  }
  co_await command.vfs->detach();
}

std::optional<StoragePolicy> PolicyAdmin::randomPolicy() {
  if (random_.chance(20)) return std::nullopt;
  auto storageClass = static_cast<StorageClass>(random_.below(3));
  auto replicas = random_.chance(30) ? 0 : random_.between(usesSingleReplicas_ ? 1 : 2, 3);
  return StoragePolicy{storageClass, static_cast<uint8_t>(replicas)};
}

Task<PolicyAdmin::Change> PolicyAdmin::changePolicy(Vfs& by, InodeId directory) {
  auto policy = randomPolicy();
  auto what = "policy of ino " + std::to_string(directory.value) + ": " + policyLabel(policy);
  co_await awaitLeader();
  checkNewBlocks();
  journal_.note(what);
  states_.push_back(oracle_.policies());
  states_.back().erase(directory);
  if (policy) states_.back()[directory] = *policy;
  isChanging_ = true;
  auto err = co_await by.policies().set(directory, policy, std::nullopt, {});
  journal_.note(what + " = " + nameOf(err).cStr());
  // RANGE: too few stores are in service. BUSY: holders of leases wait for stores that are down.
  bool isPossible = !policy || policy->replicas <= cluster_.stores();
  bool mayAnswer =
      err == Errno::OK ? isPossible : err == Errno::BUSY || (err == Errno::RANGE && policy);
  if (!mayAnswer) journal_.fail(what + " answered " + nameOf(err).cStr());
  if (err == Errno::OK) {
    co_await awaitLeader();
    oracle_.policyChanged(directory, policy);
    ++changes_;
  } else {
    states_.back() = oracle_.policies();
  }
  isChanging_ = false;
  Change change{err == Errno::OK, policy};
  co_return change;
}

std::vector<PolicyMap> PolicyAdmin::statesSince(size_t mark) const {
  return {states_.begin() + static_cast<ptrdiff_t>(mark), states_.end()};
}

Task<void> PolicyAdmin::correctClass() {
  auto store = static_cast<uint32_t>(random_.below(cluster_.stores()));
  auto storageClass = random_.chance(50) ? StorageClass::SSD : StorageClass::HDD;
  journal_.note(cluster_.storeName(store) + " gets class " + className(storageClass));
  corrections_[store] = storageClass;
  auto ordered = kj::Promise<Errno>(cluster_.commands.setClass(store, storageClass))
                     .ignoreResult()
                     .catch_([](kj::Exception&&) {})
                     .exclusiveJoin(pause(2000));
  co_await kj::mv(ordered);
}

Task<void> PolicyAdmin::convertSome() {
  co_await awaitLeader();
  auto misplaced = oracle_.shortfall().misplaced;
  auto files = oracle_.files();
  std::erase_if(files,
                [&](InodeId file) { return !random_.chance(misplaced.contains(file) ? 70 : 5); });
  auto command = newCommand();
  auto converting = command.vfs->attach().then([this, &command, &files]() -> kj::Promise<void> {
    return convert(command.vfs.get(), files, false);
  });
  if (random_.chance(15)) {
    auto kill =
        pause(random_.below(60)).then([this]() { journal_.note("kill of the conversion"); });
    converting = converting.exclusiveJoin(kj::mv(kill));
  }
  co_await kj::mv(converting);
}

bool PolicyAdmin::hasLostUnits(InodeId file) {
  // Unsynced writes that a power cut took (B5).
  for (auto& placed : cluster_.blocksOf(file)) {
    for (auto i : placed.stores) {
      if (cluster_.store(i).store().lost(placed.block).any()) return true;
    }
  }
  return false;
}

Task<void> PolicyAdmin::convert(Vfs* vfs, std::vector<InodeId> files, bool mustSucceed) {
  auto keeper = co_await vfs->create(kRootInode, "", 0600, O_RDWR | O_TMPFILE, {});
  if (!keeper.ok()) {
    if (mustSucceed) journal_.fail(kj::str("no keeper: ", nameOf(keeper.err())).cStr());
    co_return;
  }
  for (auto file : files) {
    auto moved = co_await convertFile(*vfs, file, keeper->opened.handle);
    if (mustSucceed && moved.err() == Errno::BUSY) {
      // A conversion evicts nobody, so a killed client keeps its lease until another needs the file (S2).
      auto& queries = cluster_.member(cluster_.leader().value())->queries();
      auto sessions = queries.sessions().size();
      auto attr = co_await vfs->getattr(file);
      if (attr.ok() && queries.sessions().size() < sessions)
        moved = co_await convertFile(*vfs, file, keeper->opened.handle);
    }
    auto err = moved.err();
    std::string what = kj::str("conversion of ino ", file.value, " = ", nameOf(err)).cStr();
    journal_.note(what + (moved.ok() ? ", " + std::to_string(*moved) + " bytes" : ""));
    if (moved.ok()) convertedBytes_ += *moved;
    bool isDueToFault = err == Errno::BUSY || err == Errno::AGAIN || err == Errno::NO_SPACE ||
                        err == Errno::IO || err == Errno::STALE;
    bool mayFail = mustSucceed ? err == Errno::IO && hasLostUnits(file) : isDueToFault;
    if (!moved.ok() && !mayFail) journal_.fail(what);
  }
  co_await vfs->release(keeper->opened.handle);
  vfs->forget(keeper->attr.ino, 1);
  // It reports the keeper as lost if a name server that delays names has lost power.
  if (mustSucceed) co_return;
  auto failure = co_await attempt(vfs->detach());
  KJ_IF_MAYBE(e, failure) {
    if (!cluster_.shape().delaysNames) kj::throwFatalException(kj::mv(*e));
  }
}

// --- at the end ---

void PolicyAdmin::checkNewBlocks() {
  for (auto& wrong : oracle_.wrongNewBlocks()) journal_.fail(wrong);
}

void PolicyAdmin::settleClasses() {
  for (auto [store, storageClass] : corrections_) {
    auto err = cluster_.within<Errno>(10'000, cluster_.commands.setClass(store, storageClass));
    if (err.orDefault(Errno::AGAIN) != Errno::OK) journal_.fail("a class cannot be corrected");
    oracle_.classChanged(store, storageClass);
  }
}

void PolicyAdmin::checkReplicas(const std::string& when) {
  for (uint64_t ms = 0; ms < kClassesHealedMs && !oracle_.wrongReplicas().empty(); ms += 1000)
    cluster_.pass(1000);
  auto suffix = ", " + when;
  for (auto& wrong : oracle_.wrongReplicas()) journal_.fail(wrong + suffix);
}

void PolicyAdmin::checkHealth(Vfs& vfs, const std::string& when) {
  auto shortfall = oracle_.shortfall();
  for (auto file : oracle_.files()) {
    auto told = KJ_REQUIRE_NONNULL(cluster_.within(kAdminCallMs, vfs.policies().placement(file)));
    bool agrees = told.ok() && (told->misplacedBytes != 0) == shortfall.misplaced.contains(file) &&
                  (told->underReplicatedBytes != 0) == shortfall.underReplicated.contains(file);
    if (!agrees) journal_.fail(kj::str("wrong placement of ino ", file.value, " ", when).cStr());
  }
  auto isRight = [&]() {
    auto status = KJ_REQUIRE_NONNULL(cluster_.within<std::string>(10'000, cluster_.status()));
    auto health = nlohmann::json::parse(status)["health"];
    auto hasIt = [&](const char* key) {
      return health[key].dump().find("POLICY_NOT_MET") != std::string::npos;
    };
    return hasIt("issues") == !shortfall.underReplicated.empty() &&
           hasIt("notices") == (shortfall.underReplicated.empty() && !shortfall.misplaced.empty());
  };
  uint64_t ms = 0;
  for (; ms < kPoliciesScannedMs && !isRight(); ms += 1000) cluster_.pass(1000);
  std::string what = kj::str(shortfall.misplaced.size(), " misplaced files ", when, ", ",
                             shortfall.underReplicated.size(), " with too few replicas")
                         .cStr();
  journal_.note(what);
  if (!isRight()) journal_.fail("the health does not say that there are " + what);
}

void PolicyAdmin::finalCheck() {
  checkNewBlocks();
  settleClasses();
  checkReplicas("before the conversion");
  auto command = newCommand();
  KJ_REQUIRE(cluster_.done(kAdminCallMs, command.vfs->attach()));
  checkHealth(*command.vfs, "before the conversion");
  if (journal_.failed()) return;
  if (!cluster_.done(kAdminCallMs, convert(command.vfs.get(), oracle_.files(), true)))
    return journal_.fail("the conversion does not end");
  for (auto file : oracle_.shortfall().misplaced) {
    if (!hasLostUnits(file)) journal_.fail(kj::str("ino ", file.value, " stays misplaced").cStr());
  }
  checkReplicas("after the conversion");
  checkHealth(*command.vfs, "after the conversion");
  KJ_REQUIRE(cluster_.done(kAdminCallMs, command.vfs->detach()));
}

}  // namespace dfs
