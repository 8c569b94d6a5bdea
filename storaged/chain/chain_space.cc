#include "storaged/chain/chain_space.h"

namespace dfs {

Task<Errno> ChainSpace::makeRoom(uint64_t epoch, UpdateShape shape) {
  if (shape.allocate.bytes == 0 && roomyFrom(shape.block.chain(), epoch)) co_return Errno::OK;
  auto answer = co_await reserveFromHere(epoch, kj::mv(shape));
  co_return answer.err;
}

Task<RoomAnswer> ChainSpace::reserve(At at, UpdateShape shape) {
  auto refusal = co_await keeper_.caughtUp(at);
  if (refusal == Errno::OK) refusal = keeper_.admitsReplica(at, shape.block.chain());
  if (refusal != Errno::OK) co_return RoomAnswer{refusal, false};
  co_return co_await reserveFromHere(at.epoch, kj::mv(shape));
}

Task<RoomAnswer> ChainSpace::reserveFromHere(uint64_t epoch, UpdateShape shape) {
  auto block = shape.block;
  auto chain = block.chain();
  RoomAnswer answer{Errno::OK, true};
  answer.err = co_await reserveHere(shape);
  if (keeper_.epochOf(chain) != epoch) answer.err = Errno::WRONG_EPOCH;
  auto after = successors(chain);
  if (answer.err == Errno::OK && !after.empty()) {
    kj::Promise<RoomAnswer> asked = forward_.reserve(after[0], epoch, kj::mv(shape));
    auto moved = keeper_.moved(chain, epoch).then([]() { return RoomAnswer{Errno::WRONG_EPOCH}; });
    answer = co_await asked.exclusiveJoin(kj::mv(moved));
    // The reservation has gone with its epoch; one that stands now is another's.
    if (keeper_.epochOf(chain) != epoch) co_return RoomAnswer{Errno::WRONG_EPOCH, false};
    // Nothing is done: the client comes again with the same or a newer view.
    if (answer.err != Errno::OK && answer.err != Errno::NO_SPACE) answer.err = Errno::WRONG_EPOCH;
  }
  if (answer.err != Errno::OK) {
    release(block);
    co_return RoomAnswer{answer.err, false};
  }
  noteRoomAfter(chain, epoch, answer.roomy);
  co_return RoomAnswer{Errno::OK, answer.roomy && promiseRoom()};
}

Task<Errno> ChainSpace::reserveHere(UpdateShape shape) {
  auto bytes = shape.allocate.bytes;
  while (bytes != 0 && env_.clock.bootMs() < promisedUntilMs_ && !hasSpare(kRoomyBytes / 2 + bytes))
    co_await env_.clock.timer().afterDelay(kBeatMs * kj::MILLISECONDS);
  if (shape.hasBase()) {
    co_await store_.prefetch(shape.block);
    co_await store_.prefetch(shape.base);
  }
  release(shape.block);
  reserved_[shape.block] = {bytes, env_.clock.bootMs()};
  preallocatingBytes_ += bytes;
  auto write = shape.toWrite();
  if (mayGetWholeBlock(shape)) {
    write.base = BlockId();
    write.allocate = {0, kj::max(kj::min(shape.clearFrom, kBlockBytes), shape.allocate.end())};
  }
  co_return co_await store_.reserve(write);
}

bool ChainSpace::mayGetWholeBlock(const UpdateShape& shape) {
  if (!shape.hasBase()) return false;
  return keeper_.stateIn(shape.block.chain()) != MemberState::SERVING ||
         store_.find(shape.block) != nullptr ||
         bad_.intactVersion(shape.base, shape.clearFrom) == nullptr;
}

void ChainSpace::release(BlockId block) {
  store_.unreserve(block);
  auto entry = reserved_.extract(block);
  if (!entry.empty()) preallocatingBytes_ -= entry.mapped().preallocatingBytes;
}

void ChainSpace::releaseAll(ChainId chain) {
  auto it = reserved_.lower_bound(BlockId(chain, 0));
  while (it != reserved_.end() && it->first.chain() == chain) release((it++)->first);
}

void ChainSpace::releaseOlderThan(uint64_t bootMs) {
  for (auto it = reserved_.begin(); it != reserved_.end();) {
    auto [block, reservation] = *it++;
    if (reservation.madeMs < bootMs) release(block);
  }
}

bool ChainSpace::hasSpare(uint64_t bytes) const {
  return store_.space().freeBytes >= store_.reserveBytes() + preallocatingBytes_ + bytes;
}

bool ChainSpace::promiseRoom() {
  if (!hasSpare(kRoomyBytes)) return false;
  promisedUntilMs_ = env_.clock.bootMs() + 2 * kRoomyForMs;  // a head passes it on to clients
  return true;
}

std::vector<NodeId> ChainSpace::successors(ChainId chain) const {
  auto info = keeper_.view().chain(chain);
  auto path = info == nullptr ? std::vector<NodeId>() : info->pathFrom(keeper_.self());
  if (!path.empty()) path.erase(path.begin());
  return path;
}

bool ChainSpace::roomyFrom(ChainId chain, uint64_t epoch) {
  if (keeper_.epochOf(chain) != epoch) return false;
  for (auto node : successors(chain)) {
    if (roomyUntilMs_[node] <= env_.clock.bootMs()) return false;
  }
  return promiseRoom();
}

void ChainSpace::noteRoomAfter(ChainId chain, uint64_t epoch, bool roomy) {
  if (keeper_.epochOf(chain) != epoch) return;
  // Not for longer: while nothing is written, others may fill their disks.
  for (auto node : successors(chain))
    roomyUntilMs_[node] = roomy ? env_.clock.bootMs() + kRoomyForMs : 0;
}

}  // namespace dfs
