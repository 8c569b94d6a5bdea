// Connections to a daemon that is away and comes back at another address.

#include "storaged/chain/peers.h"

#include "tests/sim/world/world.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

constexpr Uuid kStore{2, 2};

class Admin final : public schema::StoreAdmin::Server {
 public:
  explicit Admin(Uuid store) : store_(store) {}
  kj::Promise<void> status(StatusContext context) override {
    context.getResults().setJson(kj::str("{\"store\":\"", toString(store_), "\"}"));
    return kj::READY_NOW;
  }

 private:
  const Uuid store_;
};

class Door final : public schema::StoreDoor::Server {
 public:
  explicit Door(Uuid store = kStore) : store_(store) {}
  kj::Promise<void> admin(AdminContext context) override {
    context.getResults().setAdmin(kj::heap<Admin>(store_));
    return kj::READY_NOW;
  }

 private:
  const Uuid store_;
};

View viewOf(uint64_t version, std::string address) {
  View view;
  view.version = version;
  view.cluster = Uuid{7, 9};
  view.format = kNameStoreFormat;
  NodeInfo node;
  node.id = NodeId(2);
  node.uuid = kStore;
  node.addresses = {kj::mv(address)};
  view.nodes[node.id] = node;
  return view;
}

TEST(Peers, WhoWaitsForADaemonFindsItAtItsNewAddressAndTakesNoOtherAtTheOld) {
  SimWorld world(1);
  auto here = world.machine("here").process("/data");
  auto there = world.machine("there").process("/data");
  ViewKeeper keeper(here->env);
  Peers peers(here->env, keeper);
  keeper.registered(NodeId(1), Uuid{7, 9}, 1);
  keeper.install(viewOf(1, "there:1"));
  auto reached = kj::Promise<schema::StoreDoor::Client>(peers.door(NodeId(2))).ignoreResult();
  world.pass(5000);
  auto other =
      world.wait(serveRpc(there->env, "there:1", [](const RpcCaller&) -> capnp::Capability::Client {
        return schema::StoreDoor::Client(kj::heap<Door>(Uuid{3, 3}));
      }));
  auto server =
      world.wait(serveRpc(there->env, "there:2", [](const RpcCaller&) -> capnp::Capability::Client {
        return schema::StoreDoor::Client(kj::heap<Door>());
      }));
  world.pass(5000);
  EXPECT_FALSE(reached.poll(world.scope));
  keeper.install(viewOf(2, "there:2"));
  world.pass(5000);
  EXPECT_TRUE(reached.poll(world.scope));
}

}  // namespace
}  // namespace dfs
