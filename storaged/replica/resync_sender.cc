#include "storaged/replica/resync_sender.h"

#include "common/async/retry.h"
#include "common/base/limits.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint32_t kTriesPerWarning = 600;
constexpr size_t kReadAheadBlocks = 64;
static_assert(kReadAheadBlocks % kResyncBlocksAtOnce == 0);

bool areEqualReplicas(const ListedBlock& ours, const ListedBlock& theirs) {
  const auto &here = ours.state, &there = theirs.state;
  return here.committed && there.committed && !here.doubtful && here.at == there.at &&
         here.length == there.length && ours.digest == theirs.digest;
}

}  // namespace

ResyncSender::ResyncSender(const ReplicaParts& parts, Peers& peers, RepairPace& pace)
    : parts_(parts), peers_(peers), pace_(pace) {
  parts_.keeper.onInstall([this]() { viewChanged(); });
}

std::optional<ResyncSender::Goal> ResyncSender::goalOf(ChainId chain) {
  auto& keeper = parts_.keeper;
  if (keeper.stateIn(chain) != MemberState::SERVING) return std::nullopt;
  auto next = keeper.view().chain(chain)->successorOf(keeper.self()).orDefault(NodeId());
  if (keeper.stateOf(chain, next) != MemberState::SYNCING) return std::nullopt;
  return Goal{keeper.epochOf(chain), next};
}

void ResyncSender::viewChanged() {
  for (auto& entry : parts_.keeper.view().chains) {
    auto goal = goalOf(entry.first);
    // One that is running notices a new goal itself.
    if (goal && running_.insert(entry.first).second) tasks_.add(run(entry.first, *goal));
  }
}

Task<void> ResyncSender::run(ChainId chain, Goal goal) {
  for (uint32_t tries = 0;; ++tries) {
    auto now = goalOf(chain);
    if (!now) break;
    if (*now != goal) tries = 0;
    goal = *now;
    if (parts_.keeper.serves(chain)) {
      if (tries == 0)
        KJ_LOG(INFO, "resyncing a member of a chain", chain, goal.successor, goal.epoch);
      kj::Promise<Errno> raw = queueWalk(chain, goal);
      auto walked = raw.then([](Errno e) { return e; },
                             [this, goal](kj::Exception&& e) {
                               if (!mayRetry(e)) KJ_LOG(WARNING, "a resync was interrupted", e);
                               peers_.silent(goal.successor);
                               return Errno::AGAIN;
                             });
      auto moved = parts_.keeper.moved(chain, goal.epoch).then([]() { return Errno::WRONG_EPOCH; });
      auto err = co_await walked.exclusiveJoin(kj::mv(moved));
      if (err == Errno::OK) {
        KJ_LOG(INFO, "a member of a chain is resynced", chain, goal.successor);
        co_await parts_.keeper.moved(chain, goal.epoch);
        continue;
      }
      if (err != Errno::WRONG_EPOCH && err != Errno::AGAIN && tries % kTriesPerWarning == 0) {
        KJ_LOG(WARNING, "a member cannot be resynced; retrying", chain, goal.successor, err);
      }
    }
    auto pause = parts_.env.clock.sleep(kj::min(tries + 1, 20u) * 50);
    auto either = pause.exclusiveJoin(parts_.keeper.changed());
    co_await kj::mv(either);
  }
  running_.erase(chain);
}

Task<Errno> ResyncSender::queueWalk(ChainId chain, Goal goal) {
  auto next = co_await nextToWalk_.alone();
  while (walking_ >= kResyncChainsAtOnce) co_await walkEnded_.next();
  next = nullptr;
  ++walking_;
  KJ_DEFER({
    --walking_;
    walkEnded_.wake();
  });
  co_return co_await walk(chain, goal);
}

Task<Errno> ResyncSender::walk(ChainId chain, Goal goal) {
  auto ranges = co_await parts_.client.differences(goal.successor, chain, goal.epoch);
  if (!ranges.ok()) co_return ranges.err();
  bool bad = false;
  for (auto range : *ranges) {
    auto err = co_await walkRange(chain, goal, range);
    bad = bad || err == Errno::CORRUPT;
    if (err != Errno::OK && err != Errno::CORRUPT) co_return err;
  }
  if (bad) co_return Errno::CORRUPT;
  co_return co_await parts_.client.finishResync(goal.successor, goal.epoch, chain);
}

Task<Errno> ResyncSender::walkRange(ChainId chain, Goal goal, IdRange range) {
  auto result = Errno::OK;
  while (range.above < range.upTo) {
    auto theirs = co_await parts_.client.inventory(goal.successor, goal.epoch, chain, range);
    if (!theirs.ok()) co_return theirs.err();
    if (!theirs->atEnd && theirs->blocks.empty()) co_return Errno::IO;
    // Their page ends somewhere; ours may end earlier. Both are compared up to the nearer end.
    auto end = theirs->atEnd ? range.upTo : std::min(range.upTo, theirs->blocks.rbegin()->first);
    IdRange compared{range.above, end};
    auto digests = theirs->blocks.empty() ? Digests::WITHOUT : Digests::WITH;
    auto ours = co_await readBlockPage(parts_.env.clock, parts_.store, compared,
                                       kInventoryBlocksMax, digests);
    if (!ours.atEnd) end = ours.blocks.rbegin()->first;
    std::vector<BlockId> extras, differ;
    for (const auto& [block, listed] : ours.blocks) {
      auto other = theirs->blocks.find(block);
      if (other == theirs->blocks.end() || !areEqualReplicas(listed, other->second))
        differ.push_back(block);
    }
    skipped_ += ours.blocks.size() - differ.size();
    for (const auto& entry : theirs->blocks) {
      if (entry.first <= end && !ours.blocks.contains(entry.first)) extras.push_back(entry.first);
    }
    if (!extras.empty()) {
      std::erase_if(extras, [this](BlockId block) { return parts_.store.find(block) != nullptr; });
      auto err = co_await parts_.client.remove(goal.successor, goal.epoch, kj::mv(extras));
      if (err != Errno::OK) co_return err;
    }
    auto err = co_await sendPage(kj::mv(differ), goal);
    if (err != Errno::OK && err != Errno::CORRUPT) co_return err;
    if (err == Errno::CORRUPT) result = err;
    range.above = end;
  }
  co_return result;
}

Task<Errno> ResyncSender::sendPage(std::vector<BlockId> blocks, Goal goal) {
  std::vector<BlockId> sharers, others;
  std::multimap<uint64_t, BlockId> byPosition;
  for (auto block : blocks) {
    auto sharing = co_await parts_.store.sharing(block);
    if (sharing.empty()) {
      byPosition.emplace(parts_.store.position(block), block);
    } else {
      sharers.push_back(block);
    }
  }
  others.reserve(byPosition.size());
  for (auto& entry : byPosition) others.push_back(entry.second);
  auto first = co_await sendInOrder(kj::mv(others), kResyncBlocksAtOnce, goal);
  if (first != Errno::OK && first != Errno::CORRUPT) co_return first;
  auto second = co_await sendInOrder(kj::mv(sharers), 1, goal);
  co_return second == Errno::OK ? first : second;
}

Task<Errno> ResyncSender::sendInOrder(std::vector<BlockId> blocks, size_t atOnce, Goal goal) {
  auto slice = [&](size_t from, size_t count) {
    return std::vector(blocks.data() + from, blocks.data() + std::min(from + count, blocks.size()));
  };
  auto result = Errno::OK;
  for (size_t i = 0; i < blocks.size(); i += atOnce) {
    if (atOnce > 1 && i % kReadAheadBlocks == 0) co_await readAhead(slice(i, kReadAheadBlocks));
    kj::Vector<kj::Promise<Errno>> sends;
    for (auto block : slice(i, atOnce)) sends.add(sendBlock(block, goal));
    auto all = kj::joinPromises(sends.releaseAsArray());
    auto results = co_await kj::mv(all);
    for (auto err : results) {
      // One that is bad here does not keep all others from having two copies.
      if (err != Errno::OK && err != Errno::CORRUPT) co_return err;
      if (err == Errno::CORRUPT) result = err;
    }
  }
  co_return result;
}

Task<void> ResyncSender::readAhead(std::vector<BlockId> blocks) {
  // Small blocks, into the page cache. One chain at a time, or the disk would seek between them.
  std::erase_if(blocks, [this](BlockId block) { return !isSmallBlock(parts_.store, block); });
  if (blocks.size() < 2) co_return;
  auto alone = co_await readingAhead_.alone();
  for (auto block : blocks) {
    co_await pace_.turn();
    (void)co_await parts_.store.read(block, 0, kReadBytesMax);  // a failure shows when it is sent
  }
}

Task<Errno> ResyncSender::sendBlock(BlockId block, Goal goal) {
  co_await parts_.store.prefetch(block);
  auto stored = parts_.store.find(block).orDefault(StoredBlock());
  auto turn = co_await pace_.transferTurn(isCold(block, stored) ? kUnitBytes : stored.length);
  auto bad = parts_.bad.stillBad(block);
  if (bad != nullptr && bad->triedMs && !bad->lost)
    co_return Errno::CORRUPT;  // BadBlocks tries again
  auto err = co_await sendLocked(block, goal, UnitSet());
  if (err != Errno::CORRUPT) co_return err;
  auto repaired = co_await parts_.bad.repair(block);
  if (repaired.err != Errno::OK || (repaired.left.any() && !repaired.lost))
    co_return Errno::CORRUPT;
  co_return co_await sendLocked(block, goal, repaired.left);
}

Task<Errno> ResyncSender::sendLocked(BlockId block, Goal goal, UnitSet lost) {
  auto lock = co_await parts_.locks.exclusive(block);
  if (parts_.keeper.epochOf(block.chain()) != goal.epoch) co_return Errno::WRONG_EPOCH;
  KJ_IF_MAYBE(stored, parts_.store.find(block)) {
    KJ_ASSERT(stored->committed, "a serving member's block is uncommitted and nobody's", block);
  } else {
    co_return Errno::OK;  // removed meanwhile
  }
  const auto& view = parts_.keeper.view();
  auto claim = claimOfResync(view, *view.chain(block.chain()), goal.successor);
  auto err = co_await parts_.client.whole(goal.successor, goal.epoch, block, lost, claim);
  installed_ += err == Errno::OK;
  co_return err;
}

}  // namespace dfs
