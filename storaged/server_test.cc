// Chains of whole daemons on memory stores, over real RPC on a simulated network in virtual time,
// under a fake name server whose view the test writes.

#include "storaged/server.h"

#include "common/async/waiting.h"
#include "common/base/checksum.h"
#include "common/base/limits.h"
#include "common/cluster/versions.h"
#include "common/cluster/view.h"
#include "common/net/peer.h"
#include "common/net/wire.h"
#include "storaged/chain/payload.h"
#include "tests/sim/world/world.h"
#include "tests/support/storaged/memory_block_store.h"

#include "common/async/task.h"

#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/storage.capnp.h>

#include <gtest/gtest.h>

namespace dfs {
namespace {

struct FakeNames {
  View view;
  Signal changed;
  std::map<std::string, NodeId> ids;
  std::map<NodeId, uint64_t> settled;
  std::map<NodeId, uint64_t> askedEpoch;
  std::map<NodeId, std::map<uint64_t, bool>> bad;  // blocks, and whether they are lost
  std::set<NodeId> mute;  // their beats are not answered

  FakeNames() {
    view.version = 1;
    view.format = kNameStoreFormat;
    view.cluster = Uuid{7, 9};
    view.sessions.insert(SessionId(100));
    view.sessions.insert(SessionId(200));
  }
  void publish() {
    ++view.version;
    changed.wake();
  }
};

class FakeRegistration final : public schema::Registration::Server {
 public:
  FakeRegistration(FakeNames& names, NodeId id) : names_(names), id_(id) {}
  kj::Promise<void> beat(BeatContext context) override {
    if (names_.mute.count(id_) != 0) return kj::NEVER_DONE;
    auto p = context.getParams();
    names_.settled[id_] = p.getViewSettled();
    for (auto s : p.getSynced()) names_.askedEpoch[id_] = s.getEpoch();
    if (p.hasBad()) {
      names_.bad[id_].clear();
      for (auto b : p.getBad()) names_.bad[id_][b.getBlock()] = b.getLost();
    }
    context.getResults().setLeaseMs(kNodeLeaseMs);
    context.getResults().setView(names_.view.version);
    return kj::READY_NOW;
  }

 private:
  FakeNames& names_;
  NodeId id_;
};

class FakeRegistry final : public schema::Registry::Server {
 public:
  explicit FakeRegistry(FakeNames& names) : names_(names) {}
  kj::Promise<void> register_(RegisterContext context) override {
    auto node = fromWire(context.getParams().getNode());
    node.since = context.getParams().getSince();
    auto& id = names_.ids[node.name];
    if (!id) id = NodeId(names_.ids.size());
    node.id = id;
    node.online = true;
    names_.view.nodes[id] = node;
    names_.publish();
    auto r = context.getResults();
    r.setId(static_cast<uint32_t>(id.value));
    toWire(names_.view.cluster, r.initCluster());
    r.setRegistration(kj::heap<FakeRegistration>(names_, id));
    return kj::READY_NOW;
  }
  kj::Promise<void> view(ViewContext context) override { return answer(&names_, context); }

 private:
  static Task<void> answer(FakeNames* names, ViewContext context) {
    while (names->view.version <= context.getParams().getKnown()) co_await names->changed.next();
    toWire(names->view, context.getResults().initView());
  }
  FakeNames& names_;
};

class FakeDoor final : public schema::NameDoor::Server {
 public:
  explicit FakeDoor(FakeNames& names) : names_(names) {}
  kj::Promise<void> registry(RegistryContext context) override {
    context.getResults().setRegistry(kj::heap<FakeRegistry>(names_));
    return kj::READY_NOW;
  }

 private:
  FakeNames& names_;
};

struct Store {
  std::shared_ptr<MemoryBlocks> disk = std::make_shared<MemoryBlocks>();
  kj::Maybe<StoreIdentity> identity;
  kj::Own<SimProcess> process;
  kj::Own<StorageServer> server;
};

BlockId blockNo(uint64_t sequence) {
  return {ChainId(1), sequence};
}

struct World {
  explicit World(uint32_t count, uint64_t seed = 1, uint64_t scrubSeconds = 0, bool disks = false)
      : sim(seed), scrubSec(scrubSeconds), onDisks(disks) {
    nameProcess = sim.machine("names").process("/n");
    clientProcess = sim.machine("client").process("/c");
    auto bootstrap = Bootstrap([this](const RpcCaller&) -> capnp::Capability::Client {
      return schema::NameDoor::Client(kj::heap<FakeDoor>(names));
    });
    nameServer = sim.wait(serveRpc(nameProcess->env, "names:70", kj::mv(bootstrap)));
    for (uint32_t i = 1; i <= count; ++i) {
      start(i);
      auto addresses = kj::heapArrayBuilder<kj::String>(1);
      addresses.add(kj::str("s", i, ":71"));
      peers[i] = kj::heap<Peer>(clientProcess->env, addresses.finish());
    }
    std::vector<MemberState> all(count, MemberState::SERVING);
    setChain(all);
    sim.pass(1000);
  }

  void start(uint32_t i) {
    auto& s = stores[i];
    auto name = "s" + std::to_string(i);
    s.process = sim.machine(name).process("/data");
    StorageOptions o;
    o.name = name;
    o.host = name;
    o.listen = {name + ":71"};
    o.nameserver = {"names:70"};
    o.scrubSec = scrubSec;
    StoreSeam seam{[&s](Env& env) -> kj::Promise<kj::Own<BlockStore>> {
                     kj::Own<BlockStore> own = kj::heap<MemoryBlockStore>(env, s.disk);
                     return kj::mv(own);
                   },
                   [&s](Env&) -> kj::Promise<kj::Maybe<StoreIdentity>> {
                     kj::Maybe<StoreIdentity> copy;
                     KJ_IF_MAYBE(id, s.identity) copy = *id;
                     return kj::mv(copy);
                   },
                   [&s](Env&, StoreIdentity id) -> kj::Promise<void> {
                     s.identity = id;
                     return kj::READY_NOW;
                   }};
    s.server = kj::heap<StorageServer>(s.process->env, o, onDisks ? diskStore() : kj::mv(seam));
    sim.wait(s.server->start());
    for (int n = 0; names.ids[name].value == 0 && n < 100; ++n) sim.pass(20);
    EXPECT_EQ(names.ids[name].value, i);
  }
  void kill(uint32_t i) {
    stores[i].server = nullptr;
    stores[i].process = nullptr;
  }
  void setChain(std::vector<MemberState> states) {
    // Serving members in front, as the schema says.
    auto& c = names.view.chains[ChainId(1)];
    c.id = ChainId(1);
    ++c.epoch;
    c.members.clear();
    auto put = [&](MemberState wanted) {
      for (uint32_t i = 0; i < states.size(); ++i) {
        if (states[i] == wanted) c.members.push_back({NodeId(i + 1), wanted, 1});
      }
    };
    put(MemberState::SERVING);
    put(MemberState::SYNCING);
    put(MemberState::WAITING);
    put(MemberState::OFFLINE);
    put(MemberState::LAST_SERVING);
    names.publish();
  }
  uint64_t epoch() { return names.view.chains[ChainId(1)].epoch; }

  schema::StorageDaemon::Client daemon(uint32_t i) {
    return sim.wait(peers[i]->connected())
        .castAs<schema::StoreDoor>()
        .storageRequest()
        .send()
        .getStorage();
  }
  void fillAt(schema::At::Builder at, uint64_t session) {
    at.setView(names.view.version);
    at.setSession(session);
    at.setEpoch(epoch());
    at.setCluster(9);
  }
  kj::Promise<Errno> write(uint32_t i, uint64_t sequence, uint64_t block, std::string text,
                           uint64_t session = 100) {
    auto req = daemon(i).writeRequest();
    fill(req, sequence, block, text, session);
    return req.send().then([](auto answer) { return answer.getErr(); }).eagerlyEvaluate(nullptr);
  }
  void fill(schema::Write::Builder write, uint64_t sequence, uint64_t block, const std::string& text,
            uint64_t session = 100) {
    fillAt(write.initAt(), session);
    auto u = write.initUpdate();
    u.setBlock(BlockId(ChainId(1), block).value);
    Bytes data(reinterpret_cast<const kj::byte*>(text.data()), text.size());
    u.setData(data);
    auto sums = unitSums(0, data);
    auto list = u.initSums(static_cast<uint32_t>(sums.size()));
    for (uint32_t n = 0; n < sums.size(); ++n) list.set(n, sums[n]);
    u.initRequest().setClient(session);
    u.getRequest().setSequence(sequence);
    u.setWindowFrom(1);
    u.setClearFrom(kBlockBytes);
  }
  kj::Promise<Errno> updating(uint32_t i, uint64_t sequence, const UpdateShape& shape,
                              const std::string& text, uint32_t validEnd = 0) {
    auto req = daemon(i).updateRequest();
    auto write = req.initWrites(1)[0];
    fill(write, sequence, 1, "-");
    auto u = write.getUpdate();
    toWire(shape, u);
    u.setValidEnd(validEnd);
    u.setData(kj::arrayPtr(text.data(), text.size()).asBytes());
    kj::Vector<uint64_t> sums;
    size_t at = 0;
    for (auto span : shape.spans) {
      if (span.bytes == 0 || at + span.bytes > text.size()) break;
      sums.addAll(unitSums(span.offset % kUnitBytes, u.getData().slice(at, at + span.bytes)));
      at += span.bytes;
    }
    u.setSums(sums.asPtr());
    auto answered = [](auto answer) { return answer.getWritten()[0].getErr(); };
    return req.send()
        .then(kj::mv(answered), [](kj::Exception&&) { return Errno::AGAIN; })
        .eagerlyEvaluate(nullptr);
  }
  Errno update(const UpdateShape& shape, const std::string& text, uint32_t validEnd = 0) {
    return sim.wait(updating(1, ++lastSequence, shape, text, validEnd));
  }
  BlockStore& store(uint32_t i) { return stores[i].server->store(); }
  std::string stored(uint32_t i, uint64_t block) {
    // Zeros are shown as dots.
    auto piece = sim.wait(store(i).read(blockNo(block), 0, kReadBytesMax));
    if (!piece.ok()) return nameOf(piece.err()).cStr();
    std::string text(piece->data.begin(), piece->data.end());
    std::ranges::replace(text, '\0', '.');
    return text;
  }
  kj::Promise<std::string> read(uint32_t i, uint64_t block, uint64_t session = 100) {
    auto req = daemon(i).readRequest();
    fillAt(req.initAt(), session);
    req.setBlock(BlockId(ChainId(1), block).value);
    req.setBytes(100);
    return req.send()
        .then([](auto answer) -> std::string {
          if (answer.getErr() != Errno::OK) return nameOf(answer.getErr()).cStr();
          auto d = answer.getData();
          return std::string(reinterpret_cast<const char*>(d.begin()), d.size());
        })
        .eagerlyEvaluate(nullptr);
  }
  std::string bytes(uint32_t i, uint64_t block) {
    auto it = stores[i].disk->blocks.find(BlockId(ChainId(1), block));
    return it == stores[i].disk->blocks.end() ? "" : it->second.bytes;
  }
  bool committed(uint32_t i, uint64_t block) {
    return stores[i].disk->blocks[BlockId(ChainId(1), block)].state.committed;
  }

  SimWorld sim;
  const uint64_t scrubSec;
  const bool onDisks;           // the real block store
  uint64_t lastSequence = 100;  // of update()
  FakeNames names;
  kj::Own<SimProcess> nameProcess, clientProcess;
  kj::Own<RpcServer> nameServer;
  std::map<uint32_t, Store> stores;
  std::map<uint32_t, kj::Own<Peer>> peers;
};

constexpr auto SERVING = MemberState::SERVING;
constexpr auto SYNCING = MemberState::SYNCING;
constexpr auto OFFLINE = MemberState::OFFLINE;

TEST(Chain, AWriteThatIsAnsweredIsCommittedOnEveryMember) {
  for (uint32_t members = 1; members <= 3; ++members) {
    World w(members);
    EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "hello")), Errno::OK);
    for (uint32_t i = 1; i <= members; ++i) {
      EXPECT_EQ(w.bytes(i, 5), "hello");
      EXPECT_TRUE(w.committed(i, 5));
      EXPECT_EQ(w.sim.wait(w.read(i, 5)), "hello");
    }
    if (members > 1) EXPECT_EQ(w.sim.wait(w.write(2, 2, 5, "no")), Errno::WRONG_EPOCH);
    EXPECT_EQ(w.sim.wait(w.read(1, 6)), "noBlock");
  }
}

TEST(Chain, ARepeatIsDoneOnceAlsoAfterTheChainHasMoved) {
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "one")), Errno::OK);
  auto applies = w.stores[2].disk->applies;
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "one")), Errno::OK);
  w.kill(1);
  w.setChain({OFFLINE, SERVING});
  EXPECT_EQ(w.sim.wait(w.write(2, 1, 5, "one")), Errno::OK);
  EXPECT_EQ(w.stores[2].disk->applies, applies);
}

TEST(Chain, AnUpdateWhoseSuccessorDiedIsFinishedByTheNewChainAndReadsWaitForIt) {
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 9, 9, "the chain is known to be roomy")), Errno::OK);
  w.sim.network.cut("s1", "s2");
  auto write = w.write(1, 1, 5, "late");
  w.sim.pass(100);
  auto read = w.read(1, 5);
  w.sim.pass(500);
  EXPECT_EQ(w.bytes(1, 5), "late");
  EXPECT_FALSE(write.poll(w.sim.scope));
  EXPECT_FALSE(read.poll(w.sim.scope));
  w.setChain({SERVING, OFFLINE});
  EXPECT_EQ(w.sim.wait(kj::mv(write)), Errno::OK);
  EXPECT_EQ(w.sim.wait(kj::mv(read)), "wrongEpoch");
  EXPECT_EQ(w.sim.wait(w.read(1, 5)), "late");
}

TEST(Chain, WritesThatComeTogetherAreEachAnsweredAsIfAlone) {
  World w(3);
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 4, "old")), Errno::OK);
  auto req = w.daemon(1).writeSmallRequest();
  auto writes = req.initWrites(5);
  w.fill(writes[0], 2, 4, "new");
  w.fill(writes[1], 3, 5, "five");
  w.fill(writes[2], 4, 6, "of a session that has ended", 300);
  w.fill(writes[3], 5, 7, "seven");
  writes[3].getUpdate().getSums().set(0, 1);
  w.fill(writes[4], 1, 4, "old");  // a repeat
  auto written = req.send().wait(w.sim.scope);
  std::vector<Errno> errs;
  for (auto one : written.getWritten()) errs.push_back(one.getErr());
  EXPECT_EQ(errs, (std::vector<Errno>{Errno::OK, Errno::OK, Errno::NOT_LIVE, Errno::CORRUPT, Errno::OK}));
  EXPECT_EQ(written.getWritten()[1].getStamps().size(), 3u);
  for (uint32_t i = 1; i <= 3; ++i) {
    EXPECT_EQ(w.bytes(i, 4) + w.bytes(i, 5) + w.bytes(i, 6) + w.bytes(i, 7), "newfive");
    EXPECT_TRUE(w.committed(i, 4) && w.committed(i, 5));
  }
}

TEST(Chain, OfWritesThatComeTogetherThoseGoOnWhoseChainHasMoved) {
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 9, 9, "the chain is known to be roomy")), Errno::OK);
  w.sim.network.cut("s1", "s2");
  auto req = w.daemon(1).writeSmallRequest();
  auto writes = req.initWrites(2);
  w.fill(writes[0], 1, 5, "five");
  w.fill(writes[1], 2, 6, "six");
  auto written = req.send();
  w.sim.pass(500);
  EXPECT_FALSE(written.poll(w.sim.scope));
  w.setChain({SERVING, OFFLINE});
  auto answer = written.wait(w.sim.scope);
  for (auto one : answer.getWritten()) EXPECT_EQ(one.getErr(), Errno::OK);
  EXPECT_EQ(w.bytes(1, 5) + w.bytes(1, 6), "fivesix");
}

TEST(Chain, C7AMemberThatLacksTheBlockGetsItWithTheUpdateThatIsStillAppliedAtItsPredecessor) {
  World w(2);
  std::string before(kUnitBytes, 'a'), after(kUnitBytes, 'b');
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, before)), Errno::OK);
  w.stores[2].disk->blocks.clear();
  w.stores[1].disk->applyMs = 100;
  EXPECT_EQ(w.sim.wait(w.write(1, 2, 5, after)), Errno::OK);
  EXPECT_EQ(w.bytes(1, 5), after);
  EXPECT_EQ(w.bytes(2, 5), after);
}

TEST(Chain, ACopyThatGoesBadIsFoundWithinThePeriodThoughNobodyReadsItAndARestartGoesOn) {
  World w(2, 1, 1000);
  for (uint64_t block = 1; block <= 20; ++block) EXPECT_EQ(w.sim.wait(w.write(1, block, block, "text")), Errno::OK);
  auto& copy = w.stores[2].disk->blocks[BlockId(ChainId(1), 15)];
  copy.bad = true;
  w.sim.pass(450'000);
  w.kill(2);
  w.start(2);
  w.setChain({SERVING, SERVING});
  w.sim.pass(10'000);
  EXPECT_TRUE(copy.bad);
  auto status = w.stores[2].server->statusJson();
  EXPECT_EQ(status.find("\"blocksRead\":0,"), std::string::npos) << status;
  w.sim.pass(540'000);
  EXPECT_FALSE(copy.bad);
  EXPECT_EQ(w.sim.wait(w.read(2, 15)), "text");
}

TEST(Chain, NoSpaceAtTheTailIsAppliedNowhere) {
  World w(3);
  w.stores[3].disk->capacity = 0;
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "x")), Errno::NO_SPACE);
  for (uint32_t i = 1; i <= 3; ++i) EXPECT_EQ(w.stores[i].disk->applies, 0u);
  w.stores[3].disk->capacity = uint64_t(1) << 40;
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "x")), Errno::OK);
}

TEST(Chain, ADaemonWhoseRightLapsedGivesNoSuccess) {
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 9, 9, "the chain is known to be roomy")), Errno::OK);
  w.sim.network.cut("s1", "s2");
  auto write = w.write(1, 1, 5, "x");
  w.names.mute.insert(NodeId(1));
  w.sim.pass(kNodeLeaseMs + 500);
  w.sim.network.healAll();  // now it commits, with nobody to vouch for it
  auto failed = kj::runCatchingExceptions([&]() { w.sim.wait(kj::mv(write)); });
  EXPECT_EQ(KJ_ASSERT_NONNULL(failed).getType(), kj::Exception::Type::DISCONNECTED);
  EXPECT_EQ(w.sim.wait(w.read(1, 5)), "wrongEpoch");
}

TEST(Chain, ADeadSessionIsRefusedAndTheFenceWaitsForItsUpdates) {
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 9, 9, "the chain is known to be roomy")), Errno::OK);
  w.sim.network.cut("s1", "s2");
  auto write = w.write(1, 1, 5, "x", 200);
  w.sim.pass(100);
  w.names.view.sessions.erase(SessionId(200));
  w.names.publish();
  auto fence = w.names.view.version;
  w.sim.pass(1000);
  EXPECT_LT(w.names.settled[NodeId(1)], fence);
  EXPECT_EQ(w.sim.wait(w.write(1, 2, 6, "y", 200)), Errno::NOT_LIVE);
  w.sim.network.healAll();
  EXPECT_EQ(w.sim.wait(kj::mv(write)), Errno::OK);
  w.sim.pass(1000);
  EXPECT_GE(w.names.settled[NodeId(1)], fence);
  EXPECT_FALSE(w.stores[1].server->store().unsynced(BlockId(ChainId(1), 5)));
}

TEST(Chain, AReturningMemberGetsWhatDiffersAndLosesWhatTheChainNeverHad) {
  // Method: the head applies v2 alone and is cut off; the other goes on with its own v2. The head
  // returns: its bytes, good sums and equal version count for nothing (C1).
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "first")), Errno::OK);
  EXPECT_EQ(w.sim.wait(w.write(1, 2, 6, "equal")), Errno::OK);
  w.sim.network.cut("s1", "s2");
  auto lost =
      w.write(1, 3, 5, "WRONG").then([](Errno) {}, [](kj::Exception&&) {}).eagerlyEvaluate(nullptr);
  auto extra =
      w.write(1, 4, 7, "EXTRA").then([](Errno) {}, [](kj::Exception&&) {}).eagerlyEvaluate(nullptr);
  w.sim.pass(100);
  EXPECT_EQ(w.bytes(1, 5), "WRONG");
  w.kill(1);
  w.setChain({OFFLINE, SERVING});
  w.sim.pass(100);  // the new epoch comes before what the head had sent
  w.sim.network.healAll();
  EXPECT_EQ(w.sim.wait(w.write(2, 5, 5, "right")), Errno::OK);
  w.start(1);
  auto appliesBefore = w.stores[1].disk->applies;
  w.setChain({SYNCING, SERVING});
  EXPECT_EQ(w.sim.wait(w.write(2, 6, 8, "live!")), Errno::OK);
  w.sim.pass(2000);
  EXPECT_EQ(w.names.askedEpoch[NodeId(1)], w.epoch());
  w.setChain({SERVING, SERVING});
  w.sim.pass(500);
  EXPECT_EQ(w.sim.wait(w.read(1, 5)), "right");
  EXPECT_EQ(w.sim.wait(w.read(1, 8)), "live!");
  EXPECT_EQ(w.bytes(1, 7), "");
  EXPECT_EQ(w.stores[1].disk->applies - appliesBefore, 2u);  // block 6 was skipped
}

TEST(Chain, TheChosenMemberTakesWhatIsNewerAtTheOthersAndLosesNothing) {
  // Method: its disk goes back behind two writes, and the other one lacks a block that it has.
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "older")), Errno::OK);
  EXPECT_EQ(w.sim.wait(w.write(1, 2, 6, "alone")), Errno::OK);
  auto before = w.stores[1].disk->blocks;
  EXPECT_EQ(w.sim.wait(w.write(1, 3, 5, "newer")), Errno::OK);
  EXPECT_EQ(w.sim.wait(w.write(1, 4, 7, "added")), Errno::OK);
  w.kill(1);
  w.stores[1].disk->blocks = before;
  w.stores[2].disk->blocks.erase(BlockId(ChainId(1), 6));
  w.start(1);
  w.setChain({SYNCING, MemberState::LAST_SERVING});
  w.sim.pass(2000);
  EXPECT_EQ(w.names.askedEpoch[NodeId(1)], w.epoch());
  w.setChain({SERVING, SYNCING});
  w.sim.pass(2000);
  EXPECT_EQ(w.names.askedEpoch[NodeId(2)], w.epoch());
  for (uint32_t i = 1; i <= 2; ++i) {
    EXPECT_EQ(w.bytes(i, 5), "newer");
    EXPECT_EQ(w.bytes(i, 6), "alone");
    EXPECT_EQ(w.bytes(i, 7), "added");
  }
  EXPECT_EQ(w.sim.wait(w.read(1, 5)), "newer");
}

TEST(Chain, ABadCopyIsNeverServedAndIsReplaced) {
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "good")), Errno::OK);
  w.stores[2].disk->blocks[BlockId(ChainId(1), 5)].bad = true;
  EXPECT_EQ(w.sim.wait(w.read(2, 5)), "corrupt");
  w.sim.pass(500);
  EXPECT_EQ(w.sim.wait(w.read(2, 5)), "good");
}

TEST(Chain, ABlockThatIsBadEverywhereIsToldUntilACopyIsGoodAgain) {
  World w(2);
  BlockId block(ChainId(1), 5);
  using Told = std::map<uint64_t, bool>;
  Told lost = {{block.value, true}};
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "good")), Errno::OK);
  for (uint32_t i = 1; i <= 2; ++i) w.stores[i].disk->blocks[block].bad = true;
  EXPECT_EQ(w.sim.wait(w.read(1, 5)), "corrupt");
  w.sim.pass(1000);
  // The other one has learned of its own copy by being asked for it.
  EXPECT_EQ(w.names.bad[NodeId(1)], lost);
  w.sim.pass(10'000);
  EXPECT_EQ(w.names.bad[NodeId(2)], lost);

  w.kill(1);
  w.names.bad.clear();
  w.start(1);
  w.sim.pass(1000);
  EXPECT_EQ(w.names.bad[NodeId(1)], lost) << "forgotten by a restart";

  w.stores[2].disk->blocks[block].bad = false;
  w.setChain({SERVING, SERVING});
  w.sim.pass(10'000);
  EXPECT_EQ(w.names.bad[NodeId(1)], Told());
  EXPECT_EQ(w.names.bad[NodeId(2)], Told());
  EXPECT_EQ(w.sim.wait(w.read(1, 5)), "good");
}

TEST(Chain, ABadBlockThatIsDeletedIsForgotten) {
  World w(1);
  BlockId block(ChainId(1), 5);
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "good")), Errno::OK);
  w.stores[1].disk->blocks[block].bad = true;
  EXPECT_EQ(w.sim.wait(w.read(1, 5)), "corrupt");
  w.sim.pass(1000);
  EXPECT_EQ(w.names.bad[NodeId(1)].size(), 1u);
  EXPECT_EQ(w.sim.wait(w.stores[1].server->store().erase(block)), Errno::OK);
  w.sim.pass(5000);
  EXPECT_EQ(w.names.bad[NodeId(1)].size(), 0u);
}

TEST(Chain, EveryMemberAppliesSpansHolesCopiesAndPreallocations) {
  for (bool onDisks : {false, true}) {
    World w(3, 1, 0, onDisks);
    EXPECT_EQ(w.update({blockNo(5), {{0, 6}, {8, 2}}}, "abcdefgh"), Errno::OK);
    EXPECT_EQ(w.update({.block = blockNo(5), .hole = {1, 2}}, "", 10), Errno::OK);
    EXPECT_EQ(w.update({blockNo(4), {{0, 1}}, 4, blockNo(5)}, "X", 4), Errno::OK);
    // What was not copied does not come to light when the block grows (A15).
    EXPECT_EQ(w.update({blockNo(4), {{10, 1}}}, "Y"), Errno::OK);
    UpdateShape allocation{.block = blockNo(6), .allocate = {kUnitBytes, 3 * kUnitBytes}};
    for (int repeat = 0; repeat < 2; ++repeat) {
      EXPECT_EQ(w.sim.wait(w.updating(1, 1, allocation, "")), Errno::OK);
    }
    for (uint32_t i = 1; i <= 3; ++i) {
      EXPECT_EQ(w.stored(i, 5), "a..def..gh");
      EXPECT_EQ(w.stored(i, 4), "X..d......Y");
      EXPECT_EQ(w.store(i).allocated(blockNo(6)), unitRange(1, 4));
      EXPECT_NE(w.stores[i].server->metrics().find("whole_blocks_total 0"), std::string::npos);
    }
  }
}

TEST(Chain, A15ACopyHasNothingOfTheRestOfItsLastUnit) {
  World w(1, 1, 0, true);
  std::string unit(kUnitBytes, 'a');
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, unit + "open secret")), Errno::OK);
  EXPECT_EQ(w.update({blockNo(6), {{0, 1}}, kUnitBytes + 4, blockNo(5)}, "X"), Errno::OK);
  EXPECT_EQ(w.update({blockNo(6), {{2 * kUnitBytes, 1}}}, "Y"), Errno::OK);
  EXPECT_EQ(w.stored(1, 6).substr(kUnitBytes, 11), "open.......");
}

TEST(Chain, AMalformedUpdateChangesNothing) {
  World w(1);
  auto b = blockNo(5);
  EXPECT_EQ(w.update({b, {}}, ""), Errno::INVAL);
  EXPECT_EQ(w.update({b, {{4, 1}, {0, 1}}}, "ab"), Errno::INVAL);
  EXPECT_EQ(w.update({b, {{0, 2}, {1, 1}}}, "abc"), Errno::INVAL);
  EXPECT_EQ(w.update({b, {{0, 1}, {2, 0}}}, "a"), Errno::INVAL);
  EXPECT_EQ(w.update({b, {{0, 1}, {2, 1}}}, "a"), Errno::INVAL);
  EXPECT_EQ(w.update({b, {{0, 1}, {2, 1}}}, "abc"), Errno::INVAL);
  EXPECT_EQ(w.update({b, {{0, 1}, {UINT32_MAX, 2}}}, "abc"), Errno::TOO_LARGE);
  EXPECT_EQ(w.update({.block = b, .hole = {UINT32_MAX, 2}}, ""), Errno::TOO_LARGE);
  EXPECT_EQ(w.update({.block = b, .allocate = {1, kBlockBytes}}, ""), Errno::TOO_LARGE);
  EXPECT_EQ(w.update({b, {{0, 1}}, 1, b}, "a"), Errno::INVAL);
  EXPECT_EQ(w.update({b, {{0, 1}}, 1, BlockId(ChainId(2), 1)}, "a"), Errno::INVAL);
  UpdateShape many{b, {}};
  for (uint32_t i = 0; i <= kUnitsPerWriteMax; ++i) many.spans.push_back({2 * i, 1});
  EXPECT_EQ(w.update(many, std::string(many.spans.size(), 'a')), Errno::INVAL);
  EXPECT_EQ(w.stores[1].disk->applies, 0U);
}

TEST(Chain, B5WhatMeetsMissingDataIsLeftToPlainWrites) {
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "base")), Errno::OK);
  EXPECT_EQ(w.sim.wait(w.write(1, 2, 7, "there")), Errno::OK);
  EXPECT_EQ(w.update({blockNo(6), {{0, 1}}, 4, blockNo(9)}, "a"), Errno::NOT_SUP);
  EXPECT_EQ(w.update({blockNo(6), {{0, 1}}, 5, blockNo(5)}, "a"), Errno::NOT_SUP);
  EXPECT_EQ(w.update({blockNo(7), {{0, 1}}, 4, blockNo(5)}, "a"), Errno::NOT_SUP);
  EXPECT_EQ(w.update({blockNo(5), {{0, 1}, {8, 1}}}, "ab", 9), Errno::NOT_SUP);
  EXPECT_EQ(w.update({.block = blockNo(6), .allocate = {0, 9}}, "", 9), Errno::NOT_SUP);
  w.stores[1].disk->blocks[blockNo(5)].bad = true;
  EXPECT_EQ(w.update({blockNo(6), {{0, 1}}, 4, blockNo(5)}, "a"), Errno::NOT_SUP);
  EXPECT_EQ(w.stores[2].disk->applies, 2U);
  w.sim.pass(500);
  EXPECT_EQ(w.update({blockNo(6), {{0, 1}}, 4, blockNo(5)}, "a"), Errno::OK) << "it was repaired";
}

TEST(Chain, NothingIsSharedOrPreallocatedBeforeTheUpgradeIsFinal) {
  World w(1);
  w.names.view.format = 0;
  w.names.publish();
  EXPECT_EQ(w.update({blockNo(5), {{0, 1}, {2, 1}}}, "ab"), Errno::OK);
  EXPECT_EQ(w.update({blockNo(6), {{0, 1}}, 3, blockNo(5)}, "a"), Errno::NOT_SUP);
  EXPECT_EQ(w.update({.block = blockNo(6), .allocate = {0, 9}}, ""), Errno::NOT_SUP);
}

TEST(Chain, AMemberWithAnotherVersionOfTheBaseGetsTheWholeBlock) {
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "older")), Errno::OK);
  auto before = w.stores[2].disk->blocks;
  EXPECT_EQ(w.sim.wait(w.write(1, 2, 5, "newer")), Errno::OK);
  w.stores[2].disk->blocks = before;
  EXPECT_EQ(w.update({blockNo(6), {{0, 1}}, 5, blockNo(5)}, "f"), Errno::OK);
  EXPECT_EQ(w.stored(2, 6), "fewer");
}

TEST(Chain, UpdatesThatNameEachOtherAsBaseDoNotDeadlock) {
  World w(2);
  w.stores[1].disk->applyMs = 100;
  auto five = w.write(1, 1, 5, "five"), six = w.write(1, 2, 6, "six");
  auto one = w.updating(1, 3, {blockNo(6), {{0, 1}}, 1, blockNo(5)}, "a");
  auto other = w.updating(1, 4, {blockNo(5), {{0, 1}}, 1, blockNo(6)}, "a");
  w.sim.pass(1000);
  EXPECT_TRUE(one.poll(w.sim.scope) && other.poll(w.sim.scope));
}

class OlderReplica final : public schema::BlockReplica::Server {
  // Passes on the calls that it knows.
 public:
  explicit OlderReplica(schema::BlockReplica::Client inner) : inner_(kj::mv(inner)) {}
  DispatchCallResult dispatchCall(
      uint64_t interface, uint16_t method,
      capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer> context) override {
    constexpr uint16_t kApplyUpdates = 8;
    if (method == kApplyUpdates)
      return schema::BlockReplica::Server::dispatchCall(interface, method, context);
    auto request = inner_.typelessRequest(interface, method, nullptr);
    request.set(context.getParams());
    return {context.tailCall(kj::mv(request)), false};
  }

 private:
  schema::BlockReplica::Client inner_;
};

struct OlderDoor final : schema::StoreDoor::Server {
  explicit OlderDoor(schema::StoreDoor::Client door) : inner(kj::mv(door)) {}
  kj::Promise<void> replica(ReplicaContext context) override {
    context.getResults().setReplica(
        kj::heap<OlderReplica>(inner.replicaRequest().send().getReplica()));
    return kj::READY_NOW;
  }
  schema::StoreDoor::Client inner;
};

TEST(Chain, AnOlderSuccessorGetsTheWholeBlock) {
  World w(2);
  auto door = w.sim.wait(w.peers[2]->connected()).castAs<schema::StoreDoor>();
  auto older = Bootstrap([&door](const RpcCaller&) -> capnp::Capability::Client {
    return schema::StoreDoor::Client(kj::heap<OlderDoor>(door));
  });
  auto server = w.sim.wait(serveRpc(w.clientProcess->env, "client:72", kj::mv(older)));
  w.names.view.nodes[NodeId(2)].addresses = {"client:72"};
  w.names.publish();
  EXPECT_EQ(w.update({blockNo(5), {{0, 1}, {2, 1}}}, "ab"), Errno::OK);
  EXPECT_EQ(w.update({.block = blockNo(5), .hole = {0, 1}}, ""), Errno::OK);
  EXPECT_EQ(w.stored(2, 5), "..b");
  EXPECT_NE(w.stores[1].server->metrics().find("whole_blocks_total 2"), std::string::npos);
}

TEST(Chain, C8APreallocationSparesPromisedRoomAndIsRefusedWhole) {
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 9, 9, "the chain is known to be roomy")), Errno::OK);
  w.stores[2].disk->capacity = 2 * kBlockBytes;
  auto allocation = w.updating(1, 1, {.block = blockNo(5), .allocate = {0, kBlockBytes}}, "");
  w.sim.pass(100);
  EXPECT_EQ(w.sim.wait(w.write(1, 2, 6, "relies on the promise")), Errno::OK);
  EXPECT_EQ(w.sim.wait(kj::mv(allocation)), Errno::NO_SPACE);
  EXPECT_EQ(w.stored(1, 5), "noBlock");
  EXPECT_TRUE(w.stores[1].disk->reserved.empty());
}

TEST(Chain, AnUnalignedWriteWithSyncWaitsForOneFlushOfAllMembers) {
  World w(3, 1, 0, true);
  for (auto name : {"s1", "s2", "s3"}) w.sim.machine(name).disk.setDelayUs(5, 60, 100'000, 100'001);
  for (uint64_t sequence = 1; sequence <= 4; ++sequence) {
    auto req = w.daemon(1).writeRequest();
    w.fill(req, sequence, 5, std::string(100 * sequence, 'a'));
    req.getUpdate().setSync(true);
    auto beganMs = w.clientProcess->env.clock.bootMs();
    EXPECT_TRUE(req.send().wait(w.sim.scope).getSynced());
    if (sequence > 1) EXPECT_LT(w.clientProcess->env.clock.bootMs() - beganMs, 150U);
  }
}

struct SharingWorld : World {
  // Blocks 1 to 5 on real stores: one of 100 units, and a line of copies that each change one. Block 6 is preallocated.
  explicit SharingWorld(MemberState second) : World(2, 1, 0, true) {
    setChain({SERVING, second});
    for (uint32_t i = 0; i < 100; ++i)
      texts[3] += std::string(kUnitBytes, static_cast<char>('0' + i));
    EXPECT_EQ(sim.wait(write(1, 1, 3, texts[3])), Errno::OK);
    uint32_t base = 3;
    for (uint32_t block : {5, 1, 4, 2}) {
      auto at = (10 + block) * kUnitBytes;
      EXPECT_EQ(update({blockNo(block), {{at, 1}}, 100 * kUnitBytes, blockNo(base)}, "!"),
                Errno::OK);
      (texts[block] = texts[base])[at] = '!';
      base = block;
    }
    EXPECT_EQ(update({.block = blockNo(6), .allocate = {0, 20 * kUnitBytes}}, ""), Errno::OK);
  }
  void rotSharedUnit(uint32_t i) {
    auto& disk = sim.machine("s" + std::to_string(i)).disk;
    for (auto& path : disk.files()) {
      if (path.ends_with("/segments/000000")) disk.flipBit(path, 7 * kUnitBytes, 1);
    }
    EXPECT_EQ(stored(i, 2), "corrupt");
  }
  void scrub(uint32_t i) {
    auto door = sim.wait(peers[i]->connected()).castAs<schema::StoreDoor>();
    door.adminRequest().send().getAdmin().scrubRequest().send().wait(sim.scope);
    sim.pass(3000);
  }
  void expectAllAt(uint32_t i, uint64_t unitsMax) {
    for (auto& [block, text] : texts) EXPECT_TRUE(stored(i, block) == text) << block;
    EXPECT_EQ(store(i).allocated(blockNo(6)), unitRange(0, 20));
    EXPECT_LE(KJ_ASSERT_NONNULL(store(i).held())[ChainId(1)] / kUnitBytes, unitsMax);
  }
  uint64_t unitsRead() { return sim.machine("s1").disk.bytesRead() / kUnitBytes; }

  std::map<uint64_t, std::string> texts;
};

TEST(Chain, C14AResyncKeepsSharingAndPreallocationAndReadsSharedUnitsOnce) {
  SharingWorld w(OFFLINE);
  auto before = w.unitsRead();
  w.setChain({SERVING, SYNCING});
  w.sim.pass(2000);
  EXPECT_LE(w.unitsRead() - before, 120U);
  w.expectAllAt(2, 124);
}

TEST(Chain, C14TheChosenMemberFetchesBlocksWithTheirSharing) {
  SharingWorld w(OFFLINE);
  w.setChain({MemberState::LAST_SERVING, SYNCING});
  w.sim.pass(2000);
  w.expectAllAt(2, 124);
}

TEST(Chain, H5AScrubReadsSharedUnitsOnceAndRepairsAllTheirBlocks) {
  SharingWorld w(SERVING);
  auto before = w.unitsRead();
  w.scrub(1);
  EXPECT_LE(w.unitsRead() - before, 120U);
  w.rotSharedUnit(1);
  w.scrub(1);
  w.expectAllAt(1, 128);
}

TEST(Chain, ASharedUnitThatIsBadEverywhereIsToldForEachOfItsBlocks) {
  SharingWorld w(SERVING);
  w.rotSharedUnit(1);
  w.rotSharedUnit(2);
  w.scrub(1);
  EXPECT_EQ(w.names.bad[NodeId(1)].size(), 5U);
  EXPECT_EQ(w.update({blockNo(9), {{0, 1}}, 100 * kUnitBytes, blockNo(2)}, "!"), Errno::NOT_SUP);
}

TEST(Chain, ACopyIsMadeOnceWheneverItsHeadDies) {
  for (uint64_t us = 0; us < 2000; us += 400) {
    SharingWorld w(SERVING);
    UpdateShape copy{blockNo(9), {{0, 1}}, 100 * kUnitBytes, blockNo(2)};
    (w.texts[9] = w.texts[2])[0] = '!';
    auto first = w.updating(1, 2, copy, "!");
    w.sim.wait(w.clientProcess->env.clock.timer().afterDelay(us * kj::MICROSECONDS));
    w.kill(1);
    w.setChain({OFFLINE, SERVING});
    EXPECT_EQ(w.sim.wait(w.updating(2, 2, copy, "!")), Errno::OK);
    w.start(1);
    w.setChain({SYNCING, SERVING});
    w.sim.pass(1000);
    for (uint32_t i : {1, 2}) w.expectAllAt(i, 125);
  }
}

TEST(Chain, RandomHistoriesEndWithEqualCopiesAndEveryAnsweredWrite) {
  // Method: writes to a few blocks while one member after another is killed, taken out, restarted
  // and brought up by the transitions of the view; a client repeats until it is answered.
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    World w(3, seed);
    std::map<uint64_t, std::string> answered;
    uint64_t sequence = 0;
    for (uint32_t round = 0; round < 8; ++round) {
      uint32_t victim = 1 + static_cast<uint32_t>(w.sim.random.below(3));
      uint64_t block = 1 + w.sim.random.below(4);
      auto text = "r" + std::to_string(round) + "-" + std::to_string(seed);
      ++sequence;
      auto first = w.write(1, sequence, block, text)
                       .then([](Errno) {}, [](kj::Exception&&) {})
                       .eagerlyEvaluate(nullptr);
      w.sim.pass(w.sim.random.below(3));
      w.kill(victim);
      std::vector<MemberState> states(3, SERVING);
      states[victim - 1] = OFFLINE;
      w.setChain(states);
      w.sim.pass(300);
      uint32_t head = victim == 1 ? 2 : 1;
      EXPECT_EQ(w.sim.wait(w.write(head, sequence, block, text)), Errno::OK);
      answered[block] = text;
      w.start(victim);
      states[victim - 1] = SYNCING;
      w.setChain(states);
      ++sequence;
      uint64_t live = 1 + w.sim.random.below(4);
      auto err = Errno::WRONG_EPOCH;
      for (int n = 0; n < 50 && err == Errno::WRONG_EPOCH; ++n) {
        err = w.sim.wait(w.write(head, sequence, live, text + "-live"));
        w.sim.pass(20);
      }
      EXPECT_EQ(err, Errno::OK);
      answered[live] = text + "-live";
      w.sim.pass(3000);
      EXPECT_EQ(w.names.askedEpoch[NodeId(victim)], w.epoch()) << "seed " << seed;
      w.setChain({SERVING, SERVING, SERVING});
      w.sim.pass(300);
    }
    for (auto& a : answered) {
      for (uint32_t i = 1; i <= 3; ++i) {
        EXPECT_EQ(w.sim.wait(w.read(i, a.first)).substr(0, a.second.size()), a.second)
            << "seed " << seed << " store " << i;
        EXPECT_EQ(w.bytes(i, a.first), w.bytes(1, a.first));
      }
    }
  }
}

}  // namespace
}  // namespace dfs
