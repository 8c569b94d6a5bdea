#include "storaged/chain/update.h"

#include "common/base/limits.h"
#include "common/cluster/moment.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kAbandonedAfterMs = 6 * kForwardTryMs;

bool cannotBeRefused(const UpdateShape& shape, bool isNew) {
  // Room has been made along the chain, and what meets no old bytes meets no bad ones.
  if (shape.needsFinalFormat() || shape.hole.bytes != 0) return false;
  auto isWhole = [](BlockSpan s) {
    return s.offset % kUnitBytes == 0 && s.bytes % kUnitBytes == 0;
  };
  return isNew || (shape.clearFrom % kUnitBytes == 0 && std::ranges::all_of(shape.spans, isWhole));
}

kj::Exception outcomeUnknown(BlockId block) {
  return KJ_EXCEPTION(DISCONNECTED, "the chain has moved on without this member", block);
}

}  // namespace

Updates::Updates(Env& env, ViewKeeper& keeper, BlockStore& store, Forward& forward,
                 BlockTurns& turns, BadBlocks& bad)
    : env_(env),
      keeper_(keeper),
      store_(store),
      forward_(forward),
      turns_(turns),
      bad_(bad),
      space_(env, keeper, store, forward, bad),
      tasks_(*this) {
  keeper_.onInstall([this]() { viewChanged(); });
  tasks_.add(releaseAbandoned());
}

Updates::~Updates() noexcept(false) {}

void Updates::taskFailed(kj::Exception&& e) {
  // Each update reports to who asked for it; what ends here is a defect.
  KJ_LOG(ERROR, "work on updates ended", e);
}

// --- the head ---

kj::Promise<WriteAnswer> Updates::write(At at, kj::Own<Payload> payload) {
  ++writesSeen_;
  auto request = payload->request;
  switch (windows_.place(request, payload->windowFrom)) {
    case RequestWindows::Place::BELOW:
      return WriteAnswer{Errno::STALE, 0};
    case RequestWindows::Place::ABOVE:
      return WriteAnswer{Errno::INVAL, 0};
    case RequestWindows::Place::WITHIN:
      break;
  }
  if (auto entry = windows_.find(request)) {
    if (entry->block != payload->block) return WriteAnswer{Errno::INVAL, 0};
    KJ_IF_MAYBE(running, entry->running) {
      return running->addBranch();
    }
    return repeated(at, request, payload->block);
  }
  windows_.add(request, payload->block);
  kj::Promise<WriteAnswer> once = writeOnce(at, kj::mv(payload));
  auto fork = once.fork();
  auto branch = fork.addBranch();
  tasks_.add(ended(request, fork.addBranch()));
  if (auto entry = windows_.find(request)) entry->running = kj::mv(fork);
  return branch;
}

Task<void> Updates::ended(RequestId request, kj::Promise<WriteAnswer> answer) {
  auto safe = answer.then([](WriteAnswer a) { return a; },
                          [](kj::Exception&&) {
                            // Told to whoever asked; a repeat starts anew.
                            return WriteAnswer{Errno::IO, 0};
                          });
  auto a = co_await kj::mv(safe);
  if (a.err != Errno::OK) {
    windows_.drop(request);
  } else if (auto entry = windows_.find(request)) {
    entry->version = a.version;
    entry->running = nullptr;
  }
}

Task<WriteAnswer> Updates::repeated(At at, RequestId request, BlockId block) {
  // Applied here before. Behind the block's turn it is committed, or this chain was lost to us and
  // the entry with it.
  auto turn = co_await turns_.shared(block);
  auto refusal = keeper_.admitsHead(at, block.chain());
  if (refusal != Errno::OK) co_return WriteAnswer{refusal, 0};
  auto entry = windows_.find(request);
  if (entry == nullptr) kj::throwFatalException(outcomeUnknown(block));
  co_return WriteAnswer{Errno::OK, entry->version};
}

Task<WriteAnswer> Updates::writeOnce(At at, kj::Own<Payload> payload) {
  auto block = payload->block;
  auto request = payload->request;
  auto turn = co_await turns_.forUpdate(block, payload->base);
  auto refusal = keeper_.admitsHead(at, block.chain());
  if (refusal != Errno::OK) co_return WriteAnswer{refusal, 0};

  uint32_t length = 0;
  KJ_IF_MAYBE(stored, store_.find(block)) {
    length = stored->length;
    if (stored->request == request) {
      // Done before the chain moved, or before this process started.
      if (!stored->committed) {
        Pending pending(*this, block, request);
        co_await finish(block, nullptr, stored->at, 0, request, nullptr);
      }
      co_return WriteAnswer{Errno::OK, stored->at.version};
    }
    if (!stored->committed)
      co_return WriteAnswer{Errno::WRONG_EPOCH, 0};  // recovery did not settle it
    if (store_.unsynced(block) && stored->request.client != request.client) {
      auto err = co_await store_.sync();
      if (err != Errno::OK) co_return WriteAnswer{err, 0};
    }
  }
  if (!payload->hasBase() && length < payload->validEnd) refusal = co_await takeLonger(block);
  if (refusal == Errno::OK && !payload->isPlain()) refusal = checkExtended(*payload);
  if (refusal != Errno::OK) co_return WriteAnswer{refusal, 0};
  co_return co_await writeInTurn(at, kj::mv(payload));
}

Task<WriteAnswer> Updates::writeInTurn(At at, kj::Own<Payload> payload) {
  auto block = payload->block;
  auto request = payload->request;
  auto before = store_.find(block).orDefault(StoredBlock());
  // No session can have been given that number anew. Its bytes may lie on a store that is still away, and would lose against these (H6).
  bool beforeLeap =
      leapOf(block.sequence(), kSequenceBits) < leapOf(keeper_.view().version, kVersionBits);
  if (beforeLeap && store_.find(block) == nullptr) co_return WriteAnswer{Errno::NO_BLOCK, 0};
  BlockVersion next{at.epoch, before.at.version + 1};
  if (payload->hasBase())
    payload->copiedAt = store_.find(payload->base).orDefault(StoredBlock()).at;
  auto write = payload->writeAt(next);
  if (payload->isPlain() && !markGap(write, before.length, payload->validEnd))
    co_return WriteAnswer{Errno::NO_BLOCK, 0};
  auto refusal = co_await space_.makeRoom(at.epoch, payload->shape());
  if (refusal != Errno::OK) co_return WriteAnswer{refusal, 0};
  // Asked after the waits: session and epoch may have ended meanwhile.
  refusal = keeper_.admitsHead(at, block.chain());
  // An older successor would need room for the whole block, which nobody has reserved.
  if (refusal == Errno::OK && !payload->isPlain() && !keeper_.isFormatFinal() &&
      !space_.roomyFrom(block.chain(), at.epoch))
    refusal = Errno::NOT_SUP;
  if (refusal != Errno::OK) {
    space_.release(block);
    co_return WriteAnswer{refusal, 0};
  }

  Pending pending(*this, block, request);
  kj::Maybe<EarlySend> early;
  if (write.lostEnd == 0) early = sendEarly(*payload, next, before.at.epoch);
  auto err = co_await store_.apply(write);
  space_.release(block);
  if (err == Errno::CORRUPT) err = co_await repairAndApply(write, *payload);
  if (err != Errno::OK) co_return WriteAnswer{err, 0};
  if (write.lostEnd != 0) bad_.holdsLostUnits(block);
  // If more was done here than the update says, the others get the whole block.
  kj::Maybe<kj::Own<Payload>> update;
  if (write.lostEnd == 0 && write.clearFrom == payload->clearFrom) update = kj::addRef(*payload);
  auto syncing = beginSync(*payload);
  co_await finish(block, kj::mv(update), next, before.at.epoch, request, kj::mv(early));
  err = co_await kj::mv(syncing);
  co_return WriteAnswer{Errno::OK, next.version,
                        err == Errno::OK && isSyncedAfter(*payload, at.epoch)};
}

// --- all members ---

kj::Maybe<Updates::EarlySend> Updates::sendEarly(Payload& payload, BlockVersion version,
                                                 uint64_t baseEpoch) {
  // Applying it here may fail only with the disk: then this member leaves the chain, and those
  // behind it are right to have it.
  if (!cannotBeRefused(payload, version.version == 1)) return nullptr;
  auto id = payload.block.chain();
  auto next = keeper_.view().chain(id)->successorOf(keeper_.self());
  if (next == nullptr) return nullptr;
  auto epoch = keeper_.epochOf(id);
  kj::Promise<Errno> sent = sendOn(KJ_ASSERT_NONNULL(next), kj::addRef(payload), payload.block,
                                   {epoch, version, baseEpoch, true}, UnitSet());
  return EarlySend{epoch, sent.eagerlyEvaluate(nullptr)};
}

Task<void> Updates::finish(BlockId block, kj::Maybe<kj::Own<Payload>> payload, BlockVersion version,
                           uint64_t baseEpoch, RequestId request, kj::Maybe<EarlySend> early) {
  auto id = block.chain();
  bool served = keeper_.stateIn(id) == MemberState::SERVING;
  UnitSet unreadable;
  for (uint32_t tries = 0;; ++tries) {
    auto state = keeper_.stateIn(id);
    bool lost = state != MemberState::SERVING && state != MemberState::SYNCING;
    if (served && state == MemberState::SYNCING) lost = true;  // was out in between
    if (lost) {
      windows_.drop(request);
      kj::throwFatalException(outcomeUnknown(block));
    }
    auto epoch = keeper_.epochOf(id);
    if (keeper_.view().chain(id)->isReadOnly()) {
      ++blocked_;
      KJ_DEFER(--blocked_);
      co_await keeper_.moved(id, epoch);
      continue;
    }
    auto next = keeper_.view().chain(id)->successorOf(keeper_.self());
    if (next == nullptr) break;
    kj::Maybe<kj::Own<Payload>> bytes;
    KJ_IF_MAYBE(p, payload) bytes = kj::addRef(**p);
    kj::Promise<Errno> sent = nullptr;
    bool begun = false;
    KJ_IF_MAYBE(e, early) {
      begun = e->epoch == epoch;
      if (begun) sent = kj::mv(e->sent);
    }
    early = nullptr;
    if (!begun)
      sent = sendOn(KJ_ASSERT_NONNULL(next), kj::mv(bytes), block,
                    {epoch, version, baseEpoch, false}, unreadable);
    auto moved = keeper_.moved(id, epoch).then([]() { return Errno::WRONG_EPOCH; });
    auto err = co_await sent.exclusiveJoin(kj::mv(moved));
    if (err == Errno::OK) break;
    if (err == Errno::CORRUPT) {
      auto repaired = co_await bad_.repairInTurn(block);
      if (repaired.err == Errno::OK && std::exchange(unreadable, repaired.left) != repaired.left)
        continue;
    }
    // The successor needs the whole block, which has the update in it only now.
    bool lacks = begun && (err == Errno::NO_BLOCK || err == Errno::STALE);
    if (lacks) payload = nullptr;
    if (lacks || keeper_.epochOf(id) != epoch) continue;
    if (err != Errno::AGAIN && err != Errno::WRONG_EPOCH) {
      KJ_LOG(WARNING, "an update cannot be forwarded and is tried again", block,
             KJ_ASSERT_NONNULL(next), err);
    }
    auto pause = env_.clock.timer().afterDelay(kj::min(tries + 1, 25u) * 20 * kj::MILLISECONDS);
    auto either = pause.exclusiveJoin(keeper_.moved(id, epoch));
    co_await kj::mv(either);
  }
  store_.commit(block, version);
  ++committed_;
}

kj::Promise<Errno> Updates::beginSync(const Payload& payload) {
  if (!payload.sync) return Errno::AGAIN;
  return store_.sync().eagerlyEvaluate(nullptr);
}

bool Updates::isSyncedAfter(const Payload& payload, uint64_t epoch) const {
  auto chain = payload.block.chain();
  return keeper_.epochOf(chain) == epoch &&
         (payload.syncedAfter ||
          keeper_.view().chain(chain)->successorOf(keeper_.self()) == nullptr);
}

Task<Errno> Updates::sendOn(NodeId next, kj::Maybe<kj::Own<Payload>> payload, BlockId block,
                            Forward::Step step, UnitSet lost) {
  bool syncing =
      keeper_.view().chain(block.chain())->stateOf(next).orDefault(MemberState::OFFLINE) ==
      MemberState::SYNCING;
  KJ_IF_MAYBE(p, payload) {
    auto answer = co_await forward_.update(next, kj::addRef(**p), step);
    (*p)->syncedAfter = answer.synced;
    bool lacks = answer.err == Errno::NO_BLOCK || answer.err == Errno::STALE;
    if (answer.err == Errno::OK) space_.noteRoomAfter(block.chain(), step.epoch, answer.roomy);
    if (lacks && !syncing && (*p)->isPlain()) {
      KJ_LOG(ERROR, "a serving member lacks a block's last state and gets it whole", block, next);
    }
    if (!lacks || step.first) co_return answer.err;
  }
  ++wholeBlocks_;
  auto err = co_await forward_.whole(next, step.epoch, block, lost);
  co_return err;
}

kj::Promise<RoomAnswer> Updates::apply(At at, kj::Own<Payload> payload, BlockVersion version,
                                       uint64_t baseEpoch) {
  ++writesSeen_;
  kj::Promise<RoomAnswer> work = applyOne(at, kj::mv(payload), version, baseEpoch);
  return work;
}

Task<RoomAnswer> Updates::applyOne(At at, kj::Own<Payload> payload, BlockVersion version,
                                   uint64_t baseEpoch) {
  auto block = payload->block;
  auto request = payload->request;
  auto windowFrom = payload->windowFrom;
  auto refusal = co_await keeper_.caughtUp(at);
  if (refusal != Errno::OK) co_return RoomAnswer{refusal, false};
  auto turn = co_await turns_.forUpdate(block, payload->base);
  refusal = keeper_.admitsReplica(at, block.chain());
  if (refusal != Errno::OK) co_return RoomAnswer{refusal, false};

  bool there = false;
  KJ_IF_MAYBE(stored, store_.find(block)) {
    there = true;
    bool repeat = stored->at == version && stored->request == request && !stored->doubtful;
    if (repeat) {
      if (!stored->committed) {
        Pending pending(*this, block, request);
        co_await finish(block, kj::mv(payload), version, baseEpoch, request, nullptr);
      }
      noteFresh(block, version);
      co_return RoomAnswer{Errno::OK, space_.roomyFrom(block.chain(), at.epoch)};
    }
    BlockVersion base{baseEpoch, version.version - 1};
    bool same = stored->at == base && stored->committed && !stored->doubtful;
    if (!same) co_return RoomAnswer{Errno::STALE, false};
    if (store_.unsynced(block) && stored->request.client != request.client) {
      auto err = co_await store_.sync();
      if (err != Errno::OK) co_return RoomAnswer{err, false};
      refusal = keeper_.admitsReplica(at, block.chain());
      if (refusal != Errno::OK) co_return RoomAnswer{refusal, false};
    }
  }
  if (!there && version.version != 1) co_return RoomAnswer{Errno::NO_BLOCK, false};
  if ((payload->needsFinalFormat() && !keeper_.isFormatFinal()) ||
      (payload->hasBase() &&
       bad_.intactVersion(payload->base, payload->clearFrom).orDefault(BlockVersion()) !=
           payload->copiedAt))
    co_return RoomAnswer{Errno::STALE, false};

  Pending pending(*this, block, request);
  auto early = sendEarly(*payload, version, baseEpoch);
  auto write = payload->writeAt(version);
  auto err = co_await store_.apply(kj::mv(write));
  space_.release(block);
  if (err == Errno::CORRUPT && payload->hasBase()) bad_.found(payload->base);
  if (err == Errno::CORRUPT) err = Errno::STALE;  // the whole block mends it
  if (err != Errno::OK) co_return RoomAnswer{err, false};
  windows_.applied(request, block, version.version, windowFrom);
  noteFresh(block, version);
  auto syncing = beginSync(*payload);
  co_await finish(block, kj::addRef(*payload), version, baseEpoch, request, kj::mv(early));
  err = co_await kj::mv(syncing);
  co_return RoomAnswer{Errno::OK, space_.roomyFrom(block.chain(), at.epoch),
                       err == Errno::OK && isSyncedAfter(*payload, at.epoch)};
}

Task<void> Updates::releaseAbandoned() {
  // A predecessor does not say that it has given up. If it is only slow, it tries again.
  for (;;) {
    auto beforeMs = env_.clock.bootMs();
    co_await env_.clock.timer().afterDelay(kAbandonedAfterMs * kj::MILLISECONDS);
    space_.releaseOlderThan(beforeMs);
    std::erase_if(incoming_, [beforeMs](auto& entry) { return entry.second->beganMs < beforeMs; });
  }
}

// --- the view ---

void Updates::viewChanged() {
  windows_.keepLive(keeper_.view());
  for (auto& entry : keeper_.view().chains) {
    auto id = entry.first;
    auto epoch = entry.second.epoch;
    if (epochs_[id] == epoch) continue;
    epochs_[id] = epoch;
    fresh_.erase(id);
    space_.releaseAll(id);
    for (auto it = incoming_.begin(); it != incoming_.end();) {
      it = it->first.chain() == id ? incoming_.erase(it) : std::next(it);
    }
    if (keeper_.stateIn(id) != MemberState::SERVING) windows_.dropChain(id);
  }
  pendingLess_.wake();
}

static Task<void> waitForTheLiving(const std::map<BlockId, RequestId>* pending, ViewKeeper* keeper,
                                   Signal* less) {
  for (;;) {
    bool dead = false;
    for (auto& p : *pending) dead = dead || !keeper->view().live(SessionId(p.second.client));
    if (!dead) co_return;
    co_await less->next();
  }
}

kj::Promise<void> Updates::noneOfTheDead() {
  return waitForTheLiving(&pending_, &keeper_, &pendingLess_);
}

void Updates::noteFresh(BlockId block, BlockVersion at) {
  if (keeper_.stateIn(block.chain()) != MemberState::SYNCING) return;
  fresh_[block.chain()][block] = at;
}

bool Updates::overtaken(BlockId block, BlockVersion at) {
  // A piece that was long on its way, behind something newer of this epoch.
  auto chain = fresh_.find(block.chain());
  if (chain == fresh_.end()) return false;
  auto it = chain->second.find(block);
  return it != chain->second.end() && older(at, it->second);
}

}  // namespace dfs
