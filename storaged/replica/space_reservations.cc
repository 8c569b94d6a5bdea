#include "storaged/replica/space_reservations.h"

namespace dfs {

SpaceReservations::SpaceReservations(const ReplicaParts& parts) : parts_(parts) {
  parts_.keeper.onInstall([this]() {
    for (auto chain : parts_.keeper.reconfigured()) releaseAll(chain);
  });
}

Task<Outcome<kj::Own<SpaceReservations::Guard>>> SpaceReservations::reserve(uint64_t epoch,
                                                                            BlockUpdate shape) {
  auto block = shape.block;
  if (shape.allocate.bytes != 0 || !hasHeadroom(block.chain(), epoch) ||
      (shape.background && !isAboveFloor(block.chain()))) {
    auto answer = co_await reserveFromHere(epoch, kj::mv(shape));
    if (answer.err != Errno::OK) co_return answer.err;
  }
  co_return adopt(block);
}

Task<ReplicaReply> SpaceReservations::reserveForPredecessor(RequestContext sender,
                                                            BlockUpdate shape) {
  auto refusal = co_await parts_.keeper.caughtUp(sender);
  if (refusal == Errno::OK) refusal = parts_.keeper.admitsReplica(sender, shape.block.chain());
  if (refusal != Errno::OK) co_return ReplicaReply{refusal, false};
  co_return co_await reserveFromHere(sender.epoch, kj::mv(shape));
}

Task<ReplicaReply> SpaceReservations::reserveFromHere(uint64_t epoch, BlockUpdate shape) {
  auto block = shape.block;
  auto chain = block.chain();
  ReplicaReply answer{Errno::OK, true};
  bool isBackground = shape.background;
  answer.err = co_await reserveHere(shape);
  if (parts_.keeper.epochOf(chain) != epoch) answer.err = Errno::WRONG_EPOCH;
  auto after = successors(chain);
  if (answer.err == Errno::OK && !after.empty()) {
    kj::Promise<ReplicaReply> asked = parts_.client.reserve(after[0], epoch, kj::mv(shape));
    auto moved =
        parts_.keeper.moved(chain, epoch).then([]() { return ReplicaReply{Errno::WRONG_EPOCH}; });
    answer = co_await asked.exclusiveJoin(kj::mv(moved));
    // The reservation has gone with its epoch; one that stands now is another's.
    if (parts_.keeper.epochOf(chain) != epoch) co_return ReplicaReply{Errno::WRONG_EPOCH, false};
    // Nothing is done: the client comes again with the same or a newer view.
    if (answer.err != Errno::OK && answer.err != Errno::NO_SPACE) answer.err = Errno::WRONG_EPOCH;
  }
  if (answer.err != Errno::OK) {
    release(block);
    co_return ReplicaReply{answer.err, false};
  }
  noteHeadroom(chain, epoch, answer.hasHeadroom);
  for (auto node : after) {
    if (isBackground) aboveFloorUntilMs_[node] = parts_.env.clock.bootMs() + kHeadroomValidMs;
  }
  co_return ReplicaReply{Errno::OK, answer.hasHeadroom && promiseHeadroom()};
}

Task<Errno> SpaceReservations::reserveHere(BlockUpdate shape) {
  auto bytes = shape.allocate.bytes;
  if (shape.background && !parts_.store.keepsFloorWith(preallocatingBytes_ + bytes))
    co_return Errno::NO_SPACE;
  while (bytes != 0 && parts_.env.clock.bootMs() < promisedUntilMs_ &&
         !hasSpare(kHeadroomBytes / 2 + bytes))
    co_await parts_.env.clock.sleep(kBeatMs);
  if (shape.hasBase()) {
    co_await parts_.store.prefetch(shape.block);
    co_await parts_.store.prefetch(shape.base);
  }
  release(shape.block);
  reserved_[shape.block] = {bytes, parts_.env.clock.bootMs()};
  preallocatingBytes_ += bytes;
  auto write = toWrite(shape);
  if (mayGetWholeBlock(shape)) {
    write.base = BlockId();
    write.allocate = {0, kj::max(kj::min(shape.clearFrom, kBlockBytes), shape.allocate.end())};
  }
  co_return co_await parts_.store.reserve(write);
}

bool SpaceReservations::mayGetWholeBlock(const BlockUpdate& shape) {
  if (!shape.hasBase()) return false;
  return parts_.keeper.stateIn(shape.block.chain()) != MemberState::SERVING ||
         parts_.store.find(shape.block) != nullptr ||
         parts_.bad.intactVersion(shape.base, shape.clearFrom) == nullptr;
}

void SpaceReservations::release(BlockId block) {
  parts_.store.unreserve(block);
  auto entry = reserved_.extract(block);
  if (!entry.empty()) preallocatingBytes_ -= entry.mapped().preallocatingBytes;
}

void SpaceReservations::releaseAll(ChainId chain) {
  auto it = reserved_.lower_bound(BlockId(chain, 0));
  while (it != reserved_.end() && it->first.chain() == chain) release((it++)->first);
}

void SpaceReservations::releaseOlderThan(uint64_t bootMs) {
  for (auto it = reserved_.begin(); it != reserved_.end();) {
    auto [block, reservation] = *it++;
    if (reservation.madeMs < bootMs) release(block);
  }
}

bool SpaceReservations::hasSpare(uint64_t bytes) const {
  return parts_.store.space().freeBytes >=
         parts_.store.reserveBytes() + preallocatingBytes_ + bytes;
}

bool SpaceReservations::isAboveFloor(ChainId chain) {
  auto hasTaken = [this](NodeId node) {
    return aboveFloorUntilMs_[node] > parts_.env.clock.bootMs();
  };
  return parts_.store.keepsFloorWith(0) && std::ranges::all_of(successors(chain), hasTaken);
}

bool SpaceReservations::promiseHeadroom() {
  if (!hasSpare(kHeadroomBytes)) return false;
  promisedUntilMs_ =
      parts_.env.clock.bootMs() + 2 * kHeadroomValidMs;  // a head passes it on to clients
  return true;
}

std::vector<NodeId> SpaceReservations::successors(ChainId chain) const {
  auto info = parts_.keeper.view().chain(chain);
  auto path = info == nullptr ? std::vector<NodeId>() : info->pathFrom(parts_.keeper.self());
  if (!path.empty()) path.erase(path.begin());
  return path;
}

bool SpaceReservations::hasHeadroom(ChainId chain, uint64_t epoch) {
  if (parts_.keeper.epochOf(chain) != epoch) return false;
  for (auto node : successors(chain)) {
    if (headroomUntilMs_[node] <= parts_.env.clock.bootMs()) return false;
  }
  return promiseHeadroom();
}

void SpaceReservations::noteHeadroom(ChainId chain, uint64_t epoch, bool reported) {
  if (parts_.keeper.epochOf(chain) != epoch) return;
  // Not for longer: while nothing is written, others may fill their disks.
  for (auto node : successors(chain))
    headroomUntilMs_[node] = reported ? parts_.env.clock.bootMs() + kHeadroomValidMs : 0;
}

}  // namespace dfs
