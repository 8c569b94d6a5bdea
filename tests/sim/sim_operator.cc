#include "tests/sim/sim_operator.h"

#include "tests/sim/sim_cluster.h"

#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/storage.capnp.h>

namespace dfs {

Task<Errno> SimOperator::giveUpDisk(std::string store) {
  auto connection = co_await cluster_.dialLeader();
  auto door = connection->bootstrap().castAs<schema::NameDoor>();
  auto request = door.adminRequest().send().getAdmin().giveUpDiskRequest();
  request.setStore(store.c_str());
  auto answer = co_await request.send();
  co_return answer.getErr();
}

Task<Errno> SimOperator::sendOrder(std::optional<uint32_t> store,
                                   std::function<void(schema::Admin::OrderParams::Builder)> fill) {
  auto known = co_await cluster_.askView();
  auto connection = co_await cluster_.dialLeader();
  auto door = connection->bootstrap().castAs<schema::NameDoor>();
  auto request = door.adminRequest().send().getAdmin().orderRequest();
  for (auto& [id, node] : known.nodes) {
    if (store && node.name == cluster_.storeName(*store))
      request.setNode(static_cast<uint32_t>(id.value));
  }
  fill(request);
  auto answer = co_await request.send();
  co_return answer.getErr();
}

Task<Errno> SimOperator::order(uint32_t store, schema::Admin::Order what, uint64_t seconds,
                               bool force) {
  return sendOrder(store, [=](auto order) {
    order.setOrder(what);
    order.setSeconds(seconds);
    order.setForce(force);
  });
}

Task<Errno> SimOperator::setClass(uint32_t store, StorageClass storageClass) {
  return sendOrder(store, [=](auto order) {
    order.setOrder(schema::Admin::Order::SET_CLASS);
    order.setStorageClass(storageClass);
  });
}

Task<Errno> SimOperator::useClasses() {
  return sendOrder({}, [](auto order) { order.setOrder(schema::Admin::Order::USE_CLASSES); });
}

Task<Errno> SimOperator::resume() {
  return sendOrder({}, [](auto order) { order.setOrder(schema::Admin::Order::SERVE_ALONE); });
}

Task<void> SimOperator::scrub(uint32_t store) {
  auto connection = co_await cluster_.dialTo(cluster_.storeName(store) + ":7401");
  co_await connection->bootstrap()
      .castAs<schema::StoreDoor>()
      .adminRequest()
      .send()
      .getAdmin()
      .scrubRequest()
      .send();
}

}  // namespace dfs
