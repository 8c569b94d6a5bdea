#include "fuse-client/meta/block_id_cache.h"

namespace dfs {
namespace {

Task<void> sendDiscard(Mutations* mutations, uint64_t era, std::vector<BlockId> blocks) {
  for (size_t first = 0; first < blocks.size(); first += kBlocksPerReclaimMax) {
    auto fill = [&](schema::Command::Builder command) {
      auto list = command.getDo().initDeleteOrphans(
          std::min<size_t>(blocks.size() - first, kBlocksPerReclaimMax));
      for (uint32_t i = 0; i < list.size(); ++i) list.set(i, blocks[first + i].value);
    };
    co_await mutations->apply(kj::mv(fill), era);
  }
}

}  // namespace

BlockIdSupply& BlockIdCache::supply(BlockIdSupply::Kind kind) {
  return supplies_.try_emplace(kind, session_, tasks_, kind).first->second;
}

void BlockIdCache::discard(std::vector<BlockId> blocks) {
  if (blocks.empty()) return;
  auto listed = discarding_.insert(discarding_.end(), blocks);
  kj::Promise<void> sent = sendDiscard(&mutations_, session_.era(), kj::mv(blocks));
  tasks_.add(sent.attach(kj::defer([this, listed]() { discarding_.erase(listed); })));
}

uint64_t BlockIdCache::blocksDiscarding(StoragePolicy policy) const {
  uint64_t count = 0;
  for (const auto& blocks : discarding_) {
    for (auto block : blocks) count += session_.pools().sharesStores(block.chain(), policy) ? 1 : 0;
  }
  return count;
}

}  // namespace dfs
