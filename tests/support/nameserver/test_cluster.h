#pragma once
// Runs all of nameserver/cluster in virtual time, against fake stores that speak its RPCs and a
// fake of the replicated state.

#include "nameserver/cluster/cluster_parts.h"
#include "tests/sim/world/world.h"
#include "tests/support/nameserver/hellos.h"

#include <gtest/gtest.h>

#include <functional>

namespace dfs::cluster_test {

struct FakeState final : public ClusterState, public Replicator {
  // Applies at once what the module proposes.
  View now;
  PoolSettings settings;
  Protection protection;
  ColdRulesInUse rules;
  bool leads = true;
  bool confirmsHang = false;
  bool proposalsFail = false;
  uint32_t leap = 0;
  std::vector<SessionId> ended;
  std::vector<SessionId> unfenced;
  std::set<BlockId> unnamed;
  std::set<BlockId> freed;
  std::map<BlockId, uint64_t> freedMs;  // When each block was freed. The default is 0.
  size_t freedRead = 0;  // Counts the entries of `freed` that reclaims() has returned.
  std::function<void()> onFreedRead;
  std::set<BlockId> lost;  // The blocks for which mayBeOrphan() is true.
  std::set<BlockId> old;   // The blocks of an earlier recovery generation, for isKept().
  std::vector<uint64_t> orphansDeleted;
  std::vector<uint64_t> forgotten;
  uint64_t trimsLeft = 0;
  uint32_t putChains = 0, dataLosses = 0;

  FakeState() {
    now.version = 1;
    now.format = kNameStoreFormat;
    now.cluster = {1, 2};
  }
  kj::Maybe<ClusterInfo> cluster() override {
    return ClusterInfo{now.cluster, settings.replicas, 4 << 20};
  }
  PoolSettings poolSettings() override { return settings; }
  bool knows(const Moment& heard) override { return heard.index <= 100; }
  Moment moment() override { return {leap, 1, 11, 100}; }
  uint64_t viewVersion() override { return now.version; }
  View view() override { return now; }
  Protection agreedProtection() override { return protection; }
  const ColdRulesInUse& coldRules() override { return rules; }
  std::vector<SessionId> endedSessions() override { return ended; }
  std::vector<SessionId> unfencedSessions() override { return unfenced; }
  std::vector<std::pair<BlockId, BlockId>> blockRanges(SessionId) override {
    if (unfenced.empty()) return {};
    return {{BlockId(ChainId(1), 5), BlockId(ChainId(1), 8)}};
  }
  bool isUnnamed(BlockId block) override { return unnamed.count(block) != 0; }
  std::vector<InodeId> trims(InodeId, uint32_t) override {
    if (trimsLeft == 0) return {};
    return {InodeId(9)};
  }
  std::vector<Queries::ReclaimBlock> reclaims(BlockId above, uint32_t blocksMax) override {
    std::vector<Queries::ReclaimBlock> some;
    for (auto b = freed.upper_bound(above); b != freed.end() && some.size() < blocksMax; ++b) {
      some.push_back({*b, freedMs.contains(*b) ? freedMs[*b] : 0});
    }
    freedRead += some.size();
    if (onFreedRead) onFreedRead();
    return some;
  }
  bool mayBeOrphan(BlockId block) override { return lost.count(block) != 0; }
  bool isKept(BlockId block) override { return old.count(block) != 0; }

  kj::Promise<OutcomeMessage> propose(CommandMessage message, Durable = Durable::NOW) override {
    if (proposalsFail) return KJ_EXCEPTION(DISCONNECTED, "no quorum");
    auto out = kj::heap<capnp::MallocMessageBuilder>();
    apply(message->getRoot<schema::Command>().asReader().getDo(), out->initRoot<schema::Outcome>());
    OutcomeMessage result = kj::mv(out);
    return kj::mv(result);
  }
  void apply(schema::Command::Do::Reader c, schema::Outcome::Builder out) {
    if (c.isPutNode()) {
      auto node = fromWire(c.getPutNode());
      if (!node.id) node.id = NodeId(now.nodes.size() + 1);
      now.nodes[node.id] = node;
      if (node.role.duty == Duty::REMOVED) now.nodes.erase(node.id);
      now.version += 1;
    } else if (c.isPutChains()) {
      for (auto r : c.getPutChains().getChains()) {
        auto chain = fromWire(r);
        KJ_REQUIRE(chain.epoch > now.chains[chain.id].epoch);
        now.chains[chain.id] = chain;
      }
      for (auto r : c.getPutChains().getStripes())
        now.chains.at(ChainId(r.getChain())).stripes.push_back(fromWire(r));
      dataLosses += c.getPutChains().getLosesData();
      if (auto count = c.getPutChains().getReplicas()) settings.replicas = count;
      settings.usesClasses = settings.usesClasses || c.getPutChains().getUseClasses();
      now.version += 1;
      putChains += 1;
    } else if (c.isSetProtection()) {
      protection.clear();
      for (auto r : c.getSetProtection())
        protection[{r.getReplicas(), fromWire(r.getCode())}] = {r.getHostFailures(),
                                                                r.getZoneFailures()};
    } else if (c.isReclaimed()) {
      for (auto b : c.getReclaimed().getBlocks()) freed.erase(BlockId(b));
    } else if (c.isTrim()) {
      out.setCount(--trimsLeft);
    } else if (c.isForgetSession()) {
      forgotten.push_back(c.getForgetSession());
      if (unfenced.empty()) ended.clear();
      unfenced.clear();
    } else if (c.isDeleteOrphans()) {
      for (auto b : c.getDeleteOrphans()) orphansDeleted.push_back(b);
    } else {
      KJ_FAIL_REQUIRE("a command that this module does not propose");
    }
  }
  kj::Promise<void> settled() override { return kj::READY_NOW; }
  uint64_t durableIndex() override { return 100; }
  kj::Promise<void> confirm() override {
    if (confirmsHang) return kj::NEVER_DONE;
    return kj::evalLater([]() {});
  }
  bool leading() override { return leads; }
  uint64_t term() override { return 1; }
  kj::Promise<void> nextTerm() override { return kj::NEVER_DONE; }
  LogStatus status() override { return {}; }
  kj::Promise<void> failed() override { return kj::NEVER_DONE; }
  kj::Promise<void> stop() override { return kj::READY_NOW; }
};

struct Daemon {
  uint64_t uuid;
  uint64_t incarnation = 1;
  std::vector<uint64_t> diskSaw;  // If it is empty, the disk has seen every start.
  uint64_t since = 77;
  uint64_t clusterHigh = 0;
  std::string address, host;
  StorageClass storageClass = StorageClass::ANY;
  uint64_t freeMib = 1000;
  std::string broken;
  kj::Maybe<std::map<uint64_t, bool>> bad;
  // The bad blocks to report in the next heartbeat, and whether each is lost.

  uint32_t version = kRegistryVersion;
  uint64_t heard = 0;
  bool running = true;
  bool settles = true;
  bool installs = true;
  std::set<uint64_t> blocks;
  uint32_t id = 0;
  kj::Maybe<schema::Registration::Client> registration;
  Errno lastBeat = Errno::OK;
  FragmentBytes fragments;
  StripeReports stripes;

  // These limit and count the daemon's answers to queries about blocks. Each block has one unit.
  uint32_t inventoryBlocksMax = UINT32_MAX;
  uint64_t usPerBlock = 0;
  uint64_t questions = 0, busyUs = 0;
};

struct Control final : public schema::NodeControl::Server {
  Control(Daemon& of, kj::Timer& clock) : daemon(of), blocks(of.blocks), timer(clock) {}
  kj::Promise<void> remove(RemoveContext context) override {
    auto asked = context.getParams().getBlocks();
    auto removed = context.getResults().initRemoved(asked.size());
    for (uint32_t i = 0; i < asked.size(); ++i) {
      blocks.erase(asked[i]);
      removed.set(i, asked[i]);
    }
    return kj::READY_NOW;
  }
  kj::Promise<void> inventory(InventoryContext context) override {
    auto max = std::min(context.getParams().getBlocksMax(), daemon.inventoryBlocksMax);
    std::vector<uint64_t> page;
    auto at = blocks.upper_bound(context.getParams().getAbove());
    while (at != blocks.end() && page.size() < max) page.push_back(*at++);
    context.getResults().setBlocks(kj::arrayPtr(page.data(), page.size()));
    context.getResults().setAtEnd(at == blocks.end());
    return answerAbout(page.size());
  }
  kj::Promise<void> extents(ExtentsContext context) override {
    auto asked = context.getParams().getBlocks();
    auto list = context.getResults().initExtents(asked.size());
    for (uint32_t i = 0; i < asked.size(); ++i) list[i].setLength(lengthOf(asked[i]));
    return answerAbout(asked.size());
  }
  kj::Promise<void> intact(IntactContext context) override {
    auto asked = context.getParams().getBlocks();
    auto list = context.getResults().initBytes(asked.size());
    for (uint32_t i = 0; i < asked.size(); ++i) list.set(i, lengthOf(asked[i]));
    return answerAbout(asked.size());
  }
  uint32_t lengthOf(uint64_t block) { return blocks.contains(block) ? kUnitBytes : 0; }
  kj::Promise<void> answerAbout(size_t count) {
    daemon.questions += 1;
    daemon.busyUs += count * daemon.usPerBlock;
    if (daemon.usPerBlock == 0) return kj::READY_NOW;
    return timer.afterDelay(count * daemon.usPerBlock * kj::MICROSECONDS);
  }

  Daemon& daemon;
  std::set<uint64_t>& blocks;
  kj::Timer& timer;
};

struct TestCluster {
  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("ns").process("/data");
  FakeState state;
  kj::Own<ClusterParts> cluster;
  std::map<uint64_t, Daemon> daemons;

  explicit TestCluster(uint32_t expected = 1) { start(expected); }
  void start(uint32_t expected = 1) {
    cluster = nullptr;
    for (auto& [n, d] : daemons) d.registration = nullptr;
    cluster = kj::heap<ClusterParts>(process->env,
                                     kj::Own<ClusterState>(&state, kj::NullDisposer::instance),
                                     state, ClusterOptions{expected});
  }

  auto registerRequest(uint64_t n) {
    auto& d = daemons[n];
    if (d.uuid == 0) d.uuid = n;
    if (d.address.empty()) d.address = "host" + std::to_string(n) + ":1";
    auto request = cluster->registry(Origin::HERE).registerRequest();
    fillHello(request);
    auto node = request.initNode();
    node.initUuid().setLow(d.uuid);
    node.setHost(d.host.empty() ? "host" + std::to_string(n) : d.host);
    node.initAddresses(1).set(0, d.address.c_str());
    node.setIncarnation(d.incarnation);
    node.setStorageClass(d.storageClass);
    request.initCluster().setHigh(d.clusterHigh);
    request.setSince(d.since);
    auto saw = d.diskSaw.empty() ? std::vector{d.incarnation} : d.diskSaw;
    request.setDiskSaw(kj::arrayPtr(saw.data(), saw.size()));
    request.initHolds(0);
    fill(request.initSpace(), d);
    request.setControl(kj::heap<Control>(d, world.time.timer));
    request.setVersion(d.version);
    request.initHeard().setIndex(d.heard);
    toWire(d.fragments, request.initFragments(d.fragments.size()));
    return request;
  }
  Errno enroll(uint64_t n) {
    auto answer = registerRequest(n).send().wait(world.scope);
    auto& d = daemons[n];
    if (answer.getErr() == Errno::OK) {
      d.id = answer.getId();
      d.registration = answer.getRegistration();
      d.running = true;
    }
    return answer.getErr();
  }
  void fill(schema::Space::Builder space, const Daemon& d) {
    space.setTotal(2000u << 20);
    space.setFree(d.freeMib << 20);
    space.setReserve(10u << 20);
  }
  void restart(uint64_t n, bool memoryLost = false) {
    auto& d = daemons[n];
    d.incarnation += 1;
    if (memoryLost) d.since += 1;
    ASSERT_EQ(enroll(n), Errno::OK);
  }

  void beatAll() {
    // Each running daemon sends a heartbeat. It reports all its resyncs as finished, and by default
    // has installed and settled the newest view.
    for (auto& [n, d] : daemons) {
      if (!d.running) continue;
      KJ_IF_MAYBE(registration, d.registration) {
        auto request = registration->beatRequest();
        request.setViewInstalled(d.installs ? state.now.version : 0);
        request.setViewSettled(d.settles ? state.now.version : 0);
        request.setBroken(d.broken.c_str());
        fill(request.initSpace(), d);
        auto report = request.initReport();
        report.initHeld(0);
        toWire(d.fragments, report.initFragments(d.fragments.size()));
        toWire(d.stripes, report.initStripes(d.stripes.size()));
        KJ_IF_MAYBE(bad, d.bad) {
          auto list = request.initBad(static_cast<uint32_t>(bad->size()));
          uint32_t i = 0;
          for (auto& [block, lost] : *bad) {
            list[i].setBlock(block);
            list[i++].setLost(lost);
          }
          d.bad = nullptr;
        }
        std::vector<const ChainInfo*> syncing;
        for (auto& [id, chain] : state.now.chains) {
          KJ_IF_MAYBE(s, chain.stateOf(NodeId(d.id))) {
            if (*s == MemberState::SYNCING) syncing.push_back(&chain);
          }
        }
        auto asks = request.initSynced(static_cast<uint32_t>(syncing.size()));
        for (uint32_t i = 0; i < asks.size(); ++i) {
          asks[i].setChain(static_cast<uint32_t>(syncing[i]->id.value));
          asks[i].setEpoch(syncing[i]->epoch);
        }
        auto answer = request.send().wait(world.scope);
        d.lastBeat = answer.getErr();
        if (d.lastBeat == Errno::OK) EXPECT_EQ(answer.getLeaseMs(), kNodeLeaseMs);
      }
    }
  }
  void run(uint64_t ms) {
    for (uint64_t passed = 0; passed < ms; passed += kBeatMs) {
      beatAll();
      world.pass(kBeatMs);
    }
  }
  size_t count(uint64_t n, MemberState wanted) {
    size_t found = 0;
    for (auto& [id, chain] : state.now.chains) {
      KJ_IF_MAYBE(s, chain.stateOf(NodeId(daemons[n].id))) {
        found += *s == wanted;
      }
    }
    return found;
  }
  bool allServing() {
    for (auto& [id, chain] : state.now.chains) {
      if (chain.servingCount() != chain.members.size()) return false;
    }
    return !state.now.chains.empty();
  }
  AdminReply execute(AdminCommand command) {
    auto reply = cluster->execute(command);
    while (!reply.poll(world.scope)) run(kBeatMs);
    return reply.wait(world.scope);
  }
  bool says(const std::string& code) {
    for (auto& s : cluster->health()) {
      if (s.code == code) return true;
    }
    return false;
  }
};

}  // namespace dfs::cluster_test
