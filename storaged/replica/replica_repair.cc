#include "storaged/replica/replica_repair.h"

#include "storaged/replica/whole_block.h"

#include <vector>

namespace dfs {
namespace {

constexpr uint32_t kFirstFetchBytes = 64U << 10;  // before it is known which units are shared

}  // namespace

Task<Errno> ReplicaRepair::copyFrom(NodeId from, BlockId block, BlockVersion atLeast, Fetch how) {
  DataExtent extent{0, kFirstFetchBytes};
  auto piece = co_await parts_.client.fetch(from, block, 0, extent.bytes, how);
  if (piece.err != Errno::OK) co_return piece.err;
  auto first = piece.state;
  auto layout = kj::mv(piece.layout);
  if (older(first.at, atLeast)) co_return Errno::STALE;
  auto here = parts_.store.find(block).orDefault(StoredBlock());
  if (here.at == first.at) first.request = here.request;
  first.committed = true;
  if (isCold(block, first))
    co_return co_await installWhole(parts_.store, block, first, nullptr, UnitSet(), layout);
  auto opened = co_await parts_.store.install(block, first.length);
  if (!opened.ok()) co_return opened.err();
  auto& install = **opened;
  auto shared = co_await install.share(kj::mv(layout.sharing));
  for (extent.bytes = kj::min(extent.bytes, first.length); extent.bytes != 0;) {
    if (piece.data.size() != extent.bytes) co_return Errno::CORRUPT;
    auto err = co_await install.write(extent.offset, piece.data, piece.sums);
    if (err != Errno::OK) co_return err;
    if (extent.offset + extent.bytes == first.length) break;
    extent = nextPieceToCopy(~UnitSet(), shared, extent.offset + extent.bytes, first.length);
    piece = co_await parts_.client.fetch(from, block, extent.offset, extent.bytes, how);
    if (piece.err != Errno::OK) co_return piece.err;
    if (piece.state.at != first.at || piece.state.length != first.length) co_return Errno::STALE;
  }
  auto err = co_await install.allocate(layout.allocated);
  if (err != Errno::OK) co_return err;
  co_return co_await install.finish(first.at, true, first.length, first.request);
}

Task<Errno> ReplicaRepair::copyFromAny(BlockId block, BlockVersion atLeast) {
  std::vector<NodeId> online;
  if (auto chain = parts_.keeper.view().chain(block.chain())) {
    for (auto& m : chain->members) {
      auto node = parts_.keeper.view().node(m.node);
      if (node != nullptr && node->online && m.node != parts_.keeper.self())
        online.push_back(m.node);
    }
  }
  Errno none = Errno::NO_BLOCK;
  for (auto node : online) {
    auto err = co_await copyFrom(node, block, atLeast, Fetch::VERIFIED);
    if (err == Errno::AGAIN || (err == Errno::NO_SPACE && none != Errno::AGAIN)) none = err;
    if (err == Errno::OK) {
      KJ_LOG(INFO, "replaced a bad replica of a block from another store", block, node);
      co_return Errno::OK;
    }
  }
  co_return none;
}

Task<Errno> ReplicaRepair::salvageFrom(NodeId from, BlockId block, BlockVersion atLeast) {
  auto result = co_await units_.take(from, block, atLeast);
  if (result.err == Errno::OK && result.left.any()) parts_.bad.holdsLostUnits(block);
  co_return result.err;
}

Task<Errno> ReplicaRepair::salvageLongest(BlockId block) {
  auto members = parts_.keeper.view().chain(block.chain())->members;
  for (auto& m : members) {
    if (m.node == parts_.keeper.self() || m.state != MemberState::SERVING) continue;
    auto theirs = co_await parts_.client.fetch(m.node, block, 0, 1, Fetch::SALVAGE);
    if (theirs.err == Errno::AGAIN) co_return theirs.err;
    auto ours = parts_.store.find(block).orDefault(StoredBlock());
    if (theirs.state.length <= ours.length || older(theirs.state.at, ours.at)) continue;
    auto err = co_await salvageFrom(m.node, block, ours.at);
    if (err != Errno::OK) co_return err == Errno::NO_SPACE ? err : Errno::CORRUPT;
  }
  co_return Errno::OK;
}

Task<Errno> ReplicaRepair::mend(NodeId from, BlockId block) {
  auto lock = co_await parts_.locks.exclusive(block);
  bool bothServe = parts_.keeper.serves(block.chain()) && from != parts_.keeper.self() &&
                   parts_.keeper.stateOf(block.chain(), from) == MemberState::SERVING;
  if (!bothServe) co_return Errno::WRONG_EPOCH;
  auto here = parts_.store.find(block).orDefault(StoredBlock()).at;
  auto err = co_await copyFrom(from, block, here, Fetch::VERIFIED);
  if (err == Errno::OK) err = co_await parts_.store.sync();
  if (err == Errno::OK) parts_.bad.repaired(block);
  co_return err;
}

}  // namespace dfs
