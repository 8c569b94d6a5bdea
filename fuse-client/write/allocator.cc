#include "fuse-client/write/allocator.h"

#include "common/async/detached.h"
#include "common/base/sparse.h"
#include "fuse-client/file/rows.h"

#include <string.h>

namespace dfs {
namespace {

constexpr uint64_t kBlocksPerPiece = 8;  // allocated at once
constexpr uint64_t kBlocksPerZero = 64;
constexpr uint32_t kBlindZeroBytesMax = 16u << 10;  // written without asking where the holes are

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

kj::Array<kj::byte> zeros(size_t bytes) {
  auto array = kj::heapArray<kj::byte>(bytes);
  memset(array.begin(), 0, array.size());
  return array;
}

}  // namespace

Allocator::Allocator(Session& session, StorageClient& storage, Mutations& mutations,
                     MetadataClient& metadata, FileTable& files, Flusher& flusher,
                     FileLeases& leases, Attributes& attributes, AttributeSetter& setter,
                     Privileges& privileges, Journals& journals, BlockWriter& blocks,
                     kj::TaskSet& tasks)
    : session_(session),
      storage_(storage),
      mutations_(mutations),
      metadata_(metadata),
      files_(files),
      flusher_(flusher),
      leases_(leases),
      attributes_(attributes),
      setter_(setter),
      privileges_(privileges),
      journals_(journals),
      blocks_(blocks),
      tasks_(tasks) {}

Task<Errno> Allocator::fallocate(kj::Own<File> file, SpaceChange change, Range range, bool keepSize,
                                 Requester requester) {
  if (change == SpaceChange::PUNCH) {
    auto punched =
        co_await detached<Errno>(tasks_, punchHole(kj::mv(file), range, kj::mv(requester)));
    co_return punched;
  }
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
      auto err = co_await detached<Errno>(tasks_, zero(kj::addRef(*file), piece, requester));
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
        tasks_, setter_.resize(kj::mv(file), set, true, Caller(), kj::mv(growth)));
    if (!cut.ok() && cut.err() != Errno::AGAIN) co_return cut.err();
  }
  co_return err;
}

Task<Errno> Allocator::mayFit(InodeId ino, uint64_t bytes) {
  auto stat = co_await metadata_.statfs(ino);
  if (!stat.ok()) co_return stat.err();
  if (stat->quota && bytes > stat->bytesInQuota) co_return Errno::QUOTA;
  if (stat->quota) co_return co_await mayFit(InodeId(), bytes);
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
  auto got = co_await leases_.exclusive(kj::addRef(*file));
  if (!got.ok()) co_return got.err();
  auto use = kj::mv(*got);
  auto hold = co_await file->ops().shared();
  if (!use->good() || !requester.allowsEra(session_.era())) co_return Errno::IO;
  growth->goesOn(*file);
  auto err = co_await privileges_.drop(kj::addRef(*file), requester.unprivileged, *use);
  if (err != Errno::OK) co_return err;
  files_.noteModified(*file);
  auto end = keepSize ? kj::min(range.second, file->map().size()) : range.second;
  Outcome<QuotaCharge> charge = QuotaCharge();
  if (file->contents().quota() && end > range.first) {
    charge = co_await blocks_.charge(kj::addRef(*file), range.first, end - range.first);
    if (!use->good()) co_return Errno::IO;
    if (!charge.ok()) co_return charge.err();
  }
  if (end > file->map().size()) {
    co_await file->kernel().zeroTail(file->map().size(), end);
    if (!use->good()) co_return Errno::IO;
  }
  uint64_t blockBytes = file->map().blockBytes();
  kj::Vector<kj::Promise<Errno>> blocks;
  for (auto at = range.first; at < end; at = (at / blockBytes + 1) * blockBytes) {
    auto part = partAt(at, end, blockBytes);
    kj::Promise<Errno> one = allocateBlock(kj::addRef(*file), part.index, part.from, part.to, *use);
    blocks.add(kj::mv(one));
  }
  auto done = co_await kj::joinPromises(blocks.releaseAsArray());
  if (use->good()) files_.noteCharged(*file, kj::mv(*charge));
  for (auto one : done) {
    if (one != Errno::OK) err = one;
  }
  co_return err;
}

Task<Errno> Allocator::allocateBlock(kj::Own<File> file, uint64_t index, uint32_t from, uint32_t to,
                                     const LeaseUse& use) {
  for (;;) {
    auto lock = co_await file->blockLock(index).alone();
    if (!use.good()) co_return Errno::IO;
    auto err = co_await ensureRows(metadata_, kj::addRef(*file), index, index);
    if (err != Errno::OK) co_return err;
    if (!use.good()) co_return Errno::IO;
    auto at = kj::max(from, file->map().endOf(index));
    if (at >= to) co_return Errno::OK;
    auto data = zeros(kj::min(to - at, kWriteBytesMax - at % kWriteBytesMax));
    err = co_await blocks_.writeLocked(kj::addRef(*file), index, at, data, use,
                                       BlockWriter::Old::KEPT);
    if (err != Errno::OK) co_return err;
    journals_.addDone(*file, FileChange::Kind::ALLOCATE, index, at, at + data.size());
  }
}

Task<Outcome<Allocator::Locked>> Allocator::lockForChange(kj::Own<File> file, Requester requester) {
  co_await file->io().done(Which::WRITES);  // also those that were given up
  auto got = co_await leases_.exclusive(kj::addRef(*file));
  if (!got.ok()) co_return got.err();
  auto use = kj::mv(*got);
  auto alone = co_await file->lockAlone();
  if (!use->good() || !requester.allowsEra(session_.era())) co_return Errno::IO;
  file->countChange();
  auto err = co_await privileges_.drop(kj::addRef(*file), requester.unprivileged, *use);
  if (err != Errno::OK) co_return err;
  co_return Locked{kj::mv(use), kj::mv(alone)};
}

Task<Errno> Allocator::zero(kj::Own<File> file, Range range, Requester requester) {
  // What is there becomes zeros and stays allocated.
  auto locked = co_await lockForChange(kj::addRef(*file), kj::mv(requester));
  if (!locked.ok()) co_return locked.err();
  auto& use = locked->use;
  auto err = Errno::OK;
  auto end = kj::min(range.second, file->map().size());
  uint64_t blockBytes = file->map().blockBytes();
  for (auto at = range.first; at < end; at = (at / blockBytes + 1) * blockBytes) {
    auto part = partAt(at, end, blockBytes);
    err = co_await ensureRows(metadata_, kj::addRef(*file), part.index, part.index);
    if (err != Errno::OK) co_return err;
    if (!use->good()) co_return Errno::IO;
    auto rowEnd = file->map().endOf(part.index);
    if (rowEnd <= part.from) continue;
    if (part.from == 0 && part.to >= rowEnd) {
      err = co_await zeroWhole(kj::addRef(*file), part.index, *use);
    } else {
      err = co_await zeroPart(kj::addRef(*file), part.index, part.from, kj::min(part.to, rowEnd),
                              *use);
    }
    if (err != Errno::OK) co_return err;
    journals_.addDone(*file, FileChange::Kind::ZERO, part.index, part.from,
                      kj::min(part.to, rowEnd));
  }
  files_.noteModified(*file);
  co_return Errno::OK;
}

Task<Errno> Allocator::zeroWhole(kj::Own<File> file, uint64_t index, const LeaseUse& use) {
  // Its last bytes are written, all before them are forgotten by the storage daemons.
  auto lock = co_await file->blockLock(index).alone();
  if (!use.good()) co_return Errno::IO;
  auto end = file->map().endOf(index);
  auto data = zeros(kj::min(end, kUnitBytes));
  auto at = end - static_cast<uint32_t>(data.size());
  auto err =
      co_await blocks_.writeLocked(kj::mv(file), index, at, data, use, BlockWriter::Old::CLEARED);
  co_return err;
}

Task<Errno> Allocator::zeroPart(kj::Own<File> file, uint64_t index, uint32_t from, uint32_t to,
                                const LeaseUse& use, bool punch) {
  // Holes stay holes: trimming a thin image must not fill the disks.
  kj::Array<kj::byte> filled;
  auto rowEnd = file->map().endOf(index);
  if (to - from > kBlindZeroBytesMax && to <= rowEnd) {
    auto map = co_await storage_.filled(file->map().blockOf(index), rowEnd, file->lease().view());
    if (!use.good()) co_return Errno::IO;
    if (map.ok()) filled = kj::mv(*map);
  }
  while (from < to) {
    auto extent =
        nextDataExtent(filled, from / kUnitBytes * kUnitBytes, kj::max(rowEnd, to), kUnitBytes);
    from = kj::max(from, extent.offset);
    if (from >= to) break;
    auto end = kj::min(to, extent.offset + extent.bytes);
    auto data = zeros(kj::min(end - from, kWriteBytesMax - from % kWriteBytesMax));
    auto err = co_await blocks_.writeBlock(kj::addRef(*file), index, from, data, use, punch);
    if (err != Errno::OK) co_return err;
    from += static_cast<uint32_t>(data.size());
  }
  co_return Errno::OK;
}

Task<Errno> Allocator::punchHole(kj::Own<File> file, Range range, Requester requester) {
  // Rows that the range covers go by a command; of a row at its ends the end is drawn in, or, in the
  // middle of it, zeros are written: 8 MiB at most.
  auto locked = co_await lockForChange(kj::addRef(*file), kj::mv(requester));
  if (!locked.ok()) co_return locked.err();
  auto& use = locked->use;
  auto err = Errno::OK;
  files_.noteModified(*file);  // also where nothing changes
  auto end = kj::min(range.second, file->map().size());
  if (range.first >= end) co_return Errno::OK;

  uint64_t blockBytes = file->map().blockBytes();
  auto first = (range.first + blockBytes - 1) / blockBytes;
  auto last = (end - 1) / blockBytes;
  auto rowsEnd = end / blockBytes;
  const uint64_t ends[] = {range.first / blockBytes, last};
  bool cut = false;
  for (auto index : ends) {
    auto part = partAt(kj::max(range.first, index * blockBytes), end, blockBytes);
    err = co_await ensureRows(metadata_, kj::addRef(*file), index, index);
    if (err != Errno::OK) co_return err;
    if (!use->good()) co_return Errno::IO;
    auto rowEnd = file->map().endOf(index);
    if (part.from == 0 && part.to >= rowEnd) {
      if (index == last) rowsEnd = last + 1;  // the whole row goes, though not the whole block
    } else if (part.to >= rowEnd) {
      file->map().cut(index, part.from);
      cut = part.from < rowEnd;
    } else {
      err = co_await zeroPart(kj::addRef(*file), index, part.from, part.to, *use, true);
      if (err != Errno::OK) co_return err;
    }
    journals_.addDone(*file, FileChange::Kind::ZERO, index, part.from, kj::min(part.to, rowEnd));
    if (index == last) break;  // one block: once
  }
  auto row = file->map().rows().lower_bound(first);
  bool any = row != file->map().rows().end() && row->first < rowsEnd;
  if (first < rowsEnd && (any || !file->map().complete())) {
    err = co_await punchRows(kj::addRef(*file), first, rowsEnd, *use);
  } else if (cut) {
    // The next write may shorten the block, and a block shorter than its published row is lost (B5).
    err = co_await flusher_.publishNow(kj::addRef(*file), true);
  }
  co_return err;
}

Task<Errno> Allocator::punchRows(kj::Own<File> file, uint64_t first, uint64_t end,
                                 const LeaseUse& use) {
  auto publishing = co_await file->publishing().alone();
  if (!use.good()) co_return Errno::IO;
  auto err = co_await flusher_.publishNow(kj::addRef(*file), false);
  if (err != Errno::OK) co_return err;
  if (!use.good()) co_return Errno::IO;
  auto ino = file->ino();
  auto era = file->lease().era();
  auto mtime = file->contents().mtime();
  for (bool more = true; more;) {
    auto applied = co_await mutations_.apply(
        [ino, first, end, mtime](schema::Command::Builder command) {
          auto punch = command.getDo().initPunch();
          punch.setIno(ino.value);
          punch.setFirst(first);
          punch.setEnd(end);
          toWire(mtime, punch.initMtime());
        },
        era);
    if (!use.good()) co_return Errno::IO;
    if (applied.err != Errno::OK) co_return applied.err;
    more = false;
    KJ_IF_MAYBE(response, applied.response) {
      more = response->getOutcome().getCount() != 0;
    }
    if (!more) file->map().punch(first, end);
    files_.noteApplied(*file, applied.response);
  }
  co_return Errno::OK;
}

}  // namespace dfs
