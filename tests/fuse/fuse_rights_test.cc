// When the FUSE edge reads a caller's groups and capabilities, and that none are used unread.

#include "fuse-client/vfs/permits.h"
#include "fuse-client/vfs/wire_forms.h"
#include "tests/fuse/fuse_world.h"

#include <capnp/message.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <vector>

namespace dfs {
namespace {

TEST(FuseRights, AreNotReadToOpenReadWriteAndList) {
  World w;
  w.vfs.opensByRights = false;
  EXPECT_EQ(w.ask(FUSE_LOOKUP, 1, "f" + nul).error, 0);
  EXPECT_EQ(w.ask(FUSE_GETATTR, 40, in(fuse_getattr_in{})).error, 0);
  EXPECT_EQ(w.ask(FUSE_GETXATTR, 40, in(fuse_getxattr_in{9, 0}) + "user.a" + nul).error, 0);
  EXPECT_EQ(w.ask(FUSE_OPEN, 40, in(fuse_open_in{O_RDWR, 0})).error, 0);
  EXPECT_EQ(w.vfs.caller.process, 77U) << "V11 needs it";
  fuse_read_in read{};
  read.size = 4096;
  EXPECT_EQ(w.ask(FUSE_READ, 40, in(read)).error, 0);
  fuse_write_in write{};
  write.size = 1;
  EXPECT_EQ(w.ask(FUSE_WRITE, 40, in(write) + "x").error, 0);
  EXPECT_EQ(w.ask(FUSE_FLUSH, 40, in(fuse_flush_in{})).error, 0);
  EXPECT_EQ(w.ask(FUSE_RELEASE, 40, in(fuse_release_in{})).error, 0);
  EXPECT_EQ(w.ask(FUSE_OPENDIR, 1, in(fuse_open_in{})).error, 0);
  EXPECT_EQ(w.ask(FUSE_READDIRPLUS, 1, in(read)).error, 0);
  EXPECT_EQ(w.callers.rightsRead, 0U);
}

TEST(FuseRights, AreReadForAnOpenThatNeedsThemAndForEveryCreate) {
  World w;
  w.ask(FUSE_OPEN, 40, in(fuse_open_in{O_RDONLY, 0}));
  EXPECT_EQ(w.vfs.caller.groups, (std::vector<uint32_t>{100, 27}));
  EXPECT_TRUE(w.vfs.caller.has(Capability::FOWNER));

  w.vfs.opensByRights = false;
  w.vfs.caller = {};
  w.ask(FUSE_CREATE, 1, in(fuse_create_in{O_RDWR, 0600, 022, 0}) + "new" + nul);
  EXPECT_EQ(w.vfs.caller.groups, (std::vector<uint32_t>{100, 27}));
  EXPECT_TRUE(w.vfs.caller.has(Capability::FOWNER));
}

TEST(FuseRights, ThatWereNotReadDecideNothing) {
  World w;
  w.vfs.opensByRights = false;
  w.ask(FUSE_OPEN, 40, in(fuse_open_in{O_RDONLY, 0}));
  auto forAllButTheGroup = fileAttr(40);
  forAllButTheGroup.uid = 0;
  forAllButTheGroup.gid = 27;
  forAllButTheGroup.mode = 0604;
  capnp::MallocMessageBuilder message;
  EXPECT_ANY_THROW(permits(forAllButTheGroup, Acl(), w.vfs.caller, R_OK));
  EXPECT_ANY_THROW(w.vfs.caller.has(Capability::FOWNER));
  EXPECT_ANY_THROW(toWire(w.vfs.caller, message.initRoot<schema::Credentials>()));
}

}  // namespace
}  // namespace dfs
