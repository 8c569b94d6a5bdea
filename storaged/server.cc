#include "storaged/server.h"

#include "common/async/retry.h"
#include "common/base/checksum.h"
#include "common/net/rpc_server.h"
#include "common/net/trust.h"
#include "common/net/wire.h"
#include "common/program/config.h"
#include "common/program/metrics.h"
#include "common/status/store_daemon.h"
#include "storaged/chain/links.h"
#include "storaged/service/control.h"
#include "storaged/service/fragment_service.h"
#include "storaged/service/heartbeat.h"
#include "storaged/service/restricted_access.h"
#include "storaged/service/starts.h"

namespace dfs {
namespace {

constexpr uint64_t kDiskAskedMs = 5'000;
constexpr uint64_t kSlowCallMs = 1'000;  // makes it probe the disk early
constexpr uint64_t kDiskStallsMs = 4'000;
constexpr uint64_t kDiskSilentMs = 20'000;
constexpr size_t kDiskProbesKept = 3;
constexpr uint64_t kViaMs = 3'000;  // for a connection with the daemon that is asked for

class Door final : public schema::StoreDoor::Server {
 public:
  Door(AccessParts& parts, Peers& peers, BlockRights& rights, kj::Own<Calls> calls,
       schema::StoreAdmin::Client admin, RpcCaller caller)
      : parts_(parts),
        peers_(peers),
        rights_(rights),
        calls_(kj::mv(calls)),
        admin_(kj::mv(admin)),
        caller_(kj::mv(caller)) {}

  kj::Promise<void> storage(StorageContext context) override {
    if (caller_.access == Access::RESTRICTED) {
      context.getResults().setStorage(
          kj::heap<RestrictedAccess>(parts_, rights_, kj::addRef(*calls_), caller_.machine));
      return kj::READY_NOW;
    }
    context.getResults().setStorage(kj::heap<BlockAccess>(parts_, kj::addRef(*calls_)));
    return kj::READY_NOW;
  }
  kj::Promise<void> replica(ReplicaContext context) override {
    context.getResults().setReplica(kj::heap<BlockReplica>(parts_, kj::addRef(*calls_)));
    return kj::READY_NOW;
  }
  kj::Promise<void> fragments(FragmentsContext context) override {
    context.getResults().setFragments(kj::heap<FragmentService>(parts_, kj::addRef(*calls_)));
    return kj::READY_NOW;
  }
  kj::Promise<void> admin(AdminContext context) override {
    context.getResults().setAdmin(admin_);
    context.getResults().setPadding(context.getParams().getPadding());
    return kj::READY_NOW;
  }
  kj::Promise<void> via(ViaContext context) override {
    return calls_->run([&]() {
      kj::Promise<schema::StoreDoor::Client> door =
          peers_.door(NodeId(context.getParams().getNode()));
      return withTimeout(parts_.env, kViaMs, kj::mv(door))
          .then([context](schema::StoreDoor::Client found) mutable {
            context.getResults().setDoor(kj::mv(found));
          });
    });
  }

 private:
  AccessParts& parts_;
  Peers& peers_;
  BlockRights& rights_;
  kj::Own<Calls> calls_;
  schema::StoreAdmin::Client admin_;
  const RpcCaller caller_;
};

}  // namespace

struct StorageServer::Impl final : BlockRepairer, private kj::TaskSet::ErrorHandler {
  Impl(Env& e, StorageOptions o, StoreSeam s)
      : env(e), options(kj::mv(o)), seam(kj::mv(s)), keeper(e) {}
  ~Impl() noexcept(false) { calls->close(); }

  Task<void> start();
  Task<void> assemble();
  kj::Promise<Repaired> repair(BlockId block) override;
  Task<void> watchDisk();
  Task<Errno> probeDisk(kj::Own<DiskFile>& file);
  Task<void> stop();
  bool nothingOpen();
  void warnOfOtherClass();
  void fail(kj::Exception e);
  void taskFailed(kj::Exception&& e) override { fail(kj::mv(e)); }
  void report(schema::Registration::Report::Builder b);
  void reportCondition(schema::Registration::Report::Builder b);
  status::DaemonScrub describeScrub();
  std::string statusJson();
  std::string metrics();

  Env& env;
  StorageOptions options;
  StoreSeam seam;
  StoreIdentity identity;
  StoreStart started;
  std::string broken;
  bool hasWarnedOfClass = false;
  std::vector<uint32_t> diskProbesUs;  // of watchDisk(), oldest first
  std::optional<uint64_t> diskProbedMs;  // when the unanswered one began
  kj::PromiseFulfillerPair<void> failed = kj::newPromiseAndFulfiller<void>();

  // Destroyed from the last to the first: first who calls us, then who works, then the store.
  kj::Own<BlockStore> store;
  ViewKeeper keeper;
  kj::Own<UpdateLocks> locks;
  Admission admission{kAdmissionBytesMax, kAdmissionWaitersMax};
  AccessCounts counts;
  RepairPace pace{env.clock, options.repairPercent,
                  [this]() { return counts.reads + counts.updatesSeen; }};
  BackupShelf backups{env.disk, kStoreBackups};
  kj::Own<Peers> peers;
  kj::Own<Links> links;
  kj::Own<ReplicaClient> client;
  kj::Own<UnitRepair> units;
  kj::Own<BadBlocks> bad;
  kj::Own<Replication> replication;
  kj::Own<ColdData> cold;
  SetAsideShelf shelf{env.disk};
  kj::Own<LateComparison> lateComparison;
  kj::Own<SetAsideService> setAside;
  kj::Own<Scrub> scrub;
  kj::Own<Strays> strays;
  kj::Own<AccessParts> parts;
  kj::Own<Calls> calls = kj::refcounted<Calls>();
  SecurityFiles security{env};
  kj::Own<Heartbeat> heartbeat;
  BlockRights rights{env, [this]() -> kj::Maybe<schema::Registry::Client> {
                       if (heartbeat.get() == nullptr) return nullptr;
                       return heartbeat->registry();
                     }};
  std::vector<kj::Own<StoreRpcServer>> servers;
  kj::Own<kj::TaskSet> tasks =
      kj::heap<kj::TaskSet>(static_cast<kj::TaskSet::ErrorHandler&>(*this));
};

void StorageServer::Impl::fail(kj::Exception e) {
  if (broken.empty()) broken = e.getDescription().cStr();
  KJ_LOG(ERROR, "this storage daemon is out of service", e);
  if (heartbeat.get() != nullptr) heartbeat->storeBroke(broken);
  if (failed.fulfiller->isWaiting()) failed.fulfiller->reject(kj::mv(e));
}

void StorageServer::Impl::warnOfOtherClass() {
  auto configured = options.storageClass;
  if (hasWarnedOfClass || options.isClassDetected || configured == StorageClass::ANY) return;
  auto* self = keeper.view().node(keeper.self());
  if (self == nullptr || self->storageClass == StorageClass::ANY) return;
  if (self->storageClass == configured) return;
  hasWarnedOfClass = true;
  auto recorded = className(self->storageClass);
  auto command = kj::str("dfs node class ", options.name, " ", className(configured));
  KJ_LOG(WARNING,
         "the setting `class` is ignored, because the cluster has recorded another for this store. "
         "Change the setting, or run the command",
         recorded, command);
}

kj::Promise<Repaired> StorageServer::Impl::repair(BlockId block) {
  // A latecomer's replica is not replaced before it has been compared (C17).
  if (keeper.lateSince(block.chain()) != 0) return Repaired{Errno::AGAIN};
  if (!isFragmentKey(block)) return units->repair(block);
  // The head rebuilds it.
  if (auto label = cold->fragments.markBad(block)) cold->client.suspect(label->manifest.block);
  return Repaired{Errno::AGAIN};
}

Task<void> StorageServer::Impl::assemble() {
  peers = kj::heap<Peers>(env, keeper);
  client = kj::heap<ReplicaClient>(env, keeper, *peers, *store);
  units = kj::heap<UnitRepair>(keeper, *store, *client);
  bad = kj::heap<BadBlocks>(env, keeper, *store, *locks, *this,
                            options.badBlocksMax.value_or(kBadBlocksMax));
  ReplicaParts chain{env, keeper, *store, *locks, *bad, *client};
  replication = kj::heap<Replication>(chain, *units, *peers, pace);
  auto askFates = [this](std::vector<BlockId> blocks) {
    return heartbeat->askFates(kj::mv(blocks));
  };
  cold = kj::heap<ColdData>(chain, *replication, pace, AskFates(kj::cp(askFates)));
  lateComparison = kj::heap<LateComparison>(chain, shelf, lateSources(*cold, kj::cp(askFates)));
  setAside = kj::heap<SetAsideService>(keeper, *store, shelf);
  co_await shelf.load();
  co_await bad->load();
  co_await cold->memo.load();
  scrub = kj::heap<Scrub>(env, *store, *locks, *bad, pace, backups, options.scrubSec);
  strays = kj::heap<Strays>(env, keeper, *store, *locks,
                            [this](ChainId id, std::vector<BlockId> blocks) {
                              return client->badAtAllServing(id, kj::mv(blocks));
                            });
  links = kj::heap<Links>(env, keeper, *peers, options.interfaceBytes);
  parts = kj::heap<AccessParts>(AccessParts{env, keeper, *store, *replication, *cold, *locks,
                                            admission, counts, *bad, *scrub, *strays, backups});
  cold->client.setOwnService(kj::heap<FragmentService>(*parts, kj::addRef(*calls)));
}

Task<void> StorageServer::Impl::start() {
  KJ_REQUIRE(!options.listen.empty(), "a storage daemon needs an address to listen on");
  KJ_REQUIRE(!options.nameserver.empty(), "a storage daemon needs a name server's address");
  auto found = co_await seam.readIdentity(env);
  KJ_IF_MAYBE(id, found) {
    identity = *id;
  } else {
    identity.store = Uuid{env.random.next(), env.random.next() | 1};
    KJ_LOG(INFO, "an empty directory becomes a new store", toString(identity.store));
    co_await seam.writeIdentity(env, identity);
  }
  if (auto trust = env.network.trust(); trust != nullptr && identity.cluster) {
    trust->useCluster(identity.cluster);
    co_await security.load();
  }
  started = co_await beginStart(&env);
  store = co_await seam.open(env);
  auto condition = store->condition();
  if (condition.hasLostUpdates || (condition.isNew && started.saw != std::vector<uint64_t>{1}))
    started = co_await forgetEarlierStarts(&env, started);
  locks = kj::heap<UpdateLocks>(*store);
  keeper.onInstall([this]() { warnOfOtherClass(); });
  co_await assemble();
  schema::StoreAdmin::Client admin =
      kj::heap<AdminAccess>(*parts, *setAside, kj::addRef(*calls),
                            kj::Function<std::string()>([this]() { return statusJson(); }));

  Announcement a;
  for (auto& address : options.listen) {
    auto bootstrap =
        Bootstrap([this, admin](const RpcCaller& caller) mutable -> capnp::Capability::Client {
          return schema::StoreDoor::Client(
              kj::heap<Door>(*parts, *peers, rights, kj::addRef(*calls), admin, caller));
        });
    auto text = kj::heapString(address.data(), address.size());
    auto local = options.localSocket ? LocalSocket::ON : LocalSocket::OFF;
    auto server = co_await serveStoreRpc(env, text, kj::mv(bootstrap), local);
    a.addresses.push_back(server->address().cStr());
    KJ_LOG(INFO, "listening", server->address());
    servers.push_back(kj::mv(server));
  }
  if (!options.advertise.empty()) a.addresses = options.advertise;
  a.currentAddresses = options.currentAddresses;
  a.identity = identity;
  a.start = started;
  a.name = options.name;
  a.host = options.host;
  a.zone = options.zone;
  a.storageClass = options.storageClass;
  a.report = [this](schema::Registration::Report::Builder b) { report(b); };
  a.http = options.http;
  a.nameservers = options.nameserver;
  a.sharers = options.sharers;
  a.diskId = options.diskId;
  auto adopt = [this](Uuid cluster) -> kj::Promise<void> {
    identity.cluster = cluster;
    return seam.writeIdentity(env, identity);
  };
  schema::NodeControl::Client control = kj::heap<Control>(*parts, kj::addRef(*calls));
  heartbeat = kj::heap<Heartbeat>(env, kj::mv(a), keeper, *store, replication->pipeline, *cold,
                                  *bad, security, kj::mv(control), kj::mv(adopt));
  scrub->start();
  tasks->add(store->broken());
  tasks->add(heartbeat->failed());
  tasks->add(watchDisk());
}

Task<Errno> StorageServer::Impl::probeDisk(kj::Own<DiskFile>& file) {
  // A whole page, which the kernel need not read first. The second name is for when the first has a bad inode.
  static constexpr kj::byte kPage[kUnitBytes] = {'a', 'l', 'i', 'v', 'e', '\n'};
  static constexpr std::array kNames{"alive", "alive.2"};
  auto err = Errno::OK;
  for (size_t i = 0; i < kNames.size() && file.get() == nullptr; ++i) {
    auto opened = co_await env.disk.open(kNames[i], OpenMode::CREATE);
    err = opened.err();
    if (opened.ok()) file = kj::mv(*opened);
    if (err == Errno::NO_SPACE || err == Errno::OVERLOADED) co_return Errno::OK;
  }
  if (err != Errno::OK) co_return err;
  err = co_await file->write(0, kPage);
  auto synced = co_await file->sync();
  // A full disk is in order. One that copies on write may say so only at the sync.
  if (err == Errno::OK && store->space().freeBytes >= kBlockBytes) err = synced;
  co_return err == Errno::NO_SPACE ? Errno::OK : err;
}

Task<void> StorageServer::Impl::watchDisk() {
  // A disk that hangs reports no error, and whoever writes here would wait for ever. One that has turned read-only would count as a
  // replica until the next write.
  kj::Own<DiskFile> file;
  for (;;) {
    for (uint64_t waitedMs = 0; waitedMs < kDiskAskedMs; waitedMs += kSlowCallMs) {
      auto begun = calls->begun();
      co_await env.clock.timer().afterDelay(kSlowCallMs * kj::MILLISECONDS);
      if (!calls->haveEnded(begun)) break;
    }
    diskProbedMs = env.clock.bootMs();
    KJ_DEFER(diskProbedMs.reset());
    auto began = env.clock.timer().now();
    auto answer = kj::Promise<Errno>(probeDisk(file)).fork();
    auto late = env.clock.timer().afterDelay(kDiskSilentMs * kj::MILLISECONDS);
    std::optional<Errno> answered;
    co_await answer.addBranch()
        .then([&](Errno err) { answered = err; })
        .exclusiveJoin(kj::mv(late));
    if (diskProbesUs.size() == kDiskProbesKept) diskProbesUs.erase(diskProbesUs.begin());
    diskProbesUs.push_back((env.clock.timer().now() - began) / kj::MICROSECONDS);
    if (answered == Errno::OK) continue;
    if (answered) {
      fail(
          {kj::Exception::Type::FAILED, __FILE__, __LINE__,
           kj::str("the disk takes no writes: this store is out of service; ", nameOf(*answered))});
      co_return;
    }
    fail(KJ_EXCEPTION(FAILED, "the disk does not answer: this store is out of service",
                      kDiskSilentMs));
    co_await answer.addBranch();  // to drop a call that a thread is at would stop the loop
    co_return;
  }
}

bool StorageServer::Impl::nothingOpen() {
  // Each chain that this store served last it has as the others have it. What was so before this start is so still if nothing
  // has happened since.
  if (!broken.empty() || replication->pipeline.pendingCount() != 0) return false;
  return keeper.untouched() ? started.wasClean : keeper.owesNothing();
}

Task<void> StorageServer::Impl::stop() {
  if (cold.get() != nullptr && broken.empty()) co_await cold->memo.save();
  bool registered = heartbeat.get() != nullptr && heartbeat->registered();
  bool clean = heartbeat.get() != nullptr && nothingOpen();
  servers.clear();
  calls->close();
  keeper.loseRight();
  tasks = nullptr;
  heartbeat = nullptr;
  links = nullptr;
  strays = nullptr;
  scrub = nullptr;
  lateComparison = nullptr;
  cold = nullptr;
  replication = nullptr;
  bad = nullptr;
  if (store.get() != nullptr) {
    co_await store->close();
    auto synced = co_await store->sync();
    if (!clean || synced != Errno::OK || !store->uncertain().empty()) co_return;
    auto err = co_await endCleanly(&env, started, registered);
    if (err != Errno::OK) KJ_LOG(WARNING, "the next start will compare all blocks", err);
  }
}

void StorageServer::Impl::report(schema::Registration::Report::Builder b) {
  kj::Vector<uint32_t> unreached, dropsLarge, slow;
  for (auto [node, fault] : links->faults()) {
    (fault == LinkFault::SLOW ? slow : unreached).add(node.value);
    if (fault == LinkFault::DROPS_LARGE) dropsLarge.add(node.value);
  }
  b.setUnreached(unreached.asPtr());
  b.setDropsLarge(dropsLarge.asPtr());
  b.setSlow(slow.asPtr());
  b.setCongested(links->isCongested());
  auto hasStalled = [](uint32_t us) { return us > kDiskStallsMs * 1000; };
  auto probes = diskProbesUs;
  auto unansweredMs = diskProbedMs ? env.clock.bootMs() - *diskProbedMs : 0;
  if (unansweredMs >= kSlowCallMs) probes.push_back(kj::min(unansweredMs, kDiskSilentMs) * 1000);
  b.setDiskStalls(std::ranges::any_of(probes, hasStalled));
  b.setBlocks(store->blockCount());
  b.setScrubPeriod(options.scrubSec);
  b.setScrubBegan(scrub->progress().beganSec);
  b.setScrubRead(scrub->progress().read);
  b.setScrubEnded(scrub->progress().endedSec);
  b.setScrubHurried(scrub->hurried());
  b.setMended(bad->repairedBlocks());
  b.setMendedAt(bad->repairedAtSec());
  reportCondition(b);
  setAside->report(b);
  b.setDiskProbesUs(kj::arrayPtr(probes.data(), probes.size()));
  auto fill = [](auto counters, uint64_t bytes, const RequestTimes& times) {
    counters.setBytes(bytes);
    counters.setRequests(times.requests);
    counters.setTotalUs(times.totalUs);
  };
  auto traffic = b.initTraffic();
  traffic.setClockMs(env.clock.bootMs());
  fill(traffic.initRead(), counts.readBytes, counts.readTimes);
  fill(traffic.initWrite(), counts.writeBytes, counts.writeTimes);
}

void StorageServer::Impl::reportCondition(schema::Registration::Report::Builder b) {
  auto condition = store->condition();
  if (started.wasDamaged && condition.damages++ == 0) {
    condition.lastDamage = "the file `incarnation` or its copy was damaged, and was restored";
    condition.lastDamageAtSec = static_cast<int64_t>(started.incarnation / 1000);
  }
  b.setFormat(condition.format);
  b.setBlocksToConvert(condition.blocksToConvert);
  b.setMetadataRepairs(condition.damages);
  b.setLastMetadataRepair(condition.lastDamage);
  b.setLastMetadataRepairAt(condition.lastDamageAtSec);
  b.setIndexDiskFull(condition.isIndexDiskFull);
  b.setOutOfInodes(store->space().isOutOfInodes);
  b.setOutOfDescriptors(condition.isOutOfDescriptors);
}

status::DaemonScrub StorageServer::Impl::describeScrub() {
  Scrub::Progress p;
  if (scrub.get() != nullptr) p = scrub->progress();
  return {.periodSec = options.scrubSec,
          .beganSec = p.beganSec,
          .blocksRead = p.read,
          .lastEndedSec = p.endedSec};
}

std::string StorageServer::Impl::statusJson() {
  bool open = heartbeat.get() != nullptr;
  SpaceInfo space{0, 0};
  if (open) space = store->space();
  size_t serving = 0, syncing = 0, waiting = 0, head = 0;
  for (auto& c : keeper.view().chains) {
    auto state = keeper.stateIn(c.first);
    serving += state == MemberState::SERVING;
    syncing += state == MemberState::SYNCING;
    waiting += c.second.stateOf(keeper.self()) != nullptr && !takesUpdates(state);
    head += keeper.isHead(c.first);
  }
  return toJson(
      status::StoreDaemon{.name = options.name,
                          .store = identity.store,
                          .cluster = identity.cluster,
                          .node = keeper.self().value,
                          .incarnation = started.incarnation,
                          .registered = open && heartbeat->registered(),
                          .mayServe = keeper.mayServe(),
                          .version = versionText(),
                          .view = keeper.view().version,
                          .viewSettled = open ? heartbeat->settledView() : 0,
                          .broken = broken,
                          .trouble = open ? heartbeat->lastError() : "",
                          .bytes = space.totalBytes,
                          .bytesFree = space.freeBytes,
                          .blocks = open ? store->blockCount() : 0,
                          .badBlocks = open ? bad->all().size() : 0,
                          .lostBlocks = open ? bad->lost() : 0,
                          .scrub = describeScrub(),
                          .chains = {.serving = serving,
                                     .syncing = syncing,
                                     .waiting = waiting,
                                     .head = head,
                                     .recovering = keeper.recovering().size(),
                                     .bringingUp = open ? replication->resync.running() : 0},
                          .uncommitted = open ? replication->pipeline.pendingCount() : 0,
                          .bytesInMemory = admission.bytesHeld()});
}

std::string StorageServer::Impl::metrics() {
  MetricsWriter w;
  w.counter("dfs_store_reads_total", "Reads answered.", counts.reads);
  w.counter("dfs_store_read_bytes_total", "Bytes of reads answered.", counts.readBytes);
  w.counter("dfs_store_writes_total", "Writes answered as head.", counts.writes);
  w.counter("dfs_store_write_bytes_total", "Bytes of writes answered.", counts.writeBytes);
  w.counter("dfs_store_syncs_total", "Syncs answered.", counts.syncs);
  w.counter("dfs_store_refused_total", "Requests refused.", counts.refused);
  w.counter("dfs_store_corrupt_total", "Reads that failed their checksums.", counts.corrupt);
  w.counter("dfs_store_unknown_total", "Writes with an unknown outcome.", counts.outcomesUnknown);
  w.gauge("dfs_store_admission_bytes", "Client writes in memory.",
          static_cast<double>(admission.bytesHeld()));
  w.gauge("dfs_store_view_version", "Version of the installed cluster view.",
          static_cast<double>(keeper.view().version));
  size_t localConnections = 0;
  for (auto& server : servers) localConnections += server->localConnectionCount();
  w.gauge("dfs_store_local_connections", "Authenticated connections on the local socket.",
          static_cast<double>(localConnections));
  if (heartbeat.get() == nullptr) return w.finish();
  w.counter("dfs_store_committed_total", "Updates committed.",
            replication->pipeline.committedCount());
  w.counter("dfs_store_whole_blocks_total", "Live updates sent as whole blocks.",
            replication->pipeline.wholeBlockCount());
  w.counter("dfs_store_resync_blocks_total", "Blocks sent by resync.",
            replication->resync.installedBlocks());
  w.counter("dfs_store_resync_skipped_total", "Blocks that resync found already identical.",
            replication->resync.skippedBlocks());
  w.counter("dfs_store_encoded_blocks_total", "Blocks turned into fragments.",
            cold->converter.encodedBlocks());
  w.counter("dfs_store_restored_blocks_total", "Cold blocks turned into replicas.",
            cold->converter.restoredBlocks());
  w.counter("dfs_store_decoded_bytes_total", "Bytes decoded for want of a fragment.",
            cold->reader.decodedBytes());
  w.counter("dfs_store_repaired_total", "Bad replicas repaired.", bad->repairedBlocks());
  if (scrub.get() != nullptr) {
    w.counter("dfs_store_scrubbed_total", "Blocks verified by scrubbing.", scrub->readBlocks());
  }
  w.gauge("dfs_store_bad_blocks", "Replicas on this store that fail their checksums.",
          static_cast<double>(bad->all().size()));
  w.gauge("dfs_store_lost_blocks", "Bad replicas for which no other store has a good one.",
          static_cast<double>(bad->lost()));
  w.gauge("dfs_store_uncommitted", "Updates applied and not committed.",
          static_cast<double>(replication->pipeline.pendingCount()));
  auto space = store->space();
  w.gauge("dfs_store_bytes", "Size of the disk.", static_cast<double>(space.totalBytes));
  w.gauge("dfs_store_free_bytes", "Free space on the disk.", static_cast<double>(space.freeBytes));
  w.gauge("dfs_store_blocks", "Blocks on this store.", static_cast<double>(store->blockCount()));
  return w.finish();
}

StoreSeam diskStore() {
  return {[](Env& env) { return openBlockStore(env); }, [](Env& env) { return readIdentity(env); },
          [](Env& env, StoreIdentity identity) { return writeIdentity(env, identity); }};
}

StorageServer::StorageServer(Env& env, StorageOptions options, StoreSeam seam)
    : impl_(kj::heap<Impl>(env, kj::mv(options), kj::mv(seam))) {}
StorageServer::~StorageServer() noexcept(false) {}

kj::Promise<void> StorageServer::start() {
  return impl_->start();
}
bool StorageServer::ready() {
  return impl_->heartbeat.get() != nullptr && impl_->heartbeat->registered() &&
         impl_->keeper.mayServe() && impl_->keeper.caughtUpWithChains() && impl_->broken.empty();
}
std::string StorageServer::statusJson() {
  return impl_->statusJson();
}
std::string StorageServer::metrics() {
  return impl_->metrics();
}
kj::Promise<void> StorageServer::failed() {
  return kj::mv(impl_->failed.promise);
}
kj::Promise<void> StorageServer::refused() {
  return impl_->heartbeat->refused();
}
kj::Promise<void> StorageServer::stop() {
  return impl_->stop();
}
bool StorageServer::hasStore() const {
  return impl_->store.get() != nullptr;
}
ColdData* StorageServer::cold() {
  return impl_->heartbeat.get() == nullptr ? nullptr : impl_->cold.get();
}

BlockStore& StorageServer::store() {
  return *impl_->store;
}

}  // namespace dfs
