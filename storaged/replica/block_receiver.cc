#include "storaged/replica/block_receiver.h"

#include "common/base/limits.h"
#include "storaged/chain/block_page.h"

namespace dfs {
namespace {

constexpr uint64_t kAbandonedAfterMs = 6 * kForwardTryMs;

}  // namespace

BlockReceiver::BlockReceiver(const ReplicaParts& parts, SpaceReservations& reservations,
                             WritePipeline& pipeline)
    : parts_(parts), reservations_(reservations), pipeline_(pipeline) {
  parts_.keeper.onInstall([this]() { viewChanged(); });
  tasks_.add(releaseAbandoned());
}

Task<ReplicaReply> BlockReceiver::apply(RequestContext sender, kj::Own<Payload> payload,
                                        BlockVersion version, uint64_t baseEpoch) {
  auto block = payload->block;
  auto request = payload->request;
  auto refusal = co_await parts_.keeper.caughtUp(sender);
  if (refusal != Errno::OK) co_return ReplicaReply{refusal, false};
  auto lock = co_await parts_.locks.forUpdate(block, payload->base);
  refusal = parts_.keeper.admitsReplica(sender, block.chain());
  if (refusal != Errno::OK) co_return ReplicaReply{refusal, false};

  KJ_IF_MAYBE(stored, parts_.store.find(block)) {
    bool repeat = stored->at == version && stored->request == request && !stored->doubtful;
    if (repeat) {
      if (!stored->committed) {
        WritePipeline::Update update(pipeline_, kj::mv(payload), version, baseEpoch);
        co_await update.commit();
      }
      noteReceived(block, version);
      co_return ReplicaReply{Errno::OK, reservations_.hasHeadroom(block.chain(), sender.epoch)};
    }
    BlockVersion base{baseEpoch, version.version - 1};
    bool same = stored->at == base && stored->committed && !stored->doubtful;
    if (isCold(block, *stored) && !payload->isEmpty()) same = false;
    if (!same) co_return ReplicaReply{Errno::STALE, false};
    if (parts_.store.unsynced(block) && stored->request.client != request.client) {
      auto err = co_await parts_.store.sync();
      if (err != Errno::OK) co_return ReplicaReply{err, false};
      refusal = parts_.keeper.admitsReplica(sender, block.chain());
      if (refusal != Errno::OK) co_return ReplicaReply{refusal, false};
    }
  } else if (version.version != 1) {
    co_return ReplicaReply{Errno::NO_BLOCK, false};
  }
  if (!canApply(*payload)) co_return ReplicaReply{Errno::STALE, false};

  WritePipeline::Update update(pipeline_, kj::addRef(*payload), version, baseEpoch);
  update.forwardEarly();
  auto err = co_await update.apply(payload->writeAt(version), reservations_.adopt(block));
  if (err == Errno::CORRUPT && payload->hasBase()) parts_.bad.found(payload->base);
  if (err == Errno::CORRUPT) err = Errno::STALE;  // the whole block replaces the bad replica
  if (err != Errno::OK) co_return ReplicaReply{err, false};
  pipeline_.requests().applied(request, block, version.version, payload->windowFrom);
  noteReceived(block, version);
  bool synced = co_await update.commitAndSync(sender.epoch);
  co_return ReplicaReply{Errno::OK, reservations_.hasHeadroom(block.chain(), sender.epoch), synced};
}

bool BlockReceiver::canApply(const Payload& payload) {
  if (!payload.hasBase()) return true;
  auto base = parts_.bad.intactVersion(payload.base, payload.clearFrom);
  return base.orDefault(BlockVersion()) == payload.copiedAt;
}

Task<Errno> BlockReceiver::beginInstall(RequestContext sender, BlockId block, StoredBlock state,
                                        std::vector<SharedUnits> offers) {
  auto fresh = kj::refcounted<Incoming>();
  fresh->epoch = sender.epoch;
  fresh->beganMs = parts_.env.clock.bootMs();
  fresh->at = state.at;
  reservations_.release(block);  // it comes instead of the update
  incoming_.erase(block);        // an earlier try holds space
  InstallOptions options{state.label};
  auto opened = co_await parts_.store.install(block, state.length, options);
  if (!opened.ok()) co_return opened.err();
  // Offers are matched by checksums, which a bad unit still has.
  std::erase_if(offers, [&](const SharedUnits& offer) {
    return parts_.bad.all().contains(block) || parts_.bad.all().contains(offer.other);
  });
  fresh->shared = co_await (*opened)->share(kj::mv(offers));
  if (parts_.keeper.epochOf(block.chain()) != sender.epoch) co_return Errno::WRONG_EPOCH;
  fresh->install = kj::mv(*opened);
  incoming_[block] = kj::mv(fresh);
  co_return Errno::OK;
}

Task<Outcome<UnitSet>> BlockReceiver::install(RequestContext sender, kj::Own<InstallPiece> piece) {
  auto block = piece->block;
  auto refusal = co_await parts_.keeper.caughtUp(sender);
  if (refusal == Errno::OK) refusal = parts_.keeper.admitsReplica(sender, block.chain());
  if (refusal != Errno::OK) co_return refusal;
  if (isOutdated(block, piece->state.at)) co_return Errno::STALE;
  if (piece->offset == 0) {
    if (piece->background && !parts_.store.keepsFloorWith(0) && parts_.store.find(block) == nullptr)
      co_return Errno::NO_SPACE;
    auto offers = std::exchange(piece->layout.sharing, {});
    refusal = co_await beginInstall(sender, block, piece->state, kj::mv(offers));
    if (refusal != Errno::OK) co_return refusal;
  }
  auto it = incoming_.find(block);
  if (it == incoming_.end()) co_return Errno::STALE;
  auto incoming = kj::addRef(*it->second);
  bool fits = incoming->epoch == sender.epoch && incoming->at == piece->state.at &&
              uint64_t(incoming->next) + piece->hole == piece->offset;
  // A delayed piece of another try may have begun it, and have shared less than this sender leaves out.
  for (auto& leftOut : piece->layout.sharing)
    fits = fits && (leftOut.units & ~incoming->shared).none();
  if (!fits) co_return Errno::STALE;
  incoming->next = piece->offset + static_cast<uint32_t>(piece->data.size());
  incoming->lostUnits = incoming->lostUnits || lostIn(piece->offset, piece->sums).any();
  auto& target = *KJ_ASSERT_NONNULL(incoming->install);
  auto err = Errno::OK;
  if (piece->data.size() > 0) err = co_await target.write(piece->offset, piece->data, piece->sums);
  if (err == Errno::OK && !piece->last) co_return incoming->shared;
  auto end = isCold(block, piece->state) ? 0 : piece->state.length;
  if (err == Errno::OK && incoming->next != end) err = Errno::INVAL;
  if (err == Errno::OK) err = co_await target.allocate(piece->layout.allocated);
  if (err == Errno::OK) err = co_await finishInstall(sender, kj::mv(piece), kj::addRef(*incoming));
  auto mine = incoming_.find(block);
  if (mine != incoming_.end() && mine->second.get() == incoming.get()) incoming_.erase(mine);
  if (err != Errno::OK) co_return err;
  co_return incoming->shared;
}

Task<Errno> BlockReceiver::finishInstall(RequestContext sender, kj::Own<InstallPiece> piece,
                                         kj::Own<Incoming> incoming) {
  auto block = piece->block;
  auto& state = piece->state;
  auto lock = co_await parts_.locks.exclusive(block);
  auto refusal = parts_.keeper.admitsReplica(sender, block.chain());
  if (refusal != Errno::OK) co_return refusal;
  if (isOutdated(block, state.at)) co_return Errno::STALE;
  KJ_IF_MAYBE(stored, parts_.store.find(block)) {
    bool serving = parts_.keeper.stateIn(block.chain()) == MemberState::SERVING;
    bool back = serving && stored->committed && older(state.at, stored->at);
    if (back) co_return Errno::STALE;
  }
  WritePipeline::Update update(pipeline_, block, state);
  auto& install = KJ_ASSERT_NONNULL(incoming->install);
  auto err = co_await install->finish(state.at, false, state.length, state.request);
  if (err != Errno::OK) co_return err;
  noteReceived(block, state.at);
  if (incoming->lostUnits) parts_.bad.holdsLostUnits(block);
  co_await update.commit();
  co_return Errno::OK;
}

Task<Errno> BlockReceiver::remove(RequestContext sender, kj::Array<BlockId> blocks) {
  auto refusal = co_await parts_.keeper.caughtUp(sender);
  if (refusal != Errno::OK) co_return refusal;
  for (auto block : blocks) {
    auto lock = co_await parts_.locks.exclusive(block);
    refusal = parts_.keeper.admitsReplica(sender, block.chain());
    if (refusal != Errno::OK) co_return refusal;
    if (parts_.keeper.stateIn(block.chain()) != MemberState::SYNCING) co_return Errno::REFUSED;
    if (received_.contains(block)) continue;  // made since by a live write
    auto err = co_await parts_.store.erase(block);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<Errno> BlockReceiver::finishResync(RequestContext sender, ChainId chain) {
  auto refusal = co_await parts_.keeper.caughtUp(sender);
  if (refusal == Errno::OK) refusal = parts_.keeper.admitsReplica(sender, chain);
  if (refusal != Errno::OK) co_return refusal;
  auto err = co_await parts_.store.sync();
  if (err != Errno::OK) co_return err;
  refusal = parts_.keeper.admitsReplica(sender, chain);
  if (refusal != Errno::OK) co_return refusal;
  markSynced(parts_, chain);
  co_return Errno::OK;
}

void BlockReceiver::noteReceived(BlockId block, BlockVersion at) {
  if (parts_.keeper.stateIn(block.chain()) == MemberState::SYNCING) received_[block] = at;
}

bool BlockReceiver::isOutdated(BlockId block, BlockVersion at) {
  // A piece that was long on its way, behind something newer of this epoch.
  auto it = received_.find(block);
  return it != received_.end() && older(at, it->second);
}

Task<void> BlockReceiver::releaseAbandoned() {
  // A predecessor does not say that it has given up. If it is only slow, it tries again.
  for (;;) {
    auto beforeMs = parts_.env.clock.bootMs();
    co_await parts_.env.clock.sleep(kAbandonedAfterMs);
    reservations_.releaseOlderThan(beforeMs);
    std::erase_if(incoming_, [beforeMs](auto& entry) { return entry.second->beganMs < beforeMs; });
  }
}

void BlockReceiver::viewChanged() {
  for (auto chain : parts_.keeper.reconfigured()) {
    auto ids = idsOf(chain);
    received_.erase(received_.lower_bound(ids.above), received_.upper_bound(ids.upTo));
    std::erase_if(incoming_, [chain](auto& entry) { return entry.first.chain() == chain; });
  }
}

}  // namespace dfs
