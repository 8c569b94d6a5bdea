// Whole blocks that arrive from the predecessor, and those that it says are not of the chain.

#include "storaged/chain/update.h"

namespace dfs {

Task<Errno> Updates::beginInstall(At at, BlockId block, StoredBlock state,
                                  std::vector<SharedUnits> offers) {
  auto fresh = kj::refcounted<Incoming>();
  fresh->epoch = at.epoch;
  fresh->beganMs = env_.clock.bootMs();
  fresh->at = state.at;
  space_.release(block);  // it comes instead of the update
  incoming_.erase(block);  // an earlier try holds space
  auto opened = co_await store_.install(block, state.length);
  if (!opened.ok()) co_return opened.err();
  // Offers are matched by checksums, which a bad unit still has.
  std::erase_if(offers, [&](const SharedUnits& offer) {
    return bad_.all().contains(block) || bad_.all().contains(offer.other);
  });
  fresh->shared = co_await (*opened)->share(kj::mv(offers));
  if (keeper_.epochOf(block.chain()) != at.epoch) co_return Errno::WRONG_EPOCH;
  fresh->install = kj::mv(*opened);
  incoming_[block] = kj::mv(fresh);
  co_return Errno::OK;
}

Task<Outcome<UnitSet>> Updates::install(At at, kj::Own<InstallPiece> piece) {
  auto block = piece->block;
  auto refusal = co_await keeper_.caughtUp(at);
  if (refusal == Errno::OK) refusal = keeper_.admitsReplica(at, block.chain());
  if (refusal != Errno::OK) co_return refusal;
  if (overtaken(block, piece->state.at)) co_return Errno::STALE;
  if (!keeper_.isFormatFinal()) piece->layout = {};
  if (piece->offset == 0) {
    auto offers = std::exchange(piece->layout.sharing, {});
    refusal = co_await beginInstall(at, block, piece->state, kj::mv(offers));
    if (refusal != Errno::OK) co_return refusal;
  }
  auto it = incoming_.find(block);
  if (it == incoming_.end()) co_return Errno::STALE;
  auto incoming = kj::addRef(*it->second);
  bool fits = incoming->epoch == at.epoch && incoming->at == piece->state.at &&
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
  if (err == Errno::OK && incoming->next != piece->state.length) err = Errno::INVAL;
  if (err == Errno::OK) err = co_await target.allocate(piece->layout.allocated);
  if (err == Errno::OK) err = co_await finishInstall(at, kj::mv(piece), kj::addRef(*incoming));
  auto mine = incoming_.find(block);
  if (mine != incoming_.end() && mine->second.get() == incoming.get()) incoming_.erase(mine);
  if (err != Errno::OK) co_return err;
  co_return incoming->shared;
}

Task<Errno> Updates::finishInstall(At at, kj::Own<InstallPiece> piece, kj::Own<Incoming> incoming) {
  auto block = piece->block;
  auto& state = piece->state;
  auto turn = co_await turns_.exclusive(block);
  auto refusal = keeper_.admitsReplica(at, block.chain());
  if (refusal != Errno::OK) co_return refusal;
  if (overtaken(block, state.at)) co_return Errno::STALE;
  KJ_IF_MAYBE(stored, store_.find(block)) {
    bool serving = keeper_.stateIn(block.chain()) == MemberState::SERVING;
    bool back = serving && stored->committed && older(state.at, stored->at);
    if (back) co_return Errno::STALE;
  }
  Pending pending(*this, block, state.request);
  auto err = co_await KJ_ASSERT_NONNULL(incoming->install)
                 ->finish(state.at, false, state.length, state.request);
  if (err != Errno::OK) co_return err;
  noteFresh(block, state.at);
  if (incoming->lostUnits) bad_.holdsLostUnits(block);
  co_await finish(block, nullptr, state.at, 0, state.request, nullptr);
  co_return Errno::OK;
}

kj::Promise<Errno> Updates::remove(At at, kj::Array<BlockId> blocks) {
  kj::Promise<Errno> work = removeAll(at, kj::mv(blocks));
  return work;
}

Task<Errno> Updates::removeAll(At at, kj::Array<BlockId> blocks) {
  auto refusal = co_await keeper_.caughtUp(at);
  if (refusal != Errno::OK) co_return refusal;
  for (auto block : blocks) {
    auto turn = co_await turns_.exclusive(block);
    refusal = keeper_.admitsReplica(at, block.chain());
    if (refusal != Errno::OK) co_return refusal;
    if (keeper_.stateIn(block.chain()) != MemberState::SYNCING) co_return Errno::REFUSED;
    auto& fresh = fresh_[block.chain()];
    if (fresh.count(block) != 0) continue;  // made since by a live write
    auto err = co_await store_.erase(block);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

}  // namespace dfs
