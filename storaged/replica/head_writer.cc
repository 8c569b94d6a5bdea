#include "storaged/replica/head_writer.h"

#include "common/base/checksum.h"
#include "common/base/limits.h"

namespace dfs {
namespace {

bool markGap(BlockWrite& write, uint32_t length, uint32_t validEnd) {
  // Marks the units between the block's end and the write as lost, where the file has data (B5).
  // False: the write must be refused. Data that is missing after the write needs no mark, since
  // the block stays shorter than its row.
  uint32_t gapEnd = kj::min(write.offset, validEnd);
  if (length >= gapEnd) return true;
  write.lostFirst = length / kUnitBytes;
  write.lostEnd = unitsTouched(0, gapEnd);
  // A mark covers a whole unit, so that unit must hold neither old bytes nor new ones.
  return length % kUnitBytes == 0 && write.lostEnd <= write.offset / kUnitBytes;
}

}  // namespace

kj::Promise<WriteAnswer> HeadWriter::write(RequestContext sender, kj::Own<Payload> payload) {
  auto& requests = pipeline_.requests();
  auto request = payload->request;
  switch (requests.place(request, payload->windowFrom)) {
    case RequestWindows::Place::BELOW:
      return WriteAnswer{Errno::STALE, 0};
    case RequestWindows::Place::ABOVE:
      return WriteAnswer{Errno::INVAL, 0};
    case RequestWindows::Place::WITHIN:
      break;
  }
  if (auto entry = requests.find(request)) {
    if (entry->block != payload->block) return WriteAnswer{Errno::INVAL, 0};
    KJ_IF_MAYBE(running, entry->running) {
      return running->addBranch();
    }
    return answerRetry(sender, request, payload->block);
  }
  requests.add(request, payload->block);
  kj::Promise<WriteAnswer> once = writeOnce(sender, kj::mv(payload));
  auto fork = once.fork();
  auto branch = fork.addBranch();
  tasks_.add(recordOutcome(request, fork.addBranch()));
  if (auto entry = requests.find(request)) entry->running = kj::mv(fork);
  return branch;
}

Task<void> HeadWriter::recordOutcome(RequestId request, kj::Promise<WriteAnswer> answer) {
  auto safe = answer.then([](WriteAnswer a) { return a; },
                          [](kj::Exception&&) {
                            // The callers get the exception; a retry starts over.
                            return WriteAnswer{Errno::IO, 0};
                          });
  auto a = co_await kj::mv(safe);
  auto& requests = pipeline_.requests();
  if (a.err != Errno::OK) {
    requests.drop(request);
  } else if (auto entry = requests.find(request)) {
    entry->version = a.version;
    entry->running = nullptr;
  }
}

Task<WriteAnswer> HeadWriter::answerRetry(RequestContext sender, RequestId request, BlockId block) {
  // It was applied here before. Once the block's lock is free it is committed, unless this member
  // has left the chain meanwhile, which drops the entry.
  auto lock = co_await parts_.locks.shared(block);
  auto refusal = parts_.keeper.admitsHead(sender, block.chain());
  if (refusal != Errno::OK) co_return WriteAnswer{refusal, 0};
  auto entry = pipeline_.requests().find(request);
  if (entry == nullptr) kj::throwFatalException(updateOutcomeUnknown(block));
  co_return WriteAnswer{Errno::OK, entry->version};
}

Task<WriteAnswer> HeadWriter::writeOnce(RequestContext sender, kj::Own<Payload> payload) {
  auto block = payload->block;
  auto request = payload->request;
  auto lock = co_await parts_.locks.forUpdate(block, payload->base);
  auto refusal = parts_.keeper.admitsHead(sender, block.chain());
  if (refusal != Errno::OK) co_return WriteAnswer{refusal, 0};

  uint32_t length = 0;
  KJ_IF_MAYBE(stored, parts_.store.find(block)) {
    length = stored->length;
    if (stored->request == request) {
      // A retry of an update from an earlier epoch, or from before this process started.
      if (!stored->committed) {
        WritePipeline::Update update(pipeline_, block, *stored);
        co_await update.commit();
      }
      co_return WriteAnswer{Errno::OK, stored->at.version};
    }
    if (!stored->committed)
      co_return WriteAnswer{Errno::WRONG_EPOCH, 0};  // recovery did not settle it
    if (parts_.store.unsynced(block) && stored->request.client != request.client) {
      auto err = co_await parts_.store.sync();
      if (err != Errno::OK) co_return WriteAnswer{err, 0};
    }
  }
  bool isShort = !payload->hasBase() && length < payload->validEnd;
  if (isShort) refusal = co_await repair_.salvageLongest(block);
  // A write that replaces all of its row has no validEnd, so a missing block need not be new.
  bool mayBeCold = length != 0 || isShort || (payload->clearFrom != 0 && !payload->hasBase());
  if (refusal != Errno::OK) co_return WriteAnswer{refusal, 0};
  auto replicated = mayBeCold ? checkReplicated(block) : WriteAnswer();
  if (!replicated.ok()) co_return replicated;
  if (!payload->isPlain() && !canApplyExtended(*payload))
    co_return WriteAnswer::needs(WriteDetour::PLAIN_WRITES);
  co_return co_await writeLocked(sender, kj::mv(payload));
}

Task<WriteAnswer> HeadWriter::writeLocked(RequestContext sender, kj::Own<Payload> payload) {
  auto block = payload->block;
  auto before = parts_.store.find(block).orDefault(StoredBlock());
  // A missing block whose id predates a restore of the metadata is not new. Its data may be on a
  // store that is still offline, and would be outranked by this write (H6).
  if (parts_.keeper.predatesRestore(block) && parts_.store.find(block) == nullptr)
    co_return WriteAnswer{Errno::NO_BLOCK, 0};
  BlockVersion next{sender.epoch, before.at.version + 1};
  if (payload->hasBase())
    payload->copiedAt = parts_.store.find(payload->base).orDefault(StoredBlock()).at;
  auto write = payload->writeAt(next);
  if (payload->isPlain() && !markGap(write, before.length, payload->validEnd))
    co_return WriteAnswer{Errno::NO_BLOCK, 0};
  auto reservation = co_await reservations_.reserve(sender.epoch, *payload);
  if (!reservation.ok()) co_return WriteAnswer{reservation.err(), 0};
  // Checked again: the session or the epoch may have ended during the waits.
  auto refusal = parts_.keeper.admitsHead(sender, block.chain());
  if (refusal != Errno::OK) co_return WriteAnswer{refusal, 0};

  WritePipeline::Update update(pipeline_, kj::addRef(*payload), next, before.at.epoch);
  if (write.lostEnd == 0) update.forwardEarly();
  auto err = co_await update.apply(write, kj::mv(*reservation));
  if (err == Errno::CORRUPT && !payload->isPlain()) {
    parts_.bad.found(payload->hasBase() ? payload->base : block);
    co_return WriteAnswer::needs(WriteDetour::PLAIN_WRITES);
  }
  if (err == Errno::CORRUPT) err = co_await repairAndApply(write, *payload);
  if (err != Errno::OK) co_return WriteAnswer{err, 0};
  if (write.lostEnd != 0) parts_.bad.holdsLostUnits(block);
  if (write.lostEnd != 0 || write.clearFrom != payload->clearFrom) update.forwardWholeBlock();
  bool synced = co_await update.commitAndSync(sender.epoch);
  co_return WriteAnswer{Errno::OK, next.version, synced};
}

WriteAnswer HeadWriter::checkReplicated(BlockId block) {
  if (awaitsManifest(parts_.keeper, parts_.store, block)) return {Errno::AGAIN};
  bool cold = isCold(block, parts_.store.find(block).orDefault(StoredBlock()));
  return cold ? WriteAnswer::needs(WriteDetour::RESTORE_REPLICAS) : WriteAnswer();
}

bool HeadWriter::canApplyExtended(const Payload& payload) {
  KJ_IF_MAYBE(stored, parts_.store.find(payload.block))
    return !payload.hasBase() && stored->length >= payload.validEnd;
  if (!payload.hasBase()) return payload.validEnd == 0 && payload.end() != 0;
  return checkReplicated(payload.base).ok() &&
         parts_.bad.intactVersion(payload.base, payload.clearFrom) != nullptr;
}

Task<Errno> HeadWriter::repairAndApply(BlockWrite& write, const Payload& payload) {
  auto validEnd = payload.validEnd;
  auto repaired = co_await parts_.bad.repairLocked(write.block);
  if (repaired.err != Errno::OK) co_return Errno::CORRUPT;
  // Bytes beyond the row's end are unused: clearing them saves reading a lost last unit.
  if (repaired.left.any() && write.offset + write.data.size() == validEnd)
    write.clearFrom = validEnd;
  // The unit in which an earlier truncation ended stays lost.
  auto unit = write.clearFrom / kUnitBytes;
  bool cutInside = write.clearFrom % kUnitBytes != 0 && unit < write.offset / kUnitBytes;
  if (cutInside && repaired.lost && repaired.left[unit]) {
    write.lostFirst = unit;
    write.lostEnd = unit + 1;
  }
  auto err = co_await parts_.store.apply(write);
  co_return err == Errno::CORRUPT&& repaired.left.any() ? Errno::NO_BLOCK : err;
}

Task<WriteAnswer> HeadWriter::trim(RequestContext sender, BlockId block, BlockVersion expected,
                                   uint32_t length) {
  // An ordinary update that rewrites the last unit with its own bytes and clears the rest, so a
  // crash cannot tear it. It keeps the block's epoch and request, which go on describing the last
  // write by a client (C6, H7).
  if (length == 0 || length % kUnitBytes != 0) co_return WriteAnswer{Errno::INVAL};
  auto lock = co_await parts_.locks.exclusive(block);
  auto err = parts_.keeper.admitsHead(sender, block.chain());
  if (err != Errno::OK) co_return WriteAnswer{err};
  auto stored = parts_.store.find(block).orDefault(StoredBlock());
  if (!stored.committed || stored.at != expected) co_return WriteAnswer{Errno::STALE};
  if (stored.length <= length) co_return WriteAnswer{Errno::OK};
  auto replicated = checkReplicated(block);
  if (!replicated.ok()) co_return replicated;

  auto last = co_await parts_.store.read(block, length - kUnitBytes, kUnitBytes);
  if (last.err() == Errno::CORRUPT) parts_.bad.found(block);
  if (!last.ok()) co_return WriteAnswer{last.err()};
  auto payload =
      kj::refcounted<Payload>(BlockUpdate{block, {{length - kUnitBytes, kUnitBytes}}, length});
  payload->data = last->data;
  payload->sums = kj::mv(last->sums);
  payload->request = stored.request;
  payload->kept = kj::heap(kj::mv(last->data));
  auto reservation = co_await reservations_.reserve(sender.epoch, *payload);
  err = reservation.ok() ? parts_.keeper.admitsHead(sender, block.chain()) : reservation.err();
  if (err != Errno::OK) co_return WriteAnswer{err};

  BlockVersion next{expected.epoch, expected.version + 1};
  WritePipeline::Update update(pipeline_, kj::addRef(*payload), next, expected.epoch);
  err = co_await update.apply(payload->writeAt(next), kj::mv(*reservation));
  if (err == Errno::OK) co_await update.commit();
  co_return WriteAnswer{err};
}

}  // namespace dfs
