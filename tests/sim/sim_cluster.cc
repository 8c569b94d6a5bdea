#include "tests/sim/sim_cluster.h"

#include "common/base/checksum.h"
#include "common/base/limits.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/cluster_health.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {
namespace {
constexpr uint64_t kSliceMs = 20;
}  // namespace

SimCluster::SimCluster(uint64_t seed, SimShape shape)
    : world(seed),
      cacheDisk(world.time, seed),
      secrets_(seed),
      shape_(shape),
      names_(shape.nameservers),
      stores_(shape.stores),
      clients_(shape.clients) {
  cacheDisk.faultPercent = shape.diskCacheFaultPercent;
  if (shape.security == SecurityMode::CLOSED) {
    founding_ = {Authority::create(uuidOfBytes(newSecret()), newSecret()), {}, "admin", newToken()};
  }
  admin_ = newProcess("admin", "/");
  if (founding_) founding_->machine = machineOf("admin").keys.value().id();
  // Clocks of machines are not equal, and run at rates that differ within what is promised (T2).
  for (uint32_t i = 0; i < shape_.clients; ++i) {
    auto& clock = world.machine(clientName(i)).clock;
    clock.offsetMs = world.random.below(100'000'000);
    clock.ratePpm = static_cast<int64_t>(world.random.below(401)) - 200;
    clock.wallOffsetSec = i % 2 == 0 ? 600 : -600;  // nobody has set it
    clients_[i].machine = clientName(i);
  }
  for (uint32_t i = 0; i < shape_.stores; ++i) {
    auto& clock = world.machine(storeName(i)).clock;
    clock.offsetMs = world.random.below(100'000'000);
    clock.ratePpm = static_cast<int64_t>(world.random.below(401)) - 200;
  }
  for (uint32_t i = 0; i < nameservers() && nameservers() > 1; ++i) {
    auto& clock = world.machine(nameMachine(i)).clock;
    clock.offsetMs = 1 + world.random.below(100'000'000);
    clock.ratePpm = static_cast<int64_t>(world.random.below(401)) - 200;
    clock.pausable.emplace(world.time.timer);
  }
}

SimCluster::~SimCluster() noexcept(false) {
  for (uint32_t i = 0; i < shape_.clients; ++i) killClient(i);
  for (uint32_t i = 0; i < shape_.stores; ++i) killStore(i);
  killNames();
}

void SimCluster::create() {
  for (uint32_t i = 0; i < shape_.stores; ++i) sizeDisk(i);
  startAll();
  KJ_REQUIRE(waitHealthy(60'000), "the new cluster does not become healthy", trouble());
}

StorageClass SimCluster::classOf(uint32_t store) const {
  return shape_.classes.empty() ? StorageClass::ANY : shape_.classes[store % shape_.classes.size()];
}

std::string SimCluster::zoneOf(uint32_t store) const {
  if (shape_.zones == 0) return "";
  return "zone" + std::to_string(store / shape_.storesPerHost % shape_.zones + 1);
}

void SimCluster::sizeDisk(uint32_t store) {
  bool ownSize = classOf(store) == StorageClass::SSD && shape_.ssdDiskBytes != 0;
  machineOf(storeName(store)).disk.setCapacity(ownSize ? shape_.ssdDiskBytes : shape_.storeDiskBytes);
}

// --- processes ---

kj::Own<SimProcess> SimCluster::newProcess(const std::string& name, std::string directory) {
  auto& machine = world.machine(name);
  if (shape_.security && !machine.keys) {
    machine.keys.emplace();
    if (founding_) machine.keys->all = {issueServerKeys(founding_->authority, name)};
  }
  return machine.process(kj::mv(directory));
}

template <typename S> void SimCluster::watch(Daemon<S>& daemon, std::string name) {
  auto& server = *daemon.server;
  daemon.started = daemon.ended = false;
  auto ended = [this, &daemon, name](std::string why) {
    daemon.ended = true;
    daemon.endedNs = world.time.nowNs();
    if (!endsExpected_) unexpectedEnds.push_back(name + " ended by itself: " + why);
  };
  daemon.run = server.start()
                   .then([&daemon, &server]() {
                     daemon.started = true;
                     return server.failed();
                   })
                   .then([ended]() { ended("without a reason"); },
                         [ended](kj::Exception&& e) { ended(e.getDescription().cStr()); })
                   .eagerlyEvaluate(nullptr);
}

template <typename S> void SimCluster::drop(Daemon<S>& daemon) {
  daemon.run = nullptr;
  daemon.server = nullptr;
  daemon.process = nullptr;
  daemon.started = daemon.ended = false;
}

void SimCluster::startNames() {
  for (uint32_t i = 0; i < nameservers(); ++i) startName(i);
}

void SimCluster::killNames() {
  for (uint32_t i = 0; i < nameservers(); ++i) killName(i);
}

void SimCluster::startName(uint32_t i) {
  if (nameRuns(i)) return;
  auto& machine = world.machine(nameMachine(i));
  names_[i].process = newProcess(nameMachine(i), "/name");
  NameServerOptions o;
  o.id = "name" + std::to_string(i + 1);
  o.listen = {nameAddress(i)};
  o.nodesExpected = shape_.stores;
  o.create = i == 0 && machine.disk.files().empty() && (nameservers() == 1 || !created_);
  created_ = true;
  for (uint32_t other = 0; other < nameservers() && !o.create; ++other) {
    if (other != i) o.join.push_back(nameAddress(other));
  }
  o.founding = founding_;
  o.replicas = shape_.replicas;
  o.blockBytes = shape_.blockBytes;
  o.delaysNames = shape_.delaysNames;
  o.replaceAfterMs = shape_.replaceAfterMs;
  o.resumeAfterMs = shape_.resumeAfterMs;
  o.keepGraceSec = 2;  // so that thinning happens within a run, and blocks are freed
  o.log.reserveBytes = 1 << 20;
  if (shape_.shortLog) {
    o.log.log.segmentBytes = kEntryBytesMax + (32 << 10);
    o.log.retainBytes = o.log.log.segmentBytes / 2;
  }
  if (configureName) configureName(i, o);
  names_[i].server = kj::heap<NameServer>(names_[i].process->env, o);
  watch(names_[i], "the name server " + o.id);
}

void SimCluster::killName(uint32_t i) {
  drop(names_[i]);
}

void SimCluster::stopName(uint32_t i) {
  if (!names_[i].started) return killName(i);
  names_[i].run = nullptr;
  KJ_REQUIRE(done(60'000, name(i).stop()), "a name server does not stop", i);
  killName(i);
}

void SimCluster::powerCutName(uint32_t i) {
  killName(i);
  world.machine(nameMachine(i)).disk.powerCut();
}

void SimCluster::loseNameDisk(uint32_t i) {
  powerCutName(i);
  world.machine(nameMachine(i)).disk.putBack(world.machine("new disk").disk.copy());
}

void SimCluster::pauseName(uint32_t i, bool on) {
  world.machine(nameMachine(i)).clock.pausable.value().pause(on);
  on ? isolateFromAll(nameMachine(i)) : unisolateFromAll(nameMachine(i));
}

void SimCluster::strandName(uint32_t i, uint32_t client, bool on) {
  world.machine(nameMachine(i)).clock.pausable.value().pause(on);
  auto set = [this, on](const std::string& from, const std::string& to) {
    on ? world.network.cut(from, to) : world.network.heal(from, to);
  };
  for (uint32_t other = 0; other < nameservers(); ++other) {
    if (other == i) continue;
    set(nameMachine(i), nameMachine(other));
    set(nameMachine(other), nameMachine(i));
    set(nameMachine(other), clientName(client));
  }
}

uint32_t SimCluster::addName() {
  auto i = nameservers();
  names_.emplace_back();
  world.machine(nameMachine(i)).clock.pausable.emplace(world.time.timer);
  startName(i);
  return i;
}

std::optional<uint32_t> SimCluster::leader() {
  std::optional<uint32_t> best;
  for (uint32_t i = 0; i < nameservers(); ++i) {
    if (member(i) == nullptr || member(i)->leader() == nullptr) continue;
    if (!best || member(i)->replicator().term() > member(*best)->replicator().term()) best = i;
  }
  return best;
}

bool SimCluster::namesRun() {
  return nameservers() == 1 ? nameRuns(0) : leader().has_value();
}

std::string SimCluster::divergence() {
  for (uint32_t i = 0; i < nameservers(); ++i) {
    // One that is alone may lose the end of its log, and then uses those indexes again.
    if (member(i) == nullptr || member(i)->isAlone()) continue;
    uint64_t digest = 0;
    for (uint8_t table = 0; table < kKvTablesMax; ++table) {
      for (auto at = member(i)->store().from(KvTable(table), nullptr); at->valid(); at->next()) {
        digest = checksum(at->value(), checksum(at->key(), digest + table));
      }
    }
    auto index = member(i)->replicator().status().appliedIndex;
    if (digests_.emplace(index, digest).first->second != digest) {
      return nameMachine(i) + " has other metadata at index " + std::to_string(index);
    }
  }
  return "";
}

void SimCluster::startStore(uint32_t i) {
  auto& s = stores_[i];
  if (s.server.get() != nullptr) return;
  s.process = newProcess(storeName(i), "/store");
  StorageOptions o;
  o.name = storeName(i);
  o.host = hostOf(i);
  o.zone = zoneOf(i);
  o.storageClass = classOf(i);
  o.listen = {storeName(i) + ":7401"};
  o.nameserver = {nameAddress(i % shape_.nameservers)};
  o.scrubSec = shape_.scrubSec;
  if (configureStore) configureStore(o);
  auto seam = diskStore();
  if (shape_.watchesLastCopies) {
    seam.open = [this, i](Env& env) {
      return openBlockStore(env).then([this, i](kj::Own<BlockStore> opened) {
        return watchStore(kj::mv(opened), i, lastCopies);
      });
    };
  }
  s.server = kj::heap<StorageServer>(s.process->env, o, kj::mv(seam));
  watch(s, storeName(i));
}

void SimCluster::killStore(uint32_t i) {
  drop(stores_[i]);
}

void SimCluster::stopStore(uint32_t i) {
  auto& s = stores_[i];
  if (s.server.get() == nullptr) return;
  s.run = nullptr;
  KJ_REQUIRE(done(60'000, s.server->stop()), "a store does not stop", storeName(i));
  killStore(i);
}

void SimCluster::startClient(uint32_t i, kj::Maybe<schema::ClientState::Reader> saved,
                             Recorder recorder) {
  auto& c = clients_[i];
  if (c.vfs.get() != nullptr) return;
  c.process = newProcess(c.machine, "/client");
  c.kernel = kj::heap<KernelModel>(world.time, world.random);
  c.calls = kj::heap<kj::Canceler>();
  VfsOptions o;
  o.nameservers = {"names:7400"};
  o.groupMemory = {c.remembered, [&c](const KnownGroup& group) { c.remembered = group; }};
  o.host = c.machine;
  o.what = "/mnt";
  o.recoversWork = shape_.recoversWork;
  o.memoryBytes = shape_.mountMemoryBytes;
  o.directIo = shape_.directIo;
  o.kernelWaits = shape_.kernelWaits;
  o.readAheadPieceBytes = shape_.readAheadPieceBytes;
  if (shape_.diskCacheBytes != 0) o.cacheDisk = &cacheDisk;
  o.cacheBytes = shape_.diskCacheBytes;
  if (configureClient) configureClient(i, o);
  c.vfs = newVfs(c.process->env, o);
  c.vfs->transfer().recordIn(recorder);
  KJ_IF_MAYBE(state, saved) c.vfs->transfer().restore(*state);
  if (!o.isCommand) c.vfs->setKernel(*c.kernel);
  c.attached = false;
  ++c.starts;
  c.attaching = c.call(c.vfs->attach())
                    .then([&c]() { c.attached = true; },
                          [this, &c](kj::Exception&& e) {
                            if (c.vfs.get() != nullptr) {
                              unexpectedEnds.push_back(
                                  c.machine + " cannot attach: " + e.getDescription().cStr());
                            }
                          })
                    .eagerlyEvaluate(nullptr);
}

void SimCluster::killClient(uint32_t i) {
  auto& c = clients_[i];
  if (c.vfs.get() == nullptr) return;
  c.attached = false;
  c.attaching = nullptr;
  c.calls->cancel("the client was killed");
  c.vfs = nullptr;
  c.kernel = nullptr;
  c.process = nullptr;
}

void SimCluster::startAll() {
  startNames();
  for (uint32_t i = 0; i < shape_.stores; ++i) startStore(i);
  for (uint32_t i = 0; i < shape_.clients; ++i) startClient(i);
}

void SimCluster::powerCutNames() {
  for (uint32_t i = 0; i < nameservers(); ++i) powerCutName(i);
}

void SimCluster::powerCutStore(uint32_t i) {
  killStore(i);
  world.machine(storeName(i)).disk.powerCut();
}

void SimCluster::powerCutAll() {
  for (uint32_t i = 0; i < shape_.clients; ++i) killClient(i);
  powerCutNames();
  for (uint32_t i = 0; i < shape_.stores; ++i) powerCutStore(i);
}

uint32_t SimCluster::addStore() {
  auto i = shape_.stores++;
  stores_.emplace_back();
  sizeDisk(i);
  startStore(i);
  return i;
}

void SimCluster::loseDisk(uint32_t i) {
  powerCutStore(i);
  lastCopies.diskLost(i);
  world.machine(storeName(i)).disk.putBack(world.machine("new disk").disk.copy());
}

void SimCluster::rot(uint32_t i, SimRandom& random) {
  // Near the beginnings of the first slots of each size.
  auto& disk = world.machine(storeName(i)).disk;
  for (auto& path : disk.files()) {
    auto name = path.find("/segments/");
    if (name == std::string::npos) continue;
    uint64_t slotBytes = path.find("k-") == std::string::npos
                             ? kBlockBytes
                             : std::stoul(path.substr(name + 10)) << 10;
    for (uint64_t slot = 0; slot < 16; ++slot)
      disk.flipBit(path, slot * slotBytes + random.below(kUnitBytes), 3);
  }
}

void SimCluster::tend() {
  auto due = [this](auto& d) {
    return d.ended && d.server.get() != nullptr && world.time.nowNs() >= d.endedNs + 1'000'000'000;
  };
  for (uint32_t i = 0; i < nameservers(); ++i) {
    if (due(names_[i])) {
      killName(i);
      startName(i);
    }
  }
  for (uint32_t i = 0; i < shape_.stores; ++i) {
    if (due(stores_[i])) {
      killStore(i);
      startStore(i);
    }
  }
}

std::vector<std::string> SimCluster::servers() const {
  std::vector<std::string> all;
  for (uint32_t i = 0; i < nameservers(); ++i) all.push_back(nameMachine(i));
  for (uint32_t i = 0; i < shape_.stores; ++i) all.push_back(storeName(i));
  return all;
}

void SimCluster::isolate(const std::string& machine) {
  for (auto& s : servers()) {
    world.network.cut(machine, s);
    world.network.cut(s, machine);
  }
}

void SimCluster::unisolate(const std::string& machine) {
  for (auto& s : servers()) {
    world.network.heal(machine, s);
    world.network.heal(s, machine);
  }
}

void SimCluster::isolateFromAll(const std::string& machine) {
  isolate(machine);
  for (auto& c : clients_) {
    world.network.cut(machine, c.machine);
    world.network.cut(c.machine, machine);
  }
}

void SimCluster::unisolateFromAll(const std::string& machine) {
  unisolate(machine);
  for (auto& c : clients_) {
    world.network.heal(machine, c.machine);
    world.network.heal(c.machine, machine);
  }
}

// --- time ---

void SimCluster::pass(uint64_t ms) {
  while (ms > 0) {
    auto slice = kj::min(ms, kSliceMs);
    world.pass(slice);
    ms -= slice;
    tend();
    if (shape_.watchesLastCopies) tolerance.sample();
  }
}

bool SimCluster::passUntil(kj::Function<bool()> until, uint64_t ms) {
  for (;;) {
    if (until()) return true;
    if (ms == 0) return false;
    auto slice = kj::min(ms, kSliceMs);
    pass(slice);
    ms -= slice;
  }
}

bool SimCluster::done(uint64_t ms, kj::Promise<void> promise) {
  bool is = false;
  kj::Maybe<kj::Exception> failure;
  auto running = promise
                     .then([&is]() { is = true; },
                           [&](kj::Exception&& e) {
                             is = true;
                             failure = kj::mv(e);
                           })
                     .eagerlyEvaluate(nullptr);
  passUntil([&is]() { return is; }, ms);
  KJ_IF_MAYBE(e, failure) kj::throwFatalException(kj::mv(*e));
  return is;
}

// --- questions from outside ---

Task<kj::Own<Connection>> SimCluster::dialTo(std::string address) {
  auto addresses = kj::heapArrayBuilder<kj::String>(1);
  addresses.add(kj::str(address));
  auto list = addresses.finish();
  auto connection = co_await dial(admin_->env, list, 1000);
  co_return kj::mv(connection);
}

Task<kj::Own<Connection>> SimCluster::dialLeader() {
  constexpr uint64_t kElectionMs = 3'000;
  for (uint64_t ms = 0; nameservers() > 1 && !leader() && ms < kElectionMs; ms += kSliceMs)
    co_await world.time.timer.afterDelay(kSliceMs * kj::MILLISECONDS);
  // If none serves, a leader that has halted knows why, so the tools prefer it too.
  uint32_t halted = 0;
  for (uint32_t i = 0; i < nameservers(); ++i) {
    if (member(i) != nullptr && member(i)->mustRecover()) halted = i;
  }
  co_return co_await dialTo(nameAddress(leader().value_or(halted)));
}

Task<View> SimCluster::askView() {
  auto connection = co_await dialLeader();
  auto door = connection->bootstrap().castAs<schema::NameDoor>();
  auto answer = co_await door.adminRequest().send().getAdmin().viewRequest().send();
  auto view = fromWire(answer.getView());
  noteView(admin_->env, view);
  co_return view;
}

Task<std::string> SimCluster::status() {
  auto connection = co_await dialLeader();
  auto door = connection->bootstrap().castAs<schema::NameDoor>();
  auto answer = co_await door.adminRequest().send().getAdmin().statusRequest().send();
  co_return std::string(answer.getJson().cStr());
}

kj::Maybe<View> SimCluster::view() {
  kj::Maybe<View> result;
  auto failure = kj::runCatchingExceptions([&]() { result = within<View>(2000, askView()); });
  if (failure != nullptr) return nullptr;  // it does not answer: that is the answer
  return result;
}

kj::Own<Vfs> SimCluster::newCommand(SimProcess& process, std::string what) {
  VfsOptions options;
  for (uint32_t i = 0; i < nameservers(); ++i) options.nameservers.push_back(nameAddress(i));
  options.host = "admin";
  options.what = kj::mv(what);
  options.isCommand = true;
  return newVfs(process.env, options);
}

std::string SimCluster::trouble() {
  for (auto& one : names_) {
    if (!one.started) return "the name server is not up";
  }
  if (auto why = membershipTrouble(*this); !why.empty()) return why;
  for (auto& c : clients_) {
    if (c.vfs.get() == nullptr || !c.attached) return c.machine + " is not attached";
  }
  for (uint32_t i = 0; i < shape_.stores; ++i) {
    if (!stores_[i].started || !stores_[i].server->ready()) return storeName(i) + " is not ready";
    if (auto why = replicaTrouble(*this, i, lostWritesExpected_); !why.empty()) return why;
  }
  return chainTrouble(*this);
}

bool SimCluster::waitHealthy(uint64_t ms) {
  auto end = world.time.nowNs() + ms * 1'000'000;
  while (!trouble().empty()) {
    if (world.time.nowNs() >= end) return false;
    pass(200);
  }
  return true;
}

std::vector<std::string> SimCluster::fsck() {
  return checkCluster(*this, lostWritesExpected_);
}

std::vector<PlacedBlock> SimCluster::blocksOf(InodeId file) {
  auto& queries = member(leader().value())->queries();
  auto chains = queries.view().chains;
  auto rows = queries.rows(file, 0, UINT32_MAX, UINT32_MAX);
  KJ_REQUIRE(rows.ok(), "no such file", file.value);
  std::vector<PlacedBlock> blocks;
  for (auto& row : *rows)
    blocks.push_back({row.index, row.block, chains.at(row.block.chain()).pool, storesWith(row.block)});
  return blocks;
}

std::vector<uint32_t> SimCluster::storesWith(BlockId block) {
  std::vector<uint32_t> found;
  for (uint32_t i = 0; i < stores(); ++i) {
    if (storeRuns(i) && store(i).hasStore() && store(i).store().find(block) != nullptr)
      found.push_back(i);
  }
  return found;
}

}  // namespace dfs
