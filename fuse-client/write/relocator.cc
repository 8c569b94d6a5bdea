#include "fuse-client/write/relocator.h"

#include "fuse-client/write/block_search.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kMovesPerStep = 8;  // they run in parallel, and a recall waits for them
constexpr uint64_t kStallCheckMs = 500;
constexpr uint64_t kStallMsMax = 5'000;
constexpr uint64_t kNoProgressMsMax = 60'000;  // a cold block's stripe is not in the view

}  // namespace

Relocator::Relocator(Session& session, StorageClient& storage, BlockIdCache& blockIds,
                     FileLeases& leases, LeaseRecalls& recalls)
    : session_(session),
      storage_(storage),
      blockIds_(blockIds),
      leases_(leases),
      recalls_(recalls),
      copier_(session, storage) {}

Task<Outcome<ConversionStep>> Relocator::relocate(kj::Own<File> file, uint64_t first,
                                                  PlacementRule rule, kj::Own<File> keeper) {
  auto era = session_.era();
  co_await file->io().done(PendingIo::Which::WRITES);
  auto both = co_await leases_.acquireToRelocate(kj::addRef(*file), kj::mv(keeper));
  if (era != session_.era()) co_return Errno::IO;
  if (!both.ok()) co_return both.err();
  auto step = co_await relocateLeased(*both->from, first, rule, *both->to);
  both->from = nullptr;
  // In a mirror the lease must serve nothing else, and a large tree would pile them up.
  if (file->held() && file->idle() && !file->isOpenForWrite()) recalls_.releaseIdle(*file);
  co_return kj::mv(step);
}

Task<Outcome<ConversionStep>> Relocator::relocateLeased(LeasedFile& leased, uint64_t first,
                                                        PlacementRule rule, LeasedFile& keeper) {
  auto err = co_await leased.lock(LeasedFile::Mode::EXCLUSIVE);
  if (err == Errno::OK) err = co_await leased.lockCommits();
  if (err == Errno::OK) err = co_await leased.commit();
  if (err == Errno::OK) err = co_await leased.loadRows(first, first);
  if (err != Errno::OK) co_return err;
  co_await session_.viewAtLeast(leased.file().lease().view());
  if (!leased.valid()) co_return Errno::IO;

  rule.policy = leased.policy();
  const auto& map = leased.map();
  auto end = (BlockMap::groupOf(first) + 1) * kRowsPerAnswerMax;  // of the rows that are known
  ConversionStep step;
  Moves moves;
  for (auto row = map.rows().lower_bound(first); row != map.rows().end() && row->first < end;
       ++row) {
    if (session_.pools().meets(rule, row->second.block, row->second.end)) continue;
    if (moves.size() == kMovesPerStep) {
      end = row->first;
      break;
    }
    moves.push_back({row->first, row->second});
    step.bytes += row->second.allocated();
  }
  if (end * map.blockBytes() < map.size()) step.next = end * map.blockBytes();
  if (!moves.empty()) err = co_await moveBlocks(leased, moves, keeper);
  if (err != Errno::OK) co_return err;
  co_return step;
}

Task<Errno> Relocator::moveBlocks(LeasedFile& leased, Moves& moves, LeasedFile& keeper) {
  auto isDown = [this](const Move& move) {
    return session_.pools().isDown(move.old.block.chain());
  };
  if (std::ranges::any_of(moves, isDown)) co_return Errno::AGAIN;
  leased.beginChange();
  kj::Promise<Errno> copying = copyAndSync(leased, moves);
  auto err = co_await leased.wait(copying.exclusiveJoin(whenStalled(leased.policy(), moves)));
  if (err == Errno::OK) err = co_await leased.wait(keep(leased, moves, keeper));
  std::map<uint64_t, BlockId> copies;
  std::vector<BlockId> written;
  for (auto& move : moves) {
    copies[move.index] = move.copy;
    if (move.copy != BlockId()) written.push_back(move.copy);
  }
  if (err == Errno::OK) err = co_await leased.relocateBlocks(kj::mv(copies));
  if (err != Errno::OK && leased.valid()) blockIds_.discard(kj::mv(written));
  co_return err;
}

Task<Errno> Relocator::copyAndSync(LeasedFile& leased, Moves& moves) {
  auto copying = kj::heapArrayBuilder<kj::Promise<Errno>>(moves.size());
  for (auto& move : moves) copying.add(copyBlock(leased, move));
  auto results = co_await kj::joinPromises(copying.finish());
  for (auto err : results) {
    if (err != Errno::OK) co_return err;
  }
  std::vector<ChainId> chains;
  chains.reserve(moves.size());
  for (auto& move : moves) chains.push_back(move.copy.chain());
  auto synced = co_await storage_.syncer().sync(kj::mv(chains));
  if (!synced.ok()) co_return synced.err();
  for (auto& move : moves) {
    for (auto& write : move.writes) {
      if (!covered(write.stamp, *synced)) co_return Errno::AGAIN;  // Y3
    }
  }
  co_return Errno::OK;
}

Task<Errno> Relocator::copyBlock(LeasedFile& leased, Move& move) {
  bool isSmall = move.index == 0 && leased.map().size() <= kSmallFileBytes &&
                 session_.pools().separatesSmallFiles(leased.policy());
  BlockSearch search(session_, blockIds_, {leased.policy(), isSmall});
  for (;;) {
    auto place = co_await leased.wait(search.next());
    auto err = place.err();
    if (place.ok()) {
      if (move.copy != BlockId()) blockIds_.discard({move.copy});
      move.copy = place->block;
      move.writes.clear();
      err = co_await leased.wait(
          copier_.copy(leased, move.old, move.copy, BlockCopier::Holes::ALL, move.writes));
    }
    // A lost block keeps its row, by which `dfs rescue` would know it.
    if (err == Errno::NO_BLOCK || (err == Errno::OK && move.writes.empty())) co_return Errno::IO;
    if (!search.goesOn(place, err)) co_return err;
  }
}

Task<Errno> Relocator::whenStalled(StoragePolicy policy, const Moves& moves) {
  auto& pools = session_.pools();
  auto isDown = [&pools](const Move& move) {
    return pools.isDown(move.old.block.chain()) || pools.isDown(move.copy.chain());
  };
  size_t writesBefore = 0;
  for (uint64_t stalledMs = 0, idleMs = 0; stalledMs < kStallMsMax && idleMs < kNoProgressMsMax;) {
    co_await session_.clock().sleep(kStallCheckMs);
    bool isStalled = !pools.anyServes(policy) || std::ranges::any_of(moves, isDown);
    stalledMs = isStalled ? stalledMs + kStallCheckMs : 0;
    size_t writes = 0;
    for (const auto& move : moves) writes += move.writes.size();
    idleMs = std::exchange(writesBefore, writes) == writes ? idleMs + kStallCheckMs : 0;
  }
  co_return Errno::AGAIN;
}

Task<Errno> Relocator::keep(LeasedFile& leased, const Moves& moves, LeasedFile& keeper) {
  // Out of the order of inode numbers: nobody locks a keeper before another file.
  KJ_DEFER(keeper.unlock());
  auto err = co_await keeper.lock(LeasedFile::Mode::EXCLUSIVE);
  if (err == Errno::OK) err = co_await keeper.lockCommits();
  if (err == Errno::OK) err = co_await keeper.commit();
  for (size_t at = 0; at < moves.size() && err == Errno::OK;) {
    auto first = moves[at].index;
    uint64_t count = 0;
    for (; at < moves.size() && moves[at].index == first + count; ++at) ++count;
    uint64_t blockBytes = keeper.map().blockBytes();
    auto to = (keeper.map().size() + blockBytes - 1) / blockBytes;
    keeper.beginChange();
    err = co_await keeper.cloneBlocks({leased.file().ino(), leased.map(), &leased, 0, true}, first,
                                      count, to, (to + count) * blockBytes);
  }
  co_return err;
}

}  // namespace dfs
