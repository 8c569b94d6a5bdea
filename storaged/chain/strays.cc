#include "storaged/chain/strays.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kRoundMs = 4'000;
static_assert(kRoundMs > kNodeSilentMs,
              "a member that had just died when this one left is known to be gone a round later");
constexpr uint32_t kBlocksAtOnce = 64;  // then clients have their turn

}  // namespace

Task<std::vector<ChainId>> chainsOn(BlockStore& store, IdRange range) {
  std::vector<ChainId> chains;
  for (auto above = range.above; above < range.upTo;) {
    co_await store.prefetch(above, 2);
    auto next = store.list(above, 1);
    if (next.empty() || next[0] > range.upTo) break;
    chains.push_back(next[0].chain());
    above = BlockId(BlockId(ChainId(chains.back().value + 1), 0).value - 1);
  }
  co_return chains;
}

Strays::Strays(Env& env, ViewKeeper& keeper, BlockStore& store, UpdateLocks& locks,
               AskNeeded askNeeded)
    : env_(env),
      keeper_(keeper),
      store_(store),
      locks_(locks),
      askNeeded_(kj::mv(askNeeded)),
      running_(kj::Promise<void>(run()).eagerlyEvaluate([](kj::Exception&& e) {
        KJ_LOG(ERROR, "blocks that moved to other stores are not deleted here until the next start",
               e);
      })) {}

bool Strays::isStray(ChainId id) const {
  auto chain = keeper_.view().chain(id);
  return keeper_.mayServe() && chain != nullptr && chain->stateOf(keeper_.self()) == nullptr &&
         keeper_.lateSince(id) == 0 && chain->servingCount() >= kj::max<size_t>(chain->replicas, 1);
}

Task<void> Strays::run() {
  for (;;) {
    auto chains = co_await chainsOn(store_);
    std::erase_if(chains, [this](ChainId chain) { return !isStray(chain); });
    co_await env_.clock.sleep(kRoundMs);
    for (auto chain : chains) co_await erase(chain);
    if (!chains.empty()) (void)co_await store_.sync();  // a store that fails says so itself
  }
}

Task<void> Strays::erase(ChainId chain) {
  for (BlockId above(chain, 0);;) {
    co_await store_.prefetch(above, kBlocksAtOnce + 1);
    auto blocks = store_.list(above, kBlocksAtOnce);
    std::erase_if(blocks, [chain](BlockId block) { return block.chain() != chain; });
    if (blocks.empty() || !isStray(chain)) co_return;
    auto needed = co_await askNeeded_(chain, blocks);
    if (!needed.ok()) co_return;  // in the next round
    for (auto block : blocks) {
      above = block;
      if (std::ranges::binary_search(*needed, block)) continue;
      auto hold = co_await erasing_.alone();
      if (!isStray(chain)) co_return;
      auto lock = locks_.tryExclusive(block);
      if (lock == nullptr) continue;  // in the next round
      auto err = co_await store_.erase(block);
      if (err != Errno::OK) co_return;
    }
    co_await env_.clock.sleep(1);
  }
}

}  // namespace dfs
