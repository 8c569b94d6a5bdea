#include "fuse-client/write/range_copier.h"

#include "common/async/detached.h"
#include "common/base/unit_set.h"
#include "fuse-client/write/zero_units.h"

namespace dfs {

RangeCopier::RangeCopier(Session& session, FileLeases& leases, Reader& reader,
                         Privileges& privileges, Writer& writer, kj::TaskSet& tasks)
    : session_(session),
      leases_(leases),
      reader_(reader),
      privileges_(privileges),
      writer_(writer),
      tasks_(tasks) {}

Task<Outcome<uint64_t>> RangeCopier::copyRange(kj::Own<Copy> copy) {
  auto bytes = copy->bytes;
  if (bytes >= kCloneBytesMin) {
    kj::Promise<Outcome<Cloned>> work =
        cloneBlocks(kj::addRef(*copy->from), copy->fromOffset, kj::addRef(*copy->to),
                    copy->toOffset, bytes, copy->requester);
    auto cloned = co_await detached(tasks_, kj::mv(work));
    if (!cloned.ok()) co_return cloned.err();
    if (cloned->bytes > 0) co_return cloned->bytes;
    // The caller expects holes to stay holes, as they do by reference.
    if (cloned->refusedBytes > 0)
      co_return co_await copyBytes(*copy, cloned->refusedBytes, Zeros::SKIPPED);
    // Up to where the next call can go on by reference.
    uint64_t blockBytes = kj::max(copy->to->blockBytes(), kUnitBytes);
    auto within = copy->fromOffset % blockBytes;
    bool alike = within != 0 && within == copy->toOffset % blockBytes;
    if (alike) bytes = kj::min(bytes, blockBytes - within);
  }
  co_return co_await copyBytes(*copy, kj::min(bytes, kCopyBytesMax), Zeros::WRITTEN);
}

Task<Outcome<uint64_t>> RangeCopier::copyBytes(Copy& copy, uint64_t bytes, Zeros zeros) {
  uint64_t done = 0, skipped = 0;  // the target may end before the last `skipped` of those done
  while (done < bytes) {
    auto to = copy.toOffset + done;
    auto piece = kj::min(bytes - done, kWriteBytesMax - to % kWriteBytesMax);
    auto data = co_await reader_.read(kj::addRef(*copy.from), copy.fromOffset + done,
                                      static_cast<uint32_t>(piece));
    auto failed = copy.requester.allowsEra(session_.era()) ? data.err() : Errno::IO;
    if (failed != Errno::OK) {
      if (done > skipped) break;
      co_return failed;
    }
    if (data->size() == 0) break;
    auto read = data->size();
    bool isLast = read < piece || done + read == bytes;
    bool isSparse = zeros == Zeros::SKIPPED && to >= copy.to->answeredSize().value_or(UINT64_MAX);
    if (isSparse && !isLast && nonZeroUnits(*data).none()) {
      done += read;
      skipped += read;
      continue;
    }
    kj::Promise<Outcome<uint32_t>> writing =
        isSparse ? writeSparse(copy, to, kj::mv(*data), isLast) : write(copy, to, kj::mv(*data));
    auto written = co_await kj::mv(writing);
    if (!written.ok()) {
      if (done > skipped) break;
      co_return written.err();
    }
    done += *written;
    skipped = 0;
    if (*written < read || read < piece) break;
  }
  co_return done - skipped;
}

kj::Promise<Outcome<uint32_t>> RangeCopier::write(Copy& copy, uint64_t offset,
                                                  kj::Array<kj::byte> data) {
  return writer_.write({kj::addRef(*copy.to), offset, kj::mv(data), {}, copy.requester, copy.mode});
}

Task<Outcome<uint32_t>> RangeCopier::writeSparse(Copy& copy, uint64_t offset,
                                                 kj::Array<kj::byte> data, bool isLast) {
  auto units = nonZeroUnits(data);
  if (isLast) units.set(unitsUpTo(data.size()) - 1);  // gives the target its size
  auto runs = runsOf(units);
  for (auto run : runs) {
    auto part = data.slice(run.span().offset, std::min<size_t>(run.span().end(), data.size()));
    if (part.size() == data.size()) co_return co_await write(copy, offset, kj::mv(data));
    auto written = co_await write(copy, offset + run.span().offset, kj::heapArray(part));
    if (!written.ok()) co_return written.err();
    if (*written < part.size()) co_return run.span().offset + *written;
  }
  co_return static_cast<uint32_t>(data.size());
}

Task<Outcome<RangeCopier::Cloned>> RangeCopier::cloneBlocks(kj::Own<File> from, uint64_t fromOffset,
                                                            kj::Own<File> to, uint64_t toOffset,
                                                            uint64_t bytes, Requester requester) {
  auto odd = [](File& file, uint64_t offset) {
    return file.blockBytes() != 0 && offset % file.blockBytes() != 0;
  };
  if (odd(*from, fromOffset) || odd(*to, toOffset)) co_return Cloned();
  co_await from->io().done(Which::WRITES);
  co_await to->io().done(Which::WRITES);
  auto got = co_await leases_.acquireBoth(kj::addRef(*from), kj::addRef(*to));
  // A restricted session gets no lease on a source that it may only read, and nobody in a mirror.
  bool isDenied =
      got.err() == Errno::ACCESS || got.err() == Errno::PERM || got.err() == Errno::RO_FS;
  if (got.err() == Errno::AGAIN || isDenied) co_return Cloned();
  if (!got.ok()) co_return got.err();
  uint64_t blockBytes = to->map().blockBytes();
  if (from->map().blockBytes() != blockBytes) co_return Cloned();
  if (fromOffset % blockBytes != 0 || toOffset % blockBytes != 0) co_return Cloned();

  auto& target = *got->to;
  auto& source = from.get() == to.get() ? target : *got->from;
  auto err = co_await target.lockForClone(source, requester.onlyEra);
  if (err != Errno::OK) co_return err;
  if (source.map().size() <= fromOffset)
    co_return Cloned();  // set-id bits stay where nothing comes
  co_return co_await cloneLocked({from->ino(), source.map(), &source}, fromOffset, target, toOffset,
                                 bytes, requester);
}

Task<Outcome<uint64_t>> RangeCopier::cloneFromHistory(OldFile from, uint64_t fromOffset,
                                                      kj::Own<File> to, uint64_t toOffset,
                                                      uint64_t bytes, Requester requester) {
  co_await to->io().done(Which::WRITES);
  auto target = co_await leases_.acquire(*to);
  if (!target.ok()) co_return target.err();
  auto err = co_await target->lock(LeasedFile::Mode::EXCLUSIVE, requester.onlyEra);
  if (err == Errno::OK) err = co_await target->lockCommits();
  if (err != Errno::OK) co_return err;
  auto cloned = co_await cloneLocked({from.ino, from.map, nullptr, from.snapshot}, fromOffset,
                                     *target, toOffset, bytes, requester);
  if (!cloned.ok()) co_return cloned.err();
  co_return cloned->bytes;
}

bool RangeCopier::isRefused(const LeasedFile::CloneSource& from, uint64_t index,
                            const LeasedFile& to) {
  auto block = from.map.blockOf(index);
  return block != BlockId() && (refused_ == std::pair(from.ino, to.policy()) ||
                                session_.pools().isMisplaced(block, to.policy()));
}

Task<Outcome<RangeCopier::Cloned>> RangeCopier::cloneLocked(LeasedFile::CloneSource from,
                                                            uint64_t fromOffset, LeasedFile& to,
                                                            uint64_t toOffset, uint64_t bytes,
                                                            const Requester& requester) {
  to.beginChange();
  auto err = co_await to.wait(privileges_.drop(to, requester));
  if (err != Errno::OK) co_return err;

  uint64_t blockBytes = to.map().blockBytes();
  auto left = from.map.size() > fromOffset ? from.map.size() - fromOffset : 0;
  bytes = kj::min(bytes, left);
  // A part of a block goes with the rest of it, so only where nothing comes after it.
  bool tail = bytes % blockBytes != 0 && to.map().size() <= toOffset + bytes;
  auto count = kj::min(bytes / blockBytes + (tail ? 1 : 0), uint64_t(kRowsPerTrim));
  if (count == 0) co_return Cloned();
  auto fromFirst = fromOffset / blockBytes;
  if (from.leased != nullptr)
    err = co_await to.wait(from.leased->loadRows(fromFirst, fromFirst + count - 1));
  if (err != Errno::OK) co_return err;

  // The view usually tells what the name server would refuse.
  bool refused = isRefused(from, fromFirst, to);
  uint64_t alike = 1;
  while (alike < count && isRefused(from, fromFirst + alike, to) == refused) ++alike;
  count = alike;
  bytes = kj::min(bytes, count * blockBytes);
  Cloned none{0, kj::min(bytes, kCopyBytesMax)};
  if (refused) co_return none;

  if (from.leased != nullptr) err = co_await to.wait(from.leased->commit());
  if (err == Errno::OK) err = co_await to.commit();
  if (err == Errno::OK && toOffset > to.map().size())
    err = co_await to.zeroGap(to.map().size(), toOffset);
  if (err == Errno::OK)
    err = co_await to.cloneBlocks(from, fromFirst, count, toOffset / blockBytes, toOffset + bytes);
  if (err == Errno::X_DEV) {
    refused_ = {from.ino, to.policy()};
    co_return none;
  }
  if (err != Errno::OK) co_return err;
  co_return Cloned{bytes};
}

}  // namespace dfs
