// The two lookups of a rename, between which another mount has moved the file (V14). The fake finds inode 40 under every name.

#include "tests/fuse/fuse_world.h"

namespace dfs {
namespace {

uint64_t nodeOfName(World& w, const std::string& name) {
  auto reply = w.ask(FUSE_LOOKUP, 1, name + nul);
  return reply.error != 0 ? reply.error : reply.as<fuse_entry_out>().nodeid;
}

TEST(RenameGuard, TheKernelFindsTwoInodesAndSendsTheRename) {
  for (auto call : {SystemCall::RENAMES, SystemCall::UNSEEN}) {
    World w;
    w.callers.call = call;
    EXPECT_EQ(nodeOfName(w, "new"), 40U);
    auto revalidated = nodeOfName(w, "cur");
    auto target = nodeOfName(w, "cur");
    EXPECT_TRUE(isStandIn(revalidated) && isStandIn(target) && revalidated != target);
    EXPECT_EQ(w.vfs.forgotten[40], 2U);
    w.ops.forget(target, 1);
    EXPECT_EQ(w.vfs.forgotten[40], 2U);
  }
}

TEST(RenameGuard, HardLinksAndOtherCallsGetTheInodeItself) {
  for (bool hasLinks : {false, true}) {
    World w;
    w.vfs.hasLinks = hasLinks;
    w.callers.call = hasLinks ? SystemCall::RENAMES : SystemCall::CHANGES_NAME;
    EXPECT_EQ(nodeOfName(w, "a"), 40U);
    EXPECT_EQ(nodeOfName(w, "b"), 40U);
  }
}

TEST(RenameGuard, AnUnseenOpenIsRefusedOnceAndThenGetsTheInode) {
  World w;
  EXPECT_EQ(nodeOfName(w, "log"), 40U);
  auto standIn = nodeOfName(w, "log.1");
  EXPECT_EQ(w.ask(FUSE_OPEN, standIn, in(fuse_open_in{})).error, ESTALE);
  EXPECT_EQ(nodeOfName(w, "log.1"), 40U);
}

TEST(RenameGuard, UnseenLookupsThatAreFarApartAreNotOneRename) {
  World w;
  EXPECT_EQ(nodeOfName(w, "log"), 40U);
  w.timer.advanceTo(w.timer.now() + kj::SECONDS);
  EXPECT_EQ(nodeOfName(w, "log.1"), 40U);
}

TEST(RenameGuard, ARenameThatMustNotReplaceIsRetriedOnlyOnce) {
  World w;
  w.callers.call = SystemCall::RENAMES_NO_REPLACE;
  EXPECT_EQ(nodeOfName(w, "a"), 40U);
  EXPECT_EQ(nodeOfName(w, "b"), uint64_t{ESTALE});
  EXPECT_EQ(nodeOfName(w, "a"), 40U);
  EXPECT_TRUE(isStandIn(nodeOfName(w, "b")));
}

}  // namespace
}  // namespace dfs
