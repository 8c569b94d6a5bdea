#pragma once
// A simulated cluster with a group of name servers, for scripted tests of failover and membership.

#include "tests/sim/history.h"

#include <nlohmann/json.hpp>

namespace dfs {

struct GroupHistory : History {
  explicit GroupHistory(uint32_t members = 3, bool begun = true, uint64_t seed = 7)
      : History({.stores = 3,
                 .clients = 3,
                 .replicas = 2,
                 .delaysNames = true,
                 .nameservers = members,
                 .shortLog = true},
                begun, seed) {
    if (begun) pass(1000);  // Wait until the log records the lease holders.
  }
  ~GroupHistory() noexcept(false) { EXPECT_EQ(unexpectedEnds, std::vector<std::string>()); }

  uint64_t nowMs() { return world.time.nowNs() / 1'000'000; }
  uint32_t leading() { return leader().value(); }
  uint32_t follower(uint32_t skip = 0) { return (leading() + 1 + skip) % nameservers(); }
  MemberId idOf(uint32_t i) { return member(i)->replicator().self(); }
  GroupAnswer ask(Task<GroupAnswer> order) { return get<GroupAnswer>(kj::mv(order)); }
  GroupManager& manager() { return member(leading())->manager(); }
  void leadBy(uint32_t i) {
    EXPECT_EQ(ask(manager().lead(idOf(i))).err, Errno::OK);
    KJ_REQUIRE(waitHealthy(10'000), trouble());
  }
  nlohmann::json statusOf(uint32_t i) { return nlohmann::json::parse(name(i).statusJson()); }
  bool says(uint32_t i, const std::string& code) {
    return statusOf(i)["health"].dump().find('"' + code + '"') != std::string::npos;
  }

  void churn(int entries) {
    for (int i = 0; i < entries; ++i) {
      KJ_REQUIRE(get(vfs(0).symlink(kRootInode, "l" + std::to_string(++links), "t", {})).ok());
    }
  }
  bool servesWithin(uint64_t ms) {
    auto made = client(1).call(vfs(1).symlink(kRootInode, "l" + std::to_string(++links), "t", {}));
    return done(ms, made.ignoreResult());
  }
  kj::Promise<Errno> locking(uint32_t client, FileHandle handle, bool wait) {
    FileLock lock;
    lock.owner = 7;
    lock.kind = LockKind::WRITE;
    return vfs(client).lock(handle, lock, wait, kj::NEVER_DONE).eagerlyEvaluate(nullptr);
  }
  void vanish(uint32_t i) {
    isolateFromAll(nameMachine(i));
    powerCutName(i);
  }
  void cutFromPeers(uint32_t i) {
    for (uint32_t other = 0; other < nameservers(); ++other) {
      world.network.cut(nameMachine(i), nameMachine(other));
      world.network.cut(nameMachine(other), nameMachine(i));
    }
  }
  void expectWhole() {
    ASSERT_TRUE(waitHealthy(60'000)) << trouble();
    pass(500);
    EXPECT_EQ(divergence(), "");
  }

  int links = 0;
};

}  // namespace dfs
