#include "storaged/replica/write_pipeline.h"

#include "common/base/limits.h"

#include <algorithm>

namespace dfs {
namespace {

bool cannotBeRefused(const BlockUpdate& shape, bool isNew) {
  // Space is reserved along the chain, and what meets no old bytes meets no bad ones.
  if (shape.hasBase() || shape.allocate.bytes != 0 || shape.hole.bytes != 0) return false;
  auto isWhole = [](BlockSpan s) {
    return s.offset % kUnitBytes == 0 && s.bytes % kUnitBytes == 0;
  };
  return isNew || (shape.clearFrom % kUnitBytes == 0 && std::ranges::all_of(shape.spans, isWhole));
}

bool needsWholeBlock(Errno reply) {
  return reply == Errno::NO_BLOCK || reply == Errno::STALE;
}

}  // namespace

kj::Exception updateOutcomeUnknown(BlockId block) {
  return KJ_EXCEPTION(DISCONNECTED, "this member has left the chain during an update", block);
}

WritePipeline::WritePipeline(const ReplicaParts& parts, SpaceReservations& reservations)
    : parts_(parts), reservations_(reservations) {
  parts_.keeper.onInstall([this]() { viewChanged(); });
}

void WritePipeline::viewChanged() {
  requests_.keepLive(parts_.keeper.view());
  for (auto chain : parts_.keeper.reconfigured()) {
    if (parts_.keeper.stateIn(chain) != MemberState::SERVING) requests_.dropChain(chain);
  }
  pendingChanged_.wake();
}

Task<void> WritePipeline::awaitFencedWrites() {
  auto isFenced = [this, last = arrivals_](const auto& entry) {
    return entry.second.number <= last && !parts_.keeper.view().live(entry.second.session);
  };
  while (std::ranges::any_of(pending_, isFenced)) co_await pendingChanged_.next();
}

kj::Maybe<NodeId> WritePipeline::successorIn(ChainId chain) const {
  return parts_.keeper.view().chain(chain)->successorOf(parts_.keeper.self());
}

WritePipeline::Update::Update(WritePipeline& pipeline, kj::Own<Payload> payload,
                              BlockVersion version, uint64_t baseEpoch)
    : pipeline_(pipeline),
      block_(payload->block),
      request_(payload->request),
      version_(version),
      baseEpoch_(baseEpoch),
      payload_(kj::mv(payload)) {
  pipeline_.pending_[block_] = {SessionId(request_.client), ++pipeline_.arrivals_};
}

WritePipeline::Update::Update(WritePipeline& pipeline, BlockId block, const StoredBlock& state)
    : pipeline_(pipeline),
      block_(block),
      request_(state.request),
      version_(state.at),
      isWholeBlock_(true) {
  pipeline_.pending_[block_] = {SessionId(request_.client), ++pipeline_.arrivals_};
}

WritePipeline::Update::~Update() noexcept(false) {
  pipeline_.pending_.erase(block_);
  pipeline_.pendingChanged_.wake();
}

Task<Errno> WritePipeline::Update::sendTo(NodeId next, uint64_t epoch, bool isEarly, UnitSet lost) {
  auto& parts = pipeline_.parts_;
  auto chain = block_.chain();
  if (!isWholeBlock_) {
    bool isSyncing = parts.keeper.stateOf(chain, next) == MemberState::SYNCING;
    ReplicaClient::Step step{epoch, version_, baseEpoch_, isEarly};
    auto reply = co_await parts.client.update(next, kj::addRef(*payload_), step);
    isSyncedAfter_ = reply.synced;
    bool lacks = needsWholeBlock(reply.err);
    if (reply.err == Errno::OK)
      pipeline_.reservations_.noteHeadroom(chain, epoch, reply.hasHeadroom);
    if (lacks && !isSyncing && payload_->isPlain()) {
      auto block = block_;
      KJ_LOG(ERROR, "a serving member lacks a block's last state and gets it whole", block, next);
    }
    if (!lacks || isEarly) co_return reply.err;
  }
  ++pipeline_.wholeBlocks_;
  co_return co_await parts.client.whole(next, epoch, block_, lost);
}

void WritePipeline::Update::forwardEarly() {
  // Applying it here may fail only with the disk: then this member leaves the chain, and those
  // behind it are right to have it.
  if (!cannotBeRefused(*payload_, version_.version == 1)) return;
  auto next = pipeline_.successorIn(block_.chain());
  if (next == nullptr) return;
  auto epoch = pipeline_.parts_.keeper.epochOf(block_.chain());
  kj::Promise<Errno> reply = sendTo(KJ_ASSERT_NONNULL(next), epoch, true, UnitSet());
  early_ = EarlySend{epoch, reply.eagerlyEvaluate(nullptr)};
}

kj::Promise<Errno> WritePipeline::Update::apply(BlockWrite write,
                                                kj::Own<SpaceReservations::Guard> reservation) {
  return pipeline_.parts_.store.apply(kj::mv(write)).attach(kj::mv(reservation));
}

void WritePipeline::Update::requireMembership(bool wasServing) {
  // One that served and now resyncs was out of the chain in between.
  auto state = pipeline_.parts_.keeper.stateIn(block_.chain());
  if (state == MemberState::SERVING || (state == MemberState::SYNCING && !wasServing)) return;
  pipeline_.requests_.drop(request_);
  kj::throwFatalException(updateOutcomeUnknown(block_));
}

Task<void> WritePipeline::Update::commit() {
  auto& parts = pipeline_.parts_;
  auto& keeper = parts.keeper;
  auto id = block_.chain();
  bool wasServing = keeper.stateIn(id) == MemberState::SERVING;
  auto early = kj::mv(early_);
  UnitSet unreadable;
  for (uint32_t tries = 0;; ++tries) {
    requireMembership(wasServing);
    auto epoch = keeper.epochOf(id);
    if (keeper.view().chain(id)->isReadOnly()) {
      ++pipeline_.blocked_;
      KJ_DEFER(--pipeline_.blocked_);
      co_await keeper.moved(id, epoch);
      continue;
    }
    auto next = pipeline_.successorIn(id);
    if (next == nullptr) break;
    kj::Promise<Errno> reply = nullptr;
    bool isEarly = false;
    KJ_IF_MAYBE(sent, early) {
      isEarly = sent->epoch == epoch;
      if (isEarly) reply = kj::mv(sent->reply);
    }
    early = nullptr;
    if (!isEarly) reply = sendTo(KJ_ASSERT_NONNULL(next), epoch, false, unreadable);
    auto moved = keeper.moved(id, epoch).then([]() { return Errno::WRONG_EPOCH; });
    auto err = co_await reply.exclusiveJoin(kj::mv(moved));
    if (err == Errno::OK) break;
    if (err == Errno::CORRUPT) {
      auto repaired = co_await parts.bad.repairLocked(block_);
      if (repaired.err == Errno::OK && std::exchange(unreadable, repaired.left) != repaired.left)
        continue;
    }
    // The whole block has the update in it only now.
    bool lacks = isEarly && needsWholeBlock(err);
    if (lacks) forwardWholeBlock();
    if (lacks || keeper.epochOf(id) != epoch) continue;
    if (err != Errno::AGAIN && err != Errno::WRONG_EPOCH) {
      KJ_LOG(WARNING, "an update cannot be forwarded and is tried again", block_,
             KJ_ASSERT_NONNULL(next), err);
    }
    auto pause = parts.env.clock.sleep(kj::min(tries + 1, 25u) * 20);
    auto either = pause.exclusiveJoin(keeper.moved(id, epoch));
    co_await kj::mv(either);
  }
  parts.store.commit(block_, version_);
  ++pipeline_.committed_;
}

Task<bool> WritePipeline::Update::commitAndSync(uint64_t epoch) {
  kj::Promise<Errno> synced = Errno::AGAIN;
  if (payload_->sync) synced = pipeline_.parts_.store.sync().eagerlyEvaluate(nullptr);
  co_await commit();
  auto err = co_await kj::mv(synced);
  auto chain = block_.chain();
  if (err != Errno::OK || pipeline_.parts_.keeper.epochOf(chain) != epoch) co_return false;
  co_return isSyncedAfter_ || pipeline_.successorIn(chain) == nullptr;
}

}  // namespace dfs
