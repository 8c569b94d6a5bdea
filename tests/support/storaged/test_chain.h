#pragma once
// Chains of complete storage daemons on in-memory block stores, with real RPC on a simulated
// network in virtual time. The name server is a fake whose view the test writes.

#include "storaged/server.h"

#include "common/async/waiting.h"
#include "common/base/checksum.h"
#include "common/base/limits.h"
#include "common/cluster/versions.h"
#include "common/cluster/view.h"
#include "common/net/peer.h"
#include "common/net/wire.h"
#include "storaged/replica/payload.h"
#include "tests/sim/world/world.h"
#include "tests/support/storaged/memory_block_store.h"

#include "common/async/task.h"

#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/storage.capnp.h>

#include <gtest/gtest.h>

#include <algorithm>

namespace dfs::chain_test {

struct FakeNames {
  View view;
  Signal changed;
  std::map<std::string, NodeId> ids;
  std::vector<uint32_t> registeredReleases;  // Each registration adds one.
  std::map<NodeId, uint64_t> settled;
  std::map<NodeId, uint64_t> askedEpoch;
  std::map<NodeId, std::map<uint64_t, bool>> bad;
  // Each store's bad blocks, and whether each of them is lost.

  std::map<NodeId, kj::Maybe<schema::NodeControl::Client>> controls;
  std::set<NodeId> mute;  // The stores whose heartbeats get no reply.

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
    names_.registeredReleases.push_back(context.getParams().getRelease());
    auto& id = names_.ids[node.name];
    if (!id) id = NodeId(names_.ids.size());
    node.id = id;
    node.online = true;
    names_.view.nodes[id] = node;
    names_.controls[id] = context.getParams().getControl();
    names_.publish();
    auto r = context.getResults();
    r.setId(static_cast<uint32_t>(id.value));
    toWire(names_.view.cluster, r.initCluster());
    r.setRegistration(kj::heap<FakeRegistration>(names_, id));
    return kj::READY_NOW;
  }
  kj::Promise<void> view(ViewContext context) override {
    if (names_.view.version <= context.getParams().getKnown())
      return names_.changed.next().then([this, context]() { return view(context); });
    toWire(names_.view, context.getResults().initView());
    return kj::READY_NOW;
  }

 private:
  FakeNames& names_;
};

class FakeGroup final : public schema::Group::Server {
  // The group has one member, which always leads.
 public:
  explicit FakeGroup(FakeNames& names) : names_(names) {}
  kj::Promise<void> watch(WatchContext context) override {
    context.allowCancellation();
    if (context.getParams().getKnown() != 0) return kj::NEVER_DONE;
    auto state = context.getResults().initState();
    state.setStamp(1);
    toWire(names_.view.cluster, state.initCluster());
    state.setTerm(1);
    state.setSelf(1);
    state.setLeader(1);
    state.setServing(true);
    state.initMembers(1)[0].setId(1);
    return kj::READY_NOW;
  }

 private:
  FakeNames& names_;
};

class FakeDoor final : public schema::NameDoor::Server {
 public:
  explicit FakeDoor(FakeNames& names) : names_(names) {}
  kj::Promise<void> registry(RegistryContext context) override {
    context.getResults().setRegistry(kj::heap<FakeRegistry>(names_));
    return kj::READY_NOW;
  }
  kj::Promise<void> group(GroupContext context) override {
    context.getResults().setGroup(kj::heap<FakeGroup>(names_));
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

inline BlockId blockNo(uint64_t sequence) {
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
    // Serving members come first, as the schema requires.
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
  kj::Promise<Errno> write(uint32_t i, uint64_t sequence, uint64_t block, const std::string& text,
                           uint64_t session = 100) {
    auto req = daemon(i).writeRequest();
    fill(req, sequence, block, text, session);
    return req.send().then([](auto answer) { return answer.getErr(); }).eagerlyEvaluate(nullptr);
  }
  void fill(schema::Write::Builder write, uint64_t sequence, uint64_t block,
            const std::string& text, uint64_t session = 100) {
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
  kj::Promise<Errno> updating(uint32_t i, uint64_t sequence, const BlockUpdate& shape,
                              const std::string& text, uint32_t validEnd = 0) {
    auto req = daemon(i).updateRequest();
    auto write = req.initWrites(1)[0];
    fill(write, sequence, 1, "-");
    auto u = write.getUpdate();
    shapeToWire(shape, u);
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
  Errno update(const BlockUpdate& shape, const std::string& text, uint32_t validEnd = 0) {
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
  const bool onDisks;           // The daemons use the real block store.
  uint64_t lastSequence = 100;  // The last request number that update() has used.
  FakeNames names;
  kj::Own<SimProcess> nameProcess, clientProcess;
  kj::Own<RpcServer> nameServer;
  std::map<uint32_t, Store> stores;
  std::map<uint32_t, kj::Own<Peer>> peers;
};

inline constexpr auto SERVING = MemberState::SERVING;
inline constexpr auto SYNCING = MemberState::SYNCING;
inline constexpr auto OFFLINE = MemberState::OFFLINE;

}  // namespace dfs::chain_test
