// H9, H14: commands that add copies take the space of history only with consent.
// Method: three small stores with two replicas, and a third of the data in the trash.

#include "fuse-client/vfs/past.h"
#include "tests/sim/history.h"

namespace dfs {
namespace {

struct StoresWithTrash : History {
  using Order = schema::Admin::Order;

  explicit StoresWithTrash(int mebibytes)
      : History({.stores = 3, .replicas = 2, .storeDiskBytes = 200U << 20}) {
    KJ_REQUIRE(get(vfs(0).past().keep(kRootInode, {7, 0}, {})).ok());
    for (int i = 0; i < mebibytes; ++i) {
      auto name = std::to_string(i);
      auto made = makeWritten(name.c_str(), std::string(1U << 20, 'x'));
      KJ_REQUIRE(get(vfs(0).fsync(made.attr.ino, false)) == Errno::OK);
      KJ_REQUIRE(get(vfs(0).release(made.opened.handle)) == Errno::OK);
      if (i % 3 == 0) {
        KJ_REQUIRE(get(vfs(0).unlink(kRootInode, name, {})) == Errno::OK);
      }
      vfs(0).forget(made.attr.ino, 1);
    }
    pass(40'000);
    trashAtFirst = trashBytes();
    KJ_REQUIRE(trashAtFirst >= uint64_t(mebibytes / 3) << 20, trashAtFirst);
  }

  uint64_t trashBytes() { return member(0)->queries().store().past().bytes; }
  AdminReply order(Order what, bool force) {  // for three replicas, or about the first store
    auto connection = get<kj::Own<Connection>>(dialLeader());
    auto door = connection->bootstrap().castAs<schema::NameDoor>();
    auto request = door.adminRequest().send().getAdmin().orderRequest();
    request.setOrder(what);
    request.setReplicas(3);
    request.setNode(1);
    request.setForce(force);
    return get(request.send().then([](auto answer) {
      return AdminReply{answer.getErr(), answer.getText().cStr()};
    }));
  }
  bool says(const char* words) { return get<std::string>(status()).contains(words); }

  uint64_t trashAtFirst = 0;
};

TEST(HistorySpaceHistories, H14MoreCopiesThatWouldCostHistoryNeedConsent) {
  StoresWithTrash c(160);
  for (auto what : {StoresWithTrash::Order::SET_REPLICAS, StoresWithTrash::Order::REMOVE}) {
    auto refused = c.order(what, false);
    EXPECT_EQ(refused.err, Errno::BUSY) << refused.text;
    EXPECT_TRUE(refused.text.contains("of history")) << refused.text;
  }
  c.pass(60'000);
  EXPECT_EQ(c.trashBytes(), c.trashAtFirst);

  auto forced = c.order(StoresWithTrash::Order::SET_REPLICAS, true);
  EXPECT_EQ(forced.err, Errno::OK);
  EXPECT_TRUE(forced.text.contains("of history")) << forced.text;
  c.pass(120'000);
  EXPECT_TRUE(c.says("\"degraded\": 0"));
  EXPECT_LT(c.trashBytes(), c.trashAtFirst);
}

TEST(HistorySpaceHistories, H9CopyingForAHigherCountWaitsWhenSpaceRunsShort) {
  StoresWithTrash c(100);
  auto reply = c.order(StoresWithTrash::Order::SET_REPLICAS, false);
  ASSERT_EQ(reply.err, Errno::OK) << reply.text;
  EXPECT_TRUE(reply.text.contains("no history expires")) << reply.text;
  for (uint32_t i = 0; i < 3; ++i) c.machineOf(c.storeName(i)).disk.setCapacity(135U << 20);
  c.pass(60'000);
  c.killNames();  // the next leader must not take the missing replicas for damage
  c.startAll();
  c.pass(60'000);
  EXPECT_EQ(c.trashBytes(), c.trashAtFirst);
  EXPECT_TRUE(c.says("CHAINS_SHORT"));
  EXPECT_TRUE(c.says("dfs replicas 3 --force"));

  ASSERT_EQ(c.order(StoresWithTrash::Order::SET_REPLICAS, true).err, Errno::OK);
  c.pass(120'000);
  EXPECT_TRUE(c.says("\"degraded\": 0"));
}

}  // namespace
}  // namespace dfs
