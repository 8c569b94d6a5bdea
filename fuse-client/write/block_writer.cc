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

std::vector<ChainId> chainsOfSharedRows(const BlockMap& map, uint64_t index) {
  // From that row on, and then from the start.
  constexpr size_t kRowsMax = 1024;
  const auto& rows = map.rows();
  std::vector<ChainId> chains;
  auto row = rows.lower_bound(index);
  for (auto left = std::min(rows.size(), kRowsMax); left > 0; --left, ++row) {
    if (row == rows.end()) row = rows.begin();
    if (row->second.shared) chains.push_back(row->second.block.chain());
  }
  return chains;
}

}  // namespace

struct BlockWriter::Updating {
  LeasedFile& leased;
  const uint64_t index;
  const BlockUpdate change;
  const Old old;
  const WritePlan plan = leased.map().plan(index, change.end());
  const bool keeps = plan.old.end > 0 && old == Old::KEPT && !change.overwrites(plan.old.end);

  // Not after a loss that has brought the block before it back.
  bool stands() const { return leased.valid() && leased.map().blockOf(index) == plan.old.block; }
};

BlockWriter::BlockWriter(Env& env, Session& session, StorageClient& storage, KernelCache& kernel,
                         OpLog& oplog, MetadataClient& metadata, BlockIdCache& blockIds,
                         QuotaCredits& credits, FileTable& files)
    : env_(env),
      session_(session),
      storage_(storage),
      kernel_(kernel),
      oplog_(oplog),
      metadata_(metadata),
      blockIds_(blockIds),
      credits_(credits),
      files_(files) {}

Task<Outcome<uint32_t>> BlockWriter::write(LeasedFile& leased, uint64_t offset,
                                           kj::ArrayPtr<const kj::byte> bytes, uint64_t hurries) {
  // As many as could be written; an error only if none could.
  uint32_t done = 0;
  Errno err = Errno::OK;
  while (done < bytes.size() && err == Errno::OK) {
    uint64_t at = offset + done;
    uint64_t blockBytes = leased.map().blockBytes();
    auto from = static_cast<uint32_t>(at % blockBytes);
    uint64_t piece = kj::min(blockBytes - from, bytes.size() - done);
    // Large pieces end where a unit of the largest write ends, so that few units are written twice.
    if (piece > kSmallWriteBytes)
      piece = std::min<uint64_t>(piece, kWriteBytesMax - from % kWriteBytesMax);
    bool deferred = hurries != WriteWindow::kHurried && piece == bytes.size();
    QueuedWrites::Write one{from, bytes.slice(done, done + piece), deferred};
    err = co_await leased.wait(writeQueued(leased, at / blockBytes, one, hurries));
    if (err == Errno::OK) done += static_cast<uint32_t>(piece);
  }
  if (done == 0) co_return err;
  co_return done;
}

Task<Errno> BlockWriter::writeQueued(LeasedFile& leased, uint64_t index, QueuedWrites::Write write,
                                     uint64_t hurries) {
  QueuedWrites::Entry queued(queued_, {leased.file().ino(), index}, write, leased);
  if (!queued.isFirst()) co_await queued.next();
  while (!queued.result()) {
    if (!queued.isDue() && leased.valid())
      co_await files_.window().departure(hurries).exclusiveJoin(queued.next());
    auto lock = co_await leased.lockBlock(index);
    if (!lock.ok()) co_return lock.err();
    auto err = co_await leased.loadRows(index, index);
    if (err != Errno::OK) co_return err;
    auto group = queued.gather();
    err =
        co_await updateLocked(leased, index, group.change, Old::KEPT, !queued.hasWaitedForSpace());
    queued.finish(group, err);
  }
  co_return *queued.result();
}

Task<Errno> BlockWriter::updateLocked(LeasedFile& leased, uint64_t index, BlockUpdate change,
                                      Old old, bool waitsForSpace) {
  if (change.allocate.bytes != 0 && !storage_.writer().sharesUnits()) co_return Errno::NOT_SUP;
  if (change.end() == 0 && leased.map().endOf(index) == 0) co_return Errno::OK;
  Updating updating{leased, index, kj::mv(change), old};
  for (SpaceWait spaceWait;;) {
    // The block's own chain is tried first: a move needs the room twice.
    auto err = Errno::OK;
    if (updating.plan.block.value != 0) {
      auto clearFrom = old == Old::CLEARED ? 0 : updating.plan.clearFrom;
      err = co_await send(updating, updating.plan.block, clearFrom);
      if (err == Errno::NO_BLOCK && updating.keeps) co_return Errno::IO;
      if (err != Errno::NO_BLOCK && err != Errno::NO_SPACE) co_return err;
    } else if (updating.keeps && storage_.writer().sharesUnits()) {
      err = co_await updateOnBase(updating);
      if (err != Errno::NOT_SUP && err != Errno::NO_SPACE) co_return err;
    }
    kj::Maybe<ChainId> full;
    if (err == Errno::NO_SPACE) full = updating.plan.old.block.chain();
    err = co_await updateElsewhere(updating, full);
    if (err != Errno::NO_SPACE || !waitsForSpace) co_return err;
    // This write is all that keeps such a file's own space from being freed.
    if (leased.file().unlinked() && !leased.file().isOpen()) co_return err;
    auto expected = co_await expectedSpace();
    auto pauseMs = spaceWait.pauseMs(expected);
    if (pauseMs == nullptr) co_return err;
    co_await env_.clock.timer().afterDelay(KJ_ASSERT_NONNULL(pauseMs) * kj::MILLISECONDS);
  }
}

Task<Errno> BlockWriter::updateOnBase(Updating& updating) {
  auto old = updating.plan.old;
  auto upcoming = [&]() { return chainsOfSharedRows(updating.leased.map(), updating.index); };
  auto block = co_await blockIds_.nextOn(old.block.chain(), upcoming);
  if (!block.ok()) co_return Errno::NOT_SUP;
  auto err = co_await send(updating, *block, old.end, old.block);
  if (err != Errno::NOT_SUP && err != Errno::NO_BLOCK) co_return err;
  blockIds_.discard({*block});  // an earlier try may have made it
  co_return Errno::NOT_SUP;
}

Task<Errno> BlockWriter::updateElsewhere(Updating& updating, kj::Maybe<ChainId> notOn) {
  auto& leased = updating.leased;
  auto old = updating.plan.old;
  bool extends = updating.keeps && updating.change.end() > old.end;
  for (uint32_t refusals = notOn == nullptr ? 0 : 1; refusals < kRefusalsMax; ++refusals) {
    bool isSmall =
        updating.index == 0 && std::max(old.end, updating.change.end()) <= kSmallWriteBytes;
    kj::Promise<Outcome<BlockIdCache::Fresh>> next =
        isSmall && notOn == nullptr ? blockIds_.nextForSmallFile() : blockIds_.next(notOn);
    auto place = co_await kj::mv(next);
    if (!updating.stands()) co_return Errno::IO;
    if (!place.ok()) co_return place.err();
    auto err = Errno::OK;
    if (updating.keeps) err = co_await leased.wait(copyOld(leased, old, place->block));
    if (err == Errno::OK && updating.keeps)
      err = co_await leased.wait(copyPreallocation(leased, old, place->block));
    auto clearFrom = extends ? old.end : leased.map().blockBytes();
    if (err == Errno::OK) err = co_await send(updating, place->block, clearFrom);
    bool refused = err == Errno::NO_BLOCK || err == Errno::NOT_SUP;
    if (refused || (err == Errno::NO_SPACE && updating.keeps)) blockIds_.discard({place->block});
    if (err != Errno::NO_SPACE) co_return err == Errno::NO_BLOCK ? Errno::IO : err;
    // That chain is full; others may not be.
    blockIds_.refused(place->batch);
    notOn = place->block.chain();
  }
  co_return Errno::NO_SPACE;
}

Task<Errno> BlockWriter::send(Updating& updating, BlockId block, uint32_t clearFrom, BlockId base) {
  auto& leased = updating.leased;
  auto& file = leased.file();
  auto index = updating.index;
  if (!updating.stands()) co_return Errno::IO;
  auto update = updating.change;
  update.block = block;
  update.base = base;
  update.clearFrom = clearFrom;
  update.validEnd = updating.keeps ? updating.plan.old.end : 0;
  // Only where it can save the sync's round trip.
  update.sync = file.expectsSync() && !file.contents().hasUnsyncedOutside(block.chain()) &&
                !queued_.hasWaiting({file.ino(), index});
  auto before = file.contents().storeWrites();
  auto written = co_await storage_.writer().write(kj::mv(update));
  if (!updating.stands()) co_return Errno::IO;
  if (!written.ok()) co_return written.err();
  if (block != updating.plan.block) leased.replaceBlock(index, updating.plan.block);
  leased.blockWritten(index, block, updating.change);
  leased.addUnsynced(kj::mv(*written), before);
  co_return Errno::OK;
}

bool BlockWriter::roomFor(File& file, uint64_t offset, uint64_t bytes) {
  // So much that NO_SPACE need not be expected: else the writer waits to hear it.
  uint64_t blockBytes = file.map().blockBytes();
  for (auto index = offset / blockBytes; index <= (offset + bytes - 1) / blockBytes; ++index) {
    auto row = file.map().rows().find(index);
    bool room = row == file.map().rows().end() || row->second.shared
                    ? storage_.room().hasHeadroomAnywhere()
                    : storage_.room().hasHeadroom(row->second.block.chain());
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
    auto map = co_await storage_.reader().filled(old.block, old.end, view);
    if (map.ok()) filled = kj::mv(*map);
  }
  for (uint32_t at = 0, lostEnd = 0; at < old.end;) {
    auto limit = nextLostByte(lost, at, old.end);
    if (limit == at) {
      lostEnd = at += kUnitBytes;
      continue;
    }
    auto piece = nextDataExtent(filled, at, limit, kCopiedHoleBytesMin);
    auto data = co_await storage_.reader().read(old.block, piece.offset, piece.bytes, view);
    if (!leased.valid()) co_return Errno::IO;
    if (data.err() == Errno::IO && lost.size() == 0) {
      auto map = co_await storage_.reader().lostUnits(old.block, view);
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
    auto copy = BlockUpdate::write(piece.offset, *data);
    copy.block = to;
    copy.clearFrom = leased.map().blockBytes();
    copy.validEnd = lostEnd;
    auto written = co_await leased.wait(storage_.writer().write(kj::mv(copy)));
    if (!written.ok()) co_return written.err();
    leased.addUnsynced(kj::mv(*written), 0);
    if (data->size() != piece.bytes) break;
    at = piece.offset + piece.bytes;
  }
  co_return Errno::OK;
}

Task<Errno> BlockWriter::copyPreallocation(LeasedFile& leased, FileRow old, BlockId to) {
  if (old.shared || !storage_.writer().sharesUnits()) co_return Errno::OK;
  // Lost units count as filled, so they stay lost (B5).
  auto filled = co_await leased.wait(
      storage_.reader().filled(old.block, old.end, leased.file().lease().view()));
  if (!filled.ok()) co_return Errno::OK;
  auto runs = runsOf(unitsCoveredBy({0, old.end}) & ~old.holes.units() & ~fromBitmap(*filled));
  for (auto run : runs) {
    BlockUpdate update{.block = to,
                       .clearFrom = leased.map().blockBytes(),
                       .allocate = run.span(),
                       .validEnd = old.end};
    auto written = co_await leased.wait(storage_.writer().write(kj::mv(update)));
    if (!written.ok()) co_return written.err() == Errno::NO_SPACE ? Errno::NO_SPACE : Errno::OK;
    leased.addUnsynced(kj::mv(*written), 0);
  }
  co_return Errno::OK;
}

Task<uint64_t> BlockWriter::expectedSpace() {
  // Removals may be queued, but the queue may also wait for this write.
  co_await oplog_.caughtUp().exclusiveJoin(
      env_.clock.timer().afterDelay(kBeatMs * kj::MILLISECONDS));
  // Blocks pass from this mount to the name server, so counting in that order misses none.
  uint64_t bytes = blockIds_.blocksDiscarding() * kBlockBytes;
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
