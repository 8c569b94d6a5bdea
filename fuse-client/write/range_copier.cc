#include "fuse-client/write/range_copier.h"

#include "common/async/detached.h"
#include "fuse-client/file/rows.h"

namespace dfs {
namespace {

constexpr uint32_t kBothTries = 8;

}  // namespace

RangeCopier::RangeCopier(Session& session, Mutations& mutations, MetadataClient& metadata,
                         FileTable& files, Flusher& flusher, FileLeases& leases, Reader& reader,
                         Privileges& privileges, Writer& writer, kj::TaskSet& tasks)
    : session_(session),
      mutations_(mutations),
      metadata_(metadata),
      files_(files),
      flusher_(flusher),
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
  auto done = co_await copyBytes(*copy, kj::min(bytes, kCopyBytesMax));
  co_return kj::mv(done);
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
      both.from = kj::mv(*first);
      if (!same) both.to = to->lease().use();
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
  // A restricted session gets no lease on a source that it may only read.
  bool isRefused = got.err() == Errno::ACCESS || got.err() == Errno::PERM;
  if (got.err() == Errno::AGAIN || isRefused) co_return uint64_t(0);
  if (!got.ok()) co_return got.err();
  auto leases = kj::mv(*got);
  uint64_t blockBytes = to->map().blockBytes();
  if (from->map().blockBytes() != blockBytes) co_return uint64_t(0);
  if (fromOffset % blockBytes != 0 || toOffset % blockBytes != 0) co_return uint64_t(0);

  // In the order of inodes, so that no two wait for each other.
  bool same = from.get() == to.get();
  auto& low = from->ino() < to->ino() ? *from : *to;
  auto& high = from->ino() < to->ino() ? *to : *from;
  auto lowOps = co_await low.lockAlone();
  kj::Own<FifoLock::Hold> highOps, highPublishing;
  if (!same) highOps = co_await high.lockAlone();
  auto lowPublishing = co_await low.publishing().alone();
  if (!same) highPublishing = co_await high.publishing().alone();
  if (!leases.good() || !requester.allowsEra(session_.era())) co_return Errno::IO;

  if (from->map().size() <= fromOffset)
    co_return uint64_t(0);  // set-id bits stay where nothing comes
  auto& use = same ? *leases.from : *leases.to;
  to->countChange();
  auto err = co_await privileges_.drop(kj::addRef(*to), requester.unprivileged, use);
  if (err != Errno::OK) co_return err;
  auto done = co_await cloneHeld(kj::mv(from), fromOffset, kj::mv(to), toOffset, bytes, leases);
  co_return kj::mv(done);
}

Task<Outcome<uint64_t>> RangeCopier::cloneFromHistory(kj::Own<Copy> copy) {
  auto& to = *copy->to;
  co_await to.io().done(Which::WRITES);
  auto use = co_await leases_.exclusive(kj::addRef(to));
  if (!use.ok()) co_return use.err();
  BothLeases leases{kj::mv(*use), {}};  // the source needs none
  auto ops = co_await to.lockAlone();
  auto publishing = co_await to.publishing().alone();
  if (!leases.good() || !copy->requester.allowsEra(session_.era())) co_return Errno::IO;
  to.countChange();
  auto err = co_await privileges_.drop(kj::addRef(to), copy->requester.unprivileged, *leases.from);
  if (err != Errno::OK) co_return err;
  auto done = co_await cloneHeld(kj::mv(copy->from), copy->fromOffset, kj::addRef(to),
                                 copy->toOffset, copy->bytes, leases, copy->snapshot);
  co_return kj::mv(done);
}

Task<Outcome<uint64_t>> RangeCopier::cloneHeld(kj::Own<File> from, uint64_t fromOffset,
                                               kj::Own<File> to, uint64_t toOffset, uint64_t bytes,
                                               const BothLeases& leases, uint64_t snapshot) {
  uint64_t blockBytes = to->map().blockBytes();
  auto left = from->map().size() > fromOffset ? from->map().size() - fromOffset : 0;
  bytes = kj::min(bytes, left);
  // A part of a block goes with the rest of it, so only where nothing comes after it.
  bool tail = bytes % blockBytes != 0 && to->map().size() <= toOffset + bytes;
  auto count = kj::min(bytes / blockBytes + (tail ? 1 : 0), uint64_t(kRowsPerTrim));
  if (count == 0) co_return uint64_t(0);
  bytes = kj::min(bytes, count * blockBytes);
  auto fromFirst = fromOffset / blockBytes;
  auto toFirst = toOffset / blockBytes;
  auto size = toOffset + bytes;

  auto err = co_await ensureRows(metadata_, kj::addRef(*from), fromFirst, fromFirst + count - 1);
  if (err == Errno::OK && leases.good())
    err = co_await flusher_.publishNow(kj::addRef(*from), false);
  if (err == Errno::OK && leases.good()) err = co_await flusher_.publishNow(kj::addRef(*to), false);
  if (!leases.good()) co_return Errno::IO;
  if (err != Errno::OK) co_return err;

  if (toOffset > to->map().size()) {
    co_await to->kernel().zeroTail(to->map().size(), toOffset);
    if (!leases.good()) co_return Errno::IO;
  }
  auto fromIno = from->ino();
  auto toIno = to->ino();
  auto mtime = files_.nextMtime(*to);
  auto applied = co_await mutations_.apply(
      [fromIno, fromFirst, count, toIno, toFirst, size, mtime,
       snapshot](schema::Command::Builder command) {
        auto clone = command.getDo().initClone();
        clone.setFrom(fromIno.value);
        clone.setFromFirst(fromFirst);
        clone.setCount(count);
        clone.setTo(toIno.value);
        clone.setToFirst(toFirst);
        clone.setSize(size);
        clone.setSnapshot(snapshot);
        toWire(mtime, clone.initMtime());
      },
      to->lease().era());
  if (!leases.good()) co_return Errno::IO;
  if (applied.err != Errno::OK) co_return applied.err;
  to->map().clone(from->map(), fromFirst, count, toFirst, size);
  from->map().share(fromFirst, count);
  to->contents().publishedPart(to->map().size());
  to->contents().setMetadataDurable(false);
  files_.noteApplied(*to, applied.response);
  co_return bytes;
}

}  // namespace dfs
