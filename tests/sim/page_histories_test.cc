// When a mount's kernel may keep the pages of a file that it has read.

#include "tests/sim/group_history.h"

#include <gtest/gtest.h>

#include <fcntl.h>

#include <string>

namespace dfs {
namespace {

struct KeptPages : History {
  // Client 0 has "f" in its kernel's cache, and keeps it open. Client 1 has written it, and holds no lease.
  static constexpr uint32_t kBytes = 3 * 4096;

  explicit KeptPages(uint32_t members, uint32_t stores = 2, bool finalized = true)
      : History({.stores = stores,
                 .clients = 3,
                 .replicas = static_cast<uint8_t>(stores),
                 .delaysNames = true,
                 .nameservers = members},
                false) {
    configureName = [finalized](uint32_t, NameServerOptions& options) {
      options.newestFormat = finalized;
    };
    create();
    pass(1000);  // until the log has the holders
    auto made = make(1, "f");
    ino = made.attr.ino;
    writer = made.opened.handle;
    overwrite('a');
    commit();
    pass(2000);
    KJ_REQUIRE(get<Outcome<Attr>>(client(0).kernel->lookup(vfs(0), kRootInode, "f")).ok());
    reader = get<Outcome<Vfs::Opened>>(cached().open({vfs(0), 0}, O_RDONLY))->handle;
    EXPECT_EQ(readCached(), all('a'));
    outlastRecords();
  }

  static std::string all(char byte) {
    std::string text(kBytes, byte);
    return text;
  }
  InodeModel& cached() { return client(0).kernel->inode(ino); }
  std::string readCached() {
    auto text = get<Outcome<std::string>>(cached().read({vfs(0), reader}, 0, kBytes));
    return text.ok() ? *text : nameOf(text.err()).cStr();
  }
  void outlastRecords() { pass(7000); }  // of holders (S9)
  void overwrite(char byte) { KJ_REQUIRE(write(1, writer, all(byte)) == Errno::OK); }
  void commit() { KJ_REQUIRE(get(vfs(1).fsync(ino, false)) == Errno::OK); }
  void overwriteAndCrash(char byte) {
    overwrite(byte);
    pass(500);  // the stores have it, and the commit is not due
    killClient(1);
  }
  void expectStored(char byte) { EXPECT_EQ(read(2, open(2, "f")), std::string(100, byte)); }

  InodeId ino;
  FileHandle writer = 0, reader = 0;
};

TEST(PageHistories, V7AnEvictedHolderHasWrittenWithoutACommit) {
  for (uint32_t members : {1, 3}) {
    KeptPages c(members);
    c.overwriteAndCrash('b');
    EXPECT_EQ(c.readCached(), c.all('b'));
    c.expectStored('b');
  }
}

}  // namespace
}  // namespace dfs
