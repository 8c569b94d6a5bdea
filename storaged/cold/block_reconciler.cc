#include "storaged/cold/block_reconciler.h"

#include "common/base/shared_bytes.h"
#include "storaged/coding/block_coder.h"

namespace dfs {

Task<Findings> BlockReconciler::run() {
  auto lock = co_await parts_.fragmentLocks.exclusive(block_);
  auto seen = co_await parts_.updater.look(block_);
  const auto* stripe = parts_.keeper.stripe({block_.chain(), code_});
  if (!seen.ok() || stripe == nullptr || parts_.keeper.epochOf(block_.chain()) != seen->epoch)
    co_return Findings::unknown();
  seen_ = kj::mv(*seen);
  chain_ = *parts_.keeper.view().chain(block_.chain());
  IdRange range{BlockId(block_.value - 1), block_};
  auto listing = co_await listStripe(parts_.client, *stripe, seen_.epoch, range, setbacks_);
  holdings_ = listing.of(block_);
  if (!findings().needsWork) co_return findings();

  auto err = co_await settleAbsent();
  if (err == Errno::OK) err = co_await recoverManifest();
  bool hasFailed = err != Errno::OK;
  mayLackManifest_ |= hasFailed;
  // While clients wait for manifests, nothing else is done.
  if (!hasFailed && manifestsLostAt(chain_) == 0) {
    for (auto step : {&BlockReconciler::dropSuperseded, &BlockReconciler::unsealLeftovers,
                      &BlockReconciler::fillTargets, &BlockReconciler::emptySources}) {
      err = co_await (this->*step)();
      hasFailed |= err != Errno::OK;
    }
  }
  auto found = findings();
  found.hasFailed = hasFailed;
  co_return found;
}

Findings BlockReconciler::findings() const {
  auto found = assess(code_, holdings_, manifestId(), seen_.epoch);
  found.mayLackManifests |= mayLackManifest_;
  if (isBeyondRepair_) {
    // Nobody is to wait for what nothing will bring back. But a source keeps its good chunks.
    found.incomplete &= ~std::exchange(found.degraded, {});
    for (const auto& one : holdings_) {
      if (!one.isTarget && one.fragment) found.incomplete.set(one.member.position);
    }
  }
  return found;
}

std::optional<uint64_t> BlockReconciler::manifestId() const {
  if (!seen_.manifest || seen_.manifest->code != code_) return std::nullopt;
  return Manifest::idOf(seen_.stored.label);
}

bool BlockReconciler::isSuperseded(const Holding& one) const {
  // A still later tag means that the chain has lost updates. Such a fragment stays, for a rescue.
  return one.fragment && one.fragment->ref.manifest != manifestId() &&
         seen_.stored.at.version != 0 && !older(following(seen_.stored.at), one.fragment->tag);
}

Holding& BlockReconciler::targetOf(const Holding& one) {
  return *std::ranges::find_if(holdings_, [&](const Holding& other) {
    return other.isTarget && other.member.position == one.member.position;
  });
}

Task<Errno> BlockReconciler::lookAgain() {
  auto seen = co_await parts_.updater.look(block_);
  if (!seen.ok() || seen->epoch != seen_.epoch) co_return Errno::WRONG_EPOCH;
  seen_ = kj::mv(*seen);
  co_return Errno::OK;
}

Task<Outcome<BlockFate>> BlockReconciler::askFate() {
  std::vector blocks{block_};
  auto fates = co_await askFates_(kj::mv(blocks));
  if (!fates.ok()) co_return fates.err();
  co_return fates->front();
}

// --- the steps ---

Task<Errno> BlockReconciler::settleAbsent() {
  if (seen_.stored.at.version != 0) co_return Errno::OK;
  auto fate = co_await askFate();
  if (!fate.ok()) co_return fate.err();
  bool wasHere = manifestsLostAt(chain_) == 0 && std::ranges::any_of(holdings_, [this](auto& one) {
                   return one.fragment && one.fragment->isSealedInGenerationOf(seen_.epoch);
                 });
  if (*fate != BlockFate::FREED && !(*fate == BlockFate::KEPT && wasHere)) co_return Errno::OK;
  co_return co_await removeAll();
}

Task<Errno> BlockReconciler::removeAll() {
  kj::Vector<kj::Promise<Errno>> calls;
  for (auto& one : holdings_) {
    if (one.fragment) calls.add(remove(one));
  }
  return firstFailure(kj::mv(calls));
}

Task<Errno> BlockReconciler::recoverManifest() {
  std::map<uint64_t, Positions> seals;
  const Holding* newest = nullptr;
  for (const auto& one : holdings_) {
    const auto& fragment = one.fragment;
    if (!fragment || fragment->sealedIn == 0 || one.member.isStale) continue;
    if (!older(seen_.stored.at, fragment->tag)) continue;
    bool suffices = seals[fragment->ref.manifest].set(one.member.position).count() >= code_.data;
    if (suffices && (newest == nullptr || older(newest->fragment->tag, fragment->tag)))
      newest = &one;
  }
  if (newest == nullptr) {
    for (const auto& entry : seals)
      mayLackManifest_ |= (entry.second | silentPositions(holdings_)).count() >= code_.data;
    co_return Errno::OK;
  }
  auto manifest = co_await parts_.client.manifest(address(*newest), newest->fragment->ref);
  if (!manifest.ok()) co_return manifest.err();
  auto err = co_await parts_.updater.makeCold(seen_, kj::mv(*manifest));
  if (err == Errno::BUSY) co_return Errno::OK;  // the replicas have the same bytes
  if (err == Errno::OK) err = co_await lookAgain();
  if (err == Errno::OK) err = co_await parts_.updater.sync(seen_);
  co_return err;
}

Task<Errno> BlockReconciler::dropSuperseded() {
  if (!chain_.latecomers.empty()) co_return Errno::OK;  // they may have the manifests (C17)
  // A block that has this code again has been synced on all members since it had an earlier manifest.
  if (chain_.servingCount() != chain_.members.size() && !manifestId()) co_return Errno::OK;
  std::vector<Holding*> superseded;
  for (auto& one : holdings_) {
    if (isSuperseded(one)) superseded.push_back(&one);
  }
  if (superseded.empty()) co_return Errno::OK;
  if (seen_.manifest && !manifestId()) {
    bool isReplaced = co_await isSealedInOtherCode();
    if (!isReplaced) co_return Errno::AGAIN;
  }
  auto isPassed = [this](const Holding* one) { return older(one->fragment->tag, seen_.stored.at); };
  auto err = Errno::OK;
  while (err == Errno::OK && !std::ranges::all_of(superseded, isPassed)) {
    err = co_await parts_.updater.raiseVersion(seen_);
    if (err == Errno::OK || err == Errno::STALE) err = co_await lookAgain();
    if (seen_.stored.at.version == 0) err = Errno::STALE;  // freed meanwhile
  }
  if (err == Errno::OK) err = co_await parts_.updater.sync(seen_);
  if (err != Errno::OK) co_return err;
  kj::Vector<kj::Promise<Errno>> calls;
  for (auto* one : superseded) calls.add(remove(*one));
  co_return co_await firstFailure(kj::mv(calls));
}

Task<bool> BlockReconciler::isSealedInOtherCode() {
  // Until then only this code's fragments could bring a lost manifest back (Z9).
  auto manifest = seen_.manifest.value();
  const auto* stripe = chain_.stripe(manifest.code);
  if (stripe == nullptr) co_return false;
  IdRange range{BlockId(block_.value - 1), block_};
  auto listing = co_await listStripe(parts_.client, *stripe, seen_.epoch, range, setbacks_);
  co_return assess(manifest.code, listing.of(block_), manifest.id(), seen_.epoch).incomplete.none();
}

Task<Errno> BlockReconciler::unsealLeftovers() {
  // Only then can a member's other seals count again.
  kj::Vector<kj::Promise<Errno>> calls;
  for (auto& one : holdings_) {
    if (!one.member.isStale || !one.fragment || one.fragment->sealedIn == 0) continue;
    if (one.fragment->ref.manifest != manifestId()) calls.add(seal(one, false));
  }
  return firstFailure(kj::mv(calls));
}

Task<Errno> BlockReconciler::fillTargets() {
  auto id = manifestId();
  if (!id) co_return Errno::OK;
  auto err = co_await parts_.updater.sync(seen_);  // before anything is sealed
  if (err != Errno::OK) co_return err;
  for (auto& one : holdings_) {
    auto& target = targetOf(one);
    if (one.hasGood(*id) && target.wants(*id))
      (void)co_await copy(one, target, true);  // or else it is rebuilt
  }
  kj::Vector<kj::Promise<Errno>> calls;
  for (auto& one : holdings_) {
    if (one.isTarget && one.has(*id) && !one.fragment->isSealedInGenerationOf(seen_.epoch))
      calls.add(seal(one, true));
  }
  if (findings().needsReading) calls.add(rebuild());
  co_return co_await firstFailure(kj::mv(calls));
}

Task<Errno> BlockReconciler::rebuild() {
  auto manifest = seen_.manifest.value();
  auto bytes = co_await parts_.reader.readUpTo(manifest, manifest.length);
  if (!bytes.ok()) co_return bytes.err();
  if (bytes->lost.any()) {
    auto fate = co_await askFate();
    if (!fate.ok()) co_return fate.err();
    if (*fate == BlockFate::FREED) {
      // An outdated member has brought its manifest back (C11), which stays until R3 deletes it.
      seen_.manifest.reset();
      co_return co_await removeAll();
    }
    isBeyondRepair_ = true;
    if (*fate == BlockFate::NAMED) lost_ = bytes->lost;
    co_return Errno::OK;
  }
  auto fragments = encodeBlock(manifest, bytes->data);
  auto id = manifest.id();
  KJ_ASSERT(id == manifestId().value(), "a block encodes differently than before", block_);
  kj::Vector<kj::Promise<Errno>> calls;
  for (auto& one : holdings_) {
    if (one.wants(id)) calls.add(put(one, manifest, fragments[one.member.position], true));
  }
  co_return co_await firstFailure(kj::mv(calls));
}

Task<Errno> BlockReconciler::emptySources() {
  for (auto& one : holdings_) {
    auto& target = targetOf(one);
    if (one.isTarget || !one.fragment || !target.hasAnswered || isSuperseded(one)) continue;
    auto id = one.fragment->ref.manifest;
    auto err = Errno::OK;
    if (id != manifestId() && !target.fragment && !one.fragment->isBad && !mayLackManifest_)
      err = co_await copy(one, target, false);
    bool keepsSeal = id == manifestId() || mayLackManifest_;
    if (target.hasGood(id) && (!keepsSeal || target.fragment->sealedIn != 0))
      err = co_await remove(one);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

// --- single fragments ---

Task<Errno> BlockReconciler::copy(Holding& from, Holding& to, bool sealed) {
  auto ref = from.fragment->ref;
  auto manifest = co_await parts_.client.manifest(address(from), ref);
  if (!manifest.ok()) co_return manifest.err();
  auto size = manifest->fragmentBytes();
  auto data = sharedBytes(size);
  for (uint32_t at = 0; at < size; at += kReadBytesMax) {
    BlockSpan span{at, std::min(kReadBytesMax, size - at)};
    auto piece = co_await parts_.client.read(address(from), ref, span);
    if (!piece.ok()) co_return piece.err();
    std::ranges::copy(piece->data, &data[at]);
  }
  co_return co_await put(to, kj::mv(*manifest), data, sealed);
}

Task<Errno> BlockReconciler::put(Holding& to, Manifest manifest, Bytes data, bool sealed) {
  FragmentLabel label{manifest, to.member.position, sealed ? seen_.epoch : 0};
  bool isRebuild = std::ranges::none_of(holdings_, [&](const Holding& other) {
    return other.member.position == label.position && other.hasGood(manifest.id());
  });
  auto claim =
      claimOfFragment(parts_.keeper.view(), chain_, *chain_.stripe(code_), to.member, isRebuild);
  auto room = claim == SpaceClaim::URGENT ? FragmentRoom::ANY : FragmentRoom::ABOVE_FLOOR;
  auto err = co_await parts_.client.put(address(to), label, data, room);
  to.isFull = err == Errno::NO_SPACE;
  if (to.isFull) setbacks_.full.insert(to.member.node);
  if (err == Errno::AGAIN) setbacks_.silent.insert(to.member.node);
  if (err == Errno::OK)
    to.fragment = {FragmentRef::of(manifest, label.position), manifest.tag, label.sealedIn};
  co_return err;
}

Task<Errno> BlockReconciler::seal(Holding& at, bool sealed) {
  auto err = co_await parts_.client.seal(address(at), at.fragment->ref, sealed);
  if (err == Errno::OK && at.fragment) at.fragment->sealedIn = sealed ? seen_.epoch : 0;
  co_return err;
}

Task<Errno> BlockReconciler::remove(Holding& at) {
  std::vector refs{at.fragment->ref};
  auto err = co_await parts_.client.remove(address(at), kj::mv(refs));
  if (err == Errno::OK) at.fragment.reset();
  co_return err;
}

}  // namespace dfs
