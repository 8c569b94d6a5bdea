// Method: storage policies through the RPCs of Sessions, for trusted and restricted clients.

#include "nameserver/session/calls/policy_service.h"

#include "tests/support/nameserver/scan_by_hand.h"
#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

constexpr StoragePolicy kThreeReplicas{StorageClass::ANY, 3}, kOneReplica{StorageClass::ANY, 1};
using What = schema::Command::Do::Builder;

Errno logged(Backend& b, const std::function<void(What)>& fill, uint64_t* ino = nullptr) {
  auto command = newCommand({});
  fill(command->getRoot<schema::Command>().getDo());
  auto outcome = b.world.wait(b.replicator.propose(kj::mv(command)));
  if (ino != nullptr) *ino = outcome->getRoot<schema::Outcome>().getIno();
  return outcome->getRoot<schema::Outcome>().getErr();
}

auto creating(uint64_t parent, const char* name, schema::Kind kind) {
  return [=](What what) {
    what.initCreate().setParent(parent);
    what.getCreate().setName(meta::bytesOf(name));
    what.getCreate().setKind(kind);
    what.getCreate().setMode(0777);
  };
}

uint64_t made(Backend& b, uint64_t parent, const char* name, schema::Kind kind) {
  uint64_t ino = 0;
  EXPECT_EQ(logged(b, creating(parent, name, kind), &ino), Errno::OK);
  return ino;
}

void addPools(Backend& b) {
  // Chain 1 is of the default pool and has two replicas; chains 2 and 3 are for policies.
  logged(b, [](What what) { toWire(Uuid{5, 5}, what.initPutNode().initUuid()); });
  auto put = [](What what) {
    auto list = what.initPutChains().initChains(3);
    toWire(ChainInfo{ChainId(1), 1, 2, {}, {}}, list[0]);
    toWire(ChainInfo{ChainId(2), 1, 1, {}, {StorageClass::ANY, 1}}, list[1]);
    toWire(ChainInfo{ChainId(3), 1, 3, {}, {StorageClass::ANY, 3}}, list[2]);
  };
  EXPECT_EQ(logged(b, put), Errno::OK);
  b.cluster.hasRoom = true;
}

struct PolicyCalls : World {
  PolicyCalls() {
    kv.beforeWrite = [this](auto table, auto key, auto& next) {
      sessions->beforeWrite(table, key, next);
      surveys->beforeWrite(table, key, next);
    };
    addPools(*this);
    directory = made(*this, 1, "d", schema::Kind::DIRECTORY);
    file = made(*this, directory, "f", schema::Kind::FILE);
    for (auto* c : {&a, &b}) {
      auto request = sessions->nameServer(c->id).attachRequest();
      fillHello(request);
      request.setSession(c->id);
      request.setFresh(true);
      request.setCallback(kj::heap<Client::Callback>(c->seen));
      request.setNames(schema::Names::DELAYED);
      request.setOwnsDirectories(true);
      c->session = request.send().wait(world.scope).getSession();
    }
  }
  ~PolicyCalls() { kv.beforeWrite = nullptr; }

  auto startSet(uint64_t ino, std::optional<StoragePolicy> policy, uint32_t uid = 0) {
    auto request = a.s().setPolicyRequest();
    request.initCredentials().setUid(uid);
    request.initSet().setDirectory(ino);
    if (policy) toWire(*policy, request.getSet().initPolicy());
    return request.send();
  }
  Errno set(uint64_t ino, std::optional<StoragePolicy> policy, uint32_t uid = 0) {
    return startSet(ino, policy, uid).wait(world.scope).getErr();
  }
  auto hold(Client& c, uint64_t ino) { return acquire(c, ino).wait(world.scope); }
  auto allot(Client& c, StoragePolicy policy, bool small = false) {
    auto request = c.s().allotRequest();
    request.setBlocks(1);
    request.setSmall(small);
    toWire(policy, request.initPolicy());
    return request.send().wait(world.scope);
  }
  void commit(Client& c, StoragePolicy policy, bool relocates = false) {
    auto ids = allot(c, policy);
    BlockId block(ChainId(ids.getRanges()[0].getChain()), ids.getRanges()[0].getFirst());
    auto fill = [&](What what) {
      what.initPublish().setIno(file);
      what.getPublish().setSize(100);
      what.getPublish().setRelocates(relocates);
      toWire(RowInfo{0, block, 100, false}, what.getPublish().initRows(1)[0]);
    };
    auto lease = hold(c, file).getGrant().getSequence();
    EXPECT_EQ(apply(c, fill).wait(world.scope).getOutcome().getErr(), Errno::OK);
    release(c, file, lease);
  }
  auto nearest(uint64_t ino) {
    auto request = a.s().nearestPolicyRequest();
    request.setDirectory(ino);
    return request.send().wait(world.scope);
  }
  std::optional<HealthSentence> scannedHealth() {
    scanRequested(surveys->policies, kv, world.scope);
    for (auto& one : sessions->health()) {
      if (one.code == "POLICY_NOT_MET") return one;
    }
    return std::nullopt;
  }

  uint64_t directory = 0, file = 0;
};

TEST(PolicyService, OnlyAnAdministratorSetsWhatTheHardwareCanMeet) {
  PolicyCalls w;
  EXPECT_EQ(w.set(w.directory, kThreeReplicas, 1000), Errno::PERM);
  EXPECT_EQ(w.set(w.file, kThreeReplicas), Errno::NOT_DIR);
  EXPECT_EQ(w.set(w.directory, {{StorageClass::ANY, 200}}), Errno::INVAL);
  EXPECT_EQ(w.set(w.directory, kThreeReplicas), Errno::OK);
  w.cluster.obstacle = "too few stores";
  EXPECT_EQ(w.set(w.directory, kOneReplica), Errno::RANGE);
  EXPECT_EQ(w.set(w.directory, kThreeReplicas), Errno::OK);

  auto plan = w.a.s().planPolicyRequest();
  plan.initSet().setDirectory(w.directory);
  auto planned = plan.send().wait(w.world.scope);
  EXPECT_TRUE(fromWire(planned.getPolicy()).isDefault());
  EXPECT_EQ(planned.getBefore().getReplicas(), 3);
  auto statfs = w.a.s().statfsRequest();
  statfs.setIno(w.file);
  EXPECT_EQ(statfs.send().wait(w.world.scope).getStat().getBytesFree(), 300U);
  EXPECT_EQ(w.set(w.directory, std::nullopt), Errno::OK);
  EXPECT_EQ(w.nearest(w.directory).getPolicy().getDirectory(), 0U);
}

TEST(PolicyService, OnlyANewCodeMustFitTheHardware) {
  PolicyCalls w;
  auto set = [&w](ColdRule rule) {
    auto request = w.a.s().setPolicyRequest();
    request.initSet().setDirectory(w.directory);
    toWire(kThreeReplicas, request.getSet().initPolicy());
    toWire(rule, request.getSet().initCold());
    return request.send().wait(w.world.scope).getErr();
  };
  EXPECT_EQ(set({{9, 9}}), Errno::INVAL);
  EXPECT_EQ(set({{2, 1}, 5}), Errno::OK);
  w.cluster.obstacle = w.cluster.stripeObstacle = "too few hosts";
  EXPECT_EQ(set({{4, 2}, 5}), Errno::RANGE);
  EXPECT_EQ(set({{2, 1}, 9}), Errno::OK);
  EXPECT_EQ(w.nearest(w.directory).getPolicy().getCold().getAfterSec(), 9U);
  EXPECT_TRUE(w.sessions->policySummary().cold);
  EXPECT_EQ(set({}), Errno::OK);
  EXPECT_FALSE(w.sessions->policySummary().cold);
}

TEST(PolicyService, ListsManyInPagesAndSummarizesFew) {
  PolicyCalls w;
  constexpr size_t kCount = TreeRequests::kListedPerCall + 5;
  std::set<std::string> expected, listed;
  while (expected.size() < kCount) {
    auto name = std::to_string(expected.size());
    w.set(made(w, w.directory, name.c_str(), schema::Kind::DIRECTORY), kOneReplica);
    expected.insert(name);
  }
  w.set(1, kThreeReplicas);
  uint64_t after = 0;
  do {
    auto request = w.a.s().policiesRequest();
    request.setDirectory(w.directory);
    request.setAfter(after);
    auto page = request.send().wait(w.world.scope);
    for (auto one : page.getPolicies()) listed.insert(meta::textOf(one.getPath()));
    after = page.getNext();
  } while (after != 0);
  EXPECT_EQ(listed, expected);
  EXPECT_EQ(w.sessions->policySummary().count, kCount + 1);
  EXPECT_EQ(w.sessions->policySummary().policies.size(), PolicySummary::kListedMax);
}

TEST(PolicyService, AChangeWaitsForTheLeasesThatNameTheOldPolicy) {
  PolicyCalls w;
  for (auto policy : {std::optional(kThreeReplicas), std::optional<StoragePolicy>()}) {
    auto lease = w.hold(w.b, w.file);
    EXPECT_EQ(lease.getAttr().hasPolicy(), !policy);
    auto setting = w.startSet(w.directory, policy);
    EXPECT_FALSE(w.done(setting));
    EXPECT_EQ(w.b.seen.recalls.back().second, lease.getGrant().getSequence());
    w.release(w.b, w.file, lease.getGrant().getSequence());
    EXPECT_EQ(setting.wait(w.world.scope).getErr(), Errno::OK);
  }
}

TEST(PolicyService, OnlyARenameThatWillPassTheBorderDrainsItsTree) {
  PolicyCalls w;
  w.set(made(w, 1, "safe", schema::Kind::DIRECTORY), kThreeReplicas);
  auto lease = w.hold(w.b, w.file).getGrant().getSequence();
  auto rename = [&w]() {
    auto request = w.a.s().applyRequest();
    toWire(RequestId{w.a.id, ++w.a.sequence}, request.initCommand().initRequest());
    auto r = request.getCommand().getDo().initRename();
    r.setFromParent(1);
    r.setFromName(meta::bytesOf("d"));
    r.setToParent(w.file + 1);
    r.setToName(meta::bytesOf("d"));
    return request.send();
  };
  EXPECT_EQ(rename().wait(w.world.scope).getOutcome().getErr(), Errno::X_DEV);
  EXPECT_TRUE(w.b.seen.recalls.empty());
  // The receiver of a mirror may pass the border.
  logged(w, [&w](What what) {
    what.initChangeOffsite().setSession(w.a.id);
    MirrorInfo mirror{.directory = InodeId(w.file + 1), .id = 1, .everySec = 60, .keep = 1};
    toWire(mirror, what.getChangeOffsite().initAddMirror());
  });
  auto passing = rename();
  EXPECT_FALSE(w.done(passing));
  w.release(w.b, w.file, lease);
  EXPECT_EQ(passing.wait(w.world.scope).getOutcome().getErr(), Errno::OK);
  EXPECT_EQ(fromWire(w.hold(w.a, w.file).getAttr().getPolicy()), kThreeReplicas);
}

TEST(PolicyService, AFileThatLosesItsStrongestNameIsRecalled) {
  PolicyCalls w;
  logged(w, [&w](What what) {
    what.initLink().setIno(w.file);
    what.getLink().setParent(1);
    what.getLink().setName(meta::bytesOf("link"));
  });
  w.set(w.directory, kOneReplica);
  w.set(1, kThreeReplicas);
  EXPECT_EQ(fromWire(w.hold(w.a, w.file).getAttr().getPolicy()), kThreeReplicas);
  w.unlink(w.a, "link").wait(w.world.scope);
  w.world.pass(1);
  EXPECT_EQ(w.a.seen.recalls.size(), 1U);
}

TEST(PolicyService, TheLeaseOnANewDirectoryNamesItsPolicy) {
  PolicyCalls w;
  w.set(w.directory, kThreeReplicas);
  auto reply =
      w.apply(w.a, creating(w.directory, "new", schema::Kind::DIRECTORY)).wait(w.world.scope);
  EXPECT_TRUE(reply.hasGrant());
  EXPECT_EQ(fromWire(reply.getAttr().getPolicy()), kThreeReplicas);
}

TEST(PolicyService, IdsNeedAPolicyThatADirectoryOrAnOpenFileHas) {
  PolicyCalls w;
  EXPECT_EQ(w.allot(w.a, kThreeReplicas).getErr(), Errno::INVAL);
  w.set(w.directory, kThreeReplicas);
  EXPECT_EQ(w.allot(w.a, kThreeReplicas, true).getRanges()[0].getChain(), 3U);
  EXPECT_EQ(w.cluster.placed.back().second, FileSize::SMALL);
  w.a.seen.uses.insert(w.file);
  logged(w, [&w](What what) {
    what.initUnlink().setParent(w.directory);
    what.getUnlink().setName(meta::bytesOf("f"));
  });
  w.set(w.directory, std::nullopt);
  EXPECT_EQ(w.allot(w.a, kThreeReplicas).getErr(), Errno::OK);
  logged(w, [&w](What what) { what.initReap().initInos(1).set(0, w.file); });
  EXPECT_EQ(w.allot(w.a, kThreeReplicas).getErr(), Errno::INVAL);
}

TEST(PolicyService, TheHealthNamesADirectoryUntilItsFilesAreRelocated) {
  PolicyCalls w;
  w.set(w.directory, kThreeReplicas);
  w.commit(w.b, {});
  EXPECT_FALSE(w.nearest(w.directory).getPolicy().getIsScanned());
  auto warning = w.scannedHealth().value();
  EXPECT_FALSE(warning.notice);
  EXPECT_TRUE(warning.what.starts_with("files in /d have fewer replicas")) << warning.what;
  EXPECT_EQ(w.nearest(w.directory).getPolicy().getUnderReplicatedBytes(), 100U);

  w.commit(w.a, kThreeReplicas, true);
  EXPECT_FALSE(w.scannedHealth());
  auto lastUse = w.b.s().lastUseRequest();
  lastUse.setIno(w.file);
  EXPECT_NE(lastUse.send().wait(w.world.scope).getWriter(), Rpc::Writer::OTHER);
  w.set(w.directory, std::nullopt);
  auto notice = w.scannedHealth().value();
  EXPECT_TRUE(notice.notice);
  EXPECT_TRUE(notice.what.starts_with("files in / are not stored")) << notice.what;
}

TEST(PolicyService, ARelocationPassesASealButEvictsNobody) {
  PolicyCalls w;
  auto acquire = [&w]() {
    auto request = w.a.s().acquireRequest();
    request.setIno(w.file);
    request.setRelocates(true);
    return request.send().wait(w.world.scope).getErr();
  };
  auto lease = w.hold(w.b, w.file).getGrant().getSequence();
  logged(w, [&w](What what) {
    what.initChangeOffsite().setSession(w.b.id);
    MirrorInfo mirror{.directory = InodeId(w.directory), .id = 1, .everySec = 60, .keep = 1};
    toWire(mirror, what.getChangeOffsite().initAddMirror());
  });
  w.world.pass(2 * kSessionPeriodMs);
  EXPECT_EQ(acquire(), Errno::BUSY);
  EXPECT_TRUE(w.b.seen.recalls.empty());
  w.release(w.b, w.file, lease);
  EXPECT_EQ(w.acquire(w.a, w.file).wait(w.world.scope).getErr(), Errno::RO_FS);
  EXPECT_EQ(acquire(), Errno::OK);
}

struct RestrictedIds : LeaseLayer {
  using LeaseLayer::LeaseLayer;
  StorageCalls storage{env.clock, queries, replicator, cluster, stamper, table, grace, leases};
};

TEST(PolicyService, ARestrictedMachineGetsIdsOnlyForWhatItCanWrite) {
  Rig<RestrictedIds> r;
  addPools(r);
  auto top = made(r, 1, "top", schema::Kind::DIRECTORY);
  auto outside = made(r, 1, "outside", schema::Kind::DIRECTORY);
  auto store = r.queries.store();
  meta::setOwnPolicy(store, InodeId(made(r, top, "below", schema::Kind::DIRECTORY)), kOneReplica);
  meta::setOwnPolicy(store, InodeId(outside), kThreeReplicas);
  auto caller = r.connect(r.a);
  r.table.find(kSessionA)->restrictions = Restrictions{.subtree = InodeId(top)};
  auto chainFor = [&](StoragePolicy policy, uint32_t onChain = 0) {
    auto params = r.make<Rpc::AllotParams>();
    auto results = r.make<Rpc::AllotResults>();
    params.setBlocks(1);
    toWire(policy, params.initPolicy());
    if (onChain != 0) params.initOnChains(1).set(0, onChain);
    auto err = r.finish(r.storage.allot(caller, params, results));
    return err == Errno::PERM ? 0 : results.getRanges()[0].getChain();
  };
  EXPECT_EQ(chainFor({}), 1U);
  EXPECT_EQ(chainFor(kOneReplica), 2U);
  EXPECT_EQ(chainFor(kThreeReplicas), 0U);
  EXPECT_EQ(chainFor({}, 2), 2U);
  EXPECT_EQ(chainFor({}, 3), 1U);
  r.hold(kSessionA, InodeId(made(r, outside, "linked", schema::Kind::FILE)));
  EXPECT_EQ(chainFor(kThreeReplicas), 3U);

  auto clone = r.make<schema::Command>();
  clone.getDo().initClone().setAnyPool(true);
  EXPECT_EQ(r.leases.confinementOf(kSessionA)->command(clone), Errno::PERM);
}

}  // namespace
}  // namespace dfs::sessions_test
