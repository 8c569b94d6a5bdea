#include "fuse-client/write/range_copier.h"

#include "common/async/detached.h"

namespace dfs {
namespace {

constexpr uint32_t kBothTries = 8;

}  // namespace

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
    kj::Promise<Outcome<uint64_t>> work =
        cloneBlocks(kj::addRef(*copy->from), copy->fromOffset, kj::addRef(*copy->to),
                    copy->toOffset, bytes, copy->requester);
    auto cloned = co_await detached(tasks_, kj::mv(work));
    if (!cloned.ok() || *cloned > 0) co_return kj::mv(cloned);
    // Up to where the next call can go on by reference.
    uint64_t blockBytes = kj::max(copy->to->blockBytes(), kUnitBytes);
    auto within = copy->fromOffset % blockBytes;
    bool alike = within != 0 && within == copy->toOffset % blockBytes;
    if (alike) bytes = kj::min(bytes, blockBytes - within);
  }
  co_return co_await copyBytes(*copy, kj::min(bytes, kCopyBytesMax));
}

Task<Outcome<uint64_t>> RangeCopier::copyBytes(Copy& copy, uint64_t bytes) {
  uint64_t done = 0;
  while (done < bytes) {
    auto to = copy.toOffset + done;
    auto piece = kj::min(bytes - done, kWriteBytesMax - to % kWriteBytesMax);
    auto data = co_await reader_.read(kj::addRef(*copy.from), copy.fromOffset + done,
                                      static_cast<uint32_t>(piece));
    auto failed = copy.requester.allowsEra(session_.era()) ? data.err() : Errno::IO;
    if (failed != Errno::OK) {
      if (done > 0) break;
      co_return failed;
    }
    if (data->size() == 0) break;
    auto read = data->size();
    auto written = co_await writer_.write({kj::addRef(*copy.to),
                                           to,
                                           kj::mv(*data),
                                           {.durable = copy.durable},
                                           copy.requester,
                                           !copy.durable});
    if (!written.ok()) {
      if (done > 0) break;
      co_return written.err();
    }
    done += *written;
    if (*written < read || read < piece) break;
  }
  co_return done;
}

Task<Outcome<RangeCopier::BothLeases>> RangeCopier::exclusiveBoth(kj::Own<File> from,
                                                                  kj::Own<File> to) {
  BothLeases both;
  bool same = from.get() == to.get();
  for (uint32_t tries = 0; tries < kBothTries; ++tries) {
    auto first = co_await leases_.exclusive(kj::addRef(*from));
    if (!first.ok()) co_return first.err();
    bool second = same || (to->held() && !to->recovering() && !to->lease().recalled() &&
                           session_.leaseValid());
    if (second) {
      if (!same) both.from = kj::heap(leases_.guard(*from, kj::mv(*first)));
      both.to = kj::heap(leases_.guard(*to, same ? kj::mv(*first) : to->lease().use()));
      co_return kj::mv(both);
    }
    *first = nullptr;  // not while the other is waited for
    auto other = co_await leases_.exclusive(kj::addRef(*to));
    if (!other.ok()) co_return other.err();
  }
  co_return Errno::AGAIN;
}

Task<Outcome<uint64_t>> RangeCopier::cloneBlocks(kj::Own<File> from, uint64_t fromOffset,
                                                 kj::Own<File> to, uint64_t toOffset,
                                                 uint64_t bytes, Requester requester) {
  // 0: nothing here can go by reference.
  auto odd = [](File& file, uint64_t offset) {
    return file.blockBytes() != 0 && offset % file.blockBytes() != 0;
  };
  if (odd(*from, fromOffset) || odd(*to, toOffset)) co_return uint64_t(0);
  co_await from->io().done(Which::WRITES);
  co_await to->io().done(Which::WRITES);
  auto got = co_await exclusiveBoth(kj::addRef(*from), kj::addRef(*to));
  // A restricted session gets no lease on a source that it may only read, and nobody in a mirror.
  bool isRefused =
      got.err() == Errno::ACCESS || got.err() == Errno::PERM || got.err() == Errno::RO_FS;
  if (got.err() == Errno::AGAIN || isRefused) co_return uint64_t(0);
  if (!got.ok()) co_return got.err();
  uint64_t blockBytes = to->map().blockBytes();
  if (from->map().blockBytes() != blockBytes) co_return uint64_t(0);
  if (fromOffset % blockBytes != 0 || toOffset % blockBytes != 0) co_return uint64_t(0);

  auto& target = *got->to;
  auto& source = from.get() == to.get() ? target : *got->from;
  auto err = co_await target.lockForClone(source, requester.onlyEra);
  if (err != Errno::OK) co_return err;
  if (source.map().size() <= fromOffset)
    co_return uint64_t(0);  // set-id bits stay where nothing comes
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
  co_return co_await cloneLocked({from.ino, from.map, nullptr, from.snapshot}, fromOffset, *target,
                                 toOffset, bytes, requester);
}

Task<Outcome<uint64_t>> RangeCopier::cloneLocked(LeasedFile::CloneSource from, uint64_t fromOffset,
                                                 LeasedFile& to, uint64_t toOffset, uint64_t bytes,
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
  if (count == 0) co_return uint64_t(0);
  bytes = kj::min(bytes, count * blockBytes);
  auto fromFirst = fromOffset / blockBytes;

  if (from.leased != nullptr) {
    err = co_await to.wait(from.leased->loadRows(fromFirst, fromFirst + count - 1));
    if (err == Errno::OK) err = co_await to.wait(from.leased->commit());
  }
  if (err == Errno::OK) err = co_await to.commit();
  if (err == Errno::OK && toOffset > to.map().size())
    err = co_await to.zeroGap(to.map().size(), toOffset);
  if (err == Errno::OK)
    err = co_await to.cloneBlocks(from, fromFirst, count, toOffset / blockBytes, toOffset + bytes);
  if (err != Errno::OK) co_return err;
  co_return bytes;
}

}  // namespace dfs
