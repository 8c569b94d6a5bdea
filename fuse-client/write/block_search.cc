#include "fuse-client/write/block_search.h"

namespace dfs {
namespace {

constexpr uint32_t kRefusalsMax = 4;  // by full chains of one class

}  // namespace

BlockSearch::BlockSearch(Session& session, BlockIdCache& blockIds, BlockIdSupply::Kind kind,
                         bool joinsRun, kj::Maybe<ChainId> full)
    : session_(session),
      blockIds_(blockIds),
      kind_(kind),
      joinsRun_(joinsRun),
      full_(full),
      refusals_(full == nullptr ? 0 : 1) {}

kj::Promise<BlockSearch::Place> BlockSearch::next() {
  if (std::exchange(pauses_, false)) {
    auto pause = session_.clock().sleep(kBeatMs);
    return pause.then([this]() { return next(); });
  }
  auto& supply = blockIds_.supply(kind_);
  if (joinsRun_ && full_ == nullptr) return supply.nextForSmallFile();
  return supply.next(full_);
}

bool BlockSearch::goesOn(Place& place, Errno err) {
  if (place.ok() && err == Errno::AGAIN) {
    down_ = place->block.chain();
    return true;
  }
  if (err != Errno::NO_SPACE) return false;
  if (place.ok()) {
    // That chain is full; others may not be.
    blockIds_.supply(kind_).refused(place->batch);
    full_ = place->block.chain();
    if (++refusals_ < kRefusalsMax) return true;
  }
  refusals_ = 0;
  // The name server spills too, but only once the stores have told it that they are full.
  if (session_.pools().separatesSmallFiles(kind_.policy) && !std::exchange(hasSpilled_, true)) {
    kind_.small = !kind_.small;
    return true;
  }
  // The write may have been acknowledged on the strength of that chain's room.
  pauses_ = session_.pools().isDown(down_);
  return pauses_;
}

}  // namespace dfs
