#include "storaged/cold/block_converter.h"

#include "common/base/shared_bytes.h"
#include "common/cluster/space_rule.h"
#include "storaged/coding/block_coder.h"

namespace dfs {
namespace {

constexpr size_t kRestoredAtOnce = 8;

}  // namespace

BlockConverter::BlockConverter(const ColdParts& parts, StripeMonitor& monitor)
    : parts_(parts), monitor_(monitor), restoring_(kRestoredAtOnce, UINT32_MAX) {}

// --- to fragments ---

Task<bool> BlockConverter::isSuitable(BlockId block) {
  auto& store = parts_.store;
  co_await store.prefetch(block);
  auto sharers = co_await store.sharers(block);
  auto stored = store.find(block).orDefault(StoredBlock());
  if (obstructed_.contains(block) && obstructed_[block] == stored.at.epoch) co_return false;
  auto units = unitsUpTo(stored.length);
  auto written = store.allocated(block) & ~store.preallocated(block);
  co_return sharers.empty() && 2 * written.count() >= units&& units != 0 &&
      store.lost(block).none() && !parts_.bad.all().contains(block);
}

std::vector<NodeId> BlockConverter::targetsOf(StripeId id) {
  auto& keeper = parts_.keeper;
  const auto* stripe = keeper.stripe(id);
  if (stripe == nullptr || stripe->isClosed || !keeper.isComplete(id.chain)) return {};
  std::vector<NodeId> targets;
  for (uint8_t position = 0; position < id.code.width(); ++position) {
    if (!keeper.isOnline(targets.emplace_back(stripe->target(position)))) return {};
  }
  return targets;
}

Task<Errno> BlockConverter::encode(BlockId block, BlockVersion expected, ErasureCode code) {
  auto lock = co_await parts_.fragmentLocks.exclusive(block);
  auto seen = co_await parts_.updater.look(block);
  if (!seen.ok()) co_return seen.err();
  bool suits = co_await isSuitable(block);
  auto from = seen->manifest.value_or(Manifest()).code;
  if (seen->stored.at != expected || from == code || !suits) co_return Errno::STALE;
  auto targets = targetsOf({block.chain(), code});  // of another epoch, the sync fails
  if (targets.empty()) co_return Errno::AGAIN;
  Manifest manifest{block, code, following(expected), seen->stored.length};
  auto data = co_await readContents(*seen, manifest);
  if (!data.ok()) co_return data.err();
  // No lock was held, but only an update could have changed what was read.
  if (parts_.store.find(block).orDefault(StoredBlock()).at != expected) co_return Errno::STALE;
  // No power cut may put the block more than one version behind its fragments.
  auto err = co_await parts_.updater.sync(*seen);
  if (err != Errno::OK) co_return err;
  err = co_await distribute(*seen, kj::mv(manifest), *data, kj::mv(targets));
  if (err == Errno::OK) {
    ++encoded_;
    monitor_.stateOf({block.chain(), code}).noteColdBlocks(1);
    if (from) monitor_.stateOf({block.chain(), from}).noteColdBlocks(-1);
  }
  if (err == Errno::EXIST) obstructed_[block] = expected.epoch;
  lock = nullptr;
  (void)co_await monitor_.reconcile(block);  // seals the fragments, or deletes them
  co_return err;
}

Task<Outcome<kj::Array<kj::byte>>> BlockConverter::readReplica(const Seen& seen) {
  auto length = seen.stored.length;
  auto data = sharedBytes(length);
  for (uint32_t at = 0; at < length; at += kReadBytesMax) {
    auto bytes = std::min(kReadBytesMax, length - at);
    auto piece = co_await parts_.store.read(seen.block, at, bytes);
    if (piece.err() == Errno::CORRUPT) parts_.bad.found(seen.block);
    if (!piece.ok() || piece->data.size() != bytes) co_return Errno::STALE;
    std::ranges::copy(piece->data, &data[at]);
  }
  co_return kj::mv(data);
}

Task<Outcome<kj::Array<kj::byte>>> BlockConverter::readContents(const Seen& seen, Manifest& next) {
  if (seen.manifest) {
    auto bytes = co_await parts_.reader.readUpTo(*seen.manifest, next.length);
    if (!bytes.ok()) co_return bytes.err();
    if (bytes->lost.any()) {
      monitor_.suspect(seen.block);
      co_return Errno::NO_BLOCK;
    }
    next.filled = seen.manifest->filled;
    next.allocated = seen.manifest->allocated;
    co_return kj::mv(bytes->data);
  }
  auto data = co_await readReplica(seen);
  auto filled = parts_.store.filled(seen.block);
  if (!data.ok() || !filled.ok()) co_return Errno::STALE;
  next.filled = fromBitmap(*filled);
  next.allocated = parts_.store.allocated(seen.block);
  co_return kj::mv(data);
}

Task<Errno> BlockConverter::distribute(const Seen& seen, Manifest manifest, Bytes data,
                                       std::vector<NodeId> targets) {
  auto fragments = encodeBlock(manifest, data);
  const auto& view = parts_.keeper.view();
  ConversionEffect effect(view, *view.chain(seen.block.chain()),
                          seen.manifest.value_or(Manifest()).code, manifest.code, manifest.length);
  auto wereFull = full_;
  // A store that is still full must not make the others write and delete their fragments.
  for (bool isDoubtful : {true, false}) {
    kj::Vector<kj::Promise<Errno>> calls;
    for (uint8_t position = 0; position < manifest.code.width(); ++position) {
      auto node = targets[position];
      if (wereFull.contains(node) != isDoubtful) continue;
      auto room = effect.growsClassOf(node) ? FragmentRoom::ABOVE_FLOOR : FragmentRoom::BORROWED;
      auto put =
          parts_.client.put({node, seen.epoch}, {manifest, position}, fragments[position], room);
      calls.add(put.then([this, node](Errno err) {
        if (err == Errno::NO_SPACE) full_.insert(node);
        if (err == Errno::OK) full_.erase(node);
        return err;
      }));
    }
    auto err = co_await firstFailure(kj::mv(calls));
    if (err != Errno::OK) co_return err;
  }
  co_return co_await parts_.updater.makeCold(seen, kj::mv(manifest));
}

// --- to replicas ---

Task<Errno> BlockConverter::restore(BlockId block, BlockVersion expected, uint32_t lengthMax,
                                    Losses losses, SpaceClaim claim) {
  auto lock = co_await parts_.fragmentLocks.exclusive(block);
  auto turn = co_await restoring_.reserve(1);
  auto seen = co_await parts_.updater.look(block);
  if (!seen.ok()) co_return seen.err();
  if (seen->stored.at != expected || !seen->manifest) co_return Errno::STALE;
  auto length = std::min(lengthMax, seen->stored.length);
  auto err = co_await parts_.updater.checkRoom(*seen, length, claim);
  if (err != Errno::OK) co_return err;
  auto bytes = co_await parts_.reader.readUpTo(*seen->manifest, length);
  if (!bytes.ok()) co_return bytes.err();
  monitor_.suspect(block);  // to delete the fragments afterwards, or to seal them again
  // After a restore they may be on a store that the metadata does not know yet (H6).
  if (bytes->lost.any() && (losses == Losses::REFUSED || parts_.keeper.predatesRestore(block)))
    co_return Errno::NO_BLOCK;
  err = co_await unseal(*seen);
  if (err == Errno::OK) err = co_await parts_.updater.makeReplicas(*seen, kj::mv(*bytes));
  if (err != Errno::OK) co_return err;
  ++restored_;
  monitor_.stateOf({block.chain(), seen->manifest->code}).noteColdBlocks(-1);
  co_return Errno::OK;
}

Task<Errno> BlockConverter::trim(BlockId block, BlockVersion expected, uint32_t length) {
  auto manifest = manifestOf(parts_.store, block);
  const auto* chain = parts_.keeper.view().chain(block.chain());
  if (!manifest || chain == nullptr) co_return Errno::STALE;
  if (!trimSavesSpace(manifest->code, manifest->length, length, chain->replicas))
    co_return Errno::OK;
  auto err = co_await restore(block, expected, length, Losses::REFUSED);
  co_return err == Errno::NO_BLOCK ? Errno::CORRUPT : err;
}

Task<Errno> BlockConverter::unseal(const Seen& seen) {
  // An earlier code's fragments may still be there, with seals.
  if (parts_.keeper.epochOf(seen.block.chain()) != seen.epoch) co_return Errno::WRONG_EPOCH;
  kj::Vector<kj::Promise<Errno>> calls;
  for (const auto& stripe : parts_.keeper.view().chain(seen.block.chain())->stripes)
    calls.add(unsealIn(seen, stripe.code));
  co_return co_await firstFailure(kj::mv(calls));
}

Task<Errno> BlockConverter::unsealIn(const Seen& seen, ErasureCode code) {
  // Until fewer than k positions may have a seal that counts (Z9).
  StripeId id{seen.block.chain(), code};
  if (parts_.keeper.epochOf(id.chain) != seen.epoch) co_return Errno::WRONG_EPOCH;
  if (parts_.keeper.stripe(id) == nullptr) co_return Errno::OK;
  auto& state = monitor_.stateOf(id);
  std::map<uint8_t, std::set<NodeId>> sealed;
  size_t awaited = 0;
  Signal news;
  kj::Vector<kj::Promise<void>> running;
  for (auto member : parts_.keeper.stripe(id)->members) {
    if (!state.mustUnseal(member)) continue;
    sealed[member.position].insert(member.node);
    ++awaited;
    auto note = [&, member](Errno err) {
      if (err == Errno::OK) sealed[member.position].erase(member.node);
      if (sealed[member.position].empty()) sealed.erase(member.position);
      --awaited;
      news.wake();
    };
    auto ref = FragmentRef{seen.block, code, member.position, Manifest::idOf(seen.stored.label)};
    auto asked = parts_.client.seal({member.node, seen.epoch}, ref, false);
    running.add(asked.then(kj::mv(note)).eagerlyEvaluate(nullptr));
  }
  while (sealed.size() >= id.code.data && awaited != 0) co_await news.next();
  if (sealed.size() < id.code.data) co_return Errno::OK;
  for (const auto& entry : sealed) {
    for (auto node : entry.second) state.noteBlocker(node, seen.epoch);
  }
  co_return Errno::AGAIN;
}

}  // namespace dfs
