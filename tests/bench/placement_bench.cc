// placement_bench [DISKS [hybrid|cold]]: a real name server in virtual time, and stores that only speak the
// registry's protocol. For each phase it prints the leader's longest step: the CPU time between two
// polls of the event loop. That includes the stores' own work, which is small.
// hybrid: every fifth disk becomes an SSD while the cluster is half full, so that all chains get a class.
// cold: all chains get a stripe of 4+2 instead, and the stores report fragments.

#include "tests/sim/sim_cluster.h"

#include "tests/support/nameserver/hellos.h"

#include <rpc-schema/cluster.capnp.h>

#include <algorithm>
#include <cstdio>
#include <ctime>

namespace dfs {
namespace {

constexpr uint64_t kDiskBytes = 8'000'000'000'000;
constexpr uint64_t kResyncMs = 2'000;
constexpr ErasureCode kCode{4, 2};

double cpuMs() {
  return 1000.0 * static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
}

struct SilentControl final : schema::NodeControl::Server {
  kj::Promise<void> backups(BackupsContext) override { return kj::NEVER_DONE; }
  kj::Promise<void> inventory(InventoryContext) override { return kj::NEVER_DONE; }
};

class ModelStore {
 public:
  ModelStore(SimCluster& cluster, uint64_t number, const uint64_t& chainBytes)
      : cluster_(cluster), number_(number), chainBytes_(chainBytes) {}

  void start() {
    ++incarnation_;
    version_ = 0;
    reconnect();
  }
  void reconnect() { running_ = run(); }
  void stop() { running_ = nullptr; }
  uint64_t zone() const { return number_ / 10 % 5; }
  size_t places() const { return chains_.size(); }

  size_t resyncs = 0, viewBytes = 0;

 private:
  struct Place {
    uint64_t epoch, syncedAtMs;
    MemberState state;
    bool isHead, hasStripe = false;
  };

  uint64_t fragmentBytes() const { return chainBytes_ / 4 / kCode.data; }
  uint64_t nowMs() const { return cluster_.world.time.nowNs() / 1'000'000; }
  kj::Promise<void> sleep(uint64_t us) {
    return cluster_.world.time.timer.afterDelay(us * kj::MICROSECONDS);
  }
  void fill(schema::Space::Builder space) const {
    space.setTotal(kDiskBytes);
    auto used = places() * chainBytes_ + fragments_.size() * fragmentBytes();
    space.setFree(kDiskBytes - std::min(kDiskBytes, used));
  }

  Task<void> run() {
    for (;;) {
      co_await sleep(cluster_.world.random.below(kBeatMs * 1000));
      auto registry = cluster_.member(0)->leader()->cluster->registry(Origin::HERE);
      auto request = registry.registerRequest();
      auto name = "disk" + std::to_string(number_);
      toWire(NodeInfo{.uuid = {1, number_},
                      .host = "host" + std::to_string(number_ / 10),
                      .addresses = {name + ":7410"},
                      .incarnation = incarnation_,
                      .name = name,
                      .zone = std::to_string(zone())},
             request.initNode());
      fill(request.initSpace());
      fillHello(request);
      request.setDiskSaw({incarnation_});
      toWire(fragments_, request.initFragments(fragments_.size()));
      request.setControl(kj::heap<SilentControl>());
      auto answer = co_await request.send();
      if (answer.getErr() != Errno::OK) continue;
      kj::Promise<void> following = follow(registry, answer.getId());
      co_await beat(answer.getRegistration());
    }
  }

  Task<void> follow(schema::Registry::Client registry, uint32_t id) {
    for (uint64_t known = 0;; known = version_) {
      co_await sleep(100 + cluster_.world.random.below(1000));
      auto request = registry.viewRequest();
      request.setKnown(known);
      request.setBase(version_);
      request.setAcceptsDelta(true);
      request.setNode(id);
      auto answer = co_await request.send();
      co_await sleep(100 + cluster_.world.random.below(1000));
      version_ = answer.getView().getVersion();
      viewBytes += answer.totalSize().wordCount * sizeof(capnp::word);
      for (auto chain : answer.getView().getChains()) {
        chains_.erase(chain.getId());
        for (auto member : chain.getMembers()) {
          if (member.getNode() != id) continue;
          chains_[chain.getId()] = {chain.getEpoch(), nowMs() + kResyncMs, member.getState(),
                                    fromWire(chain).head().orDefault(NodeId()) == NodeId(id)};
          resyncs +=
              member.getState() == MemberState::SYNCING && fromWire(chain).servingCount() < 2;
        }
      }
      for (auto stripe : answer.getView().getStripes()) see(stripe, NodeId(id));
    }
  }

  void see(schema::Stripe::Reader listed, NodeId self) {  // fragments move at once
    auto stripe = fromWire(listed);
    for (uint8_t position = 0; position < kCode.width(); ++position) {
      StripePosition place{{ChainId(listed.getChain()), kCode}, position};
      fragments_.erase(place);
      if (stripe.target(position) == self) fragments_[place] = fragmentBytes();
    }
    if (chains_.contains(listed.getChain())) chains_[listed.getChain()].hasStripe = true;
  }

  StripeReports stripeReports() const {
    StripeReports reports;
    for (const auto& [chain, place] : chains_) {
      if (!place.isHead || !place.hasStripe) continue;
      auto& report = reports[{ChainId(chain), kCode}] = {place.epoch};
      if (place.syncedAtMs >= nowMs()) continue;
      report.isChecked = report.hasManifests = report.isClean = true;
      report.complete = (1U << kCode.width()) - 1;
    }
    return reports;
  }

  Task<void> beat(schema::Registration::Client registration) {
    StripeReports stripesTold;
    for (std::optional<std::pair<std::map<uint32_t, uint64_t>, FragmentBytes>> told;;) {
      auto request = registration.beatRequest();
      request.setViewInstalled(version_);
      request.setViewSettled(version_);
      fill(request.initSpace());
      std::map<uint32_t, uint64_t> held, synced;
      for (auto [chain, place] : chains_) {
        if (place.state == MemberState::SERVING) held[chain] = chainBytes_;
        if (place.state == MemberState::SYNCING && place.syncedAtMs < nowMs())
          synced[chain] = place.epoch;
      }
      auto asks = request.initSynced(synced.size());
      for (uint32_t i = 0; auto [chain, epoch] : synced) {
        asks[i].setChain(chain);
        asks[i++].setEpoch(epoch);
      }
      if (auto stripes = stripeReports(); std::exchange(stripesTold, stripes) != stripes)
        toWire(stripes, request.getReport().initStripes(stripes.size()));
      if (!told || told->first != held || told->second != fragments_) {
        told.emplace(held, fragments_);
        toWire(fragments_, request.getReport().initFragments(fragments_.size()));
        auto list = request.getReport().initHeld(held.size());
        for (uint32_t i = 0; auto [chain, bytes] : held) {
          list[i].setChain(chain);
          list[i++].setBytes(bytes);
        }
      }
      auto answer = co_await request.send();
      if (answer.getErr() != Errno::OK) co_return;
      co_await sleep(kBeatMs * 1000);
    }
  }

  SimCluster& cluster_;
  const uint64_t number_;
  const uint64_t& chainBytes_;
  uint64_t incarnation_ = 0, version_ = 0;
  std::map<uint32_t, Place> chains_;
  FragmentBytes fragments_;
  kj::Promise<void> running_ = nullptr;
};

class PlacementBench {
 public:
  explicit PlacementBench(uint32_t disks) {
    cluster_.configureName = [disks](uint32_t, NameServerOptions& o) { o.nodesExpected = disks; };
    startLeader();
    while (stores_.size() < disks) addStore();
  }

  void run(std::string_view kind) {
    phase("all join", 15);
    chainBytes_ = kDiskBytes / 4 * stores_.size() / leader().view().chains.size();
    phase("half full, at rest", 2);
    cluster_.startClient(0);
    phase("a session begins", 1);
    if (kind == "hybrid") makeHybrid();
    if (kind == "cold") makeStripes();
    requests();
    stores_[17].stop();
    addStore();
    phase("one disk lost, one new", 20);
    stores_[42].stop();
    phase("one disk lost", 14);
    auto drain = leader().execute({.node = NodeId(7), .what = schema::Admin::Order::DRAIN});
    phase("one disk is drained", 2);
    KJ_REQUIRE(cluster_.world.wait(kj::mv(drain)).err == Errno::OK);
    for (auto& store : stores_) store.stop();
    cluster_.killNames();
    startLeader();
    for (auto& store : stores_) store.reconnect();
    phase("a new leader", 5);
    for (auto& store : stores_) {
      if (store.zone() == 0) store.stop();
    }
    phase("a zone is down", 4);
    requests();
    phase("it is rebuilt", 14);
  }

 private:
  Cluster& leader() { return *cluster_.member(0)->leader()->cluster; }
  void addStore() { stores_.emplace_back(cluster_, stores_.size(), chainBytes_).start(); }
  void startLeader() {
    cluster_.startNames();
    KJ_REQUIRE(cluster_.passUntil([this]() { return cluster_.leader().has_value(); }, 10'000));
  }

  void makeHybrid() {
    kj::Vector<kj::Promise<AdminReply>> orders;
    for (uint64_t id = 1; id <= stores_.size(); id += 5) {
      orders.add(leader().execute({.node = NodeId(id),
                                   .what = schema::Admin::Order::SET_CLASS,
                                   .storageClass = StorageClass::SSD}));
    }
    phase("classes take effect", 10);
    for (auto& order : orders) KJ_REQUIRE(cluster_.world.wait(kj::mv(order)).err == Errno::OK);
  }

  void makeStripes() {
    for (const auto& chain : leader().view().chains) leader().wantStripe(chain.first, kCode);
    phase("all chains get a stripe", 55);
    KJ_REQUIRE(leader().stripeCounts().stripes == leader().view().chains.size(),
               leader().stripeCounts().stripes);
  }

  void phase(const char* name, uint64_t seconds) {
    auto& world = cluster_.world;
    double longestMs = 0;
    for (auto endNs = world.time.nowNs() + seconds * 1'000'000'000; world.time.nowNs() < endNs;) {
      auto beganMs = cpuMs();
      world.time.wait();
      world.scope.poll();
      longestMs = std::max(longestMs, cpuMs() - beganMs);
    }
    size_t resyncs = 0, resyncsMax = 0, viewBytes = 0;
    for (auto& store : stores_) {
      resyncsMax = std::max(resyncsMax, store.resyncs);
      resyncs += std::exchange(store.resyncs, 0);
      viewBytes += std::exchange(store.viewBytes, 0);
    }
    auto& chains = leader().view().chains;
    auto degraded =
        std::ranges::count_if(chains, [](auto& c) { return c.second.servingCount() < 2; });
    printf(
        "%-24s %5.1f ms; %zu view bytes a store; %zu resyncs, at most %zu a store; %td of %zu "
        "chains degraded\n",
        name, longestMs, viewBytes / stores_.size(), resyncs, resyncsMax, degraded, chains.size());
  }

  void requests() {
    auto timed = [](const char* name, auto request) {
      auto beganMs = cpuMs();
      (void)request();
      printf("  %-22s %5.1f ms\n", name, cpuMs() - beganMs);
    };
    timed("placing 256 blocks", [this]() { return leader().place({}, FileSize::LARGE, 256); });
    timed("statfs", [this]() { return leader().space({}); });
    report("  HTTP /status", cluster_.name(0).statusInSteps());
    report("  HTTP /metrics", cluster_.name(0).metricsInSteps());
    report("  dfs status", cluster_.status());
  }

  void report(const char* name, kj::Promise<std::string> text) {
    phase(name, 1);
    KJ_REQUIRE(!cluster_.world.wait(kj::mv(text)).empty());
  }

  SimCluster cluster_{1, {.stores = 0, .clients = 1, .replicas = 2, .replaceAfterMs = 8'000}};
  uint64_t chainBytes_ = 0;
  std::deque<ModelStore> stores_;
};

}  // namespace
}  // namespace dfs

int main(int argc, char** argv) {
  auto disks = argc > 1 ? strtoul(argv[1], nullptr, 10) : 1000;
  if (disks < 50 || disks >= dfs::kStoresMax) {
    (void)fputs("usage: placement_bench [DISKS [hybrid|cold]], from 50 to 1023\n", stderr);
    return 2;
  }
  dfs::PlacementBench(disks).run(argc > 2 ? argv[2] : "");
}
