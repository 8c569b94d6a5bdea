#include "storaged/replica/late_comparison.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint32_t kComparedBlocksAtOnce = 512;
constexpr uint32_t kComparisonsPerWarning = 60;

bool mayHaveLostWrite(const ListedBlock& late, const ListedBlock* served, uint64_t resumedIn) {
  // served: the chain's replica; null: it has none. resumedIn: as Latecomer::epoch.
  if (served == nullptr) return true;
  if (late.digest == served->digest && late.state.length == served->state.length) return false;
  // A write since the chain resumed outranks the late replica, whatever it was built on.
  return served->state.at.epoch >= resumedIn || !older(late.state.at, served->state.at);
}

}  // namespace

LateComparison::LateComparison(const ReplicaParts& parts, SetAsideShelf& shelf, Sources sources)
    : parts_(parts), shelf_(shelf), sources_(kj::mv(sources)) {
  parts_.keeper.onInstall([this]() { viewChanged(); });
}

void LateComparison::viewChanged() {
  for (auto chain : parts_.keeper.reconfigured()) {
    if (pendingEpoch(chain) != 0 && running_.insert(chain).second) tasks_.add(run(chain));
  }
}

uint64_t LateComparison::pendingEpoch(ChainId chain) const {
  return parts_.keeper.compared().contains(chain) ? 0 : parts_.keeper.lateSince(chain);
}

Task<void> LateComparison::run(ChainId chain) {
  for (uint32_t tries = 0; pendingEpoch(chain) != 0; ++tries) {
    auto resumedIn = pendingEpoch(chain);
    auto err = co_await compare(chain, resumedIn);
    if (err == Errno::OK) {
      parts_.keeper.markCompared(chain, resumedIn);
      continue;
    }
    if (err != Errno::AGAIN && tries % kComparisonsPerWarning == 0)
      KJ_LOG(WARNING, "replicas that differ after an outage cannot be set aside yet", chain, err);
    co_await parts_.env.clock.timer().afterDelay(kj::SECONDS);
  }
  running_.erase(chain);
}

Task<Errno> LateComparison::compare(ChainId chain, uint64_t resumedIn) {
  auto turn = co_await turn_.alone();
  if (pendingEpoch(chain) != resumedIn) co_return Errno::AGAIN;
  auto head = parts_.keeper.view().chain(chain)->head().orDefault(NodeId());
  if (!head) co_return Errno::AGAIN;
  // An interrupted pass may have handed over blocks that are equal now, but not durable yet.
  auto synced = co_await parts_.client.syncServing(chain, parts_.keeper.epochOf(chain));
  if (synced != Errno::OK) co_return synced;
  Pass pass{chain, head, resumedIn};
  auto ranges = co_await parts_.client.differences(head, chain, 0);
  if (!ranges.ok()) co_return ranges.err();
  for (auto range : *ranges) {
    for (bool atEnd = false; !atEnd;) {
      auto ours = co_await readBlockPage(parts_.env.clock, parts_.store, range,
                                         kComparedBlocksAtOnce, Digests::WITH);
      atEnd = ours.atEnd;
      if (ours.blocks.empty()) break;
      range.above = ours.blocks.rbegin()->first;
      auto err = co_await comparePage(kj::mv(ours), pass);
      if (err != Errno::OK) co_return err;
    }
  }
  co_return co_await shelf_.sync();
}

Task<Errno> LateComparison::comparePage(BlockPage ours, Pass pass) {
  auto epoch = parts_.keeper.epochOf(pass.chain);
  if (parts_.keeper.view().chain(pass.chain)->head().orDefault(NodeId()) != pass.head)
    co_return Errno::AGAIN;
  std::vector<BlockId> suspects;
  suspects.reserve(ours.blocks.size());
  for (const auto& entry : ours.blocks) suspects.push_back(entry.first);
  auto theirs = co_await parts_.client.lookUp(pass.head, suspects);
  if (!theirs.ok()) co_return theirs.err();
  const auto& served = theirs->blocks;
  std::erase_if(suspects, [&](BlockId block) {
    return !mayHaveLostWrite(ours.blocks.at(block),
                             served.contains(block) ? &served.at(block) : nullptr, pass.resumedIn);
  });
  if (suspects.empty()) co_return Errno::OK;
  auto used = co_await sources_.notFreed(kj::mv(suspects));
  if (!used.ok()) co_return used.err();
  bool hasHandedOver = false;
  for (auto block : *used) {
    auto err = Errno::REFUSED;
    if (!served.contains(block)) err = co_await handOver(block, pass.head, epoch);
    hasHandedOver = hasHandedOver || err == Errno::OK;
    // A restored block is set aside too, since the disk that takes it has dropped it once already.
    // But it must not be moved there, or the resync would find no room to bring it back.
    auto length = parts_.store.find(block).orDefault(StoredBlock()).length;
    if (err == Errno::OK && !parts_.store.keepsFloorWith(length)) continue;
    if (err != Errno::AGAIN) err = co_await setAsideOne(block);
    if (err != Errno::OK) co_return err;
  }
  if (!hasHandedOver) co_return Errno::OK;
  co_return co_await parts_.client.syncServing(pass.chain, epoch);
}

Task<Errno> LateComparison::handOver(BlockId block, NodeId head, uint64_t epoch) {
  // REFUSED: the chain cannot take this replica. AGAIN.
  auto lock = co_await parts_.locks.exclusive(block);
  auto stored = parts_.store.find(block).orDefault(StoredBlock());
  // A manifest is worth only as much as its fragments, so a cold block is decoded and set aside.
  if (stored.length == 0 || stored.doubtful || isCold(block, stored)) co_return Errno::REFUSED;
  // If a client has written the block meanwhile, the head answers STALE: that write has a later epoch.
  auto err = co_await parts_.client.whole(head, epoch, block, UnitSet());
  if (err == Errno::AGAIN || err == Errno::WRONG_EPOCH) co_return Errno::AGAIN;
  if (err != Errno::OK) co_return Errno::REFUSED;
  KJ_LOG(INFO, "a block that its chain lost in an outage is restored from this store", block);
  co_return Errno::OK;
}

Task<Errno> LateComparison::setAsideOne(BlockId block) {
  auto lock = co_await parts_.locks.exclusive(block);
  auto stored = parts_.store.find(block).orDefault(StoredBlock());
  if (stored.length == 0) co_return Errno::OK;  // freed meanwhile
  // It may be a last copy, so it is urgent (H14).
  bool hasRoomForBoth = parts_.store.keepsFloorWith(stored.length);
  if (parts_.store.space().freeBytes < parts_.store.reserveBytes() / 2 + stored.length)
    co_return Errno::NO_SPACE;
  auto contents = co_await contentsOf(block, stored.length);
  if (!contents.ok()) co_return contents.err();
  SetAsideKey key{block, stored.at.epoch, stored.at.version};
  auto err = co_await shelf_.put(key, kj::mv(*contents));
  if (err != Errno::OK) co_return err;
  KJ_LOG(INFO, "a replica that differs after an outage is set aside", block);
  if (hasRoomForBoth) co_return Errno::OK;
  // It is moved instead of copied, or the comparison could never end.
  err = co_await shelf_.sync();
  if (err == Errno::OK) err = co_await parts_.store.erase(block);
  if (err == Errno::OK) co_await parts_.store.awaitNeededSpace();
  co_return err;
}

Task<Outcome<SetAsideBytes>> LateComparison::contentsOf(BlockId block, uint32_t length) {
  if (auto manifest = manifestOf(parts_.store, block))
    co_return co_await sources_.readCold(kj::mv(*manifest));
  SetAsideBytes contents{kj::heapArray<kj::byte>(length)};
  for (uint32_t offset = 0; offset < length; offset += kReadBytesMax) {
    auto bytes = std::min(kReadBytesMax, length - offset);
    auto piece = co_await salvage(parts_.store, block, offset, bytes);
    if (!piece.ok()) co_return piece.err();
    if (piece->data.size() != bytes) co_return Errno::AGAIN;
    std::ranges::copy(piece->data, &contents.data[offset]);
    contents.lost |= lostIn(offset, piece->sums);
  }
  co_return kj::mv(contents);
}

}  // namespace dfs
