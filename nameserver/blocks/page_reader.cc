#include "nameserver/blocks/page_reader.h"

#include "nameserver/meta/store.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kPageReadMs = 5;  // each row may be a page fault
constexpr uint32_t kListedPerUse = 4;

bool isSameRow(const BlockUse& a, const BlockUse& b) {
  return a.block == b.block && a.ino == b.ino && a.index == b.index;
}

BlockUse afterAllUsesOf(BlockId block) {
  return {block, InodeId(UINT64_MAX), UINT64_MAX};
}

}  // namespace

Task<PageReader::Result> PageReader::read(Request request) {
  auto upTo = lastBlockOf(request.after.block.chain());
  if (request.findsUnused) {
    auto blocksMax = std::min(kListedPerUse * request.usesMax, kInventoryBlocksMax);
    for (auto replica : request.replicas) {
      auto reached = co_await listAbove(replica.node, request.after.block, blocksMax);
      upTo = std::min(upTo, reached);
    }
  }
  auto result = readUses(request, upTo);
  if (request.findsUnused) result.page.unused = findUnused(request, result);
  auto& blocks = result.page.blocks;
  if (blocks.empty()) co_return kj::mv(result);

  std::vector<BlockId> ids;
  ids.reserve(blocks.size());
  for (auto& block : blocks) ids.push_back(block.id);
  auto extents = co_await askExtents(env_, cluster_, request.replicas[0], kj::mv(ids));
  if (!extents.ok())
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the head of a chain does not answer"));
  for (size_t i = 0; i < blocks.size(); ++i) blocks[i].head = kj::mv((*extents)[i]);
  co_return kj::mv(result);
}

Task<BlockId> PageReader::listAbove(NodeId node, BlockId above, uint32_t blocksMax) {
  auto known = inventories_.find(node);
  if (known != inventories_.end() && known->second.above <= above && above < known->second.upTo)
    co_return known->second.upTo;
  auto inventory = co_await askInventory(env_, cluster_.control(node), above, blocksMax);
  auto upTo = inventory.atEnd ? BlockId(UINT64_MAX) : inventory.blocks.back();
  inventories_[node] = {above, upTo, kj::mv(inventory.blocks)};
  co_return upTo;
}

PageReader::Result PageReader::readUses(const Request& request, BlockId upTo) {
  auto last = request.after;
  Result result{.page = {.chain = last.block.chain()}};
  auto& blocks = result.page.blocks;
  auto endMs = env_.clock.bootMs() + kPageReadMs;
  meta::Store store(kv_);
  // A row's key comes first, then those of its pre-images.
  auto at = store.from(meta::Table::BLOCK,
                       meta::key(last.block.value, last.ino.value, last.index, UINT64_MAX, 0));
  for (uint32_t count = 0; at->valid(); at->next()) {
    auto key = at->key();
    BlockUse use{BlockId(meta::keyNumber(key, 0)), InodeId(meta::keyNumber(key, 1)),
                 meta::keyNumber(key, 2)};
    if (use.block > upTo) break;
    if (count == 0 || !isSameRow(use, last)) {
      if (count == request.usesMax || (count != 0 && env_.clock.bootMs() >= endMs)) {
        result.next = last;
        return result;
      }
      if (blocks.empty() || blocks.back().id != use.block) blocks.push_back({use.block});
      blocks.back().uses.push_back({last = use});
      ++count;
    }
    auto& scanned = blocks.back().uses.back();
    if (meta::isPreimageUse(key)) {
      scanned.end = std::max(scanned.end, static_cast<uint32_t>(meta::decodeNumber(at->value())));
    } else if (auto row = store.row(use.ino, use.index).orDefault({}); row.block == use.block) {
      scanned.end = row.end;
      scanned.hasHoles = !row.holes.empty();
    }
  }
  if (upTo != lastBlockOf(upTo.chain())) result.next = afterAllUsesOf(upTo);
  return result;
}

std::vector<BlockId> PageReader::findUnused(const Request& request, const Result& result) {
  auto upTo = result.next ? result.next->block : lastBlockOf(result.page.chain);
  auto& used = result.page.blocks;
  std::vector<BlockId> unused;
  for (auto replica : request.replicas) {
    auto& listed = inventories_.at(replica.node).blocks;
    auto user = used.begin();
    auto at = std::upper_bound(listed.begin(), listed.end(), request.after.block);
    for (; at != listed.end() && *at <= upTo; ++at) {
      while (user != used.end() && user->id < *at) ++user;
      if (user == used.end() || user->id != *at) unused.push_back(*at);
    }
  }
  std::sort(unused.begin(), unused.end());
  unused.erase(std::unique(unused.begin(), unused.end()), unused.end());
  return unused;
}

}  // namespace dfs
