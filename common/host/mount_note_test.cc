// Method: notes of devices that do not exist, in the directory of this user.

#include "common/host/mount_note.h"

#include <gtest/gtest.h>
#include <kj/debug.h>
#include <unistd.h>

#include <fstream>
#include <thread>

namespace dfs {
namespace {

constexpr uint64_t kNoDevice = 0xfffffffffff1;

TEST(MountNote, IsReadAsItWasWrittenUntilItIsRemoved) {
  auto latin = std::string("/mnt/a b\n") + "\xe9";
  writeMountNote({kNoDevice, latin, {"host:1", "unix:/x"}, 42, "/sub", {"soft"}});
  auto note = KJ_ASSERT_NONNULL(mountNoteAt(kNoDevice));
  EXPECT_EQ(note.path, latin);
  EXPECT_EQ(note.nameservers, (std::vector<std::string>{"host:1", "unix:/x"}));
  EXPECT_EQ(note.pid, 42);
  EXPECT_EQ(note.subdir, "/sub");
  EXPECT_EQ(note.words, std::vector<std::string>{"soft"});
  removeMountNote(kNoDevice, 43);  // the number was another mount's before
  EXPECT_FALSE(mountNoteAt(kNoDevice) == nullptr);
  removeMountNote(kNoDevice, 42);
  EXPECT_TRUE(mountNoteAt(kNoDevice) == nullptr);
  EXPECT_TRUE(mountNoteOf("/nonexistent/file") == nullptr);
}

TEST(MountNote, AnEndingMountLeavesTheNoteOfItsSuccessor) {
  // A long note takes a while to parse, and the new one is written meanwhile.
  const std::vector<std::string> words(10'000, "w");
  for (int round = 0; round < 20; ++round) {
    writeMountNote({kNoDevice, "/old", {"host:1"}, 42, "", words});
    std::thread ending(removeMountNote, kNoDevice, 42);
    writeMountNote({kNoDevice, "/new", {"host:1"}, 43, "", {}});
    ending.join();
    EXPECT_EQ(mountNoteAt(kNoDevice).orDefault(MountNote()).pid, 43);
  }
  removeMountNote(kNoDevice, 43);
}

TEST(MountNote, OneThatSomebodyHasSpoiltCountsAsNone) {
  writeMountNote({kNoDevice, "/mnt", {"host:1"}, 42, "", {}});
  auto directory = geteuid() == 0 ? std::string("/run/dfs/mounts")
                                  : "/tmp/dfs-mounts-" + std::to_string(geteuid());
  auto file = directory + "/" + std::to_string(kNoDevice) + ".json";
  for (auto text : {"", "[]", "{\"nameservers\": 3}", "{\"nameservers\": [1]}",
                    "{\"nameservers\": [\"a\"], \"path\": 3}"}) {
    std::ofstream(file) << text;
    EXPECT_TRUE(mountNoteAt(kNoDevice) == nullptr) << text;
  }
  remove(file.c_str());
}

}  // namespace
}  // namespace dfs
