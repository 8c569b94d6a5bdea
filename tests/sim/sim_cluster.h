#pragma once
// A whole cluster in one process and in virtual time: some name servers, some stores and some
// clients, each on a machine of its own, with everything that can befall them.
//
// Thread: the simulator's. Owner: a run (run.h) or a test.
// Invariants:
//   1. Processes are dropped only from here, on the bare stack, never from within their own work.
//   2. A client's unanswered operations are cancelled before it goes.
//   3. A process that ends by itself is started again a second later, as by systemd, and noted.

#include "fuse-client/vfs/vfs.h"
#include "nameserver/server.h"
#include "storaged/server.h"
#include "tests/sim/kernel_model.h"
#include "tests/sim/last_copy_oracle.h"
#include "tests/sim/seeded_secrets.h"
#include "tests/sim/sim_operator.h"
#include "tests/sim/tolerance_oracle.h"
#include "tests/sim/world/sim_cache_disk.h"
#include "tests/sim/world/world.h"

#include <deque>
#include <optional>
#include <vector>

namespace dfs {

struct SimShape {
  uint32_t stores = 2;
  uint32_t clients = 2;
  uint8_t replicas = 0;  // 0: auto
  uint32_t blockBytes = kBlockBytes;
  uint64_t storeDiskBytes = uint64_t(1) << 40;
  bool delaysNames = false;
  uint64_t replaceAfterMs = ClusterOptions().replaceAfterMs;
  uint64_t scrubSec = StorageOptions().scrubSec;
  bool recoversWork = true;  // the clients are mounts; false: as the tools
  uint32_t nameservers = 1;
  bool shortLog = false;  // members keep little for each other, so one that was down needs a snapshot
  std::optional<SecurityMode> security = {};
  // None: no process knows of TLS. CLOSED: every machine begins with a server's key.
  uint64_t mountMemoryBytes = kMountMemory;
  bool directIo = false;
  KernelWaits kernelWaits = {};
  uint32_t readAheadPieceBytes = kReadBytesMax;
  std::vector<StorageClass> classes = {};  // of each store in turn, repeated as needed; none: not known
  uint32_t storesPerHost = 1;  // consecutive ones report the same host, but fail on their own
  uint64_t ssdDiskBytes = 0;   // 0: storeDiskBytes
  uint64_t resumeAfterMs = ClusterOptions().resumeAfterMs;
  bool watchesLastCopies = false;  // and what failures the data survives
  uint32_t zones = 0;              // of each host in turn; 0: stores name none
  uint64_t diskCacheBytes = 0;     // 0: none; else all clients share SimCluster::cacheDisk
  uint32_t diskCacheFaultPercent = 0;

  SimShape withDiskCacheFor(uint64_t seed) const {  // a faulty one, for three seeds in seven
    auto shape = *this;
    shape.diskCacheBytes = seed % 7 < 3 ? 8 << 20 : 0;
    shape.diskCacheFaultPercent = 5;
    return shape;
  }
};

struct PlacedBlock {
  uint64_t index = 0;  // in its file
  BlockId block;
  PoolId pool;                   // of its chain
  std::vector<uint32_t> stores;  // the running ones that have it
};

struct SimClient {
  std::string machine;
  kj::Own<SimProcess> process;
  kj::Own<KernelModel> kernel;
  kj::Own<kj::Canceler> calls;
  kj::Own<Vfs> vfs;  // null: not running
  bool attached = false;
  uint64_t starts = 0;
  KnownGroup remembered;
  kj::Promise<void> attaching = nullptr;

  template <typename T> kj::Promise<T> call(kj::Promise<T> promise) {
    return calls->wrap(kj::mv(promise));
  }
};

class SimCluster {
 public:
  SimCluster(uint64_t seed, SimShape shape);
  ~SimCluster() noexcept(false);
  KJ_DISALLOW_COPY(SimCluster);

  void create();  // makes the cluster, starts everything, waits until it is healthy

  // Each does nothing if it is so already.
  void startNames();  // all of them
  void killNames();
  void startName(uint32_t i);  // with an empty disk it joins the others
  void killName(uint32_t i);
  void stopName(uint32_t i);  // as by SIGTERM
  void powerCutName(uint32_t i);
  void loseNameDisk(uint32_t i);
  void pauseName(uint32_t i, bool on);  // as by SIGSTOP; only of a cluster that began as a group
  void strandName(uint32_t i, uint32_t client, bool on);
  // Likewise. It is cut off from its peers and never notices, because its timers stand still; that client hears no other member.
  uint32_t addName();
  void startStore(uint32_t i);
  void killStore(uint32_t i);
  void stopStore(uint32_t i);  // as by SIGTERM: a clean end
  void startClient(uint32_t i, kj::Maybe<schema::ClientState::Reader> saved = nullptr,
                   Recorder recorder = {});
  void killClient(uint32_t i);
  void startAll();
  kj::Own<Vfs> newCommand(SimProcess& process, std::string what);  // not attached yet
  void powerCutNames();  // kills and takes what was not synced; starts nothing
  void powerCutStore(uint32_t i);
  void powerCutAll();  // every machine, the clients' too
  uint32_t addStore();
  void loseDisk(uint32_t i);                // kills; the next start begins a new store
  void rot(uint32_t i, SimRandom& random);  // bits turn in its blocks

  bool namesRun();  // one name server: it has been started; a group: it has a leader
  bool nameRuns(uint32_t i) const { return names_[i].server.get() != nullptr; }
  Member* member(uint32_t i) { return nameRuns(i) ? names_[i].server->member() : nullptr; }
  NameServer& name(uint32_t i) { return *names_[i].server; }
  std::optional<uint32_t> leader();  // that serves, of the highest term
  uint32_t nameservers() const { return static_cast<uint32_t>(names_.size()); }
  std::string nameMachine(uint32_t i) const { return i == 0 ? "names" : "names" + std::to_string(i + 1); }
  std::string nameAddress(uint32_t i) const { return nameMachine(i) + ":7400"; }
  std::function<void(uint32_t i, NameServerOptions&)> configureName;  // at each start
  std::function<void(StorageOptions&)> configureStore;
  std::function<void(uint32_t i, VfsOptions&)> configureClient;
  bool storeRuns(uint32_t i) const { return stores_[i].server.get() != nullptr; }
  StorageServer& store(uint32_t i) { return *stores_[i].server; }
  SimClient& client(uint32_t i) { return clients_[i]; }
  SimMachine& machineOf(const std::string& name) { return world.machine(name); }
  uint32_t stores() const { return shape_.stores; }
  uint32_t clients() const { return shape_.clients; }
  const SimShape& shape() const { return shape_; }
  std::string storeName(uint32_t i) const { return "store" + std::to_string(i + 1); }
  std::string hostOf(uint32_t store) const { return storeName(store - store % shape_.storesPerHost); }
  std::string zoneOf(uint32_t store) const;    // empty: it names none
  StorageClass classOf(uint32_t store) const;  // as it reports it
  std::string clientName(uint32_t i) const { return "client" + std::to_string(i + 1); }
  std::vector<std::string> servers() const;
  void isolate(const std::string& machine);  // from everybody, both ways
  void unisolate(const std::string& machine);
  void isolateFromAll(const std::string& machine);  // a server: from the clients too
  void unisolateFromAll(const std::string& machine);

  void pass(uint64_t ms);
  bool passUntil(kj::Function<bool()> done, uint64_t ms);
  template <typename T> kj::Maybe<T> within(uint64_t ms, kj::Promise<T> promise);
  // Null: it was not there in time. What it throws is thrown.
  template <typename T> std::optional<T> promptly(uint64_t ms, kj::Promise<T> promise);
  // The same in finer steps, so that hardly any time passes after the result is there.
  bool done(uint64_t ms, kj::Promise<void> promise);

  std::string trouble();  // why it is not healthy; empty: it is
  bool waitHealthy(uint64_t ms);
  Task<View> askView();
  kj::Maybe<View> view();      // null: no answer within a second
  Task<std::string> status();  // the name server's, as JSON
  Task<kj::Own<Connection>> dialTo(std::string address);
  Task<kj::Own<Connection>> dialLeader();  // In a group it waits a few seconds for an election.
  std::vector<std::string> fsck();  // cluster_check.h
  std::vector<PlacedBlock> blocksOf(InodeId file);
  // Its committed blocks, from the leader's metadata and the stores; no time passes. REQUIRES: a leader.
  std::vector<uint32_t> storesWith(BlockId block);  // of the running ones

  std::string divergence();
  // Compares each member's store with what any had at the same index when this was called before. Empty: they are equal.

  void expectLostWrites() { lostWritesExpected_ = true; }
  // Unsynced ones. The units that later writes mark as lost (B5) are no trouble from now on.
  void expectEnds(bool on) { endsExpected_ = on; }
  std::vector<std::string> unexpectedEnds;
  SimWorld world;
  SimCacheDisk cacheDisk;
  SimOperator commands{*this};
  LastCopyOracle lastCopies{*this};  // if the shape asks for it
  ToleranceOracle tolerance{*this};  // likewise

 private:
  template <typename S> struct Daemon {
    kj::Own<SimProcess> process;
    kj::Own<S> server;
    kj::Promise<void> run = nullptr;
    bool started = false;
    bool ended = false;
    uint64_t endedNs = 0;
  };
  template <typename S> void watch(Daemon<S>& daemon, std::string name);
  template <typename S> static void drop(Daemon<S>& daemon);
  kj::Own<SimProcess> newProcess(const std::string& machine, std::string directory);
  void tend();
  void sizeDisk(uint32_t store);

  SeededSecrets secrets_;
  SimShape shape_;
  bool endsExpected_ = false;
  bool lostWritesExpected_ = false;
  std::optional<Founding> founding_;
  kj::Own<SimProcess> admin_;
  std::deque<Daemon<NameServer>> names_;
  bool created_ = false;
  std::map<uint64_t, uint64_t> digests_;  // of the metadata, by index
  std::deque<Daemon<StorageServer>> stores_;
  std::vector<SimClient> clients_;
};

template <typename T> kj::Maybe<T> SimCluster::within(uint64_t ms, kj::Promise<T> promise) {
  kj::Maybe<T> value;
  if (!done(ms, promise.then([&value](T&& t) { value = kj::mv(t); }))) return nullptr;
  return kj::mv(value);
}

template <typename T> std::optional<T> SimCluster::promptly(uint64_t ms, kj::Promise<T> promise) {
  for (uint64_t waited = 0; !promise.poll(world.scope); waited += 1 + waited / 50) {
    if (waited >= ms) return std::nullopt;
    pass(1 + waited / 50);
  }
  return promise.wait(world.scope);
}

}  // namespace dfs
