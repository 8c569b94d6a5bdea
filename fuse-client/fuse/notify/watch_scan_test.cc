#include "fuse-client/fuse/notify/watch_scan.h"

#include <gtest/gtest.h>
#include <kj/io.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <bit>

namespace dfs {
namespace {

TEST(WatchScan, TakesTheNodeFromTheHandleAndMergesMasks) {
  if (std::endian::native != std::endian::little) GTEST_SKIP();
  WatchMasks masks;
  addWatchesIn(
      "pos:\t0\nino:\t1057\n"
      "inotify wd:2 ino:5 sdev:2e mask:100 ignored_mask:0 fhandle-bytes:c fhandle-type:81 "
      "f_handle:000001000500000000000000\n"
      "inotify wd:3 ino:5 sdev:2e mask:4000008 ignored_mask:0 fhandle-bytes:c fhandle-type:81 "
      "f_handle:000001000500000000000000\n"
      "inotify wd:4 ino:6 sdev:2f mask:2 ignored_mask:0\n"
      "inotify wd:5 ino:7 sdev:2e mask:2 ignored_mask:0",
      0, 0x2e, masks);
  EXPECT_EQ(masks,
            (WatchMasks{{uint64_t{1} << 48 | 5, IN_CREATE | IN_CLOSE_WRITE}, {7, IN_MODIFY}}));
}

TEST(WatchScan, FindsAWatchOfThisProcess) {
  struct stat st {};
  ASSERT_EQ(stat("/dev", &st), 0);
  kj::AutoCloseFd watcher(inotify_init1(IN_CLOEXEC));
  ASSERT_GE(inotify_add_watch(watcher, "/dev", IN_ACCESS), 0);
  auto masks = scanWatches(major(st.st_dev), minor(st.st_dev)).masks;
  EXPECT_TRUE(std::ranges::any_of(masks, [](auto& one) { return (one.second & IN_ACCESS) != 0; }));
}

}  // namespace
}  // namespace dfs
