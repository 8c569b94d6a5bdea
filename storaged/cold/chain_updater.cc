#include "storaged/cold/chain_updater.h"

#include "common/async/retry.h"
#include "storaged/replica/whole_block.h"

namespace dfs {

Task<Outcome<ChainUpdater::Seen>> ChainUpdater::look(BlockId block) {
  auto lock = co_await parts_.locks.shared(block);
  auto stored = parts_.store.find(block).orDefault(StoredBlock());
  Seen seen{block, parts_.keeper.epochOf(block.chain()), stored, Manifest::decode(stored.label)};
  if (auto err = check(seen); err != Errno::OK) co_return err;
  co_return kj::mv(seen);
}

Errno ChainUpdater::check(const Seen& seen) {
  auto refusal = parts_.keeper.admitsHead(parts_.keeper.ownContext(seen.epoch), seen.block.chain());
  if (refusal != Errno::OK) return refusal;
  auto now = parts_.store.find(seen.block).orDefault(StoredBlock{.at = {}, .committed = true});
  bool isSame = now.committed && now.at == seen.stored.at && now.label == seen.stored.label;
  return isSame ? Errno::OK : Errno::STALE;
}

Task<Errno> ChainUpdater::commit(WritePipeline::Update& update) {
  auto failure = co_await attempt(kj::Promise<void>(update.commit()));
  KJ_IF_MAYBE(e, failure) {
    if (!mayRetry(*e)) kj::throwFatalException(kj::mv(*e));
    co_return Errno::WRONG_EPOCH;
  }
  co_return Errno::OK;
}

Task<Errno> ChainUpdater::makeCold(Seen from, Manifest manifest) {
  auto block = from.block;
  auto lock = co_await parts_.locks.exclusive(block);
  auto err = check(from);
  // Another member that has the block would refuse an older version for ever.
  if (err == Errno::OK && from.stored.at.version == 0)
    err = co_await replication_.repair.salvageLongest(block);
  auto sharers = co_await parts_.store.sharers(block);
  if (!sharers.empty() && manifest.tag == following(from.stored.at)) err = Errno::BUSY;
  if (err == Errno::OK) err = check(from);
  if (err != Errno::OK) co_return err;
  StoredBlock next{.at = manifest.tag,
                   .length = manifest.length,
                   .request = from.stored.request,
                   .label = manifest.encode()};
  WritePipeline::Update update(replication_.pipeline, block, next);
  err = co_await installWhole(parts_.store, block, next, nullptr, UnitSet(), BlockLayout());
  if (err != Errno::OK) co_return err;
  co_return co_await commit(update);
}

Task<Errno> ChainUpdater::reserve(const Seen& from, uint32_t length, SpaceClaim claim) {
  // Here the reservation ends at once, since an install asks for its own room.
  if (auto err = check(from); err != Errno::OK) co_return err;
  BlockUpdate shape{
      .block = from.block, .allocate = {0, length}, .background = claim != SpaceClaim::URGENT};
  auto reservation = co_await replication_.reservations.reserve(from.epoch, shape);
  co_return reservation.ok() ? check(from) : reservation.err();
}

Task<Errno> ChainUpdater::checkRoom(Seen from, uint32_t length, SpaceClaim claim) {
  if (claim == SpaceClaim::URGENT &&
      replication_.reservations.hasHeadroom(from.block.chain(), from.epoch))
    co_return Errno::OK;
  auto lock = co_await parts_.locks.exclusive(from.block);
  co_return co_await reserve(from, length, claim);
}

Task<Errno> ChainUpdater::makeReplicas(Seen from, BlockBytes bytes) {
  auto block = from.block;
  StoredBlock next{.at = following(from.stored.at),
                   .length = static_cast<uint32_t>(bytes.data.size()),
                   .request = from.stored.request};
  BlockLayout layout{{}, from.manifest->allocated & unitsTouchedBy({0, next.length})};
  auto lock = co_await parts_.locks.exclusive(block);
  auto err = co_await reserve(from, next.length, SpaceClaim::URGENT);
  if (err != Errno::OK) co_return err;
  WritePipeline::Update update(replication_.pipeline, block, next);
  err = co_await installWhole(parts_.store, block, next, bytes.data, bytes.lost, layout);
  if (err != Errno::OK) co_return err;
  if (bytes.lost.any()) parts_.bad.holdsLostUnits(block);
  co_return co_await commit(update);
}

Task<Errno> ChainUpdater::raiseVersion(Seen from) {
  auto lock = co_await parts_.locks.exclusive(from.block);
  if (auto err = check(from); err != Errno::OK) co_return err;
  auto payload = kj::refcounted<Payload>(BlockUpdate{.block = from.block});
  payload->request = from.stored.request;
  auto next = following(from.stored.at);
  WritePipeline::Update update(replication_.pipeline, kj::addRef(*payload), next, next.epoch);
  auto err =
      co_await update.apply(payload->writeAt(next), replication_.reservations.adopt(from.block));
  if (err != Errno::OK) co_return err;
  co_return co_await commit(update);
}

Task<Errno> ChainUpdater::sync(const Seen& seen) {
  // If the epoch has changed, this member says so, whatever it is to the chain now.
  auto chain = seen.block.chain();
  auto self = parts_.keeper.self();
  kj::Vector<kj::Promise<Errno>> calls;
  calls.add(client_.syncChain({self, seen.epoch}, chain));
  if (parts_.keeper.epochOf(chain) != seen.epoch) return firstFailure(kj::mv(calls));
  for (const auto& member : parts_.keeper.view().chain(chain)->members) {
    if (member.state == MemberState::SERVING && member.node != self)
      calls.add(client_.syncChain({member.node, seen.epoch}, chain));
  }
  return firstFailure(kj::mv(calls));
}

}  // namespace dfs
