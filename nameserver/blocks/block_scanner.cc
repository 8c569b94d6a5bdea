#include "nameserver/blocks/block_scanner.h"

#include "common/async/retry.h"
#include "nameserver/blocks/scannable_chains.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kScanPollMs = 500;
constexpr uint64_t kScanRoundMs = 600'000;
constexpr uint64_t kRescanGapMs = 20'000;
constexpr uint64_t kWatchGapMs = 1'000;
constexpr uint64_t kScanTurnMs = 10'000;
constexpr uint64_t kCatchUpMs = 500;
constexpr size_t kScanStepsPerSlice = 256;
constexpr uint32_t kPageUsesMin = 16, kPageUsesMax = 1024;
constexpr uint64_t kPageSlowMs = 100;
static_assert(kPageUsesMax <= kInventoryBlocksMax);

uint32_t nextPageSize(uint32_t size, uint64_t tookMs) {
  auto fitting = tookMs > kPageSlowMs       ? size * kPageSlowMs / (2 * tookMs)
                 : tookMs < kPageSlowMs / 2 ? 2 * size
                                            : size;
  return static_cast<uint32_t>(std::clamp<uint64_t>(fitting, kPageUsesMin, kPageUsesMax));
}

}  // namespace

BlockScanner::BlockScanner(Env& env, Kv& kv, StoreAccess& cluster,
                           std::vector<BlockVisitor*> visitors)
    : env_(env),
      cluster_(cluster),
      visitors_(kj::mv(visitors)),
      reader_(env, kv, cluster),
      budget_(env.clock),
      slices_(env.clock.timer(), kScanStepsPerSlice),
      roundBeganMs_(now()),
      running_(kj::Promise<void>(run()).eagerlyEvaluate([](kj::Exception&& e) {
        KJ_LOG(ERROR, "blocks are not scanned until the next election", e);
      })) {}

kj::Promise<void> BlockScanner::catchUp() {
  if (budget_.restMs() != 0 || !findDue().hasChanges) return kj::READY_NOW;
  wanted_.wake();
  return turnsEnded_.next().exclusiveJoin(env_.clock.sleep(kCatchUpMs));
}

// --- which chain is next ---

Task<void> BlockScanner::run() {
  for (;;) {
    auto pauseMs = std::max(kScanPollMs, budget_.restMs());
    co_await env_.clock.sleep(pauseMs).exclusiveJoin(wanted_.next());
    auto beganMs = now();
    if (beganMs >= roundBeganMs_ + kScanRoundMs) {
      roundBeganMs_ = beganMs;
      ++round_;
    }
    auto due = findDue();
    budget_.charge(now() - beganMs);
    co_await takeTurn(kj::mv(due.requested), &nextRequested_);
    co_await takeTurn(kj::mv(due.others), &nextOther_);
    reader_.forgetInventories();
    turnsEnded_.wake();
  }
}

BlockScanner::Due BlockScanner::findDue() {
  ScanRequests requests;
  for (auto visitor : visitors_) visitor->request(requests);
  rescans_ += requests.all;
  bool inGrace = cluster_.isReclaimPaused();
  auto nowMs = now();
  Due due;
  ScannableChains scannable(cluster_);
  auto next = chains_.begin();
  for (auto& [id, info] : cluster_.view().chains) {
    next = chains_.try_emplace(next, id);
    auto& chain = next++->second;
    auto& last = chain.finished;
    bool isChanged = mayHaveOtherMembers(info, last.epoch) || requests.changed.contains(id);
    bool isRequested = requests.changed.contains(id) ||
                       (requests.watched.contains(id) && nowMs >= last.beganMs + kWatchGapMs);
    bool isOld =
        last.round != round_ || (last.rescans != rescans_ && nowMs >= last.beganMs + kRescanGapMs);
    bool isDue = isChanged || isRequested || chain.cursor || (isOld && !inGrace);
    if (!isDue || !scannable.contains(info)) continue;
    (isRequested ? due.requested : due.others).push_back(id);
    due.hasChanges |= isChanged;
  }
  return due;
}

Task<void> BlockScanner::takeTurn(std::vector<ChainId> chains, ChainId* next) {
  std::rotate(chains.begin(), std::lower_bound(chains.begin(), chains.end(), *next), chains.end());
  auto endMs = now() + kScanTurnMs;
  for (auto id : chains) {
    *next = id;
    for (bool more = true; more;) {
      if (now() >= endMs) co_return;
      co_await slices_.spend(1);
      if (auto restMs = budget_.restMs()) co_await env_.clock.sleep(restMs);
      more = co_await step(id);
    }
  }
  *next = ChainId();
}

// --- one page ---

Task<bool> BlockScanner::step(ChainId id) {
  auto info = cluster_.view().chain(id);
  if (info == nullptr || !ScannableChains(cluster_).contains(*info)) co_return false;
  auto beganMs = now();
  auto& chain = chains_[id];
  if (!chain.cursor) {
    chain.current = {info->epoch, cluster_.isReclaimPaused() ? 0 : round_, rescans_, beganMs};
    chain.cursor = BlockUse{BlockId(id, 0)};
    for (auto visitor : visitors_) visitor->begin(id);
  }
  auto replicas = servingReplicas(cluster_.view(), id);
  auto size = kPageUsesMax;
  for (auto replica : replicas)
    size = std::min(size, pageSizes_.try_emplace(replica.node, kPageUsesMax).first->second);

  auto failure = co_await attempt(kj::Promise<void>(scanPage(id, replicas, size)));
  auto tookMs = now() - beganMs;
  for (auto replica : replicas) pageSizes_[replica.node] = nextPageSize(size, tookMs);
  KJ_IF_MAYBE(e, failure) {
    if (!mayRetry(*e)) KJ_LOG(WARNING, "a chain cannot be scanned", id, *e);
    // Waiting for a store that is down is no work. One that was quick until now is probably down.
    bool isDown = std::ranges::any_of(
        replicas, [this](auto replica) { return cluster_.control(replica.node) == nullptr; });
    if (isDown || size == kPageUsesMax) tookMs = std::min(tookMs, kPageSlowMs);
  }
  budget_.charge(tookMs);
  co_return (failure == nullptr) && chain.cursor.has_value();
}

Task<void> BlockScanner::scanPage(ChainId id, std::vector<ChainReplica> replicas,
                                  uint32_t usesMax) {
  auto& chain = chains_[id];
  auto round = chain.current.round;
  PageReader::Request request{*chain.cursor, kj::mv(replicas), usesMax,
                              round > chain.finished.round};
  auto result = co_await reader_.read(kj::mv(request));
  auto visitors = visitors_;
  if (round == 0) std::erase_if(visitors, [](auto one) { return !one->visitsInGracePeriod(); });
  for (auto visitor : visitors) co_await visitor->visit(result.page);
  for (auto& block : result.page.blocks) uses_ += block.uses.size();
  chain.cursor = result.next;
  if (chain.cursor) co_return;
  chain.finished = chain.current;
  ++passes_;
  for (auto visitor : visitors) visitor->finish(id);
}

}  // namespace dfs
