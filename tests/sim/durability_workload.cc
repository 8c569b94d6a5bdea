// The frame of the durability workload: mounts, programs, losses, and what is checked in the end.

#include "tests/sim/durability_workload.h"

#include "tests/sim/crash_records.h"
#include "tests/sim/policy_admin.h"

namespace dfs {
namespace {

constexpr uint64_t kCallPauseMsMax = 2000, kBurstPauseMsMax = 40, kBurstMsMax = 250;

}  // namespace

DurabilityWorkload::DurabilityWorkload(SimCluster& cluster, Journal& journal, PolicyAdmin* admin,
                                       kj::Own<Workload> main)
    : cluster_(cluster),
      journal_(journal),
      admin_(admin),
      main_(kj::mv(main)),
      random_(cluster.world.random.next()) {}

DurabilityWorkload::~DurabilityWorkload() noexcept(false) {
  lastBurst_ = nullptr;
  for (uint32_t i = 0; i < kMounts; ++i) killMount(i);
}

// --- mounts ---

void DurabilityWorkload::startMount(uint32_t i, kj::Maybe<schema::ClientState::Reader> saved) {
  auto& mount = mounts_[i];
  mount.machine = cluster_.clientName(i % cluster_.clients());
  mount.process = cluster_.machineOf(mount.machine).process("/durability");
  mount.calls = kj::heap<kj::Canceler>();
  VfsOptions options;
  for (uint32_t n = 0; n < cluster_.nameservers(); ++n)
    options.nameservers.push_back(cluster_.nameAddress(n));
  options.host = mount.machine;
  options.what = "/durability" + std::to_string(i);
  options.recoversWork = true;
  mount.vfs = newVfs(mount.process->env, options);
  if (saved == nullptr) tables_[i] = kj::heap<RecoveryTable>();
  mount.vfs->transfer().recordIn(Recorder(*tables_[i]));
  KJ_IF_MAYBE(state, saved) mount.vfs->transfer().restore(*state);
  mount.attaching =
      mount.vfs->attach().then([&mount]() { mount.attached = true; }).eagerlyEvaluate(nullptr);
}

void DurabilityWorkload::stopProcess(uint32_t i) {
  auto& mount = mounts_[i];
  mount.attached = false;
  mount.attaching = nullptr;
  mount.calls->cancel("the client was killed");
  mount.vfs = nullptr;
  mount.process = nullptr;
}

void DurabilityWorkload::killMount(uint32_t i) {
  if (mounts_[i].vfs.get() == nullptr) return;
  stopProcess(i);
  for (auto& file : files_) {
    if (file.mount != i) continue;
    file.handles.clear();
    file.latest = file.allowed;
  }
  for (auto& directory : directories_[i]) {
    for (auto& [name, item] : directory.items) item.latest = item.allowed;
  }
}

void DurabilityWorkload::crashAndRecover(uint32_t i) {
  capnp::MallocMessageBuilder message;
  auto state = message.initRoot<schema::ClientState>();
  auto next = succeed(*tables_[i], {}, state);
  stopProcess(i);
  tables_[i] = kj::mv(next);
  startMount(i, state.asReader());
}

void DurabilityWorkload::prepare() {
  for (uint32_t i = 0; i < kMounts; ++i) startMount(i);
  KJ_REQUIRE(
      cluster_.passUntil([this]() { return mounts_[0].attached && mounts_[1].attached; }, 10'000));
  finish(createTree());
  main_->prepare();
}

Task<void> DurabilityWorkload::createTree() {
  auto top = co_await vfs(0).mkdir(kRootInode, kDurabilityDirectory, 0755, {});
  KJ_REQUIRE(top.ok());
  auto holder = co_await vfs(0).mkdir(top->ino, "files", 0755, {});
  KJ_REQUIRE(holder.ok());
  fileDirectory_ = holder->ino;
  for (auto& file : files_) {
    auto made = co_await vfs(0).mknod(fileDirectory_, std::to_string(++serial_), schema::Kind::FILE,
                                      0644, 0, {});
    KJ_REQUIRE(made.ok());
    file.ino = made->ino;
    excuseFromPolicy(file.ino);
  }
  for (uint32_t i = 0; i < kMounts; ++i) {
    for (auto& directory : directories_[i]) {
      auto made = co_await vfs(i).mkdir(top->ino, std::to_string(++serial_), 0700, {});
      KJ_REQUIRE(made.ok());
      directory.ino = made->ino;
    }
    auto err = co_await vfs(i).fsync(kRootInode, false);
    KJ_REQUIRE(err == Errno::OK);
  }
}

void DurabilityWorkload::excuseFromPolicy(InodeId file) {
  // A lost session's work is replayed, whatever the policy is by then.
  if (admin_ != nullptr) admin_->oracle().excuse(file);
}

// --- programs ---

kj::Promise<void> DurabilityWorkload::run() {
  return kj::joinPromises(kj::arr(main_->run(), runPrograms()));
}

kj::Promise<void> DurabilityWorkload::runPrograms() {
  stopping_ = false;
  auto programs = kj::heapArrayBuilder<kj::Promise<void>>(kPrograms);
  for (uint32_t id = 0; id < kPrograms; ++id) programs.add(program(id));
  return kj::joinPromises(programs.finish());
}

void DurabilityWorkload::stop() {
  stopping_ = true;
  main_->stop();
}

kj::Promise<void> DurabilityWorkload::pause(uint64_t ms) {
  return cluster_.world.time.timer.afterDelay(ms * kj::MILLISECONDS);
}

Task<void> DurabilityWorkload::program(uint32_t id) {
  for (;;) {
    bool isFast = cluster_.world.time.nowNs() < burstEndNs_;
    co_await pause(1 + random_.below(isFast ? kBurstPauseMsMax : kCallPauseMsMax))
        .exclusiveJoin(burstBegins_.next());
    if (stopping_ || journal_.failed()) co_return;
    if (!mounts_[id < kFiles ? files_[id].mount : id - kFiles].attached) continue;
    kj::Promise<void> step = id < kFiles ? useFile(id) : useDirectories(id - kFiles);
    auto failure = co_await attempt(kj::mv(step));
    now_.erase(id);
    KJ_IF_MAYBE(e, failure) {
      std::string text = kj::str(*e).cStr();
      if (text.find("the client was killed") == std::string::npos)
        journal_.fail("a program threw: " + text);
    }
  }
}

kj::Promise<void> DurabilityWorkload::burst() {
  auto ms = random_.between(kBurstPauseMsMax, kBurstMsMax);
  burstEndNs_ = cluster_.world.time.nowNs() + (ms + kBurstPauseMsMax) * 1'000'000;
  burstBegins_.wake();
  return pause(ms);
}

std::string DurabilityWorkload::waitsFor() {
  auto all = main_->waitsFor();
  for (auto& [id, what] : now_) all += "; " + what;
  return all;
}

std::string DurabilityWorkload::describe(uint32_t program, uint32_t mount,
                                         const std::string& what) {
  return now_[program] = "durability" + std::to_string(mount) + " " + what;
}

bool DurabilityWorkload::changed(const std::string& what, Errno err) {
  bool isExplained = err == Errno::IO || err == Errno::STALE || err == Errno::NO_SPACE;
  if (!mayFail() || !isExplained) return succeeded(what, err);
  journal_.note(what + " = " + nameOf(err).cStr());
  return false;
}

bool DurabilityWorkload::succeeded(const std::string& what, Errno err) {
  journal_.note(what + " = " + nameOf(err).cStr());
  if (err != Errno::OK) journal_.fail(what + " answered " + nameOf(err).cStr());
  return err == Errno::OK;
}

// --- losses ---

kj::Promise<void> DurabilityWorkload::beforeClientLoss(uint32_t client) {
  return main_->beforeClientLoss(client).then([this]() { return burst(); });
}

void DurabilityWorkload::clientLossBegins(uint32_t client) {
  main_->clientLossBegins(client);
  hasLostClients_ = true;
  for (uint32_t i = 0; i < kMounts; ++i) {
    if (mounts_[i].machine != cluster_.clientName(client) || random_.chance(30)) continue;
    if (random_.chance(60)) {
      journal_.note("crash of durability" + std::to_string(i) + ", which recovers");
      crashAndRecover(i);
      continue;
    }
    journal_.note("kill of durability" + std::to_string(i));
    killMount(i);
    startMount(i);
  }
}

kj::Promise<void> DurabilityWorkload::beforeStoreLoss() {
  return main_->beforeStoreLoss().then([this]() { return burst(); });
}

void DurabilityWorkload::storeLoss() {
  main_->storeLoss();
  cluster_.expectLostWrites();
}

bool DurabilityWorkload::delaysNames() const {
  return cluster_.shape().delaysNames && cluster_.nameservers() == 1;
}

kj::Promise<void> DurabilityWorkload::beforeNameLoss() {
  if (!delaysNames()) return kj::READY_NOW;
  return main_->beforeNameLoss().then([this]() { return burst(); });
}

bool DurabilityWorkload::nameLoss() {
  if (!delaysNames()) return true;
  return main_->nameLoss();
}

kj::Promise<void> DurabilityWorkload::beforeFullDisk() {
  hadFullDisk_ = true;
  return main_->beforeFullDisk();
}

// --- the end ---

void DurabilityWorkload::finish(kj::Promise<void> work) {
  if (!cluster_.done(120'000, kj::mv(work)))
    journal_.fail("an operation does not end: " + waitsFor());
  now_.clear();
}

Task<void> DurabilityWorkload::checkAll(std::string when) {
  for (uint32_t mount = 0; mount < kMounts; ++mount) {
    for (uint32_t id = 0; id < kFiles; ++id) co_await checkFile(id, mount, when);
    for (uint32_t owner = 0; owner < kMounts; ++owner) {
      for (auto& one : directories_[owner]) co_await checkDirectory(owner, mount, one, when);
    }
  }
}

Task<void> DurabilityWorkload::syncAll() {
  for (uint32_t id = 0; id < kFiles; ++id) {
    co_await closeAll(id);
    auto isSynced = co_await syncFile(id, 0);
    if (!isSynced) isSynced = co_await syncFile(id, 0);
    if (!isSynced) journal_.fail("the fsync of file " + std::to_string(id) + " keeps failing");
  }
  for (uint32_t mount = 0; mount < kMounts; ++mount) {
    for (auto& directory : directories_[mount]) co_await syncDirectory(mount, directory);
    auto err = co_await vfs(mount).fsync(kRootInode, false);
    changed(describe(0, mount, "sync of everything"), err);
  }
}

Task<void> DurabilityWorkload::unmount() {
  for (uint32_t mount = 0; mount < kMounts; ++mount) {
    describe(0, mount, "unmount");
    co_await vfs(mount).detach();
  }
}

void DurabilityWorkload::finalCheck() {
  finish(syncAll());
  finish(checkAll(" at the end"));
  main_->finalCheck();
}

void DurabilityWorkload::beforePowerCut() {
  // These mounts survive it, so they have to repeat unsynced work in every run.
  lastBurst_ = runPrograms().eagerlyEvaluate(nullptr);
  cluster_.done(2 * kBurstMsMax, burst());
  cluster_.expectLostWrites();
}

void DurabilityWorkload::afterPowerCut() {
  cluster_.done(2 * kBurstMsMax, burst());
  stopping_ = true;
  finish(kj::mv(lastBurst_));
  if (journal_.failed()) return;
  finish(syncAll());
  finish(checkAll(" after the power cut"));
  if (journal_.failed()) return;
  finish(unmount());
  for (uint32_t i = 0; i < kMounts; ++i) killMount(i);
  main_->afterPowerCut();
}

kj::Own<Workload> withDurabilityCheck(SimCluster& cluster, Journal& journal, PolicyAdmin* admin,
                                      kj::Own<Workload> main) {
  return kj::heap<DurabilityWorkload>(cluster, journal, admin, kj::mv(main));
}

}  // namespace dfs
