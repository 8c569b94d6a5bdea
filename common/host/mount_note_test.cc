// Method: notes of devices that do not exist, in the directory of this user.

#include "common/host/mount_note.h"

#include <gtest/gtest.h>
#include <kj/debug.h>
#include <unistd.h>

#include <fstream>

namespace dfs {
namespace {

constexpr uint64_t kNoDevice = 0xfffffffffff1;

kj::Maybe<MountNote> noteOfNoDevice() {
  return OpenMountNote(kNoDevice, geteuid()).read();
}

TEST(MountNote, IsReadAsItWasWrittenUntilItIsRetired) {
  auto latin = std::string("/mnt/a b\n") + "\xe9";
  writeMountNote({kNoDevice, latin, {"host:1", "unix:/x"}, 42, "/sub", {"soft"}});
  auto note = KJ_ASSERT_NONNULL(noteOfNoDevice());
  EXPECT_EQ(note.path, latin);
  EXPECT_EQ(note.nameservers, (std::vector<std::string>{"host:1", "unix:/x"}));
  EXPECT_EQ(note.pid, 42);
  EXPECT_FALSE(OpenMountNote(kNoDevice, geteuid()).isOfPresentMount());
  EXPECT_EQ(note.subdir, "/sub");
  EXPECT_EQ(note.words, std::vector<std::string>{"soft"});
  OpenMountNote(kNoDevice, geteuid()).retire(43, true);  // the number was another mount's before
  EXPECT_FALSE(noteOfNoDevice() == nullptr);
  OpenMountNote(kNoDevice, geteuid()).retire(42, true);
  EXPECT_TRUE(noteOfNoDevice() == nullptr);
  EXPECT_TRUE(mountNoteOf("/nonexistent/file") == nullptr);
}

TEST(MountNote, AnEndingMountLeavesTheNoteOfItsSuccessor) {
  writeMountNote({kNoDevice, "/old", {"host:1"}, 42, "", {}});
  OpenMountNote ending(kNoDevice, geteuid());
  writeMountNote({kNoDevice, "/new", {"host:1"}, 43, "", {}});
  ending.retire(42, true);
  EXPECT_EQ(noteOfNoDevice().orDefault(MountNote()).pid, 43);
  OpenMountNote(kNoDevice, geteuid()).retire(43, true);
}

TEST(MountNote, ARetiredOneStillTellsWhetherAllWasSaved) {
  for (bool saved : {false, true}) {
    writeMountNote({kNoDevice, "/mnt", {"host:1"}, 42, "", {}});
    OpenMountNote watching(kNoDevice, geteuid());
    OpenMountNote(kNoDevice, geteuid()).retire(42, saved);
    EXPECT_EQ(watching.awaitsConfirmation(), !saved);
    EXPECT_TRUE(noteOfNoDevice() == nullptr);
  }
}

TEST(MountNote, OneThatSomebodyHasSpoiltCountsAsNone) {
  writeMountNote({kNoDevice, "/mnt", {"host:1"}, 42, "", {}});
  auto directory = geteuid() == 0 ? std::string("/run/dfs/mounts")
                                  : "/tmp/dfs-mounts-" + std::to_string(geteuid());
  auto file = directory + "/" + std::to_string(kNoDevice) + ".json";
  for (auto text : {"", "[]", "{\"nameservers\": 3}", "{\"nameservers\": [1]}",
                    "{\"nameservers\": [\"a\"], \"path\": 3}"}) {
    std::ofstream(file) << text;
    EXPECT_TRUE(noteOfNoDevice() == nullptr) << text;
  }
  remove(file.c_str());
}

}  // namespace
}  // namespace dfs
