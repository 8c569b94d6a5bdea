// Writes: under the exclusive lease, through to the chain at once; size and rows follow later. Where
// there is plenty of room the writer does not wait for the chain (write_window.h): until the write is
// done its Request says so to whoever must see it, and an error is told by flush and fsync.

#include "common/base/sparse.h"
#include "common/cluster/moment.h"
#include "common/posix/file_time.h"
#include "common/posix/inode_rules.h"
#include "fuse-client/vfs/client.h"

#include <fcntl.h>
#include <sys/stat.h>

namespace dfs {
namespace {

constexpr uint32_t kTogetherBytesMax = 64u << 10;  // of a write that goes with others
constexpr uint32_t kRefusalsMax = 4;  // by full chains, until a write is told
constexpr uint32_t kCopiedHoleBytesMin = 32u << 10;  // a shorter hole is copied as zeros

class SpaceWait {
  // Whether a write that has met full disks tries again after a heartbeat.
 public:
  bool goesOn(uint64_t expectedBytes) {
    if (expectedBytes == 0) return idleBeatsLeft_-- > 0;
    idleBeatsLeft_ = kIdleBeats;
    if (expectedBytes < least_) beats_ = 0;
    least_ = kj::min(least_, expectedBytes);
    return ++beats_ < kBeatsWithoutProgress;
  }

 private:
  static constexpr int kIdleBeats = 1'500 / kBeatMs;  // freed space takes a while to be reported
  static constexpr int kBeatsWithoutProgress = 30'000 / kBeatMs;
  uint64_t least_ = UINT64_MAX;
  int beats_ = 0;
  int idleBeatsLeft_ = 0;
};

uint32_t nextLostByte(kj::ArrayPtr<const kj::byte> lost, uint32_t from, uint32_t end) {
  for (auto unit = from / kUnitBytes; unit / 8 < lost.size(); ++unit) {
    if ((lost[unit / 8] >> unit % 8 & 1) != 0) return kj::min(unit * kUnitBytes, end);
  }
  return end;
}

}  // namespace

kj::Promise<Outcome<uint32_t>> Client::write(FileHandle handle, uint64_t offset,
                                             kj::Array<kj::byte> data, WriteHow how,
                                             kj::Maybe<Caller> unprivileged) {
  using Result = Outcome<uint32_t>;
  if (options_.readOnly) return Result(Errno::RO_FS);
  KJ_IF_MAYBE(h, findHandle(handle)) {
    if (data.size() == 0) return Result(0u);
    if (data.size() > (1u << 30)) return Result(Errno::INVAL);
    kj::Own<DirectPart> part;
    if (how.direct || h->direct) part = kj::heap<DirectPart>(*h->file, handle, how.tid);
    if (locks_.lost(handle)) return Result(Errno::IO);
    // For write-back the kernel picks any handle of the file.
    if (auto err = writeRefusal(handle); err != Errno::OK && !how.fromWriteback) return Result(err);
    bool old = h->era != names_.era();
    auto writing = kj::heap<Writing>();
    writing->file = kj::addRef(*h->file);
    writing->offset = offset;
    writing->data = kj::mv(data);
    writing->how = how;
    writing->how.durable = how.durable || (h->flags & (O_SYNC | O_DSYNC)) != 0;
    writing->asker = {kj::mv(unprivileged), locks_.eraOf(handle)};
    writing->direct = h->direct;
    writing->mayEarly = !writing->how.durable && !how.fromWriteback && (h->flags & O_DIRECT) == 0;
    if (part.get() != nullptr) writing->growth = part->growth();
    auto bytes = writing->data.size();
    return soft(startWrite(kj::mv(writing)))
        .then([old, bytes, own = kj::mv(part)](Result&& result) mutable -> Result {
          auto part = kj::mv(own);  // ends before the kernel has its answer
          if (old && result.err() == Errno::STALE) return Errno::IO;  // S3
          if (part.get() != nullptr && result.ok() && *result == bytes) part->written();
          return kj::mv(result);
        });
  }
  return Result(Errno::INVAL);
}

kj::Promise<Outcome<uint32_t>> Client::startWrite(kj::Own<Writing> writing) {
  auto pair = kj::newPromiseAndFulfiller<Outcome<uint32_t>>();
  writing->losses = writing->file->losses;
  tasks_.add(runWrite(kj::mv(writing), kj::refcounted<Reply>(kj::mv(pair.fulfiller))));
  return kj::mv(pair.promise);
}

Task<void> Client::runWrite(kj::Own<Writing> writing, kj::Own<Reply> reply) {
  // Whoever waits for the write finds its error told.
  KernelPages::Request request(kj::addRef(*writing->file->pages), writing->offset, writing->data.size(), true);
  written_.insert(writing->file->ino);
  writing->file->lastUsedMs = nowMs();
  auto asked = static_cast<uint32_t>(writing->data.size());
  auto era = names_.era();
  kj::Promise<Outcome<uint32_t>> work = writeNow(*writing, request, *reply);
  auto tried = co_await attempt(kj::mv(work));
  if (tried.failure != nullptr) completeWrite(*writing, 0);
  bool interrupted = false;  // by the end of the session
  KJ_IF_MAYBE(result, tried.value) {
    interrupted = options_.recoversWork && result->err() == Errno::IO &&
                  kj::max(era, writing->era) != names_.era();
  }
  if (interrupted && writing->era != 0 && writing->entry->change.bytes == asked) {
    // It is in the journal, and shares its fate.
    if (reply->given()) co_return;
    co_await writing->file->recovered();
    if (writing->losses == writing->file->losses && mayStill(writing->asker))
      tried.value = Outcome<uint32_t>(asked);
  } else if (interrupted && writing->era == 0 && reply->awaited() && !writing->how.fromWriteback) {
    tasks_.add(runWrite(kj::mv(writing), kj::mv(reply)));
    co_return;
  }
  if (!reply->given()) {
    KJ_IF_MAYBE(result, tried.value) reply->give(kj::mv(*result));
    KJ_IF_MAYBE(failure, tried.failure) reply->fail(kj::mv(*failure));
    co_return;
  }
  Errno err = Errno::OK;
  KJ_IF_MAYBE(failure, tried.failure) err = errnoOf(*failure);
  KJ_IF_MAYBE(result, tried.value) {
    err = result->err();
    bool part = result->ok() && **result < asked;
    if (part) err = Errno::IO;
  }
  if (err == Errno::OK) co_return;
  // The kernel's page holds what is nowhere else.
  writing->file->pages->mix();
  loseData(*writing->file, "a write failed after it was answered", err);
}

bool Client::roomFor(const File& file, uint64_t offset, uint64_t bytes) {
  // So much that NO_SPACE need not be expected: else the writer waits to hear it.
  uint64_t blockBytes = file.contents.map.blockBytes();
  for (auto index = offset / blockBytes; index <= (offset + bytes - 1) / blockBytes; ++index) {
    auto row = file.contents.map.rows().find(index);
    bool room = row == file.contents.map.rows().end() || row->second.shared
                    ? storage_.roomyAnywhere()
                    : storage_.roomy(row->second.block.chain());
    if (!room) return false;
  }
  return true;
}

FifoLock& Client::blockLock(File& file, uint64_t index) {
  if (file.blocks.size() > 256) {
    for (auto i = file.blocks.begin(); i != file.blocks.end();) {
      i = i->second->idle() ? file.blocks.erase(i) : std::next(i);
    }
  }
  auto& lock = file.blocks[index];
  if (lock.get() == nullptr) lock = kj::heap<FifoLock>();
  return *lock;
}

Time Client::nextMtime(const File& file) {
  auto now = names_.clock().wallTime();
  auto next = file.contents.mtimeSet ? now : timeOfChange(file.contents.mtime, now);
  names_.clock().seenChange(next);  // what is changed after it is later, whatever it is
  return next;
}

Task<Outcome<uint32_t>> Client::writeNow(Writing& writing, KernelPages::Request& request, Reply& reply) {
  auto& file = writing.file;
  auto offset = writing.offset;
  auto hurries = window_.hurries();
  // A page of the old session: not before it has been dropped (S3).
  if (writing.how.fromWriteback && endDrops_ > 0) co_return Errno::IO;
  auto got = co_await exclusive(kj::addRef(*file), writing.how.append);
  if (!got.ok()) co_return got.err();
  auto use = kj::mv(*got);
  request.served();
  kj::Own<FifoLock::Hold> hold;
  if (writing.how.append) {
    // Behind writes that are answered it may go at once, and together with them. Else the end of the file is where nobody else is
    // writing. What waits for a recall comes after the rest of an append.
    bool goesOn = writing.mayEarly && !file->lease->recalled();
    auto which = file->lease->recalled() ? Which::SERVED : goesOn ? Which::UNANSWERED : Which::WRITES;
    co_await file->pages->done(which, 0, KernelPages::kNoEnd, request.id());
    hold = co_await (goesOn ? file->ops.shared() : aloneAt(*file));
    ++file->appends;
    file->appended.wake();
  } else {
    // Overlapping ones in order of arrival, also where nobody waits for the earlier one any more (C6).
    co_await file->pages->done(Which::WRITES, offset, offset + writing.data.size(),
                          request.id());
    hold = co_await file->ops.shared();
  }
  if (!use->good() || !mayStill(writing.asker)) co_return Errno::IO;
  if (writing.losses != file->losses && !writing.how.fromWriteback) co_return Errno::IO;  // Y11
  if (writing.growth.get() != nullptr) {
    writing.growth->goesOn(*file);
  } else {
    ++file->changes;
  }
  file->pages->written();
  auto asked = static_cast<uint32_t>(writing.data.size());
  kj::ArrayPtr<const kj::byte> bytes = writing.data;
  if (writing.how.append) {
    // The kernel has put the bytes into its page where it took the end to be.
    auto end = file->pages->endBefore(file->contents.map.size(), request.id());
    if (!writing.direct && offset != end) file->pages->mix();
    offset = end;
    request.appendsAt(offset, asked);
  }
  if (writing.how.fromWriteback) {
    // V2: pages of a mapping never extend the file; an earlier write may be about to.
    if (offset + bytes.size() > file->contents.map.size()) {
      co_await file->pages->done(Which::EARLY, offset, KernelPages::kNoEnd, request.id());
      if (!use->good()) co_return Errno::IO;
    }
    if (offset >= file->contents.map.size()) co_return asked;
    bytes = bytes.slice(0, kj::min(bytes.size(), file->contents.map.size() - offset));
  }
  if (offset >= kFileBytesMax) co_return Errno::TOO_LARGE;
  bytes = bytes.slice(0, kj::min(bytes.size(), kFileBytesMax - offset));

  KJ_IF_MAYBE(caller, writing.asker.unprivileged) {
    if ((file->mode & kSetIdBits) != 0) {
      auto err = co_await killSetId(kj::addRef(*file), *caller, *use);
      if (err != Errno::OK) co_return err;
    }
  }
  if (!file->lacksCapability()) {
    auto err = co_await dropCapability(kj::addRef(*file), *use);
    if (err != Errno::OK) co_return err;
  }
  if (writing.direct) {
    co_await file->pages->dropTail(offset, request.id());
    if (!use->good()) co_return Errno::IO;
  }
  auto end = file->pages->endBefore(file->contents.map.size(), request.id());
  if (offset > end) {
    co_await clearBehind(*file, end, offset);
    if (!use->good()) co_return Errno::IO;
  }
  // Where the kernel may have cut what a program wrote in one call: at a page of its own that it lacked, or at the largest request.
  bool mayBeCut = writing.direct ? asked + kernelPageBytes() > kWriteBytesMax
                                 : (writing.offset + asked) % kernelPageBytes() == 0;
  if (writing.how.append && mayBeCut) {
    // Before it is answered, early perhaps.
    tasks_.add(awaitRest(file->lease->use(), kj::addRef(*file), request.id(),
                         writing.how.tid));
  }
  if (!use->good()) co_return Errno::IO;
  noteModified(*file, writing.how.append);
  writing.era = names_.era();
  if (options_.recoversWork) {
    writing.entry = journal(*file, {FileChange::Kind::WRITE, offset,
                                    static_cast<uint32_t>(bytes.size()), kj::mv(writing.data)});
  }
  bool throttled = journalBudget_.exceeded();
  kj::Maybe<kj::Own<WriteWindow::Place>> place;
  if (writing.mayEarly && !throttled && bytes.size() == asked && roomFor(*file, offset, asked)) {
    place = kj::heap<WriteWindow::Place>(window_, asked, [&request, &reply, asked]() {
      request.answeredEarly();
      reply.give(asked);
    });
  }
  bool waits = !file->lease->recalled() && place != nullptr && names_.delays() && asked <= kTogetherBytesMax;
  if (!reply.given()) hurries = WriteWindow::kHurried;
  auto done = waits ? co_await writeTogether(kj::addRef(*file), offset, bytes, hurries)
                    : co_await writePieces(kj::addRef(*file), offset, bytes, *use);
  if (!use->good()) co_return Errno::IO;
  completeWrite(writing, done.ok() ? *done : 0);
  if (!done.ok()) co_return done.err();
  if (!writing.how.fromWriteback) {
    noteOwnWrite(*file, writing.how, writing.offset + *done);
  }
  hold = nullptr;
  if (throttled) {
    auto turn = co_await file->publishing.alone();  // a publish that is under way may free enough
  }
  if (writing.how.durable || (throttled && journalBudget_.exceeded())) {
    if (!use->good()) co_return Errno::IO;
    auto saved = co_await publish(kj::addRef(*file));
    if (!use->good()) co_return Errno::IO;
    if (saved != Errno::OK) co_return saved;
  }
  bool cut = writing.how.fromWriteback && *done == bytes.size();
  if (cut) co_return asked;  // what lies past the end is no part of the file
  co_return *done;
}

Task<Errno> Client::killSetId(kj::Own<File> file, const Caller& by, const LeaseUse& use) {
  auto ino = file->ino;
  auto caller = by;
  KJ_IF_MAYBE(callers, callers_) {
    // The set-gid bit stays if the writer is of that group and it may not execute the file.
    auto rights = callers->rights(caller.tid);
    caller.groups = kj::mv(rights.groups);
    caller.capabilities = rights.capabilities;
  }
  if (caller.has(Capability::FSETID)) co_return Errno::OK;
  auto applied = co_await names_.apply([ino, caller](schema::Command::Builder command) {
    fillCredentials(command, caller);
    auto set = command.getDo().initSetattr();
    set.setIno(ino.value);
    set.setOpenForWrite(true);
    set.setKillSetId(true);
  });
  if (applied.err != Errno::OK) co_return applied.err;
  if (!use.good()) co_return Errno::IO;
  KJ_IF_MAYBE(response, applied.response) file->mode = response->getAttr().getMode();
  co_return Errno::OK;
}

Task<Outcome<uint32_t>> Client::writeTogether(kj::Own<File> file, uint64_t offset,
                                              kj::ArrayPtr<const kj::byte> bytes, uint64_t hurries) {
  auto& last = file->together;
  bool goesOn = last.get() != nullptr && last->offset + last->data.size() == offset &&
                last->data.size() + bytes.size() <= kWriteBytesMax;
  if (!goesOn) last = kj::refcounted<Together>(offset);
  auto all = kj::addRef(*last);
  auto before = all->data.size();
  all->data.addAll(bytes);
  if (!goesOn) {
    // Detached, for it holds what holds the promise.
    all->written = detached(kj::Promise<Outcome<uint32_t>>(departWith(kj::mv(file), kj::addRef(*all), hurries))).fork();
  }
  auto written = co_await all->written.addBranch();
  if (!written.ok()) co_return written.err();
  if (*written <= before) co_return Errno::IO;
  co_return static_cast<uint32_t>(kj::min(*written - before, bytes.size()));
}

Task<Outcome<uint32_t>> Client::departWith(kj::Own<File> file, kj::Own<Together> all, uint64_t hurries) {
  LeaseUse use(*file->lease);
  co_await window_.departure(hurries);
  // While the one before it is on its way, what goes on where this ends still joins it.
  { auto turn = co_await blockLock(*file, all->offset / file->contents.map.blockBytes()).alone(); }
  if (file->together.get() == all.get()) file->together = nullptr;
  auto written = co_await writePieces(kj::mv(file), all->offset, all->data, use);
  co_return kj::mv(written);
}

Task<Outcome<uint32_t>> Client::writePieces(kj::Own<File> file, uint64_t offset,
                                            kj::ArrayPtr<const kj::byte> bytes,
                                            const LeaseUse& use) {
  // As many as could be written; an error only if none could.
  uint32_t done = 0;
  Errno err = Errno::OK;
  while (done < bytes.size() && err == Errno::OK) {
    uint64_t at = offset + done;
    uint64_t blockBytes = file->contents.map.blockBytes();
    auto from = static_cast<uint32_t>(at % blockBytes);
    // Pieces end where a unit of the largest write ends, so that few units are written twice.
    uint64_t piece = kj::min(blockBytes - from, uint64_t(kWriteBytesMax - from % kWriteBytesMax));
    piece = kj::min(piece, bytes.size() - done);
    err = co_await writeBlock(kj::addRef(*file), at / blockBytes, from,
                              bytes.slice(done, done + piece), use);
    if (!use.good()) err = Errno::IO;
    if (err == Errno::OK) done += static_cast<uint32_t>(piece);
  }
  if (done == 0) co_return err;
  co_return done;
}

Task<Errno> Client::writeBlock(kj::Own<File> file, uint64_t index, uint32_t from,
                               kj::ArrayPtr<const kj::byte> data, const LeaseUse& use) {
  // The lease is looked at after each wait: the next session of this client is live too, so the fence
  // would let through what belongs to the last one (C3).
  auto lock = co_await blockLock(*file, index).alone();
  if (!use.good()) co_return Errno::IO;
  auto err = co_await ensureRows(kj::addRef(*file), index, index);
  if (err != Errno::OK) co_return err;
  if (!use.good()) co_return Errno::IO;
  err = co_await writeLocked(kj::mv(file), index, from, data, use, Old::KEPT);
  co_return err;
}

Task<uint64_t> Client::expectedSpace() {
  // Removals may be queued, but the queue may also wait for this write.
  co_await names_.ahead().caughtUp().exclusiveJoin(
      env_.clock.timer().afterDelay(kBeatMs * kj::MILLISECONDS));
  auto stat = co_await statfsNow(Order::ANY);
  uint64_t bytes = stat.ok() ? stat->bytesPast : 0;
  for (auto& [ino, file] : files_) {
    // Removed before the name server has heard of its blocks.
    if (file->held() && !file->lease->busy() && file->handles.empty() && !inodes_.inUse(ino))
      bytes += file->contents.map.dirty().size() * file->contents.map.blockBytes();
  }
  co_return bytes;
}

Task<Errno> Client::writeLocked(kj::Own<File> file, uint64_t index, uint32_t from,
                                kj::ArrayPtr<const kj::byte> data, const LeaseUse& use, Old old) {
  auto to = from + static_cast<uint32_t>(data.size());
  auto plan = file->contents.map.plan(index, to);
  auto block = plan.block;
  bool fresh = block.value == 0;
  bool covers = from == 0 && to >= plan.old.end;
  bool keeps = plan.old.end > 0 && old == Old::KEPT && !covers;
  if (!fresh && old == Old::CLEARED) plan.clearFrom = 0;
  const auto inPlace = plan;
  uint64_t batch = 0;
  // Not after a loss that has brought the block before it back.
  auto stands = [&]() { return file->contents.map.blockOf(index) == plan.old.block; };
  kj::Maybe<ChainId> notOn;
  SpaceWait spaceWait;
  for (uint32_t refusals = 0;;) {
    auto err = Errno::OK;
    if (fresh) {
      auto place = co_await ranges_.next(file->ino, notOn);
      err = place.err();
      if (place.ok()) {
        block = place->block;
        batch = place->batch;
        plan.clearFrom = keeps && to > plan.old.end ? plan.old.end : file->contents.map.blockBytes();
      }
    }
    bool placed = err == Errno::OK;
    if (placed && fresh && keeps) err = co_await copyOld(kj::addRef(*file), plan.old, block, use);
    if (!use.good() || !stands()) co_return Errno::IO;
    if (err == Errno::OK) {
      uint32_t validEnd = keeps ? plan.old.end : 0;
      auto written = co_await storage_.write(block, from, data, plan.clearFrom, validEnd);
      if (!use.good() || !stands()) co_return Errno::IO;
      if (written.ok()) {
        file->contents.uncovered.insert(kj::mv(*written));
        break;
      }
      err = written.err();
    }
    if (err == Errno::NO_BLOCK && !keeps && !fresh) {
      fresh = true;  // nothing of the lost block is needed
      continue;
    }
    if (err == Errno::NO_BLOCK) {
      if (fresh) ranges_.discard({block});
      co_return Errno::IO;
    }
    if (err != Errno::NO_SPACE) co_return err;
    // That chain is full; others may not be. What stands in the block moves there with it.
    if (fresh && placed && keeps) ranges_.discard({block});
    if (fresh) ranges_.refused(batch);
    notOn = block.chain();
    fresh = true;
    if (placed && ++refusals < kRefusalsMax) continue;
    auto expected = co_await expectedSpace();
    if (!spaceWait.goesOn(expected)) co_return err;
    co_await env_.clock.timer().afterDelay(kBeatMs * kj::MILLISECONDS);
    // In place is tried first again: a move needs the room twice.
    plan = inPlace;
    block = plan.block;
    fresh = block.value == 0;
    notOn = nullptr;
    refusals = 0;
  }
  if (fresh && plan.block.value != 0) file->contents.left.push_back(plan.block);
  if (fresh) file->contents.map.replaced(index);
  // A copy of what was there has all of the old bytes.
  if (fresh && keeps) file->contents.map.written(index, block, plan.old.end);
  file->contents.map.written(index, block, to);
  noteWritten(*file);
  co_return Errno::OK;
}

kj::Own<WriteJournal::Entry> Client::journal(File& file, FileChange change) {
  if (journalBudget_.takeFlushDue()) {
    // In the background, so that writers seldom meet the limit.
    for (auto& [ino, other] : files_) {
      bool due = !other->contents.journal.empty() && other->publishing.idle() && !other->recovering;
      if (due) tasks_.add(publish(kj::addRef(*other)).ignoreResult());
    }
  }
  return file.contents.journal.add(journalBudget_, kj::mv(change), nowMs());
}

void Client::completeWrite(Writing& writing, uint32_t bytes) {
  if (writing.entry.get() == nullptr || writing.era != names_.era() || !writing.file->held())
    return;
  writing.entry->change.bytes = bytes;
  writing.file->contents.journal.complete(*writing.entry);
  noteWritten(*writing.file);  // so that a publish follows and trims it
}

void Client::noteWritten(File& file) {
  written_.insert(file.ino);
  file.contents.written(nowMs());
  file.lastUsedMs = nowMs();
}

void Client::noteModified(File& file, bool append) {
  noteWritten(file);
  file.contents.modified(nextMtime(file), nowMs(), append);
}

Task<Errno> Client::copyOld(kj::Own<File> file, FileRow old, BlockId to, const LeaseUse& use) {
  // Holes stay holes. Lost bytes are left out, so they are lost in the copy too (B5).
  auto view = file->lease->view();
  kj::Array<kj::byte> filled, lost;
  if (old.end > kCopiedHoleBytesMin) {
    auto map = co_await storage_.filled(old.block, old.end, view);
    if (map.ok()) filled = kj::mv(*map);
  }
  for (uint32_t at = 0, lostEnd = 0; at < old.end;) {
    auto limit = nextLostByte(lost, at, old.end);
    if (limit == at) {
      lostEnd = at += kUnitBytes;
      continue;
    }
    auto piece = nextDataExtent(filled, at, limit, kCopiedHoleBytesMin);
    auto data = co_await storage_.read(old.block, piece.offset, piece.bytes, view);
    if (!use.good()) co_return Errno::IO;
    if (data.err() == Errno::IO && lost.size() == 0) {
      auto map = co_await storage_.lostUnits(old.block, view);
      if (!map.ok() || map->size() == 0) co_return Errno::IO;
      lost = kj::mv(*map);
      continue;
    }
    // After a restore it may be on a store that comes late (H6).
    bool mayReturn =
        leapOf(old.block.sequence(), kSequenceBits) < leapOf(names_.view().version, kVersionBits);
    if (data.err() == Errno::NO_BLOCK && !mayReturn) break;
    if (!data.ok()) co_return data.err();
    if (data->size() == 0) break;
    auto written =
        co_await storage_.write(to, piece.offset, *data, file->contents.map.blockBytes(), lostEnd);
    if (!use.good()) co_return Errno::IO;
    if (!written.ok()) co_return written.err();
    file->contents.uncovered.insert(kj::mv(*written));
    if (data->size() != piece.bytes) break;
    at = piece.offset + piece.bytes;
  }
  co_return Errno::OK;
}

}  // namespace dfs
