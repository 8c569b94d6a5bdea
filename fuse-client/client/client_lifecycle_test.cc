// Start-up and shutdown, through the Vfs and against the fake cluster.

#include "tests/support/client/client_world.h"

namespace dfs {
namespace {

TEST(ClientLifecycle, StartUpFindsTheSubdirectoryOrSaysWhatIsWrongWithIt) {
  SimWorld world{1};
  fake::Cluster cluster{world};
  cluster.inodes[1].names = {{"home", 2}};
  cluster.inodes[2].kind = schema::Kind::DIRECTORY;
  cluster.inodes[2].names = {{"file", 3}};
  cluster.inodes[3].kind = schema::Kind::FILE;
  auto process = world.machine("client").process("/data");
  auto start = [&](const char* subdir) -> std::string {
    VfsOptions options;
    options.nameservers = {"servers:7000"};
    options.subdir = subdir;
    auto vfs = newVfs(process->env, options);
    auto failure = kj::runCatchingExceptions([&]() { world.wait(vfs->attach()); });
    KJ_IF_MAYBE(e, failure) return e->getDescription().cStr();
    return std::to_string(vfs->root().value);
  };
  EXPECT_EQ(start(""), "1");
  EXPECT_EQ(start("//home/."), "2");
  EXPECT_NE(start("/home/none").find("there is no such directory"), std::string::npos);
  EXPECT_NE(start("/home/file").find("this is no directory"), std::string::npos);
}

TEST(ClientLifecycle, ShutdownCommitsWritesAndEndsTheSession) {
  fake::World w;
  auto made = w.a.create("f");
  EXPECT_EQ(w.a.write(made.opened.handle, 0, "hello"), Errno::OK);
  EXPECT_FALSE(w.a.vfs->isIdle());
  w.world.wait(w.a.vfs->detach());
  EXPECT_EQ(w.cluster.inodes[made.attr.ino.value].size, 5U);
  EXPECT_TRUE(w.cluster.sessions.empty());
}

TEST(ClientLifecycle, ShutdownEndsTheSessionAndThenReportsLostWrites) {
  fake::World w;
  EXPECT_EQ(w.a.write(w.a.create("f").opened.handle, 0, "lost"), Errno::OK);
  w.cluster.powerCut(0);
  w.cluster.powerCut(1);
  EXPECT_ANY_THROW(w.world.wait(w.a.vfs->detach()));
  EXPECT_TRUE(w.cluster.sessions.empty());
}

}  // namespace
}  // namespace dfs
