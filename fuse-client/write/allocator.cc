#include "fuse-client/write/allocator.h"

#include "common/async/detached.h"

namespace dfs {
namespace {

constexpr uint64_t kBlocksPerPiece = 8;  // allocated at once
constexpr uint64_t kBlocksPerZero = 64;

struct Part {
  // What a range of the file is of one block.
  uint64_t index;
  uint32_t from, to;
};

Part partAt(uint64_t offset, uint64_t end, uint64_t blockBytes) {
  auto index = offset / blockBytes;
  auto start = index * blockBytes;
  return {index, static_cast<uint32_t>(offset - start),
          static_cast<uint32_t>(kj::min(end - start, blockBytes))};
}

}  // namespace

Allocator::Allocator(MetadataClient& metadata, FileLeases& leases, Attributes& attributes,
                     Truncator& truncator, Privileges& privileges, Journals& journals,
                     BlockWriter& blocks, ZeroWriter& zeros, kj::TaskSet& tasks)
    : metadata_(metadata),
      leases_(leases),
      attributes_(attributes),
      truncator_(truncator),
      privileges_(privileges),
      journals_(journals),
      blocks_(blocks),
      zeros_(zeros),
      tasks_(tasks) {}

Task<Errno> Allocator::fallocate(kj::Own<File> file, SpaceChange change, Range range, bool keepSize,
                                 Requester requester) {
  if (change == SpaceChange::PUNCH)
    co_return co_await detached<Errno>(tasks_,
                                       erase(kj::mv(file), change, range, kj::mv(requester)));
  auto attr = co_await attributes_.get(file->ino(), AttrPurpose::OWN);
  if (!attr.ok()) co_return attr.err();
  auto before = attr->size;
  auto bytes = range.second - range.first;
  if (bytes > attr->allocated) {
    // As far as it can be told before: nobody shall fill the disks to hear that it does not fit.
    auto err = co_await mayFit(file->ino(), bytes - attr->allocated);
    if (err != Errno::OK) co_return err;
  }
  if (change == SpaceChange::ZERO) {
    auto blockBytes = uint64_t(attr->blockBytes);
    for (auto at = range.first; at < kj::min(range.second, before);) {
      Range piece{at, kj::min(range.second, (at / blockBytes + kBlocksPerZero) * blockBytes)};
      auto err =
          co_await detached<Errno>(tasks_, erase(kj::addRef(*file), change, piece, requester));
      if (err != Errno::OK) co_return err;
      at = piece.second;
    }
  }
  auto wanted = range;  // past the size there is nothing to do, but times move all the same
  if (keepSize) wanted.second = kj::max(range.first, kj::min(range.second, before));
  auto growth = kj::refcounted<Growth>();
  auto onlyEra = requester.onlyEra;
  auto err = co_await allocate(kj::addRef(*file), wanted, keepSize, kj::mv(requester),
                               kj::addRef(*growth));
  if ((err == Errno::NO_SPACE || err == Errno::QUOTA) && !keepSize &&
      range.second > growth->sizeBefore()) {
    // Past the old end nothing stays, unless somebody else was at the file meanwhile.
    SetAttr set;
    set.size = true;
    set.to.size = growth->sizeBefore();
    set.onlyEra = onlyEra;
    auto cut = co_await detached<Outcome<Attr>>(
        tasks_, truncator_.resize(kj::mv(file), set, true, Caller(), kj::mv(growth)));
    if (!cut.ok() && cut.err() != Errno::AGAIN) co_return cut.err();
  }
  co_return err;
}

Task<Errno> Allocator::mayFit(InodeId ino, uint64_t bytes) {
  auto stat = co_await metadata_.statfs(ino);
  if (!stat.ok()) co_return stat.err();
  if (stat->quota && bytes > stat->bytesInQuota) co_return Errno::QUOTA;
  if (stat->quota) stat = co_await metadata_.statfs(InodeId(), true, stat->policy);
  if (!stat.ok()) co_return stat.err();
  bool heard = stat->bytes != 0;  // of any store since the name server's start
  co_return heard&& bytes > stat->bytesFree + stat->bytesPast ? Errno::NO_SPACE : Errno::OK;
}

Task<Errno> Allocator::allocate(kj::Own<File> file, Range range, bool keepSize, Requester requester,
                                kj::Own<Growth> growth) {
  auto blockBytes = file->blockBytes() == 0 ? uint64_t(kBlockBytes) : uint64_t(file->blockBytes());
  auto at = range.first;
  do {
    Range piece{at, kj::min(range.second, (at / blockBytes + kBlocksPerPiece) * blockBytes)};
    auto err = co_await detached<Errno>(
        tasks_, allocatePiece(kj::addRef(*file), piece, keepSize, requester, kj::addRef(*growth)));
    if (err != Errno::OK) co_return err;
    at = piece.second;
  } while (at < range.second);
  co_return Errno::OK;
}

Task<Errno> Allocator::allocatePiece(kj::Own<File> file, Range range, bool keepSize,
                                     Requester requester, kj::Own<Growth> growth) {
  auto acquired = co_await leases_.acquire(*file);
  if (!acquired.ok()) co_return acquired.err();
  auto& leased = *acquired;
  auto err =
      co_await leased.wait(prepare(leased, LeasedFile::Mode::SHARED, requester, growth.get()));
  if (err != Errno::OK) co_return err;
  leased.updateMtime();
  auto end = keepSize ? kj::min(range.second, leased.map().size()) : range.second;
  Outcome<QuotaCharge> charge = QuotaCharge();
  if (file->contents().quota() && end > range.first)
    charge = co_await leased.wait(blocks_.charge(leased, range.first, end - range.first));
  if (!charge.ok()) co_return charge.err();
  if (end > leased.map().size()) err = co_await leased.zeroGap(leased.map().size(), end);
  if (err != Errno::OK) co_return err;

  uint64_t blockBytes = leased.map().blockBytes();
  kj::Vector<kj::Promise<Errno>> blocks;
  for (auto at = range.first; at < end; at = (at / blockBytes + 1) * blockBytes) {
    auto part = partAt(at, end, blockBytes);
    blocks.add(zeros_.allocateBlock(leased, part.index, part.from, part.to));
  }
  auto done = co_await kj::joinPromises(blocks.releaseAsArray());
  if (leased.valid()) leased.addCharge(kj::mv(*charge));  // also for a partial success
  for (auto one : done) {
    if (one != Errno::OK) err = one;
  }
  co_return err;
}

Task<Errno> Allocator::prepare(LeasedFile& leased, LeasedFile::Mode mode,
                               const Requester& requester, Growth* growth) {
  auto err = co_await leased.lock(mode, requester.onlyEra);
  if (err != Errno::OK) co_return err;
  leased.beginChange(growth);
  co_return co_await privileges_.drop(leased, requester);
}

Task<Errno> Allocator::erase(kj::Own<File> file, SpaceChange change, Range range,
                             Requester requester) {
  co_await file->io().done(PendingIo::Which::WRITES);  // also those that were given up
  auto acquired = co_await leases_.acquire(*file);
  if (!acquired.ok()) co_return acquired.err();
  auto& leased = *acquired;
  auto err = co_await leased.wait(prepare(leased, LeasedFile::Mode::EXCLUSIVE, requester));
  if (err != Errno::OK) co_return err;
  if (change == SpaceChange::PUNCH) co_return co_await punchHole(leased, range);
  co_return co_await zero(leased, range);
}

Task<Errno> Allocator::zero(LeasedFile& leased, Range range) {
  // What is there becomes zeros and stays allocated.
  auto err = Errno::OK;
  auto end = kj::min(range.second, leased.map().size());
  uint64_t blockBytes = leased.map().blockBytes();
  for (auto at = range.first; at < end; at = (at / blockBytes + 1) * blockBytes) {
    auto part = partAt(at, end, blockBytes);
    err = co_await leased.loadRows(part.index, part.index);
    if (err != Errno::OK) co_return err;
    auto rowEnd = leased.map().endOf(part.index);
    if (rowEnd <= part.from) continue;
    auto to = kj::min(part.to, rowEnd);
    auto charge = co_await leased.wait(blocks_.charge(leased, at, to - part.from));
    if (!charge.ok()) co_return charge.err();
    err = co_await leased.wait(
        zeros_.erase(leased, part.index, part.from, to, ZeroWriter::Space::ALLOCATED));
    if (err != Errno::OK) co_return err;
    leased.addCharge(kj::mv(*charge));
    journals_.addDone(leased, FileChange::Kind::ZERO, part.index, part.from, to);
  }
  leased.updateMtime();
  co_return Errno::OK;
}

Task<Errno> Allocator::punchHole(LeasedFile& leased, Range range) {
  // Rows that the range covers go by a command; of a row at its ends the end is drawn in, or, in the
  // middle of it, the stores make a hole.
  auto err = Errno::OK;
  leased.updateMtime();  // also where nothing changes
  auto end = kj::min(range.second, leased.map().size());
  if (range.first >= end) co_return Errno::OK;

  uint64_t blockBytes = leased.map().blockBytes();
  auto first = (range.first + blockBytes - 1) / blockBytes;
  auto last = (end - 1) / blockBytes;
  auto rowsEnd = end / blockBytes;
  // Only the first block can be shortened, and nothing may fail between that and the commit.
  const uint64_t ends[] = {last, range.first / blockBytes};
  bool cut = false;
  auto before = leased.map().allocatedDelta();
  for (auto index : ends) {
    auto part = partAt(kj::max(range.first, index * blockBytes), end, blockBytes);
    err = co_await leased.loadRows(index, index);
    if (err != Errno::OK) co_return err;
    auto rowEnd = leased.map().endOf(index);
    if (part.from == 0 && part.to >= rowEnd) {
      if (index == last) rowsEnd = last + 1;  // the whole row goes, though not the whole block
    } else if (part.to >= rowEnd) {
      leased.shortenBlock(index, part.from);
      cut = part.from < rowEnd;
    } else {
      err = co_await leased.wait(
          zeros_.erase(leased, index, part.from, part.to, ZeroWriter::Space::FREED));
      if (err != Errno::OK) co_return err;
    }
    journals_.addDone(leased, FileChange::Kind::ZERO, index, part.from, kj::min(part.to, rowEnd));
    if (index == ends[1]) break;  // one block: once
  }
  auto row = leased.map().rows().lower_bound(first);
  bool any = row != leased.map().rows().end() && row->first < rowsEnd;
  if (first < rowsEnd && (any || !leased.map().complete())) {
    err = co_await leased.lockCommits();
    if (err == Errno::OK) err = co_await leased.commit();
    if (err == Errno::OK) err = co_await leased.removeBlocks(first, rowsEnd);
  } else if (cut || (leased.file().contents().quota() && leased.map().allocatedDelta() < before)) {
    // The next write may shorten the block, and a block shorter than its published row is lost (B5).
    // A quota gets its room back only with the commit.
    err = co_await leased.commit();
  }
  co_return err;
}

}  // namespace dfs
