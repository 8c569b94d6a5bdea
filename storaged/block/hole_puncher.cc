#include "storaged/block/hole_puncher.h"

#include "storaged/block/disk_block_store.h"

namespace dfs::block {
namespace {

constexpr uint64_t kPunchDelayMs = 500;  // a file that is being rewritten fills its holes again
constexpr uint64_t kSweepDelayMs = 5'000;
constexpr uint64_t kSweepRestPerWork = 9;
constexpr uint32_t kSweptAtOnce = 64;

}  // namespace

void HolePuncher::noteCleared(BlockId block) {
  cleared_.insert(block);
  noted_.wake();
}

kj::Promise<void> HolePuncher::pause(uint64_t ms) {
  return store_.env_.clock.timer().afterDelay(ms * kj::MILLISECONDS);
}

Task<void> HolePuncher::run() {
  for (;;) {
    while (cleared_.empty()) co_await noted_.next();
    if (!store_.shortOfRoom()) co_await pause(kPunchDelayMs);
    auto blocks = std::exchange(cleared_, {});
    for (auto block : blocks) co_await punch(block);
  }
}

Task<void> HolePuncher::sweep() {
  if (store_.blockCount() == 0 && !store_.segments_.hasFree()) co_return;
  co_await pause(kSweepDelayMs);
  auto& clock = store_.env_.clock;
  for (uint64_t from = 0; !store_.failed_ && !store_.closing_;) {
    auto beganMs = clock.bootMs();
    auto slots = store_.segments_.takeFree(from, kSweptAtOnce);
    if (slots.empty()) break;
    from = slots.back().slot + 1;
    auto err = co_await store_.segments_.release(kj::mv(slots));
    if (err != Errno::OK && err != Errno::NO_SPACE) store_.fail(err, "punching free slots");
    co_await pause(1 + kSweepRestPerWork * (clock.bootMs() - beganMs));
  }
  for (BlockId above; !store_.failed_ && !store_.closing_;) {
    auto beganMs = clock.bootMs();
    auto blocks = store_.list(above, kSweptAtOnce);
    if (blocks.empty()) break;
    above = blocks.back();
    for (auto block : blocks) co_await punch(block);
    co_await pause(1 + kSweepRestPerWork * (clock.bootMs() - beganMs));
  }
}

std::vector<HolePuncher::Hole> HolePuncher::holesOf(BlockId block) {
  std::vector<Hole> holes;
  auto found = store_.record(block);
  if (found == nullptr || store_.failed_ || store_.closing_) return holes;
  auto sums = store_.sums(block, 0, bytesIn(KJ_ASSERT_NONNULL(found).slot) / kUnitBytes);
  for (uint32_t from = 0, to = 0; from < sums.size(); from = ++to) {
    while (to < sums.size() && sums[to] == 0) ++to;
    if (to > from) holes.push_back({from * kUnitBytes, (to - from) * kUnitBytes});
  }
  return holes;
}

Task<void> HolePuncher::punch(BlockId block) {
  if (holesOf(block).empty()) co_return;
  auto turn = co_await turn_.alone();
  current_ = block;
  KJ_DEFER({
    current_ = BlockId();
    movedOn_.wake();
  });
  while (!store_.failed_) {
    if (store_.gateClosed_) {
      co_await store_.gateOpen();
    } else if (store_.updating_.contains(block)) {
      co_await store_.lessBusy_.next();
    } else if (store_.unsynced(block)) {
      co_await store_.sync();
      co_await pause(1);
    } else {
      break;
    }
  }
  DiskBlockStore::Busy busy(store_, block);  // holds off the checkpoint that would free the slot
  auto slot = store_.record(block).orDefault(BlockRecord()).slot;
  auto holes = holesOf(block);
  for (auto hole : holes) {
    auto err = co_await store_.segments_.punch(slot, hole.offset, hole.bytes);
    if (err == Errno::OK) continue;
    if (err != Errno::NOT_SUP && err != Errno::NO_SPACE) store_.fail(err, "punching a hole");
    break;
  }
}

}  // namespace dfs::block
