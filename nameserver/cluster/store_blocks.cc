#include "nameserver/cluster/store_blocks.h"

#include "common/async/retry.h"

namespace dfs {
namespace {

constexpr uint64_t kBlockCallMs = 3'000, kIntactCallMs = 5'000;

}  // namespace

std::vector<ChainReplica> servingReplicas(const View& view, ChainId chain) {
  std::vector<ChainReplica> replicas;
  auto info = view.chain(chain);
  if (info == nullptr) return replicas;
  for (auto& member : info->members) {
    if (member.state == MemberState::SERVING) replicas.push_back({member.node, info->epoch});
  }
  return replicas;
}

Task<Outcome<StoredExtents>> askExtents(Env& env, StoreAccess& cluster, ChainReplica replica,
                                        std::vector<BlockId> blocks) {
  using Answer = capnp::Response<schema::NodeControl::ExtentsResults>;
  auto control = cluster.control(replica.node);
  if (control == nullptr) co_return Errno::AGAIN;
  auto request = KJ_ASSERT_NONNULL(control).extentsRequest();
  request.setChainEpoch(replica.epoch);
  auto list = request.initBlocks(blocks.size());
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, blocks[i].value);
  auto tried = co_await attempt(withTimeout<Answer>(env, kBlockCallMs, request.send()));
  if (tried.failure != nullptr) co_return Errno::AGAIN;
  auto& answer = KJ_ASSERT_NONNULL(tried.value);
  auto told = answer.getExtents();
  if (answer.getErr() != Errno::OK || told.size() != blocks.size()) co_return Errno::AGAIN;
  StoredExtents extents;
  extents.reserve(blocks.size());
  for (auto one : told) {
    extents.push_back({blocks[extents.size()], one.getEpoch(), one.getVersion(), one.getLength()});
    if (one.getLength() != 0) extents.back().holes = HoleMap::decode(one.getHoles());
    extents.back().code = fromWire(one.getCode());
    extents.back().isLost = one.getIsLost();
  }
  co_return kj::mv(extents);
}

Task<Outcome<std::vector<uint32_t>>> askIntactBytes(Env& env, StoreAccess& cluster, NodeId store,
                                                    std::vector<BlockId> blocks) {
  using Answer = capnp::Response<schema::NodeControl::IntactResults>;
  auto control = cluster.control(store);
  if (control == nullptr) co_return Errno::AGAIN;
  auto request = KJ_ASSERT_NONNULL(control).intactRequest();
  auto list = request.initBlocks(blocks.size());
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, blocks[i].value);
  auto tried = co_await attempt(withTimeout<Answer>(env, kIntactCallMs, request.send()));
  if (tried.failure != nullptr) co_return Errno::AGAIN;
  auto& answer = KJ_ASSERT_NONNULL(tried.value);
  auto told = answer.getBytes();
  if (answer.getErr() != Errno::OK || told.size() != blocks.size()) co_return Errno::AGAIN;
  std::vector<uint32_t> intact;
  for (auto bytes : told) intact.push_back(bytes);
  co_return intact;
}

Task<Inventory> askInventory(Env& env, kj::Maybe<schema::NodeControl::Client> store, BlockId above,
                             uint32_t blocksMax) {
  using Answer = capnp::Response<schema::NodeControl::InventoryResults>;
  if (store == nullptr) kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "a store has gone"));
  auto request = KJ_ASSERT_NONNULL(store).inventoryRequest();
  request.setAbove(above.value);
  request.setBlocksMax(blocksMax);
  auto answer = co_await withTimeout<Answer>(env, kSessionLeaseMs, request.send());
  Inventory inventory{.atEnd = answer.getAtEnd()};
  auto listed = answer.getBlocks();
  KJ_REQUIRE(inventory.atEnd || listed.size() != 0, "a store's inventory breaks off", above);
  inventory.blocks.reserve(listed.size());
  for (auto number : listed) {
    KJ_REQUIRE(number > above.value, "a store's inventory is out of order", number);
    above = inventory.blocks.emplace_back(number);
  }
  co_return kj::mv(inventory);
}

Task<Errno> trimBlock(Env& env, StoreAccess& cluster, ChainReplica head, StoredExtent to) {
  using Answer = capnp::Response<schema::NodeControl::TrimResults>;
  auto control = cluster.control(head.node);
  if (control == nullptr) co_return Errno::AGAIN;
  auto request = KJ_ASSERT_NONNULL(control).trimRequest();
  request.setChainEpoch(head.epoch);
  request.setBlock(to.block.value);
  request.getTo().setEpoch(to.epoch);
  request.getTo().setVersion(to.version);
  request.getTo().setLength(to.length);
  auto tried = co_await attempt(withTimeout<Answer>(env, kBlockCallMs, request.send()));
  if (tried.failure != nullptr) co_return Errno::AGAIN;
  auto err = KJ_ASSERT_NONNULL(tried.value).getErr();
  co_return err == Errno::WRONG_EPOCH ? Errno::AGAIN : err;
}

Task<Outcome<ConversionAnswer>> askConversions(Env& env, StoreAccess& cluster, ChainReplica head,
                                               BlockId above, BlockId upTo, StoredExtents wanted) {
  using Answer = capnp::Response<schema::NodeControl::ConvertResults>;
  auto control = cluster.control(head.node);
  if (control == nullptr) co_return Errno::AGAIN;
  auto request = KJ_ASSERT_NONNULL(control).convertRequest();
  request.setChainEpoch(head.epoch);
  request.setAbove(above.value);
  request.setUpTo(upTo.value);
  auto list = request.initConversions(wanted.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setBlock(wanted[i].block.value);
    list[i].setEpoch(wanted[i].epoch);
    list[i].setVersion(wanted[i].version);
    if (wanted[i].code) toWire(wanted[i].code, list[i].initCode());
  }
  auto tried = co_await attempt(withTimeout<Answer>(env, kBlockCallMs, request.send()));
  if (tried.failure != nullptr) co_return Errno::AGAIN;
  auto& answer = KJ_ASSERT_NONNULL(tried.value);
  if (answer.getErr() != Errno::OK) co_return Errno::AGAIN;
  ConversionAnswer result{.lastFailure = answer.getLastFailure()};
  for (auto block : answer.getUnsuitable()) result.unsuitable.emplace_back(block);
  co_return kj::mv(result);
}

}  // namespace dfs
