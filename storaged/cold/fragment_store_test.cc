// Method: FragmentStore on the real block store of one simulated machine.

#include "storaged/cold/fragment_store.h"

#include "tests/support/storaged/cold_fixture.h"

namespace dfs::cold_test {
namespace {

class FragmentStoreTest : public ColdFixture {
 protected:
  FragmentStoreTest() {
    chain.members.pop_back();
    publish();
  }

  FragmentStore& fragments() { return head().fragments; }
  Errno put(const Encoding& of, uint8_t position, uint64_t sealedIn = kUnsealed,
            FragmentRoom room = FragmentRoom::ANY) {
    return wait(
        fragments().put({of.manifest, position, sealedIn}, asBytes(of.fragments[position]), room));
  }
  Errno readError(FragmentRef ref) { return wait(fragments().read(ref, {0, kUnitBytes})).err(); }
  std::vector<FragmentState> everything() { return wait(fragments().listKeys({})).fragments; }
  void sync() { ASSERT_EQ(wait(at(1).store->sync()), Errno::OK); }
};

TEST_F(FragmentStoreTest, AFragmentComesBackWithItsChecksumsManifestAndSeal) {
  ASSERT_EQ(put(cold, 2, kSealed), Errno::OK);
  auto piece = wait(fragments().read(cold.ref(2), {4000, 200}));
  ASSERT_TRUE(piece.ok());
  EXPECT_EQ(asText(piece->data), cold.fragments[2].substr(4000, 200));
  EXPECT_TRUE(sumsMatch(4000, piece->data, piece->sums.asPtr()));
  EXPECT_EQ(wait(fragments().manifest(cold.ref(2)))->encode(), cold.manifest.encode());
  auto state = fragmentAt(1, cold).value();
  EXPECT_TRUE(state.ref == cold.ref(2) && state.tag == kTag && isFragmentKey(state.key));
  EXPECT_EQ(state.sealedIn, kSealed);
  EXPECT_TRUE(isAbsent());
}

TEST_F(FragmentStoreTest, Z2ACallMustNameBlockCodePositionAndManifest) {
  ASSERT_EQ(put(cold, 0, kSealed), Errno::OK);
  std::vector wrong(5, cold.ref(0));
  wrong[0].block = BlockId(kChain, 6);
  wrong[1].block = BlockId(ChainId(2), kBlock.sequence());
  wrong[2].code = {2, 2};
  wrong[3].position = 1;
  ++wrong[4].manifest;
  for (const auto& ref : wrong) {
    EXPECT_EQ(readError(ref), Errno::NO_BLOCK);
    EXPECT_EQ(wait(fragments().manifest(ref)).err(), Errno::NO_BLOCK);
    EXPECT_EQ(wait(fragments().seal(ref, 20)), Errno::NO_BLOCK);
    EXPECT_EQ(wait(fragments().remove(ref)), Errno::OK);
  }
  for (size_t i = 0; i < 4; ++i) EXPECT_EQ(wait(fragments().seal(wrong[i], kUnsealed)), Errno::OK);
  EXPECT_EQ(fragmentAt(1, cold).value().sealedIn, kSealed);
  // A write must unseal an earlier code's fragments too, whose manifest the head no longer has (Z9).
  EXPECT_EQ(wait(fragments().seal(wrong[4], kUnsealed)), Errno::OK);
  EXPECT_EQ(fragmentAt(1, cold).value().sealedIn, kUnsealed);
}

TEST_F(FragmentStoreTest, Z2AFragmentIsNeverReplacedByOneOfAnotherManifest) {
  ASSERT_EQ(put(cold, 0), Errno::OK);
  EXPECT_EQ(put(Encoding({5, 2}), 0), Errno::EXIST);
  EXPECT_EQ(put(Encoding({5, 4}), 0), Errno::BUSY);
  EXPECT_EQ(put(Encoding(randomBytes(1, kLength), kTag, kCode, kBlock), 0), Errno::BUSY);
  EXPECT_TRUE(hasIntactFragment(1, cold));
}

TEST_F(FragmentStoreTest, Z4BytesThatDoNotMatchTheManifestAreRefused) {
  auto flipped = cold.fragments[0];
  flipped.back() ^= 1;
  for (const auto& bytes : {flipped, cold.fragments[1], cold.fragments[0].substr(1)})
    EXPECT_EQ(wait(fragments().put({cold.manifest, 0}, asBytes(bytes))), Errno::CORRUPT);
  EXPECT_TRUE(everything().empty());
}

TEST_F(FragmentStoreTest, Z4OnlyAnEncodingThatFreesSpaceBorrowsFromTheReserve) {
  auto reserve = at(1).store->reserveBytes();
  leaveFree(1, reserve - reserve / 8);
  EXPECT_EQ(put(cold, 0, kSealed), Errno::NO_SPACE);
  EXPECT_EQ(put(cold, 0), Errno::NO_SPACE);
  EXPECT_EQ(put(cold, 0, kUnsealed, FragmentRoom::ABOVE_FLOOR), Errno::NO_SPACE);
  EXPECT_EQ(put(cold, 0, kUnsealed, FragmentRoom::BORROWED), Errno::OK);
  leaveFree(1, reserve - reserve / 3);
  EXPECT_EQ(put(cold, 1, kUnsealed, FragmentRoom::BORROWED), Errno::NO_SPACE);
}

TEST_F(FragmentStoreTest, AListingCoversOnePositionWithinItsBounds) {
  auto nth = [](uint64_t sequence) { return Encoding(kTag, kCode, BlockId(kChain, sequence)); };
  for (uint64_t sequence : {7, 2, 5, 9}) {
    ASSERT_EQ(put(nth(sequence), 0), Errno::OK);
    ASSERT_EQ(put(nth(sequence + 1), 1), Errno::OK);
  }
  auto listed = [&](uint8_t position, uint64_t above, BlockId upTo) {
    auto page = wait(fragments().list(nth(above).ref(position), upTo));
    EXPECT_TRUE(page.atEnd);
    Nodes sequences;
    for (const auto& one : page.fragments) sequences.push_back(one.ref.block.sequence());
    return sequences;
  };
  EXPECT_EQ(listed(0, 2, BlockId(kChain, 7)), (Nodes{5, 7}));
  EXPECT_EQ(listed(0, 0, idsOf(kChain).upTo), (Nodes{2, 5, 7, 9}));
  EXPECT_EQ(listed(1, 0, idsOf(kChain).upTo), (Nodes{3, 6, 8, 10}));
  EXPECT_EQ(listed(2, 0, idsOf(kChain).upTo), Nodes());
}

TEST_F(FragmentStoreTest, ADamagedFragmentIsListedAsBadUntilItIsReplaced) {
  ASSERT_EQ(put(cold, 0), Errno::OK);
  damageFragment(cold, 1, 0);
  EXPECT_FALSE(everything().at(0).isBad);
  EXPECT_EQ(readError(cold.ref(0)), Errno::CORRUPT);
  EXPECT_TRUE(wait(fragments().read(cold.ref(0), {kUnitBytes, kUnitBytes})).ok());
  EXPECT_EQ(wait(fragments().seal(cold.ref(0), kSealed)), Errno::OK);
  EXPECT_TRUE(everything().at(0).isBad);
  ASSERT_EQ(put(cold, 0), Errno::OK);
  EXPECT_TRUE(hasIntactFragment(1, cold));
  EXPECT_TRUE(at(1).bad.all().empty());
}

TEST_F(FragmentStoreTest, AMarkOutsideTheListOfBadBlocksEndsWithItsFragment) {
  ASSERT_EQ(put(cold, 0), Errno::OK);
  auto key = everything().at(0).key;
  EXPECT_EQ(fragments().markBad(key).value().manifest.id(), cold.manifest.id());
  EXPECT_TRUE(everything().at(0).isBad);
  ASSERT_EQ(put(cold, 0), Errno::OK);
  EXPECT_FALSE(everything().at(0).isBad);
  ASSERT_EQ(wait(fragments().remove(cold.ref(0))), Errno::OK);
  EXPECT_FALSE(fragments().markBad(key).has_value());
}

TEST_F(FragmentStoreTest, RemovingAllOfABlockSparesItsNeighboursAndOtherChains) {
  const Encoding neighbour(kTag, kCode, BlockId(kChain, 6));
  const Encoding elsewhere(kTag, kCode, BlockId(ChainId(2), kBlock.sequence()));
  for (const auto& one : {cold, Encoding(kTag, {1, 1}), neighbour, elsewhere}) {
    for (uint8_t position : {0, 1}) ASSERT_EQ(put(one, position), Errno::OK);
  }
  EXPECT_EQ(wait(fragments().removeAllOf(kBlock)), Errno::OK);
  auto left = everything();
  EXPECT_EQ(left.size(), 4U);
  for (const auto& one : left) EXPECT_NE(one.ref.block, kBlock);
}

TEST_F(FragmentStoreTest, Z8EveryPositionWithAFragmentIsReportedEvenIfItTakesNoSpace) {
  const Encoding zeros(std::string(kLength, '\0'), kTag, kCode, kBlock);
  ASSERT_EQ(put(cold, 0), Errno::OK);
  ASSERT_EQ(put(zeros, 1), Errno::OK);
  FragmentBytes expected{{cold.ref(0).place(), 2 * kUnitBytes}, {cold.ref(1).place(), 0}};
  EXPECT_EQ(fragments().held(), expected);
  ASSERT_EQ(wait(fragments().remove(cold.ref(0))), Errno::OK);
  expected.erase(cold.ref(0).place());
  EXPECT_EQ(fragments().held(), expected);
}

class FragmentStoreModel : public FragmentStoreTest {
 protected:
  struct Stored {
    int generation = -1;  // none
    uint64_t sealedIn = 0;
    bool operator==(const Stored&) const = default;
  };
  struct Place {
    uint8_t position;
    std::vector<Encoding> generations;
    std::vector<Stored> history = {Stored()};  // the state at the last sync, and all later ones
  };

  FragmentStoreModel() {
    for (ChainId id : {ChainId(1), ChainId(2)}) {
      for (ErasureCode code : {kCode, {1, 1}}) {
        for (uint8_t i = 0; i < 3; ++i) {
          BlockId block(id, 1 + i / 2);
          places.push_back(
              {static_cast<uint8_t>(i % 2),
               {Encoding({5, 1}, code, block, 5000), Encoding({5, 2}, code, block, 99)}});
        }
      }
    }
  }

  void change(Place& place) {
    auto& random = world.random;
    int generation = static_cast<int>(random.below(2));
    const auto& of = place.generations[generation];
    auto state = place.history.back();
    auto sealedIn = random.below(3);
    bool matches = state.generation == generation;
    if (auto kind = random.below(3); kind == 0) {
      bool fits = matches || state.generation < 0;
      auto refusal = generation < state.generation ? Errno::EXIST : Errno::BUSY;
      EXPECT_EQ(put(of, place.position, sealedIn), fits ? Errno::OK : refusal);
      if (fits) state = {generation, sealedIn};
    } else if (kind == 1) {
      EXPECT_EQ(wait(fragments().seal(of.ref(place.position), sealedIn)),
                matches || sealedIn == 0 ? Errno::OK : Errno::NO_BLOCK);
      if (matches || sealedIn == 0) state.sealedIn = sealedIn;
    } else {
      EXPECT_EQ(wait(fragments().remove(of.ref(place.position))), Errno::OK);
      if (matches) state = {};
    }
    place.history.push_back(state);
  }
  Stored observe(const Place& place) {
    auto above = place.generations[0].ref(place.position);
    auto block = std::exchange(above.block, BlockId(above.block.value - 1));
    auto page = wait(fragments().list(above, block));
    if (page.fragments.empty()) return {};
    const auto& found = page.fragments[0];
    int generation = static_cast<int>(found.tag.version) - 1;
    const auto& of = place.generations.at(generation);
    EXPECT_EQ(found.ref, of.ref(place.position));
    EXPECT_TRUE(contentsAt(1, found.key) == of.fragments[place.position]);
    return {generation, found.sealedIn};
  }

  std::vector<Place> places;
};

TEST_F(FragmentStoreModel, APowerCutLeavesEachFragmentInAStateThatItHadSinceTheLastSync) {
  for (int round = 0; round < 30 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    for (int step = 0; step < 30; ++step) {
      change(places[world.random.below(places.size())]);
      if (!world.random.chance(10)) continue;
      sync();
      for (auto& place : places) place.history = {place.history.back()};
    }
    cutPower(1);
    size_t present = 0;
    for (auto& place : places) {
      auto state = observe(place);
      EXPECT_NE(std::ranges::count(place.history, state), 0);
      place.history = {state};
      present += state.generation >= 0;
    }
    EXPECT_EQ(everything().size(), present);
    EXPECT_TRUE(at(1).store->uncertain().empty());
    sync();
  }
}

}  // namespace
}  // namespace dfs::cold_test
