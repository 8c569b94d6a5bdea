// Spans, holes, copies and preallocation in chains of whole daemons.

#include "tests/support/storaged/test_chain.h"

namespace dfs::chain_test {
namespace {

TEST(Chain, EveryMemberAppliesSpansHolesCopiesAndPreallocations) {
  for (bool onDisks : {false, true}) {
    World w(3, 1, 0, onDisks);
    EXPECT_EQ(w.update({blockNo(5), {{0, 6}, {8, 2}}}, "abcdefgh"), Errno::OK);
    EXPECT_EQ(w.update({.block = blockNo(5), .hole = {1, 2}}, "", 10), Errno::OK);
    EXPECT_EQ(w.update({blockNo(4), {{0, 1}}, 4, blockNo(5)}, "X", 4), Errno::OK);
    // What was not copied does not come to light when the block grows (A15).
    EXPECT_EQ(w.update({blockNo(4), {{10, 1}}}, "Y"), Errno::OK);
    BlockUpdate allocation{.block = blockNo(6), .allocate = {kUnitBytes, 3 * kUnitBytes}};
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
  BlockUpdate many{b, {}};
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
  void leaveRoom(uint32_t i, uint64_t units) {
    sim.pass(40'000);  // until dropped units are reclaimed
    auto space = store(i).space();
    auto used = space.totalBytes - space.freeBytes;
    sim.machine("s" + std::to_string(i))
        .disk.setCapacity(used + store(i).reserveBytes() + units * kUnitBytes);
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
  w.expectAllAt(1, 124);
}

TEST(Chain, B6AFullStoreRepairsItsBlocks) {
  SharingWorld w(SERVING);
  w.leaveRoom(1, 0);
  w.rotSharedUnit(1);
  w.scrub(1);
  w.expectAllAt(1, 124);
}

TEST(Chain, C8AFullStoreCatchesUpWithOverwritesButTakesNoNewBlock) {
  SharingWorld w(SERVING);
  EXPECT_EQ(w.sim.wait(w.write(1, 2, 8, std::string(size_t{50} * kUnitBytes, 'a'))), Errno::OK);
  w.leaveRoom(2, 0);
  w.setChain({SERVING, OFFLINE});
  std::string newer(size_t{50} * kUnitBytes, 'b');
  EXPECT_EQ(w.sim.wait(w.write(1, 3, 8, newer)), Errno::OK);
  EXPECT_EQ(w.sim.wait(w.write(1, 4, 9, newer)), Errno::OK);
  w.setChain({SERVING, SYNCING});
  w.sim.pass(5000);
  EXPECT_TRUE(w.stored(2, 8) == newer);
  EXPECT_TRUE(w.store(2).find(blockNo(9)) == nullptr);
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
    BlockUpdate copy{blockNo(9), {{0, 1}}, 100 * kUnitBytes, blockNo(2)};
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

TEST(Chain, C8AMemberThatCannotCopyTheBaseReservesTheWholeBlock) {
  for (bool isMissing : {true, false}) {
    SharingWorld w(SERVING);
    if (isMissing) {
      ASSERT_EQ(w.sim.wait(w.store(2).erase(blockNo(2))), Errno::OK);
    } else {
      BlockUpdate shorten{.block = blockNo(2), .clearFrom = kUnitBytes};
      auto write = toWrite(shorten);
      write.at = {w.epoch(), 2};
      ASSERT_EQ(w.sim.wait(w.store(2).apply(write)), Errno::OK);
    }
    w.leaveRoom(2, 50);
    EXPECT_EQ(w.update({blockNo(9), {{0, 1}}, 100 * kUnitBytes, blockNo(2)}, "!"), Errno::NO_SPACE);
    EXPECT_EQ(w.update({blockNo(9), {{0, 1}}, 100 * kUnitBytes, blockNo(4)}, "!"), Errno::OK);
  }
}

TEST(Chain, C8AReservationForAnUpdateThatTheHeadRefusesIsReleased) {
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, "base")), Errno::OK);
  w.sim.pass(2 * kHeadroomValidMs);
  w.stores[1].disk->blocks[blockNo(5)].bad = true;
  EXPECT_EQ(w.update({blockNo(6), {{0, 1}}, 4, blockNo(5)}, "a"), Errno::NOT_SUP);
  EXPECT_EQ(w.stores[2].disk->reserved.size(), 1U);
  w.sim.pass(120'000);
  EXPECT_TRUE(w.stores[2].disk->reserved.empty());
}

TEST(Chain, C8ATrimThatIsRefusedAfterItsReservationReleasesIt) {
  // The head's lease expires while its successor reserves.
  World w(2);
  EXPECT_EQ(w.sim.wait(w.write(1, 1, 5, std::string(2 * kUnitBytes, 'a'))), Errno::OK);
  w.sim.pass(2 * kHeadroomValidMs);
  w.stores[2].disk->reserveMs = kNodeLeaseMs + 100;
  w.names.mute.insert(NodeId(1));
  auto request = KJ_ASSERT_NONNULL(w.names.controls[NodeId(1)]).trimRequest();
  request.setChainEpoch(w.epoch());
  request.setBlock(blockNo(5).value);
  auto to = request.initTo();
  to.setEpoch(w.epoch());
  to.setVersion(1);
  to.setLength(kUnitBytes);
  EXPECT_EQ(request.send().wait(w.sim.scope).getErr(), Errno::WRONG_EPOCH);
  EXPECT_EQ(w.stores[2].disk->reserved.size(), 1U);
  EXPECT_TRUE(w.stores[1].disk->reserved.empty());
}

TEST(Chain, C8AnInstallThatFailsOrIsAbandonedReturnsItsSpace) {
  for (bool endsTooEarly : {true, false}) {
    World w(2, 1, 0, true);
    auto door = w.sim.wait(w.peers[2]->connected()).castAs<schema::StoreDoor>();
    auto request = door.replicaRequest().send().getReplica().installRequest();
    w.fillAt(request.initAt(), 0);
    auto state = request.initState();
    state.setBlock(blockNo(5).value);
    state.setVersion(1);
    state.setLength(kBlockBytes);
    std::ranges::fill(request.initData(kWriteBytesMax), 'a');
    request.setSums(unitSums(0, request.getData()).asPtr());
    request.setLast(endsTooEarly);
    EXPECT_EQ(request.send().wait(w.sim.scope).getErr(), endsTooEarly ? Errno::INVAL : Errno::OK);
    auto& disk = w.sim.machine("s2").disk;
    EXPECT_EQ(disk.usedBytes("/segments/"), kWriteBytesMax);
    w.sim.pass(endsTooEarly ? 5'000 : 125'000);
    EXPECT_EQ(disk.usedBytes("/segments/"), 0U);
  }
}

}  // namespace
}  // namespace dfs::chain_test
