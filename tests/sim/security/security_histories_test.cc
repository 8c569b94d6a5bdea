// Rules A1 to A13: joining, roles, strangers, revocation, rotation, restores and conversion, over real TLS.

#include "nameserver/backup/dump.h"
#include "tests/sim/secure_history.h"
#include "tests/support/nameserver/hellos.h"
#include "tools/restore/restore.h"

#include <capnp/dynamic.h>

namespace dfs {
namespace {

testing::AssertionResult mentions(const std::string& text, std::string_view part) {
  if (text.find(part) != std::string::npos) return testing::AssertionSuccess();
  return testing::AssertionFailure() << '"' << text << "\" lacks \"" << part << '"';
}

struct Secured : SecureHistory {
  using SecureHistory::SecureHistory;

  std::string storeAddress(uint32_t i) {
    auto now = KJ_ASSERT_NONNULL(view());
    for (auto& [id, node] : now.nodes) {
      if (node.name == storeName(i)) return node.addresses.at(0);
    }
    KJ_FAIL_ASSERT("no such store", i);
  }
  std::string refusalAtNames(const std::string& machine) {
    // Empty: it is admitted.
    std::string why;
    auto failure = kj::runCatchingExceptions([&]() {
      auto caller = connect(machine, leaderAddress());
      why = failureOf(caller.names().nameServerRequest());
    });
    KJ_IF_MAYBE(e, failure) why = e->getDescription();
    return why;
  }
  std::string dumpText() {
    auto admin = connect("admin", leaderAddress());
    auto dump = admin.names().adminRequest().send().getAdmin().dumpRequest().send().getDump();
    for (std::string all;;) {
      auto piece = send(dump.nextRequest());
      if (piece.getData().size() == 0) return all;
      all += asString(piece.getData());
    }
  }
  RecoveryPhrase phrase() {
    return parseRecoveryPhrase(
               administer([](auto s) { return s.phraseRequest(); }).getPhrase().cStr())
        .value();
  }
  Authority restore(const std::string& backup, const std::string& secret) {
    loseNameDisk(0);
    auto process = machineOf("names").process("/name");
    kj::ArrayInputStream in(asBytes(backup));
    get<DumpInfo>(loadNames(process->env, in));
    auto kv = get(process->env.disk.openKv("store"));
    auto authority = meta::restoreAuthority(*kv, secret);
    KJ_REQUIRE(get(kv->commit()) == Errno::OK);
    return authority;
  }
  capnp::Response<Security::CloseResults> close() {
    return administer([](auto s) { return s.closeRequest(); });
  }
};

TEST(Security, AClosedClusterServesItsMachinesThroughAFailover) {
  Secured c(3);
  c.restartClientAs(1, Role::CLIENT);
  c.save(1, "before");
  c.killName(c.leader().value());
  c.save(1, "after");
  c.expectSaved(0, "before");
  c.expectSaved(0, "after");
  EXPECT_TRUE(c.securityStatus()["keyless"].size() <= 1) << "at most the member that is down";
}

TEST(Security, AMachineWithoutAKeyIsToldWhatToDoByEveryDaemon) {
  Secured c;
  EXPECT_TRUE(mentions(c.refusalAtNames("stranger"), "dfs invite"));
  auto caller = c.connect("stranger", c.storeAddress(0));
  EXPECT_TRUE(isDenial(c.failureOf(caller.store().storageRequest())));
}

TEST(Security, AForeignCertificateIsRefusedInBothDirections) {
  Secured c;
  auto ours = c.machineOf("admin").keys->all[0];
  auto forged = issueServerKeys(Authority::create(ours.cluster, newSecret()), "forged");
  c.machineOf("forger").keys = SimKeys{{forged}};
  EXPECT_TRUE(mentions(c.refusalAtNames("forger"), "no certificate of the authority"));

  // Now it accepts the server.
  forged.authority = ours.authority;
  c.machineOf("forger").keys = SimKeys{{forged}};
  EXPECT_TRUE(mentions(c.refusalAtNames("forger"), "does not list this machine"));
}

TEST(Security, AFollowerThatLagsDoesNotRefuseAMachineThatHasJustJoined) {
  Secured c(3);
  auto follower = (c.leader().value() + 1) % 3;
  auto invitation = c.invite(Role::CLIENT);
  invitation.addresses = {c.leaderAddress()};
  c.isolate(c.nameMachine(follower));
  ASSERT_EQ(c.get(c.joining("web", invitation)).err, Errno::OK);
  auto caller = c.connect("web", c.nameAddress(follower));
  auto answer = caller.names().groupRequest().send().ignoreResult().eagerlyEvaluate(nullptr);
  c.pass(200);
  c.unisolate(c.nameMachine(follower));
  EXPECT_TRUE(c.done(2'000, kj::mv(answer)));
}

TEST(Security, AClientCannotPoseAsAServerAndNobodyIsDowngraded) {
  Secured c;
  c.join("web", Role::CLIENT);
  for (auto* impostor : {"web", "keyless"}) {
    auto process = c.machineOf(impostor).process("/");
    if (auto* trust = process->env.network.trust())
      trust->useCluster(c.machineOf("web").keys->all[0].cluster);
    auto address = std::string(impostor) + ":7400";
    auto server = c.get(serveRpc(process->env, address, [](const RpcCaller&) { return nullptr; }));
    c.machineOf("client1").keys->all[0].addresses.push_back(address);
    EXPECT_ANY_THROW(c.connect("client1", address)) << impostor;
  }
}

TEST(Security, AnInvitationAdmitsOneMachineWithinItsTime) {
  Secured c(3);
  auto invitation = c.invite(Role::CLIENT);
  auto key = newPrivateKey(), other = newPrivateKey();
  auto first = c.joining("a", invitation, key), second = c.joining("b", invitation, other);
  auto a = c.get(kj::mv(first)), b = c.get(kj::mv(second));
  ASSERT_NE(a.err == Errno::OK, b.err == Errno::OK);
  EXPECT_TRUE(mentions(a.why + b.why, "has been used already"));
  EXPECT_EQ(c.get(c.joining("a", invitation, a.err == Errno::OK ? key : other)).err, Errno::OK);

  auto wrong = c.invite(Role::CLIENT), late = c.invite(Role::CLIENT), foreign = wrong;
  wrong.secret[0] ^= 1;
  EXPECT_TRUE(mentions(c.get(c.joining("c", wrong)).why, "does not know this invitation"));
  foreign.authority.low ^= 1;
  EXPECT_TRUE(mentions(c.get(c.joining("c", foreign)).why, "belongs to another cluster"));
  for (uint32_t i = 0; i < 3; ++i) c.machineOf(c.nameMachine(i)).clock.wallOffsetSec += 3'601;
  c.pass(2'000);
  EXPECT_TRUE(mentions(c.get(c.joining("c", late)).why, "has expired"));
}

TEST(Security, AJoinSurvivesTheDeathOfTheLeaderAtAnyMoment) {
  Secured c(3);
  for (uint64_t us = 0; us < 6'000; us += 750) {
    auto machine = "m" + std::to_string(us);
    auto joined = c.joining(machine, c.invite(Role::CLIENT));
    auto leader = c.leader().value();
    c.world.wait(c.world.time.timer.afterDelay(us * kj::MICROSECONDS));
    c.powerCutName(leader);
    EXPECT_EQ(c.get(kj::mv(joined)).err, Errno::OK) << us;
    c.startName(leader);
    ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
    EXPECT_EQ(c.refusalAtNames(machine), "");
  }
}

TEST(Security, AWrongRoleIsToldWhereToRunTheCommand) {
  Secured c;
  c.join("web", Role::CLIENT);
  auto names = c.connect("web", c.leaderAddress());
  auto admin = names.names().adminRequest().send().getAdmin();
  EXPECT_EQ(c.failureOf(admin.statusRequest()), "");
  EXPECT_TRUE(mentions(c.failureOf(admin.dumpRequest()), "Do it on a server"));
  EXPECT_TRUE(isDenial(c.failureOf(names.security().phraseRequest())));

  c.pass(100);
  auto store = c.connect("web", c.storeAddress(0));
  auto via = store.store().viaRequest();
  via.setNode(static_cast<uint32_t>(KJ_ASSERT_NONNULL(c.view()).nodes.rbegin()->first.value));
  auto relayed = c.send(kj::mv(via)).getDoor();
  EXPECT_TRUE(isDenial(c.failureOf(relayed.replicaRequest()))) << "a relay lends no rights";
}

TEST(Security, NoRoleCanSendTheNameServersOwnCommands) {
  const std::set<std::string> ofClients = {"create",   "link",     "unlink",       "rename",
                                           "setattr",  "publish",  "punch",        "clone",
                                           "setxattr", "accessed", "deleteOrphans"};
  const std::set<std::string> ofTheLeader = {"nothing",
                                             "createCluster",
                                             "reap",
                                             "trim",
                                             "reclaimed",
                                             "startSession",
                                             "endSession",
                                             "allot",
                                             "putNode",
                                             "putChains",
                                             "forgetSession",
                                             "beginTerm",
                                             "leapAhead",
                                             "setKeeping",
                                             "expire",
                                             "purge",
                                             "raiseFormat",
                                             "noteHolders",
                                             "changeAccess",
                                             "countUsage",
                                             "setQuota",
                                             "changeSnapshots",
                                             "collectSnapshots",
                                             "correctHoles",
                                             "changeOffsite",
                                             "setLoadLimit",
                                             "setPolicy",
                                             "setProtection",
                                             "setFindings"};
  for (auto field : capnp::Schema::from<schema::Command::Do>().getUnionFields()) {
    std::string name = field.getProto().getName();
    ASSERT_EQ(ofClients.count(name) + ofTheLeader.count(name), 1) << name << " has no row";
    capnp::MallocMessageBuilder message;
    auto command = message.initRoot<schema::Command>();
    toWire(RequestId{1, 1}, command.initRequest());
    capnp::toDynamic(command.getDo()).clear(field);
    EXPECT_EQ(checkClientCommand(command, SessionId(1)) == Errno::OK, ofClients.contains(name))
        << name;
  }
}

TEST(Security, OnlyItsMachineTakesOrEndsASession) {
  Secured c;
  c.join("web", Role::CLIENT);
  auto made = c.makeWritten("f", "unsynced");
  auto caller = c.connect("web", c.leaderAddress());
  auto names = caller.names().nameServerRequest().send().getNameServer();
  auto sessions = KJ_ASSERT_NONNULL(c.view()).sessions;
  ASSERT_EQ(sessions.size(), 2);
  for (auto session : sessions) {
    for (bool fresh : {false, true}) {
      auto attach = names.attachRequest();
      fillHello(attach);
      attach.setSession(session.value);
      attach.setFresh(fresh);
      EXPECT_EQ(c.send(kj::mv(attach)).getErr(), Errno::STALE);
    }
    auto died = names.diedRequest();
    died.setSession(session.value);
    EXPECT_EQ(c.send(kj::mv(died)).getErr(), Errno::STALE);
  }
  EXPECT_FALSE(c.lossTold(made));
  EXPECT_EQ(KJ_ASSERT_NONNULL(c.view()).sessions, sessions);
}

TEST(Security, AThousandSilentStrangersAreBoundedAndCauseNoElection) {
  Secured c(3);
  auto term = c.member(c.leader().value())->replicator().term();
  auto stranger = c.machineOf("stranger").process("/");
  std::vector<kj::Own<kj::AsyncIoStream>> streams;
  std::vector<kj::Promise<void>> reading;
  size_t open = 0;
  char byte = 0;
  kj::Vector<kj::Promise<void>> dials;
  for (int i = 0; i < 1'000; ++i) {
    dials.add(stranger->env.network.connect(c.leaderAddress())
                  .then([&](kj::Own<kj::AsyncIoStream> stream) {
                    ++open;
                    reading.push_back(attempt(stream->tryRead(&byte, 1, 1))
                                          .then([&](auto&&) { --open; })
                                          .eagerlyEvaluate(nullptr));
                    streams.push_back(kj::mv(stream));
                  }));
  }
  ASSERT_TRUE(c.done(1'000, kj::joinPromises(dials.releaseAsArray())));
  c.pass(1'500);
  EXPECT_LE(open, 256);
  EXPECT_EQ(c.refusalAtNames("client1"), "") << "members still get in";
  c.pass(5'000);
  EXPECT_EQ(open, 0);
  EXPECT_EQ(c.member(c.leader().value())->replicator().term(), term);
}

TEST(Security, AStrangerGetsSixteenKibibytesAndFiveSeconds) {
  Secured c;
  auto large = c.connect("stranger", c.leaderAddress()),
       slow = c.connect("stranger", c.leaderAddress());
  auto request = large.security().enrollRequest();
  request.initSecret(20'000);
  EXPECT_TRUE(mentions(c.failureOf(kj::mv(request)), "more than a stranger may"));
  EXPECT_EQ(c.failureOf(slow.names().securityRequest()), "");
  EXPECT_TRUE(c.done(5'100, slow.connection->onDisconnect()));
}

TEST(Security, RevocationHoldsWithinFiveSecondsEvenAtAStoreThatIsCutOff) {
  Secured c;
  c.restartClientAs(1, Role::CLIENT);
  c.save(1, "f");
  auto view = KJ_ASSERT_NONNULL(c.view());
  std::vector<Secured::Caller> stores;
  stores.reserve(3);
  for (uint32_t i = 0; i < 3; ++i) stores.push_back(c.connect("client2", c.storeAddress(i)));
  auto serves = [&](Secured::Caller& store) {
    // A sync is refused like a read, and needs no block.
    return std::ranges::any_of(view.chains, [&](auto& chain) {
      auto request = store.store().storageRequest().send().getStorage().syncRequest();
      request.initAt().setCluster(view.cluster.low);
      auto at = request.initChains(1)[0];
      at.setChain(static_cast<uint32_t>(chain.first.value));
      at.setEpoch(chain.second.epoch);
      bool ok = false;
      kj::runCatchingExceptions([&]() { ok = c.send(kj::mv(request)).getErr() == Errno::OK; });
      return ok;
    });
  };
  for (auto& store : stores) ASSERT_TRUE(serves(store));

  c.isolate("store1");
  auto beganNs = c.world.time.nowNs();
  EXPECT_EQ(c.revoke("client2").getErr(), Errno::OK);
  EXPECT_LT(c.world.time.nowNs() - beganNs, 5'000'000'000);
  for (auto& store : stores) EXPECT_FALSE(serves(store));
  EXPECT_TRUE(isRevocation(c.refusalAtNames("client2")));
  EXPECT_EQ(KJ_ASSERT_NONNULL(c.view()).sessions.size(), 1);
  c.expectSaved(0, "f");
}

TEST(Security, RevokingTheLeaderMovesLeadershipAndMakesItsSecretWorthless) {
  Secured c(3);
  c.save(0, "f");
  auto stolen = c.member(0)->queries().access().authority().value();
  auto victim = c.leader().value();
  auto answer = c.revoke(c.nameMachine(victim));
  ASSERT_EQ(answer.getErr(), Errno::OK) << answer.getText().cStr();
  EXPECT_NE(parseRecoveryPhrase(answer.getPhrase().cStr()).value().secret, stolen.secret);
  c.pass(3'000);
  EXPECT_NE(c.leader().value(), victim);
  EXPECT_EQ(c.member(c.leader().value())->replicator().configuration().members.size(), 2);

  auto minted = issueServerKeys(stolen, "minted");
  c.machineOf("minted").keys = SimKeys{{minted}};
  EXPECT_TRUE(isDenial(c.refusalAtNames("minted")));
  c.machineOf("impostor").keys = SimKeys{{minted}};
  auto process = c.machineOf("impostor").process("/");
  process->env.network.trust()->useCluster(minted.cluster);
  auto server =
      c.get(serveRpc(process->env, "impostor:7400", [](const RpcCaller&) { return nullptr; }));
  c.machineOf("client1").keys->all[0].addresses.emplace_back("impostor:7400");
  EXPECT_ANY_THROW(c.connect("client1", "impostor:7400"))
      << "the client has stored the new authority";
  c.expectSaved(1, "f");
}

TEST(Security, TheLastReplicasAreNotRevokedWithoutForce) {
  Secured c;
  EXPECT_EQ(c.revoke("admin").getErr(), Errno::REFUSED);
  EXPECT_EQ(c.revoke("names").getErr(), Errno::REFUSED);
  c.killStore(0);
  c.pass(10'000);
  EXPECT_EQ(c.revoke("store2").getErr(), Errno::BUSY);
  EXPECT_EQ(c.revoke("store2", true).getErr(), Errno::OK);
}

TEST(Security, MachinesThatMissedRotationsComeBackWithoutJoiningAgain) {
  Secured c(3);
  auto unsynced = c.makeWritten("open", "unsynced");
  auto voided = c.invite(Role::CLIENT);
  auto absent = (c.leader().value() + 1) % 3;
  c.killName(absent);
  c.killStore(0);
  c.killClient(1);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(c.administer([](auto s) { return s.rotateRequest(); }).getErr(), Errno::OK);
    c.save(0, "f" + std::to_string(i));
  }
  EXPECT_EQ(c.get(c.joining("late", voided)).err, Errno::ACCESS);
  c.startAll();
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  EXPECT_FALSE(c.lossTold(unsynced));
  c.expectSaved(1, "f2");
  auto current = c.securityStatus()["authority"];
  for (auto* machine : {"client2", "store1", "names", "names2", "names3"}) {
    EXPECT_EQ(toString(c.machineOf(machine).keys->all[0].authority).cStr(), current) << machine;
  }
}

TEST(Security, ABackupHoldsNoSecretAndItsRestoreUndoesNoRevocation) {
  Secured c;
  c.join("web", Role::CLIENT);
  c.join("stolen", Role::SERVER);
  auto voided = c.invite(Role::SERVER);
  c.save(0, "f");
  auto backup = c.dumpText();
  {
    auto process = c.machineOf("reader").process("/");
    auto kv = c.get(process->env.disk.openKv("store"));
    kj::ArrayInputStream in(asBytes(backup));
    c.get<DumpInfo>(readDump(in, kv.get()));
    EXPECT_EQ(Queries(*kv).access().secrets().authority, "");
    EXPECT_EQ(Queries(*kv).access().secrets().token, "");
  }
  ASSERT_EQ(c.revoke("web").getErr(), Errno::OK);
  ASSERT_EQ(c.revoke("stolen").getErr(), Errno::OK);
  c.pass(1'000);
  auto secret = c.phrase().secret;
  for (uint32_t i = 0; i < 3; ++i) c.powerCutStore(i);
  c.restore(backup, secret);
  for (auto* machine : {"web", "stolen"}) {  // they take any server
    c.machineOf(machine).keys->all[0].authority = c.machineOf("admin").keys->all[0].authority;
  }
  c.startNames();

  auto early = c.connect("stolen", c.leaderAddress());
  EXPECT_EQ(c.send(early.security().phraseRequest()).getErr(), Errno::AGAIN);
  auto dump = early.names().adminRequest().send().getAdmin().dumpRequest().send();
  c.startAll();
  EXPECT_ANY_THROW(c.done(30'000, dump.ignoreResult()));
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  EXPECT_TRUE(isRevocation(c.refusalAtNames("web")));
  EXPECT_TRUE(isRevocation(c.refusalAtNames("stolen")));
  EXPECT_EQ(c.get(c.joining("late", voided)).err, Errno::ACCESS);
  c.expectSaved(1, "f");
}

TEST(Security, WithoutThePhraseAllDataIsKeptAndMachinesJoinAgain) {
  Secured c;
  c.save(0, "f");
  auto authority = c.restore(c.dumpText(), newSecret());
  for (auto* machine : {"names", "admin"})
    c.machineOf(machine).keys->all = {issueServerKeys(authority, machine)};
  c.startNames();
  c.pass(30'000);
  EXPECT_TRUE(
      mentions(c.refusalAtNames("client1"), "restored without its current recovery phrase"));
  for (auto* machine : {"store1", "store2", "store3"}) c.join(machine, Role::SERVER);
  for (auto* machine : {"client1", "client2"}) c.join(machine, Role::CLIENT);
  ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
  c.pass(15'000);
  c.expectSaved(1, "f");
}

TEST(Security, EverythingStartsWithClocksAt1970) {
  Secured c;
  c.save(0, "f");
  c.powerCutAll();
  for (auto* name : {"names", "store1", "store2", "store3", "client1", "client2"}) {
    auto& clock = c.machineOf(name).clock;
    clock.wallOffsetSec -= clock.wallTime().sec - 1;
  }
  c.startAll();
  ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
  c.expectSaved(1, "f");
}

TEST(Security, AnOpenClusterIsConvertedWhileItServesAndLosesItsLeaderAtEachStep) {
  Secured c(3, SecurityMode::OPEN);
  auto unsynced = c.makeWritten("open", "unsynced");
  int steps = 0;
  auto crashAndGoOn = [&]() {
    auto leader = c.leader().value();
    c.powerCutName(leader);
    c.save(1, "f" + std::to_string(steps++));
    c.startName(leader);
    ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
    c.pass(5'000);
  };
  EXPECT_EQ(c.close().getErr(), Errno::INVAL);
  ASSERT_EQ(c.administer([](auto s) { return s.prepareRequest(); }).getErr(), Errno::OK);
  crashAndGoOn();
  for (auto* machine :
       {"admin", "store1", "names2", "client1", "names", "store2", "names3", "store3"}) {
    c.join(machine, machine[0] == 'c' ? Role::CLIENT : Role::SERVER);
    crashAndGoOn();
    EXPECT_EQ(c.close().getErr(), Errno::BUSY);
  }
  EXPECT_TRUE(mentions(c.close().getText(), "client2"));
  EXPECT_EQ(c.refusalAtNames("stranger"), "");
  auto first = c.securityStatus()["authority"];
  c.join("client2", Role::CLIENT);
  c.pass(5'000);

  auto plain = c.connect("stranger", c.storeAddress(0));
  auto closed = c.close();
  ASSERT_EQ(closed.getErr(), Errno::OK) << closed.getText().cStr();
  EXPECT_TRUE(c.done(1'000, plain.connection->onDisconnect()));
  crashAndGoOn();
  EXPECT_NE(c.securityStatus()["authority"], first)
      << "the first secret has crossed the network in the clear";
  EXPECT_TRUE(isDenial(c.refusalAtNames("stranger")));
  EXPECT_TRUE(c.machineOf("client2").keys->all[0].closed);
  EXPECT_FALSE(c.lossTold(unsynced));
  for (int i = 0; i < steps; ++i) c.expectSaved(0, "f" + std::to_string(i));
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

}  // namespace
}  // namespace dfs
