// The work in one piece of a scan of history (L8), counted in accesses to records.

#include "tests/support/nameserver/test_past_world.h"

namespace dfs {
namespace {

TEST(PastSteps, VersionsInADeepDirectorySpendTheBudget) {
  constexpr size_t kVersions = 100;
  PastWorld w(7, 0);
  w.watch = false;
  auto directory = kTop;
  for (int i = 0; i < 300; ++i) directory = w.mkdir(directory, "d").ino;
  auto file = w.file(directory, "f", 1);
  for (size_t i = 0; i < kVersions; ++i) w.overwrite(file, 1);
  EXPECT_LT(w.q.past().purgeable(w.scope("", kTop), {})->found.size(), kVersions / 2);
  w.purge("");
  EXPECT_EQ(w.q.past().sums().entries, 0U);
}

TEST(PastSteps, TheTrashReadsOnlyTheLastVersionOfAFile) {
  PastWorld w(7, 0);
  w.watch = false;
  auto file = w.file(kTop, "f", 1);
  w.link(file, kTop, "link");
  for (uint32_t size = 1; size <= 1000; ++size) w.overwrite(file, size);
  w.unlink(kTop, "link");
  w.overwrite(file, 7);
  w.unlink(kTop, "f");
  std::map<std::string, uint64_t> sizes;
  auto list = [&] {
    auto piece = w.q.past().deleted(w.scope("", kTop), true, {});
    for (auto& one : piece->found) sizes[one.path] = one.attr.size;
  };
  EXPECT_LT(w.kv.accessesOf(list), 500U);
  EXPECT_EQ(sizes["link"], 1000U);
  EXPECT_EQ(sizes["f"], 7U);
}

}  // namespace
}  // namespace dfs
