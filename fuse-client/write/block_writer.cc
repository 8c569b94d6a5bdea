#include "fuse-client/write/block_writer.h"

#include "common/base/sparse.h"
#include "common/cluster/moment.h"

namespace dfs {
namespace {

constexpr uint32_t kRefusalsMax = 4;  // by full chains, until a write is told

class SpaceWait {
  // Whether a write that has met full disks tries again.
 public:
  kj::Maybe<uint64_t> pauseMs(uint64_t expectedBytes) {
    // Null: it gives up.
    if (expectedBytes == 0) {
      // The space may have come between the refusal and this answer.
      if (least_ == UINT64_MAX && !std::exchange(retried_, true)) return uint64_t{0};
      if (idleBeatsLeft_-- <= 0) return nullptr;
      return kBeatMs;
    }
    idleBeatsLeft_ = kIdleBeats;
    if (expectedBytes < least_) beats_ = 0;
    least_ = kj::min(least_, expectedBytes);
    if (++beats_ >= kBeatsWithoutProgress) return nullptr;
    return kBeatMs;
  }

 private:
  static constexpr int kIdleBeats = 1'500 / kBeatMs;  // freed space takes a while to be reported
  static constexpr int kBeatsWithoutProgress = 30'000 / kBeatMs;
  uint64_t least_ = UINT64_MAX;
  int beats_ = 0;
  int idleBeatsLeft_ = 0;
  bool retried_ = false;
};

uint32_t nextLostByte(kj::ArrayPtr<const kj::byte> lost, uint32_t from, uint32_t end) {
  for (auto unit = from / kUnitBytes; unit / 8 < lost.size(); ++unit) {
    if ((lost[unit / 8] >> unit % 8 & 1) != 0) return kj::min(unit * kUnitBytes, end);
  }
  return end;
}

}  // namespace

BlockWriter::BlockWriter(Env& env, Session& session, StorageClient& storage, KernelCache& kernel,
                         OpLog& oplog, MetadataClient& metadata, Ranges& ranges,
                         QuotaCredits& credits, FileTable& files)
    : env_(env),
      session_(session),
      storage_(storage),
      kernel_(kernel),
      oplog_(oplog),
      metadata_(metadata),
      ranges_(ranges),
      credits_(credits),
      files_(files) {}

Task<Outcome<uint32_t>> BlockWriter::write(LeasedFile& leased, uint64_t offset,
                                           kj::ArrayPtr<const kj::byte> bytes) {
  // As many as could be written; an error only if none could.
  uint32_t done = 0;
  Errno err = Errno::OK;
  while (done < bytes.size() && err == Errno::OK) {
    uint64_t at = offset + done;
    uint64_t blockBytes = leased.map().blockBytes();
    auto from = static_cast<uint32_t>(at % blockBytes);
    // Pieces end where a unit of the largest write ends, so that few units are written twice.
    uint64_t piece = kj::min(blockBytes - from, uint64_t(kWriteBytesMax - from % kWriteBytesMax));
    piece = kj::min(piece, bytes.size() - done);
    err = co_await leased.wait(
        writeBlock(leased, at / blockBytes, from, bytes.slice(done, done + piece)));
    if (err == Errno::OK) done += static_cast<uint32_t>(piece);
  }
  if (done == 0) co_return err;
  co_return done;
}

Task<Errno> BlockWriter::writeBlock(LeasedFile& leased, uint64_t index, uint32_t from,
                                    kj::ArrayPtr<const kj::byte> data, bool punch) {
  QueuedWrites::Entry queued(queued_, {leased.file().ino(), index}, from, data, leased);
  auto lock = co_await leased.lockBlock(index);
  if (!lock.ok()) co_return lock.err();
  auto err = co_await leased.loadRows(index, index);
  if (err != Errno::OK) co_return err;
  auto row = leased.map().plan(index, from);
  bool inPlace = row.block.value != 0 && storage_.roomy(row.block.chain());
  auto others = inPlace ? queued_.select(queued, row.old.end) : nullptr;
  KJ_IF_MAYBE(span, others) {
    err = co_await leased.wait(writeMerged(leased, index, *span));
    if (err != Errno::OK) co_return err;
  }
  if (queued.isWritten()) co_return Errno::OK;
  err = co_await writeLocked(leased, index, from, data, Old::KEPT, punch);
  co_return err;
}

Task<void> BlockWriter::writeMerged(LeasedFile& leased, uint64_t index, QueuedWrites::Span span) {
  QueuedWrites::Block key(leased.file().ino(), index);
  KJ_DEFER(queued_.deselect(key));
  auto block = leased.map().blockOf(index);
  auto stands = [&]() { return leased.valid() && leased.map().blockOf(index) == block; };
  auto bytes =
      co_await storage_.read(block, span.from, span.end - span.from, leased.file().lease().view());
  if (!bytes.ok() || bytes->size() != span.end - span.from) co_return;
  auto runs = queued_.merge(key, span, *bytes);
  for (auto run : runs) {
    if (!stands()) co_return;
    auto data = bytes->slice(run.from - span.from, run.end - span.from);
    auto err = co_await writeLocked(leased, index, run.from, data, Old::KEPT);
    if (err != Errno::OK) co_return;
    queued_.written(key, run);
  }
}

Task<Errno> BlockWriter::writeLocked(LeasedFile& leased, uint64_t index, uint32_t from,
                                     kj::ArrayPtr<const kj::byte> data, Old old, bool punch) {
  auto to = from + static_cast<uint32_t>(data.size());
  auto plan = leased.map().plan(index, to);
  auto block = plan.block;
  bool fresh = block.value == 0;
  bool covers = from == 0 && to >= plan.old.end;
  bool keeps = plan.old.end > 0 && old == Old::KEPT && !covers;
  if (!fresh && old == Old::CLEARED) plan.clearFrom = 0;
  const auto inPlace = plan;
  uint64_t batch = 0;
  // Not after a loss that has brought the block before it back.
  auto stands = [&]() { return leased.valid() && leased.map().blockOf(index) == plan.old.block; };
  kj::Maybe<ChainId> notOn;
  SpaceWait spaceWait;
  for (uint32_t refusals = 0;;) {
    auto err = Errno::OK;
    if (fresh) {
      auto place = co_await ranges_.next(leased.file().ino(), notOn);
      err = place.err();
      if (place.ok()) {
        block = place->block;
        batch = place->batch;
        plan.clearFrom = keeps && to > plan.old.end ? plan.old.end : leased.map().blockBytes();
      }
    }
    bool placed = err == Errno::OK;
    if (placed && fresh && keeps) err = co_await copyOld(leased, plan.old, block);
    if (!stands()) co_return Errno::IO;
    if (err == Errno::OK) {
      uint32_t validEnd = keeps ? plan.old.end : 0;
      // Only where it can save the sync's round trip.
      bool sync = leased.file().expectsSync() &&
                  !leased.file().contents().hasUnsyncedOutside(block.chain()) &&
                  !queued_.hasOthers({leased.file().ino(), index}, {from, to});
      auto before = leased.file().contents().storeWrites();
      auto written =
          co_await storage_.write(block, from, data, plan.clearFrom, validEnd, sync, punch);
      if (!stands()) co_return Errno::IO;
      if (written.ok()) {
        leased.addUnsynced(kj::mv(*written), before);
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
    // This write is all that keeps such a file's own space from being freed.
    if (leased.file().unlinked() && !leased.file().isOpen()) co_return err;
    auto expected = co_await expectedSpace();
    auto pauseMs = spaceWait.pauseMs(expected);
    if (pauseMs == nullptr) co_return err;
    co_await env_.clock.timer().afterDelay(KJ_ASSERT_NONNULL(pauseMs) * kj::MILLISECONDS);
    // In place is tried first again: a move needs the room twice.
    plan = inPlace;
    block = plan.block;
    fresh = block.value == 0;
    notOn = nullptr;
    refusals = 0;
  }
  if (fresh) leased.replaceBlock(index, plan.block);
  // A copy of what was there has all of the old bytes.
  if (fresh && keeps) leased.blockWritten(index, block, {plan.old.end, 0});
  leased.blockWritten(index, block, {from, to - from});
  co_return Errno::OK;
}

bool BlockWriter::roomFor(File& file, uint64_t offset, uint64_t bytes) {
  // So much that NO_SPACE need not be expected: else the writer waits to hear it.
  uint64_t blockBytes = file.map().blockBytes();
  for (auto index = offset / blockBytes; index <= (offset + bytes - 1) / blockBytes; ++index) {
    auto row = file.map().rows().find(index);
    bool room = row == file.map().rows().end() || row->second.shared
                    ? storage_.roomyAnywhere()
                    : storage_.roomy(row->second.block.chain());
    if (!room) return false;
  }
  return true;
}

Task<Outcome<QuotaCharge>> BlockWriter::charge(LeasedFile& leased, uint64_t offset, uint64_t bytes,
                                               bool mayOverdraw) {
  uint64_t blockBytes = leased.map().blockBytes();
  auto err = co_await leased.loadRows(offset / blockBytes, (offset + bytes - 1) / blockBytes);
  if (err != Errno::OK) co_return err;
  auto growth = [&]() {
    return leased.file().growthWith(offset, bytes) - leased.file().growthWith(0, 0);
  };
  auto quota = leased.file().contents().quota();
  if (mayOverdraw) co_return co_await credits_.chargeOrOverdraw(quota, growth);
  co_return co_await credits_.chargeBytes(quota, growth);
}

Task<Errno> BlockWriter::copyOld(LeasedFile& leased, FileRow old, BlockId to) {
  // Holes stay holes. Lost bytes are left out, so they are lost in the copy too (B5).
  auto view = leased.file().lease().view();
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
    if (!leased.valid()) co_return Errno::IO;
    if (data.err() == Errno::IO && lost.size() == 0) {
      auto map = co_await storage_.lostUnits(old.block, view);
      if (!map.ok() || map->size() == 0) co_return Errno::IO;
      lost = kj::mv(*map);
      continue;
    }
    // After a restore it may be on a store that comes late (H6).
    bool mayReturn =
        leapOf(old.block.sequence(), kSequenceBits) < leapOf(session_.view().version, kVersionBits);
    if (data.err() == Errno::NO_BLOCK && !mayReturn) break;
    if (!data.ok()) co_return data.err();
    if (data->size() == 0) break;
    auto written = co_await leased.wait(
        storage_.write(to, piece.offset, *data, leased.map().blockBytes(), lostEnd));
    if (!written.ok()) co_return written.err();
    leased.addUnsynced(kj::mv(*written), 0);
    if (data->size() != piece.bytes) break;
    at = piece.offset + piece.bytes;
  }
  co_return Errno::OK;
}

Task<uint64_t> BlockWriter::expectedSpace() {
  // Removals may be queued, but the queue may also wait for this write.
  co_await oplog_.caughtUp().exclusiveJoin(
      env_.clock.timer().afterDelay(kBeatMs * kj::MILLISECONDS));
  // Blocks pass from this mount to the name server, so counting in that order misses none.
  uint64_t bytes = ranges_.blocksDiscarding() * kBlockBytes;
  for (auto file : files_.all()) {
    // Removed before the name server has heard of its blocks.
    if (file->held() && !file->lease().busy() && !file->isOpen() &&
        !kernel_.inodes().inUse(file->ino()))
      bytes += file->map().dirty().size() * file->map().blockBytes();
  }
  auto stat = co_await metadata_.statfs(InodeId(), false);
  co_return bytes + (stat.ok() ? stat->bytesPast : 0);
}

}  // namespace dfs
