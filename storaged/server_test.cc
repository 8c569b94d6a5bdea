// Replication, resync and repair in chains of whole daemons.

#include "tests/support/storaged/test_chain.h"

namespace dfs::chain_test {
namespace {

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

TEST(Chain, AStoreWaitsUntilOlderNameServersAreUpgraded) {
  for (uint32_t format : {0U, kServedFormatMin - 1}) {
    World w(1);
    EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "hello")), Errno::OK);
    w.kill(1);
    w.names.view.format = format;
    w.start(1);
    w.sim.pass(30'000);
    auto& server = *w.stores[1].server;
    EXPECT_FALSE(server.ready());
    EXPECT_TRUE(server.statusJson().contains("older than 0.12.0")) << server.statusJson();
    EXPECT_EQ(w.sim.wait(w.read(1, 5)), "wrongEpoch");
    EXPECT_EQ(w.names.registeredReleases, std::vector(2, kRelease)) << "one for each start";

    w.names.view.format = kServedFormatMin;
    w.names.publish();
    w.sim.pass(3000);
    EXPECT_TRUE(server.ready());
    EXPECT_FALSE(server.statusJson().contains("older than"));
    EXPECT_EQ(w.sim.wait(w.read(1, 5)), "hello");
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
}  // namespace dfs::chain_test
