#include "common/program/lost_mapping.h"

#include "tests/support/common/test_folder.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

namespace dfs {
namespace {

TEST(LostMapping, TheFileIsNamedAndTheProcessEndsInOrder) {
  TestFolder folder;
  auto path = folder.path + "/cut short";
  auto read = [&]() {
    tellOfLostMappings();
    int fd = open(path.c_str(), O_RDWR | O_CREAT, 0600);
    if (ftruncate(fd, 8192) != 0) _exit(99);
    auto bytes = static_cast<volatile char*>(mmap(nullptr, 8192, PROT_READ, MAP_SHARED, fd, 0));
    if (bytes[5000] != 0 || ftruncate(fd, 4096) != 0) _exit(98);
    _exit(90 + bytes[5000]);
  };
  EXPECT_EXIT(read(), testing::ExitedWithCode(1), "cannot be read: .*: .*/cut short");
}

}  // namespace
}  // namespace dfs
