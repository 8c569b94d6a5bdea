#include "fuse-client/file/file_table.h"

#include "tests/sim/world/world.h"

#include <gtest/gtest.h>

#include <fcntl.h>

namespace dfs {
namespace {

constexpr InodeId kTableFile(7);

struct Table : kj::TaskSet::ErrorHandler {
  void taskFailed(kj::Exception&& e) override { ADD_FAILURE() << e.getDescription().cStr(); }
  FileHandle open(int flags) { return files.open({files.get(kTableFile), flags, 1, false}); }
  bool survivesEviction() {
    files.evictIfUnused(*files.find(kTableFile));
    return files.find(kTableFile) != nullptr;
  }

  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("client").process("/data");
  ClusterClock clock{process->env.clock};
  InodeMap inodes;
  kj::TaskSet tasks{*this};
  LeaseRegistry leases;
  FileTable files{clock, inodes, leases, tasks};
};

TEST(FileTable, AFileStaysWhileItIsOpenOrHasAnUnreportedError) {
  Table t;
  auto handle = t.open(O_WRONLY);
  EXPECT_TRUE(t.survivesEviction());
  t.files.noteWriting(*t.files.find(kTableFile));
  t.files.find(kTableFile)->loseData("a test");
  EXPECT_TRUE(t.files.close(handle));
  EXPECT_FALSE(t.files.close(handle));
  EXPECT_TRUE(t.survivesEviction());
  EXPECT_TRUE(t.files.anyUnsaved());

  EXPECT_EQ(t.files.find(kTableFile)->errors().takeForSync(0), Errno::IO);
  EXPECT_FALSE(t.files.anyUnsaved());
  EXPECT_FALSE(t.survivesEviction());
}

TEST(FileTable, OnlyAHandleForReadingAndWritingMayHaveAMapping) {
  Table t;
  auto file = t.files.get(kTableFile);
  file->kernel().restore({}, {.present = true});
  t.open(O_RDONLY);
  EXPECT_FALSE(file->isOpenForWrite());
  t.open(O_WRONLY | O_APPEND);
  EXPECT_TRUE(file->isOpenForWrite());
  EXPECT_FALSE(file->mayBeMapped());
  auto both = t.open(O_RDWR);
  EXPECT_TRUE(file->mayBeMapped());
  t.files.close(both);
  EXPECT_FALSE(file->mayBeMapped());
  EXPECT_EQ(file->openCount(), 2u);
}

TEST(FileTable, AFileIsChangingWhileItsJournalIsReplayed) {
  Table t;
  auto file = t.files.get(kTableFile);
  file->beginRecovery(1, {});
  EXPECT_TRUE(file->isChanging());
  file->endRecovery();
  EXPECT_FALSE(file->isChanging());
}

TEST(Contents, AWriteDuringAPublishKeepsTheFileDirty) {
  Table t;
  Contents contents;
  auto modify = [&]() {
    contents.modified(contents.nextMtime(t.clock.wallTime()), t.clock.bootMs());
  };
  modify();
  auto first = contents.beginPublish();
  modify();
  EXPECT_TRUE(first.mtime < contents.mtime());
  contents.endPublish(first, first.mtime);
  EXPECT_TRUE(contents.dirty());

  auto second = contents.beginPublish();
  contents.endPublish(second, second.mtime);
  EXPECT_FALSE(contents.dirty());
}

}  // namespace
}  // namespace dfs
