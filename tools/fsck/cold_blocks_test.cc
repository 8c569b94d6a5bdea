#include "common/cluster/moment.h"
#include "tools/fsck/losses.h"
#include "tools/fsck/repair_plan.h"

#include <gtest/gtest.h>

namespace dfs::fsck {
namespace {

class ColdFsck : public testing::Test {
  // One block with its manifests on stores 1 and 2, and 2+1 fragments on stores 3 to 5.
 protected:
  static constexpr BlockId kBlock{ChainId(1), 1};
  static constexpr uint64_t kManifest = 77;

  ColdFsck() {
    chain = {kBlock.chain(), 1, 2, {}, {}, {{{2, 1}}}};
    for (uint8_t number = 1; number <= 5; ++number) {
      NodeId id(number);
      picture.view.nodes[id] = {.id = id, .online = true, .name = "s" + std::to_string(number)};
      auto& blocks = picture.stores[id];
      if (number <= 2) {
        chain.members.push_back({id, MemberState::SERVING, 1});
        blocks[kBlock] = {.version = 2, .digest = kManifest, .length = kBlockBytes, .code = {2, 1}};
      } else {
        uint8_t position = number - 3;
        chain.stripes[0].members.push_back({id, position});
        picture.fragments.emplace(kBlock, Fragment{id, kManifest, position});
      }
    }
    picture.named[kBlock] = {7, 0, schema::Admin::Use::ROW, kBlockBytes};
    picture.used.push_back({{kBlock, InodeId(7), 0, kBlockBytes}});
  }

  Copy& copyOn(uint64_t store) { return picture.stores[NodeId(store)][kBlock]; }
  void wipe(uint64_t store) {
    picture.stores[NodeId(store)].clear();
    std::erase_if(picture.fragments, [=](auto& one) { return one.second.node.value == store; });
  }
  void stop(uint64_t store) {
    wipe(store);
    picture.stores.erase(NodeId(store));
    picture.view.nodes[NodeId(store)].online = false;
  }
  Checked checked() const {
    Checked result{.picture = picture};
    result.kept = findProblems(picture, result.problems);
    return result;
  }
  std::string said() const {
    std::string all;
    for (auto& [key, problem] : checked().problems) all += problem.one;
    return all;
  }
  size_t errors() const { return checked().count(Severity::ERROR); }
  std::string verdict() const {
    auto loss = lossOf(picture, {picture.used[0].row});
    return !loss ? "readable" : loss->isCertain ? "lost" : "unavailable";
  }
  void expectOnlyReconciled() const {
    auto repairs = planRepairs(checked(), true);
    EXPECT_EQ(repairs.reconciled, std::set{kBlock});
    EXPECT_EQ(repairs.copies.size() + repairs.unnamed.size() + repairs.kept.size(), 0U);
  }

  Picture picture;
  ChainInfo& chain = picture.view.chains[kBlock.chain()];
};

TEST_F(ColdFsck, AMovingFragmentIsNoProblem) {
  chain.stripes[0].members.push_back({NodeId(1), 0});
  EXPECT_EQ(said(), "");
  picture.fragments.emplace(kBlock, Fragment{NodeId(1), kManifest, 0});
  EXPECT_EQ(said(), "");
  wipe(3);
  EXPECT_EQ(said(), "");
}

TEST_F(ColdFsck, MissingAndBadFragmentsAreLeftToTheHead) {
  wipe(5);
  EXPECT_EQ(said(), "has 2 of 3 fragments");
  expectOnlyReconciled();
  picture.fragments.begin()->second.bad = true;
  EXPECT_EQ(said(), "has a fragment that fails its checksums (s3)");
  EXPECT_EQ(errors(), 0U);
  copyOn(1).bad = true;
  EXPECT_EQ(said(), "is lost: too few good fragments are left");
  expectOnlyReconciled();
}

TEST_F(ColdFsck, TooFewFragmentsAreAnErrorOnlyIfAllHaveAnswered) {
  wipe(4);
  wipe(5);
  picture.fragments.emplace(kBlock, Fragment{NodeId(4), kManifest + 1, 1});
  EXPECT_EQ(errors(), 1U);
  picture.used[0].row.end = kBlockBytes / 2;  // all in the first fragment
  EXPECT_EQ(errors(), 0U);
  picture.used[0].row.end += 1;
  EXPECT_EQ(errors(), 1U);
  stop(5);
  EXPECT_EQ(errors(), 0U);
}

TEST_F(ColdFsck, LeftoversNeverCostTheirBlock) {
  copyOn(1) = copyOn(2) = {.version = 3, .length = kBlockBytes};
  EXPECT_EQ(checked().count(Severity::WARNING), 3U);
  expectOnlyReconciled();
}

TEST_F(ColdFsck, UnreferencedFragmentsAreKeptAfterARestore) {
  wipe(1);
  wipe(2);
  EXPECT_TRUE(planRepairs(checked(), true).reconciled.empty());
  picture.named.clear();
  picture.used.clear();
  expectOnlyReconciled();
  picture.view.version = firstAfter(1, kVersionBits);
  EXPECT_TRUE(planRepairs(checked(), false).reconciled.empty());
  EXPECT_EQ(planRepairs(checked(), true).kept, std::set{kBlock});
}

TEST_F(ColdFsck, StoresThatAreDownMakeABlockUnavailable) {
  stop(3);
  EXPECT_EQ(verdict(), "readable");
  stop(4);
  EXPECT_EQ(verdict(), "unavailable");
}

TEST_F(ColdFsck, ALossNeedsAFreshFindingAndAllPossibleHolders) {
  copyOn(1).bad = true;
  EXPECT_EQ(verdict(), "unavailable");
  picture.undecodable = {kBlock};
  stop(6);
  EXPECT_EQ(verdict(), "lost");
  picture.silent = {NodeId(5)};
  EXPECT_EQ(verdict(), "unavailable");
  picture.silent.clear();
  picture.view.version = firstAfter(1, kVersionBits);
  EXPECT_EQ(verdict(), "unavailable");
}

TEST_F(ColdFsck, ABlockIsNotLostWhileItsManifestMayBeRecovered) {
  wipe(1);
  wipe(2);
  chain.stripes[0].manifestsLostAt = 1;
  EXPECT_EQ(verdict(), "unavailable");
  EXPECT_EQ(errors(), 0U);
  chain.stripes[0].manifestsLostAt = 0;
  EXPECT_EQ(verdict(), "lost");
  EXPECT_EQ(errors(), 1U);
  stop(3);
  EXPECT_EQ(verdict(), "unavailable");
}

}  // namespace
}  // namespace dfs::fsck
