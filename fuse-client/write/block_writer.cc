#include "fuse-client/write/block_writer.h"

#include "fuse-client/write/block_search.h"

namespace dfs {
namespace {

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

std::vector<ChainId> chainsOfSharedRows(const LeasedFile& leased, uint64_t index,
                                        const ViewPools& pools) {
  // From that row on, and then from the start.
  constexpr size_t kRowsMax = 1024;
  const auto& rows = leased.map().rows();
  std::vector<ChainId> chains;
  auto row = rows.lower_bound(index);
  for (auto left = std::min(rows.size(), kRowsMax); left > 0; --left, ++row) {
    if (row == rows.end()) row = rows.begin();
    auto block = row->second.block;
    if (row->second.shared && !pools.isMisplaced(block, leased.policy()))
      chains.push_back(block.chain());
  }
  return chains;
}

bool isSmallFile(File& file, uint64_t end) {
  // With a change that ends there, and with the writes that are under way.
  auto size = std::max(file.map().size(), end);
  return size <= kSmallFileBytes && file.io().endBefore(size, PendingIo::kNoEnd) <= kSmallFileBytes;
}

}  // namespace

struct BlockWriter::Updating {
  LeasedFile& leased;
  const uint64_t index;
  const BlockUpdate change;
  const Old old;
  const WritePlan plan = leased.map().plan(index, change.end());
  const bool keeps = plan.old.end > 0 && old == Old::KEPT && !change.overwrites(plan.old.end);
  bool isSmall = false;              // a new block is the first of a small file (J3)
  std::vector<Written> copied = {};  // the writes that have brought the old bytes to a new block
  bool mayUseReserve = false;        // of the SSDs (H14)

  bool takesRoomIn(BlockId block) const {
    if (block != plan.block) return true;
    return !change.punch && change.end() > (plan.old.holes.empty() ? plan.old.end : 0);
  }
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
      files_(files),
      copier_(session, storage) {}

Task<Outcome<uint32_t>> BlockWriter::write(LeasedFile& leased, uint64_t offset,
                                           kj::ArrayPtr<const kj::byte> bytes,
                                           const WriteMode& mode, uint64_t hurries) {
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
    QueuedWrites::Write one{from, bytes.slice(done, done + piece), mode, deferred};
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

kj::Promise<Errno> BlockWriter::updateLocked(LeasedFile& leased, uint64_t index, BlockUpdate change,
                                             Old old, bool waitsForSpace) {
  kj::Promise<Errno> updated = tryChains(leased, index, kj::mv(change), old, waitsForSpace);
  return updated.then([this, &leased](Errno err) {
    // The stores may lack the bytes that it builds on only because they have lost power (Y3).
    if (err == Errno::IO && leased.valid() &&
        leased.file().contents().mayHaveLostWrites(session_.view()))
      leased.interrupt();
    return err;
  });
}

Task<Errno> BlockWriter::tryChains(LeasedFile& leased, uint64_t index, BlockUpdate change, Old old,
                                   bool waitsForSpace) {
  if (change.end() == 0 && leased.map().endOf(index) == 0) co_return Errno::OK;
  if (leased.file().contents().isProvisional() &&
      !isSmallFile(leased.file(), index * leased.map().blockBytes() + change.end())) {
    auto err = co_await leased.wait(moveFirstBlock(leased, index == 0));
    if (err != Errno::OK) co_return err;
  }
  Updating updating{leased, index, kj::mv(change), old};
  for (SpaceWait spaceWait;;) {
    // The block's own chain is tried first: a move needs the room twice.
    auto err = Errno::OK;
    if (updating.plan.block.value != 0) {
      auto clearFrom = old == Old::CLEARED ? 0 : updating.plan.clearFrom;
      err = co_await send(updating, updating.plan.block, clearFrom);
      if (err == Errno::NO_BLOCK && updating.keeps) co_return Errno::IO;
      if (err != Errno::NO_BLOCK && err != Errno::NO_SPACE) co_return err;
    } else if (updating.keeps &&
               !session_.pools().isMisplaced(updating.plan.old.block, leased.policy())) {
      err = co_await updateOnBase(updating);
      if (err != Errno::NOT_SUP && err != Errno::NO_SPACE) co_return err;
    }
    kj::Maybe<ChainId> full;
    if (err == Errno::NO_SPACE) full = updating.plan.old.block.chain();
    err = co_await updateElsewhere(updating, full);
    if (err == Errno::NO_SPACE && session_.pools().yieldsSsds(leased.policy())) {
      // The SSDs' reports of free space do not hold for this policy, but may have been relied on.
      storage_.room().noteRefused(leased.policy());
      if (leased.file().io().any(PendingIo::Which::EARLY) &&
          !std::exchange(updating.mayUseReserve, true))
        continue;
    }
    if (err != Errno::NO_SPACE || !waitsForSpace) co_return err;
    // This write is all that keeps such a file's own space from being freed.
    if (leased.file().unlinked() && !leased.file().isOpen()) co_return err;
    auto expected = co_await expectedSpace(leased.policy());
    auto pauseMs = spaceWait.pauseMs(expected);
    if (pauseMs == nullptr) co_return err;
    auto pause = KJ_ASSERT_NONNULL(pauseMs) * kj::MILLISECONDS;
    co_await env_.clock.timer().afterDelay(pause);
  }
}

Task<Errno> BlockWriter::updateOnBase(Updating& updating) {
  auto old = updating.plan.old;
  auto& leased = updating.leased;
  auto upcoming = [&]() { return chainsOfSharedRows(leased, updating.index, session_.pools()); };
  auto block = co_await blockIds_.supply({leased.policy()}).nextOn(old.block.chain(), upcoming);
  if (!block.ok()) co_return Errno::NOT_SUP;
  auto err = co_await send(updating, *block, old.end, old.block);
  if (err == Errno::IO && leased.holdsLease()) blockIds_.discard({*block});
  if (err != Errno::NOT_SUP && err != Errno::NO_BLOCK) co_return err;
  blockIds_.discard({*block});  // an earlier try may have made it
  co_return Errno::NOT_SUP;
}

Task<Errno> BlockWriter::updateElsewhere(Updating& updating, kj::Maybe<ChainId> notOn) {
  auto& leased = updating.leased;
  auto old = updating.plan.old;
  bool extends = updating.keeps && updating.change.end() > old.end;
  updating.isSmall = updating.index == 0 && session_.pools().separatesSmallFiles(leased.policy()) &&
                     isSmallFile(leased.file(), updating.change.end());
  bool joinsRun =
      updating.index == 0 && std::max(old.end, updating.change.end()) <= kSmallWriteBytes;
  BlockSearch search(session_, blockIds_, {leased.policy(), updating.isSmall}, joinsRun, notOn);
  for (;;) {
    auto place = co_await leased.file().storeRequests().track({}, search.next());
    if (!leased.valid()) co_return Errno::IO;
    auto err = place.err();
    updating.copied.clear();
    if (err == Errno::OK && updating.keeps)
      err = co_await leased.wait(
          copier_.copy(leased, old, place->block, BlockCopier::Holes::LARGE, updating.copied));
    auto clearFrom = extends ? old.end : leased.map().blockBytes();
    if (err == Errno::OK) err = co_await send(updating, place->block, clearFrom);
    bool mayExist = err == Errno::NO_BLOCK || err == Errno::NOT_SUP || err == Errno::AGAIN ||
                    (err == Errno::NO_SPACE && updating.keeps) ||
                    (err == Errno::IO && leased.holdsLease());
    if (place.ok() && mayExist) blockIds_.discard({place->block});
    if (!search.goesOn(place, err)) co_return err == Errno::NO_BLOCK ? Errno::IO : err;
  }
}

Task<void> BlockWriter::moveFirstBlock(LeasedFile& leased, bool isLocked) {
  kj::Own<FifoLock::Hold> lock;
  if (!isLocked) {
    // No deadlock: whoever has this lock takes no other.
    auto got = co_await leased.lockBlock(0);
    if (!got.ok()) co_return;
    lock = kj::mv(*got);
  }
  auto& supply = blockIds_.supply({leased.policy()});
  if (!leased.file().contents().isProvisional()) co_return;
  auto place = co_await leased.wait(leased.file().storeRequests().track({}, supply.next(nullptr)));
  if (!leased.valid() || !leased.file().contents().isProvisional()) co_return;
  if (!place.ok() || session_.pools().classOf(place->block.chain()) == StorageClass::SSD) {
    leased.setProvisional({});
    co_return;
  }
  auto old = leased.map().rows().at(0);
  auto holes = old.holes.empty() ? BlockCopier::Holes::NONE : BlockCopier::Holes::ALL;
  std::vector<Written> copied;
  auto err = co_await leased.wait(copier_.copy(leased, old, place->block, holes, copied));
  if (!leased.valid()) {
    if (leased.holdsLease()) blockIds_.discard({place->block});
    co_return;
  }
  const auto* chain = session_.view().chain(old.block.chain());
  if (err == Errno::OK && !copied.empty() && chain != nullptr &&
      leased.map().blockOf(0) == old.block) {
    leased.moveFirstBlock(place->block, chain->epoch);
    for (auto& one : copied) leased.addUnsynced(kj::mv(one), 0);
    co_return;
  }
  leased.setProvisional({});
  if (err == Errno::NO_SPACE) supply.refused(place->batch);
  blockIds_.discard({place->block});
}

Task<Errno> BlockWriter::send(Updating& updating, BlockId block, uint32_t clearFrom, BlockId base) {
  auto& leased = updating.leased;
  auto& file = leased.file();
  auto index = updating.index;
  if (!leased.valid()) co_return Errno::IO;
  auto update = updating.change;
  update.block = block;
  update.base = base;
  update.clearFrom = clearFrom;
  update.validEnd = updating.keeps ? updating.plan.old.end : 0;
  update.background = !updating.mayUseReserve && session_.pools().yieldsSsds(leased.policy()) &&
                      session_.pools().classOf(block.chain()) == StorageClass::SSD &&
                      updating.takesRoomIn(block);
  // Only where it can save the sync's round trip.
  update.sync = update.sync && !file.contents().hasUnsyncedOutside(block.chain()) &&
                !queued_.hasWaiting({file.ino(), index});
  auto before = file.contents().storeWrites();
  std::optional<StoragePolicy> newUnder;
  if (block != updating.plan.block && !update.hasBase()) newUnder = leased.policy();
  auto written = co_await file.storeRequests().track(
      block.chain(), storage_.writer().write(kj::mv(update), newUnder));
  if (!leased.valid()) co_return Errno::IO;
  if (!written.ok()) co_return written.err();
  if (block != updating.plan.block) leased.replaceBlock(updating.plan.block);
  leased.blockWritten(index, block, updating.change);
  if (newUnder) {
    if (updating.isSmall && session_.pools().classOf(block.chain()) == StorageClass::SSD)
      leased.setProvisional(block);
    // Only now, so that no commit waits for the chain of a block that was given up.
    for (auto& one : updating.copied) {
      if (!written->synced || one.stamp != written->stamp) leased.addUnsynced(kj::mv(one), 0);
    }
  }
  leased.addUnsynced(kj::mv(*written), before);
  co_return Errno::OK;
}

bool BlockWriter::roomFor(File& file, uint64_t offset, uint64_t bytes) {
  // So much that NO_SPACE need not be expected: else the writer waits to hear it.
  if (storage_.room().wasRefused(file.contents().policy())) return false;
  uint64_t blockBytes = file.map().blockBytes();
  for (auto index = offset / blockBytes; index <= (offset + bytes - 1) / blockBytes; ++index) {
    auto row = file.map().rows().find(index);
    bool room = row == file.map().rows().end() || row->second.shared
                    ? storage_.room().hasHeadroomAnywhere(file.contents().policy())
                    : storage_.room().hasHeadroom(row->second.block.chain());
    if (!room) return false;
  }
  return true;
}

bool BlockWriter::awaitsSize(File& file, uint64_t end) {
  return end <= kSmallFileBytes && file.map().rows().empty() &&
         session_.pools().separatesSmallFiles(file.contents().policy());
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

Task<uint64_t> BlockWriter::expectedSpace(StoragePolicy policy) {
  // Removals may be queued, but the queue may also wait for this write.
  co_await oplog_.caughtUp().exclusiveJoin(env_.clock.sleep(kBeatMs));
  // Blocks pass from this mount to the name server, so counting in that order misses none.
  uint64_t bytes = blockIds_.blocksDiscarding(policy) * kBlockBytes;
  for (auto file : files_.all()) {
    // Removed before the name server has heard of its blocks.
    if (!file->held() || file->lease().busy() || file->isOpen() ||
        kernel_.inodes().inUse(file->ino()))
      continue;
    for (auto index : file->map().dirty()) {
      if (session_.pools().sharesStores(file->map().blockOf(index).chain(), policy))
        bytes += file->map().blockBytes();
    }
  }
  auto stat = co_await metadata_.statfs(InodeId(), false, policy);
  co_return bytes + (stat.ok() ? stat->bytesPast : 0);
}

}  // namespace dfs
