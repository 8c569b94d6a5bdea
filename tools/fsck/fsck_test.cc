#include "tools/fsck/output.h"
#include "tools/fsck/repair_plan.h"

#include <gtest/gtest.h>

#include <sstream>

namespace dfs::fsck {
namespace {

constexpr NodeId kA(1), kB(2);
constexpr ChainId kChain(1);
constexpr BlockId kFirst(kChain, 1), kSecond(kChain, 2);

class Fsck : public testing::Test {
  // One file of two blocks, each on stores a and b.
 protected:
  Fsck() {
    picture.view.nodes = {{kA, {.id = kA, .name = "a"}}, {kB, {.id = kB, .name = "b"}}};
    picture.view.chains[kChain] = {
        kChain, 1, 2, {{kA, MemberState::SERVING, 1}, {kB, MemberState::SERVING, 1}}};
    for (auto block : {kFirst, kSecond}) {
      picture.stores[kA][block] = picture.stores[kB][block] = {.version = 1, .length = 100};
      picture.named[block] = {7, block.sequence(), schema::Admin::Use::ROW, 100};
      picture.used.push_back({{block, InodeId(7), block.sequence(), 100}});
    }
  }

  Checked checked() const {
    Checked result{.picture = picture, .inodes = 1, .rows = 2};
    result.kept = findProblems(picture, result.problems);
    return result;
  }
  std::string text(bool verbose = false) const {
    std::ostringstream out;
    printText(out, checked(), &Problem::one, verbose);
    return out.str();
  }

  Picture picture;
};

TEST_F(Fsck, AConsistentClusterHasNoProblems) {
  EXPECT_EQ(text(), "1 inodes, 2 blocks referenced, 2 stores: 0 errors, 0 warnings\n");
}

TEST_F(Fsck, MissingReplicasShareALineAndAreCopied) {
  picture.stores[kB].clear();
  EXPECT_TRUE(text().starts_with("warning: 2 blocks lack a replica on b; --verbose lists"));
  EXPECT_TRUE(text(true).starts_with("warning: lacks a replica on b\nwarning: lacks"));
  EXPECT_EQ(planRepairs(checked(), false).copies.at({kFirst, kB}), kA);
}

TEST_F(Fsck, TheNewerOfDifferingReplicasWins) {
  picture.stores[kB][kFirst].version = 2;
  EXPECT_TRUE(text().starts_with("error: has replicas that differ\n"));
  auto copies = planRepairs(checked(), false).copies;
  EXPECT_EQ(copies.size(), 1U);
  EXPECT_EQ(copies.at({kFirst, kA}), kB);
}

TEST_F(Fsck, ABlockIsNotLostWhileASilentStoreMayHaveIt) {
  picture.stores[kA][kFirst].bad = picture.stores[kB][kFirst].bad = true;
  EXPECT_EQ(checked().count(Severity::ERROR), 1U);
  picture.stores.erase(kB);
  picture.silent.insert(kB);
  EXPECT_EQ(checked().count(Severity::ERROR), 0U);
  EXPECT_EQ(checked().count(Severity::WARNING), 3U);
}

TEST_F(Fsck, OnlyUnreferencedBlocksAreDeleted) {
  BlockId stray(kChain, 3);
  picture.stores[kA][stray] = {};
  picture.stores[kA].erase(kFirst);
  EXPECT_EQ(planRepairs(checked(), false).unnamed, std::set{stray});
}

TEST_F(Fsck, ALossInHistoryIsOnlyANote) {
  picture.stores[kA] = picture.stores[kB] = {};
  picture.used[1].user = BlockUser::HISTORY;
  EXPECT_TRUE(text().starts_with("note, history only: is lost: no store has it\nerror: is lost"));
  std::ostringstream out;
  printJson(out, checked(), [](auto& problem) { return std::to_string(problem.index); });
  EXPECT_EQ(out.str(), R"({"errors":1,"inodes":1,"notes":["2"],"problems":[{"severity":"error",)"
                       R"("text":"1"}],"rows":2,"schema":1,"warnings":0})"
                       "\n");
}

}  // namespace
}  // namespace dfs::fsck
