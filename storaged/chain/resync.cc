#include "storaged/chain/resync.h"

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

Resync::Resync(Env& env, ViewKeeper& keeper, BlockStore& store, Forward& forward, Peers& peers,
               BlockTurns& turns, BadBlocks& bad, RepairPace& pace)
    : env_(env),
      keeper_(keeper),
      store_(store),
      forward_(forward),
      peers_(peers),
      turns_(turns),
      bad_(bad),
      pace_(pace),
      tasks_(*this) {
  keeper_.onInstall([this]() { viewChanged(); });
}

void Resync::taskFailed(kj::Exception&& e) {
  KJ_LOG(ERROR, "resync has stopped", e);
}

kj::Maybe<Resync::Goal> Resync::goalOf(ChainId chain) {
  auto c = keeper_.view().chain(chain);
  if (c == nullptr || keeper_.stateIn(chain) != MemberState::SERVING) return nullptr;
  auto next = c->successorOf(keeper_.self());
  KJ_IF_MAYBE(successor, next) {
    if (c->stateOf(*successor).orDefault(MemberState::OFFLINE) == MemberState::SYNCING) {
      return Goal{c->epoch, *successor};
    }
  }
  return nullptr;
}

void Resync::viewChanged() {
  for (auto chain : keeper_.recovering()) {
    if (recovering_.insert(chain).second) tasks_.add(recover(chain));
  }
  for (auto it = synced_.begin(); it != synced_.end();) {
    bool over = keeper_.epochOf(it->first) != it->second ||
                keeper_.stateIn(it->first) != MemberState::SYNCING;
    it = over ? synced_.erase(it) : std::next(it);
  }
  for (auto& entry : keeper_.view().chains) {
    auto id = entry.first;
    KJ_IF_MAYBE(goal, goalOf(id)) {
      if (running_.count(id) != 0) continue;  // looks at the epoch itself
      running_[id] = *goal;
      tasks_.add(run(id, *goal));
    }
  }
}

Task<void> Resync::run(ChainId chain, Goal goal) {
  for (uint32_t tries = 0;; ++tries) {
    Goal now;
    KJ_IF_MAYBE(g, goalOf(chain)) {
      now = *g;
    } else {
      break;
    }
    if (!(now == goal)) tries = 0;
    goal = now;
    running_[chain] = goal;
    if (keeper_.serves(chain)) {
      if (tries == 0)
        KJ_LOG(INFO, "resyncing a member of a chain", chain, goal.successor, goal.epoch);
      kj::Promise<Errno> raw = walkInTurn(chain, goal);
      auto walked = raw.then([](Errno e) { return e; },
                             [this, goal](kj::Exception&& e) {
                               if (!mayRetry(e)) KJ_LOG(WARNING, "a resync was interrupted", e);
                               peers_.silent(goal.successor);
                               return Errno::AGAIN;
                             });
      auto moved = keeper_.moved(chain, goal.epoch).then([]() { return Errno::WRONG_EPOCH; });
      auto err = co_await walked.exclusiveJoin(kj::mv(moved));
      if (err == Errno::OK) {
        KJ_LOG(INFO, "a member of a chain is resynced", chain, goal.successor);
        co_await keeper_.moved(chain, goal.epoch);
        continue;
      }
      if (err != Errno::WRONG_EPOCH && err != Errno::AGAIN && tries % kTriesPerWarning == 0) {
        KJ_LOG(WARNING, "a member cannot be resynced; retrying", chain, goal.successor, err);
      }
    }
    auto pause = env_.clock.timer().afterDelay(kj::min(tries + 1, 20u) * 50 * kj::MILLISECONDS);
    auto either = pause.exclusiveJoin(keeper_.changed());
    co_await kj::mv(either);
  }
  running_.erase(chain);
}

Task<Errno> Resync::walkInTurn(ChainId chain, Goal goal) {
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

Task<Errno> Resync::walk(ChainId chain, Goal goal) {
  auto ranges = co_await forward_.differences(goal.successor, chain, goal.epoch);
  if (!ranges.ok()) co_return ranges.err();
  bool bad = false;
  for (auto range : *ranges) {
    auto err = co_await walkRange(chain, goal, range);
    bad = bad || err == Errno::CORRUPT;
    if (err != Errno::OK && err != Errno::CORRUPT) co_return err;
  }
  if (bad) co_return Errno::CORRUPT;
  co_return co_await sayDone(chain, goal);
}

Task<Errno> Resync::walkRange(ChainId chain, Goal goal, IdRange range) {
  auto result = Errno::OK;
  while (range.above < range.upTo) {
    auto theirs = co_await inventory(chain, goal, range);
    if (!theirs.ok()) co_return theirs.err();
    if (!theirs->atEnd && theirs->blocks.empty()) co_return Errno::IO;
    // Their page ends somewhere; ours may end earlier. Both are compared up to the nearer end.
    auto end = theirs->atEnd ? range.upTo : std::min(range.upTo, theirs->blocks.rbegin()->first);
    IdRange compared{range.above, end};
    auto digests = theirs->blocks.empty() ? Digests::WITHOUT : Digests::WITH;
    auto ours = co_await readBlockPage(env_.clock, store_, compared, kInventoryBlocksMax, digests);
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
      auto err =
          co_await removeThere(chain, goal, kj::heapArray<BlockId>(extras.data(), extras.size()));
      if (err != Errno::OK) co_return err;
    }
    auto err = co_await sendPage(kj::mv(differ), goal);
    if (err != Errno::OK && err != Errno::CORRUPT) co_return err;
    if (err == Errno::CORRUPT) result = err;
    range.above = end;
  }
  co_return result;
}

Task<Errno> Resync::sendPage(std::vector<BlockId> blocks, Goal goal) {
  std::vector<BlockId> sharers, others;
  std::multimap<uint64_t, BlockId> byPosition;
  for (auto block : blocks) {
    auto sharing = co_await store_.sharing(block);
    if (sharing.empty()) {
      byPosition.emplace(store_.position(block), block);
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

Task<Errno> Resync::sendInOrder(std::vector<BlockId> blocks, size_t atOnce, Goal goal) {
  auto slice = [&](size_t from, size_t count) {
    return std::vector(blocks.data() + from, blocks.data() + std::min(from + count, blocks.size()));
  };
  auto result = Errno::OK;
  for (size_t i = 0; i < blocks.size(); i += atOnce) {
    if (atOnce > 1 && i % kReadAheadBlocks == 0) co_await readAhead(slice(i, kReadAheadBlocks));
    co_await pace_.turn();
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

Task<void> Resync::readAhead(std::vector<BlockId> blocks) {
  // Small blocks, into the page cache. One chain at a time, or the disk would seek between them.
  std::erase_if(blocks, [this](BlockId block) { return !isSmallBlock(store_, block); });
  if (blocks.size() < 2) co_return;
  auto alone = co_await readingAhead_.alone();
  for (auto block : blocks) {
    co_await pace_.turn();
    (void)co_await store_.read(block, 0, kReadBytesMax);  // a failure shows when it is sent
  }
}

Task<Outcome<BlockPage>> Resync::inventory(ChainId chain, Goal goal, IdRange range) {
  auto replica = co_await peers_.replica(goal.successor);
  auto req = replica.inventoryRequest();
  forward_.fillAt(req.initAt(), goal.epoch);
  req.setChain(static_cast<uint32_t>(chain.value));
  req.setAbove(range.above.value);
  req.setUpTo(range.upTo.value);
  req.setBlocksMax(kInventoryBlocksMax);
  auto answer = co_await req.send();
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  BlockPage page{{}, answer.getAtEnd()};
  for (auto b : answer.getBlocks())
    page.blocks[BlockId(b.getBlock())] = {fromWire(b), b.getDigest()};
  co_return kj::mv(page);
}

Task<Errno> Resync::sendBlock(BlockId block, Goal goal) {
  auto bad = bad_.stillBad(block);
  if (bad != nullptr && bad->triedMs && !bad->lost)
    co_return Errno::CORRUPT;  // BadBlocks tries again
  auto err = co_await sendInTurn(block, goal, UnitSet());
  if (err != Errno::CORRUPT) co_return err;
  auto repaired = co_await bad_.repair(block);
  if (repaired.err != Errno::OK || (repaired.left.any() && !repaired.lost))
    co_return Errno::CORRUPT;
  co_return co_await sendInTurn(block, goal, repaired.left);
}

Task<Errno> Resync::sendInTurn(BlockId block, Goal goal, UnitSet lost) {
  auto turn = co_await turns_.exclusive(block);
  if (keeper_.epochOf(block.chain()) != goal.epoch) co_return Errno::WRONG_EPOCH;
  KJ_IF_MAYBE(stored, store_.find(block)) {
    KJ_ASSERT(stored->committed, "a serving member's block is uncommitted and nobody's", block);
  } else {
    co_return Errno::OK;  // removed meanwhile
  }
  auto err = co_await forward_.whole(goal.successor, goal.epoch, block, lost);
  installed_ += err == Errno::OK;
  co_return err;
}

Task<Errno> Resync::removeThere(ChainId chain, Goal goal, kj::Array<BlockId> extras) {
  std::vector<BlockId> still;
  for (auto b : extras) {
    if (store_.find(b) == nullptr) still.push_back(b);
  }
  auto replica = co_await peers_.replica(goal.successor);
  auto req = replica.removeRequest();
  forward_.fillAt(req.initAt(), goal.epoch);
  auto list = req.initBlocks(static_cast<uint32_t>(still.size()));
  for (uint32_t i = 0; i < still.size(); ++i) list.set(i, still[i].value);
  auto answer = co_await req.send();
  co_return answer.getErr();
}

Task<Errno> Resync::sayDone(ChainId chain, Goal goal) {
  auto replica = co_await peers_.replica(goal.successor);
  auto req = replica.syncedRequest();
  forward_.fillAt(req.initAt(), goal.epoch);
  req.setChain(static_cast<uint32_t>(chain.value));
  auto answer = co_await req.send();
  co_return answer.getErr();
}

Task<Errno> Resync::syncedHere(At at, ChainId chain) {
  auto refusal = co_await keeper_.caughtUp(at);
  if (refusal == Errno::OK) refusal = keeper_.admitsReplica(at, chain);
  if (refusal != Errno::OK) co_return refusal;
  auto err = co_await store_.sync();
  if (err != Errno::OK) co_return err;
  refusal = keeper_.admitsReplica(at, chain);
  if (refusal != Errno::OK) co_return refusal;
  if (keeper_.stateIn(chain) == MemberState::SYNCING) synced_[chain] = at.epoch;
  co_return Errno::OK;
}

std::vector<std::pair<ChainId, uint64_t>> Resync::asksToServe() {
  return {synced_.begin(), synced_.end()};
}

// --- what an outage left ---

Task<void> Resync::recover(ChainId chain) {
  // Removed from recovering_ at the end, also when the chain was lost meanwhile.
  std::set<NodeId> ahead;
  while (keeper_.recovers(chain)) {
    auto epoch = keeper_.epochOf(chain);
    bool compares = keeper_.compares(chain);
    auto err = Errno::OK;
    if (compares) err = co_await takeNewer(chain, &ahead);
    if (err == Errno::OK) err = co_await recoverBlocks(chain);
    if (err == Errno::OK && compares) err = co_await store_.sync();
    if (!keeper_.recovers(chain)) break;
    if (err != Errno::OK) {
      co_await env_.clock.timer().afterDelay(kj::SECONDS);
    } else if (keeper_.epochOf(chain) == epoch) {
      if (compares) synced_[chain] = epoch;
      keeper_.recovered(chain);
    }
  }
  recovering_.erase(chain);
  viewChanged();  // the chain may have come back while this one ended
}

Task<Errno> Resync::takeNewer(ChainId chain, std::set<NodeId>* ahead) {
  // `ahead`, of recover(): who is known to have more than was taken. It is waited for when it goes; who has gone and had no more
  // is not.
  std::vector<NodeId> others;
  for (auto& m : keeper_.view().chain(chain)->members) {
    auto node = keeper_.view().node(m.node);
    bool there = (node != nullptr && node->online) || ahead->count(m.node) != 0;
    if (m.state == MemberState::LAST_SERVING && there) others.push_back(m.node);
  }
  // Whole copies first. Then what the outage has left in doubt: if a disk here has gone back, synced bytes lie nowhere else.
  for (bool asItLies : {false, true}) {
    std::vector<NodeId> inDoubt;
    for (auto other : others) {
      auto err = co_await takeNewerFrom(chain, other, asItLies, ahead);
      if (err == Errno::CORRUPT) {
        inDoubt.push_back(other);
        continue;
      }
      if (err != Errno::OK) {
        KJ_LOG(WARNING, "another member's blocks cannot be compared yet", chain, other, err);
        co_return err;
      }
      ahead->erase(other);
    }
    others = kj::mv(inDoubt);
  }
  co_return Errno::OK;
}

Task<Errno> Resync::takeNewerFrom(ChainId chain, NodeId other, bool asItLies,
                                  std::set<NodeId>* ahead) {
  // One that is not let in lists its blocks too, perhaps those of an older disk: it would be waited for, and it for this chain (C11).
  auto letIn = co_await forward_.fetch(other, BlockId(chain, 0), 0, 1);
  if (letIn.err == Errno::AGAIN) co_return letIn.err;
  auto ranges = co_await forward_.differences(other, chain, 0);
  if (!ranges.ok()) co_return ranges.err();
  auto result = Errno::OK;
  for (auto range : *ranges) {
    auto err = co_await takeNewerIn(range, other, asItLies, ahead);
    if (err != Errno::OK && err != Errno::CORRUPT) co_return err;
    if (err == Errno::CORRUPT) result = err;
  }
  co_return result;
}

Task<Errno> Resync::takeNewerIn(IdRange range, NodeId other, bool asItLies,
                                std::set<NodeId>* ahead) {
  uint64_t taken = 0;
  bool left = false;
  while (range.above < range.upTo) {
    auto held = co_await forward_.held(other, range.above);
    if (held.err != Errno::OK) co_return held.err;
    for (auto& [block, theirs] : held.blocks) {
      range.above = block;
      if (block > range.upTo) break;
      co_await store_.prefetch(block);
      if (!newerThan(block, theirs.at)) continue;
      ahead->insert(other);
      auto err = co_await takeBlock(block, theirs.at, other, asItLies);
      if (err != Errno::OK && err != Errno::CORRUPT) co_return err;
      left = left || err == Errno::CORRUPT;
      taken += err == Errno::OK;
    }
    if (held.atEnd || held.blocks.empty()) break;
  }
  if (taken != 0) KJ_LOG(INFO, "another member had newer blocks", range.upTo.chain(), other, taken);
  co_return left ? Errno::CORRUPT : Errno::OK;
}

bool Resync::newerThan(BlockId block, BlockVersion at) {
  KJ_IF_MAYBE(ours, store_.find(block)) return older(ours->at, at);
  return true;
}

Task<Errno> Resync::takeBlock(BlockId block, BlockVersion at, NodeId from, bool asItLies) {
  auto turn = co_await turns_.exclusive(block);
  if (!newerThan(block, at)) co_return Errno::OK;
  auto err = co_await forward_.installFrom(from, block, at, true, asItLies);
  // The older bytes here must not stand in for newer ones that are damaged.
  if (err == Errno::CORRUPT && asItLies) err = co_await bad_.takeInTurn(from, block, at);
  switch (err) {
    case Errno::CORRUPT:
      if (!asItLies) co_return err;
      KJ_LOG(ERROR, "a newer replica of a block is damaged and cannot be used", block, from);
      co_return Errno::OK;
    case Errno::NO_BLOCK:
    case Errno::STALE:
      co_return Errno::OK;  // freed meanwhile
    default:
      co_return err;
  }
}

Task<Errno> Resync::recoverBlocks(ChainId chain) {
  // The first that cannot be settled yet keeps none of the others.
  auto result = Errno::OK;
  auto uncertain = store_.uncertain();
  for (auto block : uncertain) {
    if (block.chain() != chain) continue;
    if (!keeper_.recovers(chain)) break;
    auto err = co_await recoverBlock(block);
    if (err == Errno::OK) continue;
    KJ_LOG(WARNING, "an interrupted write to a block cannot be resolved yet", block, err);
    result = err;
  }
  co_return result;
}

Task<Errno> Resync::recoverBlock(BlockId block) {
  auto turn = co_await turns_.exclusive(block);
  StoredBlock stored;
  KJ_IF_MAYBE(s, store_.find(block)) {
    stored = *s;
  } else {
    co_return Errno::OK;
  }
  if (stored.doubtful) {
    auto others = kj::heap<std::vector<NodeId>>();
    if (auto chain = keeper_.view().chain(block.chain())) {
      for (auto& m : chain->members) {
        auto node = keeper_.view().node(m.node);
        bool there = node != nullptr && node->online && m.node != keeper_.self();
        if (there) others->push_back(m.node);
      }
    }
    auto mended = co_await forward_.repair(block, kj::mv(others), stored.at, true);
    // As long as the name server has it online, a member that does not answer may have it whole.
    if (mended == Errno::AGAIN) co_return mended;
    if (mended != Errno::OK) {
      KJ_LOG(WARNING, "a torn block is kept as it is: no other member has an intact replica",
             block);
      co_await store_.accept(block);
    }
  }
  KJ_IF_MAYBE(s, store_.find(block)) store_.commit(block, s->at);
  co_return Errno::OK;
}

}  // namespace dfs
