// The client's lower layers against the fake cluster, without the objects above them.

#include "fuse-client/file/block_map_resolver.h"
#include "fuse-client/file/lease_recalls.h"
#include "fuse-client/file/read_retries.h"
#include "fuse-client/file/reader.h"
#include "fuse-client/remote/update_sender.h"
#include "fuse-client/write/block_writer.h"
#include "tests/support/client/fake_cluster.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

struct SessionAlone : SessionListener, kj::TaskSet::ErrorHandler {
  kj::Promise<void> attaching() override { return note("attaching"); }
  void attached(bool) override { events += "attached "; }
  kj::Promise<void> beforeClaims(schema::Session::Client) override { return kj::READY_NOW; }
  void logSynced(const Moment&) override {}
  Claims claims() override { return held; }
  void renewed(uint64_t, uint64_t, bool) override {}
  bool hasCacheRight() override { return false; }
  void disconnected() override { events += "disconnected "; }
  void ended(SessionId) override { events += "ended "; }
  void recall(InodeId, uint64_t) override {}
  std::vector<InodeId> stillUsed(const std::vector<InodeId>&) override { return {}; }
  kj::Promise<void> invalidate(schema::Callback::DropParams::Reader,
                               schema::Callback::DropResults::Builder) override {
    return note("invalidate");
  }
  kj::Promise<void> report(InodeId, uint64_t, schema::Callback::ReportResults::Builder) override {
    return kj::READY_NOW;
  }
  void addInheritedWork(schema::Session::TakeOverParams::Builder) override {}
  void tookOver(schema::Session::TakeOverResults::Reader) override {}
  void accessed(schema::Callback::AccessedParams::Reader) override {}
  void recallLocks(InodeId) override {}
  void breakLocks(const FileLock&) override {}
  kj::Promise<void> prepareHandover() override { return note("handover"); }
  void taskFailed(kj::Exception&& e) override { ADD_FAILURE() << e.getDescription().cStr(); }

  kj::Promise<void> note(const std::string& event) {
    events += event + " ";
    return kj::READY_NOW;
  }
  void start() {
    session.start(*this);
    world.wait(session.ready());
  }

  SimWorld world{1};
  fake::Cluster cluster{world};
  kj::Own<SimProcess> process = world.machine("client").process("/data");
  Env& env = process->env;
  std::string events;
  Claims held;
  kj::Own<kj::TaskSet> tasks =
      kj::heap<kj::TaskSet>(*this);  // tests reset it before what it uses goes
  Session session{
      env, {.nameservers = {"servers:7000"}, .host = "client", .what = "a test"}, *tasks};
};

TEST(Session, AReconnectKeepsTheSessionAndClaimsItsLeases) {
  SessionAlone s;
  KJ_DEFER(s.tasks = nullptr);
  s.start();
  auto id = s.session.id();
  s.cluster.inodes[2].sequence = 1;
  s.held.leases.push_back({InodeId(2), 1, false});
  s.session.disconnect(s.session.connection());
  EXPECT_FALSE(s.session.leaseValid());
  s.world.wait(s.session.whenValid());
  EXPECT_EQ(s.events, "attaching attached disconnected attaching attached ");
  EXPECT_EQ(s.session.id(), id);
  EXPECT_EQ(s.session.era(), 1u);
  EXPECT_EQ(s.cluster.claimed, 1u);
}

TEST(Session, ItsEndBeginsAnotherEraWithNewRequestIds) {
  SessionAlone s;
  KJ_DEFER(s.tasks = nullptr);
  s.start();
  Session::Request before(s.session);
  s.cluster.endSession(s.session.id().value);
  s.world.wait(s.session.renewal());
  s.world.wait(s.session.whenValid());
  EXPECT_EQ(s.events, "attaching attached ended attaching attached ");
  EXPECT_EQ(s.session.era(), 2u);
  Session::Request after(s.session);
  EXPECT_NE(after.id().client, before.id().client);
  EXPECT_EQ(s.session.requestsInFlight(), 1u);
}

TEST(Session, ItRefusesANameServerThatIsOlderThanThePreviousRelease) {
  SessionAlone s;
  KJ_DEFER(s.tasks = nullptr);
  s.cluster.release = 0;
  s.cluster.commitsAccess = false;
  auto failure = kj::runCatchingExceptions([&]() { s.start(); });
  ASSERT_TRUE(failure != nullptr);
  EXPECT_STREQ(KJ_ASSERT_NONNULL(failure).getDescription().cStr(),
               "the name servers are older than 0.12.0, or their last upgrade was not finalized: "
               "upgrade them first");
  EXPECT_FALSE(s.session.attached());
}

TEST(Session, ItAcceptsANameServerOfThePreviousRelease) {
  SessionAlone s;
  KJ_DEFER(s.tasks = nullptr);
  s.cluster.release = 0;
  s.cluster.view.format = kServedFormatMin;
  s.start();
  EXPECT_TRUE(s.session.attached());
  EXPECT_EQ(s.cluster.clientRelease, kRelease);
}

TEST(Session, ItAcceptsANameServerThatNamesItsReleaseAndSetsNoFlags) {
  SessionAlone s;
  KJ_DEFER(s.tasks = nullptr);
  s.cluster.commitsAccess = false;
  s.start();
  EXPECT_TRUE(s.session.attached());
}

struct DataPath : SessionAlone {
  DataPath() {
    credits.setListener(flusher);
    mutations.setListener(recalls);
    cluster.inodes[2].mode = cluster.inodes[3].mode = 0644;
    start();
  }
  ~DataPath() noexcept(false) { tasks = nullptr; }
  kj::Own<File> file() { return files.get(InodeId(2)); }
  LeasedFile acquire(uint64_t ino = 2) {
    return kj::mv(*world.wait(leases.acquire(*files.get(InodeId(ino)))));
  }
  void write(kj::StringPtr text) {
    auto leased = acquire();
    EXPECT_TRUE(world.wait(leased.wait(blocks.write(leased, 0, text.asBytes(), {}))).ok());
  }
  void loseLease() {
    file()->lease().sessionEnded(session.era() + 1);
    files.dropLease(*file());
  }
  std::string read() {
    auto data = world.wait<Outcome<kj::Array<kj::byte>>>(reader.read(file(), 0, 100));
    return data.ok() ? std::string(data->begin(), data->end()) : nameOf(data.err()).cStr();
  }

  StorageClient storage{env, session};
  KernelCache kernel{env.clock};
  LeaseRegistry registry;
  MetadataCache cache{env.clock, kernel, registry};
  QuotaCredits credits{session, *tasks};
  Accesses accesses{env.clock, AccessTimes::NEVER, false};
  OpLog oplog{session, cache, *tasks};
  DirectoryLeases directories{session, kernel, cache, oplog, registry, accesses, *tasks};
  WriteBehind writeBehind{session, cache, oplog, directories, credits, *tasks};
  Mutations mutations{session, kernel, cache, oplog, directories, writeBehind, *tasks};
  MetadataClient metadata{session, kernel, cache, oplog};
  BlockIdCache blockIds{session, mutations, *tasks};
  FileTable files{session.clock(), kernel.inodes(), registry, *tasks};
  Flusher flusher{session,  storage.syncer(), kernel, oplog, mutations,
                  blockIds, accesses,         files,  *tasks};
  FileLeases leases{env, session, cache, directories, mutations, metadata, files, flusher, *tasks};
  LeaseRecalls recalls{env,      session,  storage, kernel,  oplog,  directories, metadata,
                       accesses, blockIds, files,   flusher, leases, *tasks};
  Reader reader{env, session, storage.reader(), cache, metadata, files.recentWrites(), *tasks};
  BlockWriter blocks{env, session, storage, kernel, oplog, metadata, blockIds, credits, files};
};

TEST(Flusher, PublishesNothingThatTheStoresHaveLost) {
  struct : Flusher::Listener {
    void interrupt(File& /*file*/, Flusher::Cause cause) override { causes.push_back(cause); }
    std::vector<Flusher::Cause> causes;
  } interruptions;
  DataPath d;
  d.flusher.setListener(interruptions);
  d.write("lost");
  d.cluster.powerCut(0);
  d.cluster.powerCut(1);
  EXPECT_EQ(d.world.wait(d.flusher.publish(d.file())), Errno::IO);
  EXPECT_EQ(d.cluster.published, 0u);
  EXPECT_EQ(interruptions.causes, std::vector{Flusher::Cause::STORES});
}

TEST(FileLeases, ARecallPublishesBeforeItReleases) {
  DataPath d;
  d.write("hello");
  EXPECT_EQ(d.read(), "hello");
  EXPECT_EQ(d.cluster.inodes[2].size, 0u);
  d.recalls.recall(InodeId(2), d.file()->leaseSequence());
  d.world.pass(1000);
  EXPECT_EQ(d.cluster.inodes[2].holder, 0u);
  EXPECT_EQ(d.cluster.inodes[2].size, 5u);
  EXPECT_EQ(d.read(), "hello");
  EXPECT_EQ(d.cluster.rowsCalls, 1u);
}

struct MapPath : DataPath {
  Task<Outcome<ResolvedMap>> resolving() { return maps.resolve(*opened, 0, 100); }
  ResolvedMap resolve() { return kj::mv(*resolving().wait(world.scope)); }

  kj::Own<File> opened = file();
  BlockMapResolver maps{session, cache, metadata, *tasks};
};

TEST(BlockMapResolver, ALeasedMapCostsNoRpcAndDelaysARecallUntilItExpires) {
  MapPath d;
  d.write("hello");
  auto map = d.resolve();
  EXPECT_TRUE(map.isLeased());
  EXPECT_EQ(map.blocks().size(), 5U);
  EXPECT_EQ(d.cluster.rowsCalls, 0U);
  d.recalls.recall(InodeId(2), d.file()->leaseSequence());
  d.world.pass(200);
  EXPECT_TRUE(map.isCurrent());
  map.expire();
  EXPECT_FALSE(map.isCurrent());
  d.world.pass(1000);
  EXPECT_EQ(d.cluster.inodes[2].holder, 0U);
}

TEST(BlockMapResolver, AMapEndsWithItsLeaseOrARestartOfReads) {
  MapPath d;
  d.write("hello");
  auto map = d.resolve();
  d.file()->io().restartReads();
  EXPECT_FALSE(map.isCurrent());
  map.ignoreRestarts();
  EXPECT_TRUE(map.isCurrent());
  d.loseLease();
  map.ignoreRestarts();
  EXPECT_FALSE(map.isCurrent());
}

TEST(BlockMapResolver, ReadsThatArriveTogetherShareOneRpc) {
  MapPath d;
  d.cluster.inodes[2].size = 7;
  EXPECT_FALSE(d.resolve().isCurrent());  // the block size comes first
  auto first = d.resolving();
  auto second = d.resolve();
  EXPECT_TRUE(kj::mv(first).wait(d.world.scope)->isCurrent());
  EXPECT_FALSE(second.isLeased());
  EXPECT_EQ(second.blocks().size(), 7U);
  EXPECT_EQ(d.cluster.rowsCalls, 1U);
}

TEST(ReadRetries, ABlockIsLostOnceNoNewerMapCanExplainItsAbsence) {
  std::vector<ReadSlice> slices{{.stored = 1, .block = BlockId(1)}};
  std::vector<ReadSlice> moved{{.stored = 1, .block = BlockId(2)}};
  DataVersion version{1, 1}, newer{1, 2};
  ReadRetries retries;
  EXPECT_FALSE(retries.isExhausted({}, {}, false));
  retries.noteMissing(slices, version);
  EXPECT_TRUE(retries.isExhausted(slices, version, false));
  EXPECT_FALSE(retries.isExhausted(moved, version, false));
  EXPECT_FALSE(retries.isExhausted(slices, newer, false));
  EXPECT_FALSE(retries.isExhausted(slices, version, true));
  for (int i = 0; i < 15; ++i) retries.noteMissing(slices, version);
  EXPECT_TRUE(retries.isExhausted(slices, newer, false));
  EXPECT_TRUE(retries.isExhausted(slices, version, true));
}

struct UpdatePath : SessionAlone {
  UpdatePath() {
    start();
    world.wait<void>(session.viewAtLeast(session.sessionView()));
    chain = *session.view().chain(ChainId(1));
    plain.block = BlockId(chain.id, 1);
    spans.block = BlockId(chain.id, 2);
  }
  ~UpdatePath() noexcept(false) { tasks = nullptr; }
  kj::Promise<Errno> send(const BlockUpdate& update) {
    return sender.send(chain, update, {}, window.take(), true).then([](auto&& r) { return r.err; });
  }

  StoreCalls calls{env, session};
  RequestWindow window{kBlockWindow};
  UpdateSender sender{session, calls, window};
  ChainInfo chain;
  BlockUpdate plain = BlockUpdate::write(0, kj::StringPtr("ab").asBytes());
  BlockUpdate spans{.spans = {{0, 1}, {5, 1}}, .data = plain.data};
};

TEST(UpdateSender, SmallUpdatesOfOneTurnShareOneRpc) {
  UpdatePath d;
  EXPECT_EQ(d.world.wait(d.send(d.plain)), Errno::OK);  // connects
  auto first = d.send(d.plain), second = d.send(d.spans);
  EXPECT_EQ(d.world.wait(kj::mv(first)), Errno::OK);
  EXPECT_EQ(d.world.wait(kj::mv(second)), Errno::OK);
  EXPECT_EQ(d.calls.counts().calls, 2U);
  EXPECT_EQ(d.cluster.stores[0].blocks[d.spans.block.value].size(), 6U);
}

constexpr auto kSharedLock = LeasedFile::Mode::SHARED;
constexpr auto kExclusiveLock = LeasedFile::Mode::EXCLUSIVE;

TEST(LeasedFile, ARecallWaitsForTheGuard) {
  DataPath d;
  {
    auto leased = d.acquire();
    EXPECT_TRUE(d.directories.isExclusive(InodeId(2)));
    d.recalls.recall(InodeId(2), d.file()->leaseSequence());
    d.world.pass(200);
    EXPECT_TRUE(leased.valid());
    EXPECT_TRUE(d.registry.isHeld(InodeId(2)));
    EXPECT_FALSE(d.directories.isExclusive(InodeId(2)));
  }
  d.world.pass(200);
  EXPECT_FALSE(d.registry.isHeld(InodeId(2)));
  EXPECT_EQ(d.cluster.inodes[2].holder, 0U);
}

TEST(LeasedFile, AnExclusiveLockWaitsForAllSharedOnes) {
  DataPath d;
  auto first = d.acquire(), last = d.acquire();
  auto second = kj::heap(first.share());
  EXPECT_EQ(d.world.wait(first.lock(kSharedLock)), Errno::OK);
  EXPECT_EQ(d.world.wait(second->lock(kSharedLock)), Errno::OK);
  auto locked = last.lock(kExclusiveLock);
  first.unlock();
  EXPECT_FALSE(locked.poll(d.world.scope));
  second = nullptr;
  EXPECT_EQ(d.world.wait(kj::mv(locked)), Errno::OK);
}

TEST(LeasedFile, NoticesALossBetweenTheEndOfAStepAndItsCaller) {
  using Step = kj::Promise<Errno> (*)(LeasedFile&);
  const Step steps[] = {
      [](LeasedFile& f) { return f.wait(kj::Promise<Errno>(Errno::OK)); },
      [](LeasedFile& f) { return f.lock(kSharedLock); },
      [](LeasedFile& f) { return f.lockCommits(); },
      [](LeasedFile& f) { return f.lockForClone(f, 0); },
      [](LeasedFile& f) { return f.lockBlock(0).then([](auto&& lock) { return lock.err(); }); },
      [](LeasedFile& f) { return f.loadRows(0, 0); },
      [](LeasedFile& f) { return f.zeroGap(0, 1); },
      [](LeasedFile& f) { return f.commit(); },
      [](LeasedFile& f) { return f.sync(false); },
  };
  for (const auto& step : steps) {
    SCOPED_TRACE(&step - steps);
    DataPath d;
    auto leased = d.acquire();
    EXPECT_EQ(d.world.wait(step(leased)), Errno::OK);
    leased.unlock();
    auto result = step(leased);
    ASSERT_TRUE(result.poll(d.world.scope));
    d.loseLease();
    EXPECT_EQ(d.world.wait(kj::mv(result)), Errno::IO);
  }
}

TEST(LeasedFile, ChangesNothingUnderTheNextSessionsLease) {
  DataPath d;
  auto old = d.acquire();
  auto oldEra = d.session.era();
  d.loseLease();
  d.cluster.endSession(d.session.id().value);
  d.world.wait(d.session.renewal());
  auto next = d.acquire();
  EXPECT_TRUE(next.valid());
  EXPECT_FALSE(old.valid());
  EXPECT_ANY_THROW(old.updateMtime());
  EXPECT_ANY_THROW(old.blockWritten(0, BlockId(1), {}));
  EXPECT_ANY_THROW(old.share());
  EXPECT_FALSE(d.file()->dirty());
  EXPECT_EQ(d.world.wait(next.lock(kSharedLock, oldEra)), Errno::IO);
}

TEST(LeasedFile, UnderTheCommitLockItCommitsButTakesNoOtherLock) {
  DataPath d;
  d.write("hello");
  auto leased = d.acquire();
  EXPECT_EQ(d.world.wait(leased.lockCommits()), Errno::OK);
  EXPECT_ANY_THROW((void)leased.lock(kSharedLock));
  EXPECT_ANY_THROW((void)leased.lockBlock(0));
  EXPECT_ANY_THROW((void)leased.sync(false));
  EXPECT_EQ(d.world.wait(leased.commit()), Errno::OK);
  EXPECT_EQ(d.cluster.inodes[2].size, 5U);
}

TEST(LeasedFile, OppositeClonesDoNotDeadlockAndNeedBothLeases) {
  DataPath d;
  auto from = d.acquire(3), to = d.acquire(2), backFrom = d.acquire(2), backTo = d.acquire(3);
  auto forth = to.lockForClone(from, 0);
  auto back = backTo.lockForClone(backFrom, 0);
  ASSERT_TRUE(forth.poll(d.world.scope));
  EXPECT_FALSE(back.poll(d.world.scope));
  to.unlock();
  from.unlock();
  EXPECT_EQ(d.world.wait(kj::mv(back)), Errno::OK);
  d.loseLease();
  EXPECT_TRUE(from.valid());
  EXPECT_FALSE(backTo.valid());
}

}  // namespace
}  // namespace dfs
