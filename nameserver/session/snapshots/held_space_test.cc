#include "nameserver/session/snapshots/held_space.h"

#include "tests/sim/world/world.h"
#include "tests/support/nameserver/test_past_world.h"

namespace dfs {
namespace {

TEST(HeldSpace, CountsABlockWithVeryManyUsersExactlyAndInShortSteps) {
  constexpr uint64_t kCopies = 16384, kSize = TestWorld::kTestBlockBytes;
  PastWorld w(0);
  w.watch = false;
  auto cloned = w.file(kTop, "cloned", kSize), single = w.file(kTop, "single", kSize);
  w.run([](auto d) {
    d.initChangeSnapshots().setDirectory(kTop);
    d.getChangeSnapshots().initCreate().setName(bytesOf("s"));
  });
  auto copies = w.create(kTop, "copies").ino;
  for (uint64_t row = 0; row < kCopies; ++row)
    ASSERT_EQ(w.clone(cloned, 0, 1, copies, row, (row + 1) * kSize).err, Errno::OK);
  w.fill(cloned, kSize);
  w.fill(single, kSize);

  SimWorld world{1};
  auto server = world.machine("name1").process("/data");
  HeldSpace held(server->env.clock, w.q);
  for (bool more = true; more;)
    EXPECT_LT(w.kv.accessesOf([&] { more = held.scanSome(); }), kCopies * 5 / 4);
  EXPECT_EQ(held.totalBytes(), kSize);
}

}  // namespace
}  // namespace dfs
