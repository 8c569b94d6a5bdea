#include "fuse-client/vfs/state_transfer.h"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <set>

namespace dfs {
namespace {

constexpr uint64_t kRecordedKeys = 7;

std::string recordedName(uint64_t step) {
  std::string name(step % 100 == 0 ? 9'000 : step % 90, static_cast<char>('a' + step % 26));
  return name;
}

void recordStep(RecoveryTable& table, uint64_t step) {
  Recorder(table).put<schema::MountState::Deputy>(RecordKind::INODE, step % kRecordedKeys,
                                                  [&](auto to) {
                                                    to.setPid(static_cast<int32_t>(step));
                                                    to.setAccount(recordedName(step).c_str());
                                                  });
}

TEST(RecoveryTable, AKillAtAnyMomentLeavesTheLatestRecordsWhole) {
  for (unsigned round = 0; round < 40; ++round) {
    RecoveryTable table;
    for (uint64_t step = 0; step < kRecordedKeys; ++step) recordStep(table, step);
    pid_t writer = fork();
    ASSERT_GE(writer, 0);
    if (writer == 0) {
      for (uint64_t step = kRecordedKeys;; ++step) recordStep(table, step);
    }
    usleep(round * 100);
    kill(writer, SIGKILL);
    waitpid(writer, nullptr, 0);

    RecoveryRecords records{kj::AutoCloseFd(dup(table.fd()))};
    std::set<uint64_t> steps;
    for (auto key : records.keys(RecordKind::INODE)) {
      auto record = records.get<schema::MountState::Deputy>(RecordKind::INODE, key);
      EXPECT_EQ(record.getAccount().cStr(), recordedName(record.getPid()));
      steps.insert(record.getPid());
    }
    ASSERT_EQ(steps.size(), kRecordedKeys);
    EXPECT_EQ(*steps.rbegin() - *steps.begin(), kRecordedKeys - 1);
  }
}

TEST(RecoveryTable, ReusesTheSpaceOfErasedRecords) {
  RecoveryTable table;
  Recorder recorder(table);
  for (uint64_t key = 1; key <= 10'000; ++key) {
    recorder.putKey(RecordKind::HANDLE, key);
    recorder.erase(RecordKind::HANDLE, key - 1);
    recorder.erase(RecordKind::INODE, key);
  }
  EXPECT_LT(lseek(table.fd(), 0, SEEK_END), 1'000);
  EXPECT_EQ(RecoveryRecords(kj::AutoCloseFd(dup(table.fd()))).keys(RecordKind::HANDLE),
            std::vector<uint64_t>{10'000});
}

}  // namespace
}  // namespace dfs
