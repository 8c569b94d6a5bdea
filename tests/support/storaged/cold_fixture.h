#pragma once
// The fixture of the tests of storaged/cold, in virtual time. Stores 1 and 2 are a chain, and those
// from 3 on its stripe. The test plays the leader, and writes blocks and fragments directly to the
// stores. The head reconciles nothing by itself until startMonitor().

#include "common/base/checksum.h"
#include "storaged/block/segments.h"
#include "storaged/coding/block_coder.h"
#include "storaged/replica/whole_block.h"
#include "tests/support/storaged/cold_store.h"

#include <gtest/gtest.h>

namespace dfs::cold_test {

using Nodes = std::vector<uint32_t>;

inline constexpr ChainId kChain{1};
inline constexpr BlockId kBlock{kChain, 5};
inline constexpr ErasureCode kCode{2, 1};
inline constexpr BlockVersion kTag{5, 3};
inline constexpr RequestId kLastWrite{100, 7};
inline constexpr uint32_t kLength = 4 * kUnitBytes - 100;  // At this length, a chunk is one unit.
inline constexpr uint64_t kSealed = 8, kUnsealed = 0;      // Values of FragmentLabel::sealedIn.

inline Bytes asBytes(const std::string& text) {
  return kj::arrayPtr(text.data(), text.size()).asBytes();
}

inline std::string asText(Bytes bytes) {
  return {bytes.asChars().begin(), bytes.size()};
}

inline std::string randomBytes(uint64_t seed, uint32_t length) {
  SimRandom random(seed);
  std::vector<uint64_t> words(length / 8 + 1);
  for (auto& word : words) word = random.next();
  return {reinterpret_cast<const char*>(words.data()), length};
}

inline Positions positions(std::initializer_list<uint8_t> list) {
  Positions set;
  for (auto position : list) set.set(position);
  return set;
}

struct Encoding {
  // A block's bytes, with the manifest and the fragments that a conversion makes of them.
  explicit Encoding(BlockVersion tag = kTag, ErasureCode code = kCode, BlockId block = kBlock,
                    uint32_t length = kLength)
      : Encoding(randomBytes(block.value * 1000 + tag.version, length), tag, code, block) {}
  Encoding(std::string contents, BlockVersion tag, ErasureCode code, BlockId block)
      : bytes(kj::mv(contents)), manifest{block, code, tag, static_cast<uint32_t>(bytes.size())} {
    for (auto at = bytes.find_first_not_of('\0'); at != std::string::npos;) {
      manifest.filled.set(at / kUnitBytes);
      at = bytes.find_first_not_of('\0', (at / kUnitBytes + 1) * kUnitBytes);
    }
    manifest.allocated = manifest.filled;
    for (const auto& one : encodeBlock(manifest, asBytes(bytes))) fragments.push_back(asText(one));
  }
  BlockId block() const { return manifest.block; }
  FragmentRef ref(uint8_t position) const { return FragmentRef::of(manifest, position); }

  std::string bytes;
  Manifest manifest;
  std::vector<std::string> fragments;
};

class ColdFixture : public testing::Test {
 protected:
  static constexpr uint64_t kDiskBytes = 64 << 20;

  ColdFixture() {
    view.cluster = Uuid{7, 9};
    view.format = kNameStoreFormat;
    view.sessions.insert(SessionId(kLastWrite.client));
    chain = {kChain,
             10,
             2,
             {{NodeId(1), MemberState::SERVING, 1}, {NodeId(2), MemberState::SERVING, 1}}};
  }
  ~ColdFixture() noexcept override {}

  template <typename T> T wait(Task<T> task) { return wait<T>(kj::Promise<T>(kj::mv(task))); }
  template <typename T> T wait(kj::Promise<T> promise) {
    // The stores always have a timer armed, so the simulator would not notice a call that hangs.
    return world.wait(world.time.timer.timeoutAfter(kj::MINUTES, kj::mv(promise)));
  }
  template <typename T> kj::Promise<T> begin(Task<T> task) {
    // Starts the task, and lets it run until it blocks.
    kj::Promise<T> running = kj::mv(task);
    world.pass(200);
    return running;
  }

  // --- the stores ---

  static std::string nameOf(uint32_t node) { return "s" + std::to_string(node); }
  SimDisk& diskOf(uint32_t node) { return world.machine(nameOf(node)).disk; }
  ColdStore& at(uint32_t node) { return *stores.at(node); }
  ColdData& head() { return at(1).cold; }

  void start(uint32_t node) {
    diskOf(node).setCapacity(kDiskBytes);
    auto store = kj::heap<ColdStore>(world, world.machine(nameOf(node)), scripts[node], leader());
    auto& info = view.nodes[NodeId(node)];
    info.id = NodeId(node);
    info.addresses = {nameOf(node) + ":1"};
    info.online = true;
    store->keeper.registered(info.id, view.cluster, ++info.incarnation);
    store->keeper.extendRight(UINT64_MAX);
    stores[node] = kj::mv(store);
  }
  void cutPower(uint32_t node) {  // The store restarts afterwards.
    stores.erase(node);
    diskOf(node).powerCut();
    start(node);
    publish();
  }
  void leaveFree(uint32_t node, uint64_t bytes) {
    auto file = wait(at(node).env.disk.open("filler", OpenMode::CREATE));
    ASSERT_EQ(wait((*file)->truncate(0)), Errno::OK);
    auto freeBytes = at(node).store->space().freeBytes;
    if (freeBytes > bytes) ASSERT_EQ(wait((*file)->allocate(0, freeBytes - bytes)), Errno::OK);
  }

  // --- the leader ---

  void publish() {
    // Installs the view on all stores, with a new epoch of the chain. A store starts when the chain
    // or a stripe first lists it.
    ++chain.epoch;
    ++view.version;
    auto need = [this](NodeId node) {
      if (!stores.contains(node.value)) start(node.value);
    };
    for (const auto& member : chain.members) need(member.node);
    for (const auto& one : chain.stripes) {
      for (const auto& member : one.members) need(member.node);
    }
    for (auto& [node, store] : stores) store->keeper.install(viewFor(NodeId(node)));
    for (const auto& one : chain.stripes) {
      if (!isMonitoring) head().monitor.stateOf({kChain, one.code}).retire();
    }
    world.pass(1);
  }
  View viewFor(NodeId node) const {
    auto shown = view;
    if (chain.stateOf(node) == nullptr) shown.chains[kChain].stripes.clear();
    return shown;
  }
  void addStripe(ErasureCode code, uint32_t firstNode = 3) {
    auto& added = chain.stripes.emplace_back(Stripe{code});
    for (uint8_t position = 0; position < code.width(); ++position)
      added.members.push_back({NodeId(firstNode + position), position});
    publish();
  }
  Stripe& stripe() { return chain.stripes.front(); }
  void addTarget(uint32_t node, uint8_t position) {
    // The position's previous member becomes a source.
    stripe().members.push_back({NodeId(node), position});
    publish();
  }
  void markStale(uint32_t node) {
    for (auto& member : stripe().members) member.isStale |= member.node == NodeId(node);
    publish();
  }
  void setOnline(uint32_t node, bool online) {
    view.nodes.at(NodeId(node)).online = online;
    publish();
  }
  void setSecondMember(MemberState state) {
    chain.members.at(1).state = state;
    publish();
  }
  void restoreMetadata() {  // Begins a new recovery generation, as a restore does (N6).
    chain.epoch += firstAfter(1, kVersionBits);
    view.version += firstAfter(1, kVersionBits);
    publish();
  }
  void startMonitor() {
    isMonitoring = true;
    publish();
  }
  AskFates leader() {
    return [this](const std::vector<BlockId>& blocks) -> kj::Promise<Outcome<BlockFates>> {
      ++fateQueries;
      if (!isLeaderAnswering) return Outcome<BlockFates>(Errno::AGAIN);
      BlockFates answer;
      answer.reserve(blocks.size());
      for (auto block : blocks)
        answer.push_back(fates.contains(block) ? fates.at(block) : BlockFate::NAMED);
      return Outcome<BlockFates>(kj::mv(answer));
    };
  }

  // --- fragment calls ---

  void refuse(uint32_t node, Call call, Errno err = Errno::AGAIN) {
    scripts[node].refusals[call] = err;
  }
  void hold(Call call, const Nodes& nodes) {
    for (auto node : nodes) scripts[node].held.insert(call);
  }
  void resume(uint32_t node) {  // Releases the store's held calls. Its refusals stay.
    scripts[node].held.clear();
    scripts[node].changed.wake();
  }
  void answerAll() {
    for (auto& [node, script] : scripts) {
      script.refusals.clear();
      resume(node);
    }
  }
  Nodes takeCalls(Call call) {
    // Returns the stores that have received `call` since the last takeCalls(), each once per call.
    Nodes nodes;
    for (auto& [node, script] : scripts)
      nodes.insert(nodes.end(), std::exchange(script.received[call], 0), node);
    return nodes;
  }

  // --- what the stores hold; none of it is synced ---

  void install(BlockId block, const StoredBlock& state, const std::string& bytes) {
    for (const auto& member : chain.members) {
      auto& store = *at(member.node.value).store;
      ASSERT_EQ(wait(installWhole(store, block, state, asBytes(bytes), {}, {})), Errno::OK);
    }
  }
  void putReplicas(const Encoding& of, BlockVersion version) {
    install(of.block(), {version, true, false, of.manifest.length, kLastWrite}, of.bytes);
  }
  void putManifest(const Encoding& of) {
    const auto& manifest = of.manifest;
    install(of.block(), {manifest.tag, true, false, manifest.length, kLastWrite, manifest.encode()},
            "");
  }
  void eraseBlock(BlockId block) {
    for (const auto& member : chain.members)
      ASSERT_EQ(wait(at(member.node.value).store->erase(block)), Errno::OK);
  }
  void putFragment(const Encoding& of, uint32_t node, uint8_t position, uint64_t sealedIn) {
    FragmentLabel label{of.manifest, position, sealedIn};
    ASSERT_EQ(wait(at(node).cold.fragments.put(label, asBytes(of.fragments[position]))), Errno::OK);
  }
  void putFragments(const Encoding& of, uint64_t sealedIn, const Nodes& only = {}) {
    for (const auto& member : chain.stripe(of.manifest.code)->members) {
      if (only.empty() || std::ranges::count(only, member.node.value) != 0)
        putFragment(of, member.node.value, member.position, sealedIn);
    }
  }
  void putCold(const Encoding& of, const Nodes& only = {}) {
    putManifest(of);
    putFragments(of, kSealed, only);
  }
  void damageUnit(uint32_t node, BlockId key, uint32_t unit) {
    // The store does not notice the damage until it reads the unit.
    block::Segments segments(at(node).env);
    auto noise = randomBytes(unit, 16);
    ASSERT_EQ(
        wait(segments.write(at(node).store->position(key), unit * kUnitBytes, asBytes(noise))),
        Errno::OK);
  }
  void damageFragment(const Encoding& of, uint32_t node, uint32_t unit) {
    damageUnit(node, fragmentAt(node, of).value().key, unit);
  }
  void damageAndNotice(const Encoding& of, uint32_t node, uint32_t unit) {
    damageFragment(of, node, unit);
    at(node).bad.found(fragmentAt(node, of).value().key);
  }

  std::optional<FragmentState> fragmentAt(uint32_t node, const Encoding& of) {
    auto id = of.manifest.id();
    for (uint8_t position = 0; position < of.manifest.code.width(); ++position) {
      FragmentRef above{BlockId(of.block().value - 1), of.manifest.code, position};
      auto page = wait(at(node).cold.fragments.list(above, of.block()));
      if (!page.fragments.empty() && page.fragments[0].ref.manifest == id) return page.fragments[0];
    }
    return std::nullopt;
  }
  Nodes holders(const Encoding& of, uint64_t sealedFrom = 0) {
    Nodes nodes;
    for (const auto& entry : stores) {
      auto fragment = fragmentAt(entry.first, of);
      if (fragment && fragment->sealedIn >= sealedFrom) nodes.push_back(entry.first);
    }
    return nodes;
  }
  Nodes sealedHolders(const Encoding& of) { return holders(of, 1); }
  bool hasIntactFragment(uint32_t node, const Encoding& of) {
    auto fragment = fragmentAt(node, of);
    return fragment && !fragment->isBad &&
           contentsAt(node, fragment->key) == of.fragments[fragment->ref.position];
  }
  std::string contentsAt(uint32_t node, BlockId key) {  // Reads up to the first error.
    std::string bytes;
    while (bytes.size() < stateAt(node, key).length) {
      auto piece = wait(at(node).store->read(key, bytes.size(), kReadBytesMax));
      if (!piece.ok()) break;
      bytes += asText(piece->data);
    }
    return bytes;
  }
  StoredBlock stateAt(uint32_t node, BlockId block = kBlock) {
    return at(node).store->find(block).orDefault(StoredBlock());
  }

  // These are about all serving members of the chain.
  bool allServing(const std::function<bool(uint32_t)>& holds) {
    return std::ranges::all_of(chain.members, [&](const ChainMember& member) {
      return member.state != MemberState::SERVING || holds(member.node.value);
    });
  }
  bool hasReplicas(const Encoding& of, BlockVersion version) {
    return allServing([&](uint32_t node) {
      auto state = stateAt(node, of.block());
      return state.at == version && state.committed && state.label.empty() &&
             contentsAt(node, of.block()) == of.bytes;
    });
  }
  bool hasManifest(const Encoding& of) {
    return allServing([&](uint32_t node) {
      auto state = stateAt(node, of.block());
      return state.committed && state.label == of.manifest.encode();
    });
  }
  bool isAbsent(BlockId block = kBlock) {
    return allServing([&](uint32_t node) { return stateAt(node, block).at.version == 0; });
  }
  bool isSynced(BlockId block = kBlock) {
    return allServing([&](uint32_t node) { return !at(node).store->unsynced(block); });
  }

  SimWorld world{1};
  View view;
  ChainInfo& chain = view.chains[kChain];
  std::map<BlockId, BlockFate> fates;  // Blocks that are not listed are NAMED.
  bool isLeaderAnswering = true, isMonitoring = false;
  size_t fateQueries = 0;
  std::map<uint32_t, CallScript> scripts;
  std::map<uint32_t, kj::Own<ColdStore>> stores;
  const Encoding cold;  // The encoding of kBlock, with kCode and kTag.
};

class ReconcilerFixture : public ColdFixture {
 protected:
  ReconcilerFixture() { addStripe(kCode); }

  Task<Findings> reconciling(BlockId block = kBlock, uint32_t node = 1) {
    setbacks = {};
    auto askFates = leader();
    BlockReconciler reconciler(at(node).cold.parts, askFates, setbacks, block, stripe().code);
    auto found = co_await reconciler.run();
    lost = reconciler.lost();
    co_return found;
  }
  Findings reconcile(BlockId block = kBlock) { return wait(reconciling(block)); }

  Setbacks setbacks;  // The setbacks of the last reconciliation.
  UnitSet lost;       // The units that it has found lost.
};

}  // namespace dfs::cold_test
