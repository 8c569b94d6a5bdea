#include "storaged/chain/block_page.h"

namespace dfs {
namespace {

constexpr uint32_t kListedAtOnce = 32;
constexpr uint32_t kLargeBlockBytesMin = 256U << 10;
constexpr uint64_t kPageMs = 400;  // well within what the callers of another process wait for

}  // namespace

Task<BlockPage> readBlockPage(Clock& clock, BlockStore& store, IdRange range, uint32_t blocksMax,
                              Digests digests) {
  BlockPage page;
  auto endMs = clock.bootMs() + kPageMs;
  auto isFull = [&]() {
    return page.blocks.size() >= blocksMax || (!page.blocks.empty() && clock.bootMs() >= endMs);
  };
  while (!isFull()) {
    auto wanted = std::min<uint32_t>(kListedAtOnce, blocksMax - page.blocks.size());
    co_await store.prefetch(range.above, wanted + 1);
    auto blocks =
        range.above < range.upTo ? store.list(range.above, wanted) : std::vector<BlockId>();
    for (auto block : blocks) {
      page.atEnd = block > range.upTo;
      if (page.atEnd || isFull()) co_return kj::mv(page);
      if (digests == Digests::WITH) co_await store.prefetch(block);
      range.above = block;
      auto found = store.find(block);
      KJ_IF_MAYBE(state, found)
        page.blocks[block] = {*state, digests == Digests::WITH ? store.digest(block) : 0};
    }
    page.atEnd = blocks.size() < wanted;
    if (page.atEnd) break;
  }
  co_return kj::mv(page);
}

bool isSmallBlock(BlockStore& store, BlockId block) {
  return store.find(block).orDefault(StoredBlock()).length < kLargeBlockBytesMin;
}

}  // namespace dfs
