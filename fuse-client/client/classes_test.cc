// Where one client puts new blocks under storage classes and policies (J3 to J5), against the fake
// cluster.

#include "fuse-client/vfs/policies.h"
#include "tests/support/client/client_world.h"

namespace dfs {
namespace {

using namespace fake;

const ChainId kSsdChain(1), kHddChain(2);

struct HybridWorld : World {
  static constexpr uint32_t kPiece = kSmallFileBytes / 2;

  HybridWorld() {
    cluster.blockBytes = kBlockBytes;
    cluster.view.chains[kSsdChain].pool = {StorageClass::SSD, 0};
    cluster.view.chains[kHddChain].pool = {StorageClass::HDD, 0};
    announce();
  }
  void announce() {
    ++cluster.view.version;
    cluster.changed.wake();
    world.pass(100);
  }
  void takeDown(ChainId id) {
    auto& chain = cluster.view.chains[id];
    ++chain.epoch;
    for (auto& member : chain.members) member.state = MemberState::OFFLINE;
    announce();
  }
  Vfs::Created createUnder(StoragePolicy policy, const char* name) {
    cluster.inodes[kRootInode.value].policy = policy;
    return a.create(name);
  }
  Vfs::Created grow(const char* name, uint32_t pieces) {
    auto made = a.create(name);
    for (uint32_t i = 0; i < pieces; ++i) EXPECT_EQ(append(made, i), Errno::OK);
    return made;
  }
  Errno append(const Vfs::Created& file, uint32_t piece) {
    return a.write(file.opened.handle, uint64_t{piece} * kPiece,
                   std::string(kPiece, static_cast<char>('a' + piece)));
  }
  bool holdsPieces(const char* name, uint32_t pieces) {
    Mount other(world, "other");
    auto handle = other.open(name);
    for (uint32_t i = 0; i < pieces; ++i) {
      if (*other.read(handle, uint64_t{i} * kPiece, kPiece) !=
          std::string(kPiece, static_cast<char>('a' + i)))
        return false;
    }
    return true;
  }
  ChainId chainOf(const Vfs::Created& file, uint64_t index = 0) {
    EXPECT_EQ(world.wait(a.vfs->fsync(file.attr.ino, false, file.opened.handle)), Errno::OK);
    return cluster.inodes[file.attr.ino.value].rows[index].block.chain();
  }
  uint64_t copy(const Vfs::Created& from, const Vfs::Created& to) {
    for (uint64_t at = 0;;) {
      auto done = world.wait(
          a.vfs->copyRange(from.opened.handle, at, to.opened.handle, at, 1U << 30, nullptr));
      EXPECT_EQ(done.err(), Errno::OK);
      if (!done.ok() || *done == 0) return at;
      at += *done;
    }
  }
};

TEST(Classes, OneClassNeedsOneSupplyOfIds) {
  World w;
  for (const auto* name : {"f", "g"})
    ASSERT_EQ(w.a.write(w.a.create(name).opened.handle, 0, "x"), Errno::OK);
  EXPECT_GT(w.cluster.allots, 0U);
  EXPECT_EQ(w.cluster.smallAllots, 0U);
}

TEST(Classes, J3AFileThatIsKnownToBeLargeStartsOnHardDisks) {
  HybridWorld w;
  EXPECT_EQ(w.chainOf(w.grow("small", 2)), kSsdChain);
  auto written = w.a.create("written");
  ASSERT_EQ(w.a.write(written.opened.handle, 0, std::string(kSmallFileBytes + 1, 'x')), Errno::OK);
  EXPECT_EQ(w.chainOf(written), kHddChain);
  auto sized = w.a.create("sized");
  SetAttr set{.size = true, .to = {.size = kSmallFileBytes + 1}};
  ASSERT_TRUE(w.world.wait(w.a.vfs->setattr(sized.attr.ino, set, sized.opened.handle, {})).ok());
  ASSERT_EQ(w.append(sized, 0), Errno::OK);
  EXPECT_EQ(w.chainOf(sized), kHddChain);
  EXPECT_TRUE(w.cluster.discarded.empty());
}

TEST(Classes, J3AGrowingFileMovesOnceAndItsOldBlockIsFreedUnsynced) {
  HybridWorld w;
  EXPECT_EQ(w.chainOf(w.grow("f", 8)), kHddChain);
  w.world.pass(100);
  EXPECT_EQ(w.cluster.updates, 8U + 1);
  EXPECT_EQ(w.cluster.syncedChains, std::set{kHddChain});
  ASSERT_EQ(w.cluster.discarded.size(), 1U);
  EXPECT_EQ(w.cluster.discarded.begin()->chain(), kSsdChain);
  EXPECT_TRUE(w.holdsPieces("f", 8));
}

TEST(Classes, J3AWriteToALaterBlockMovesTheFirst) {
  HybridWorld w;
  auto file = w.grow("f", 1);
  ASSERT_EQ(w.a.write(file.opened.handle, kBlockBytes, "x"), Errno::OK);
  EXPECT_EQ(w.chainOf(file), kHddChain);
  EXPECT_TRUE(w.holdsPieces("f", 1));
}

TEST(Classes, J3ACommittedBlockStays) {
  HybridWorld w;
  auto file = w.grow("f", 2);
  ASSERT_EQ(w.chainOf(file), kSsdChain);
  ASSERT_EQ(w.append(file, 2), Errno::OK);
  EXPECT_EQ(w.chainOf(file), kSsdChain);
}

TEST(Classes, J3AFileStaysWhereHardDisksAreFull) {
  for (bool isKnown : {true, false}) {
    HybridWorld w;
    if (!isKnown) w.grow("fetches ids", 3);
    w.cluster.full = {kHddChain.value};
    w.cluster.updates = 0;
    EXPECT_EQ(w.chainOf(w.grow("f", 5)), kSsdChain);
    EXPECT_EQ(w.cluster.updates, 5U);
    EXPECT_TRUE(w.holdsPieces("f", 5));
  }
}

TEST(Classes, J3AutoSpillsBeforeTheNameServerDoesButSsdFails) {
  HybridWorld w;
  w.grow("fetches ids", 1);
  w.cluster.full = {kSsdChain.value};
  w.cluster.spills = false;
  EXPECT_EQ(w.chainOf(w.grow("auto", 1)), kHddChain);
  EXPECT_EQ(w.append(w.createUnder({StorageClass::SSD, 0}, "ssd"), 0), Errno::NO_SPACE);
}

TEST(Classes, J4EachPolicyHasItsOwnIds) {
  HybridWorld w;
  auto slow = w.createUnder({StorageClass::HDD, 0}, "slow");
  auto fast = w.createUnder({StorageClass::SSD, 0}, "fast");
  ASSERT_EQ(w.append(slow, 0), Errno::OK);
  for (uint32_t i = 0; i < 4; ++i) ASSERT_EQ(w.append(fast, i), Errno::OK);
  EXPECT_EQ(w.chainOf(slow), kHddChain);
  EXPECT_EQ(w.chainOf(fast), kSsdChain);
  EXPECT_EQ(w.cluster.smallAllots, 0U);
}

TEST(Classes, ANewBlockLeavesAChainThatGoesDown) {
  HybridWorld w;
  w.grow("fetches ids", 1);
  auto file = w.a.create("f");
  w.cluster.holdWrites = true;
  auto writing = w.a.writing(file.opened.handle, 0, std::string(HybridWorld::kPiece, 'a'));
  w.world.pass(100);
  w.cluster.holdWrites = false;
  w.takeDown(kSsdChain);
  ASSERT_TRUE(w.world.wait(kj::mv(writing)).ok());
  EXPECT_EQ(w.chainOf(file), kHddChain);
  EXPECT_EQ(w.chainOf(w.grow("later", 1)), kHddChain);
  EXPECT_EQ(w.cluster.discarded.size(), 1U);
}

TEST(Classes, J5ACopyToAnotherPoolTakesTheBytesAndKeepsHoles) {
  HybridWorld w;
  auto from = w.grow("from", 4);
  ASSERT_EQ(w.a.write(from.opened.handle, 3 * kBlockBytes - 1, "z"), Errno::OK);
  auto to = w.createUnder({StorageClass::SSD, 0}, "to");
  EXPECT_EQ(w.copy(from, to), 3 * kBlockBytes);
  EXPECT_EQ(w.chainOf(to), kSsdChain);
  EXPECT_EQ(w.chainOf(to, 2), kSsdChain);
  EXPECT_FALSE(w.cluster.inodes[to.attr.ino.value].rows.contains(1));
  EXPECT_EQ(w.cluster.clones, 1U);  // of the hole
  EXPECT_TRUE(w.holdsPieces("to", 4));
  EXPECT_EQ(*w.a.read(to.opened.handle, 3 * kBlockBytes - 2, 9), std::string("\0z", 2));
}

TEST(Classes, J5ARefusedCloneIsNotTriedAgain) {
  HybridWorld w;
  auto from = w.a.create("from");
  for (uint64_t i = 1; i <= 10; ++i)
    ASSERT_EQ(w.a.write(from.opened.handle, i * kBlockBytes - 1, "z"), Errno::OK);
  w.cluster.refusesClones = true;
  auto to = w.a.create("to");
  EXPECT_EQ(w.copy(from, to), 10 * kBlockBytes);
  EXPECT_EQ(w.cluster.clones, 1U);
  for (uint64_t i = 1; i <= 10; ++i)
    EXPECT_EQ(*w.a.read(to.opened.handle, i * kBlockBytes - 1, 1), "z");
}

TEST(Classes, AWriteCopiesAMisplacedSharedBlockToTheRightPool) {
  HybridWorld w;
  auto from = w.grow("from", 4);
  ASSERT_EQ(w.copy(from, w.a.create("to")), 4 * HybridWorld::kPiece);
  auto& inode = w.cluster.inodes[from.attr.ino.value];
  inode.policy = {StorageClass::SSD, 0};
  Mount b(w.world, "b");
  auto handle = b.open("from");
  ASSERT_EQ(b.write(handle, 0, "a"), Errno::OK);
  ASSERT_EQ(w.world.wait(b.vfs->fsync(from.attr.ino, false, handle)), Errno::OK);
  EXPECT_EQ(inode.rows[0].block.chain(), kSsdChain);
  EXPECT_TRUE(w.holdsPieces("from", 4));
}

TEST(Classes, WithoutAPolicyNothingIsMisplaced) {
  World w;
  auto& policies = w.a.vfs->policies();
  auto file = w.a.create("f");
  ASSERT_EQ(w.a.write(file.opened.handle, 0, "abc"), Errno::OK);
  ASSERT_EQ(w.world.wait(w.a.vfs->fsync(file.attr.ino, false)), Errno::OK);
  auto placement = *w.world.wait(policies.placement(file.attr.ino));
  EXPECT_EQ(placement.bytes, HoleMap().allocated(3));
  EXPECT_EQ(placement.misplacedBytes, 0U);
}

}  // namespace
}  // namespace dfs
