#include "fuse-client/ops/write_calls.h"

#include "common/async/detached.h"
#include "common/posix/inode_rules.h"

#include <fcntl.h>

namespace dfs {
namespace {

Errno writeRefusal(const ResolvedHandle& open) {
  return open.lostLocks ? Errno::IO : open.file.errors().of(open.number);
}

WriteMode writeModeOf(const ResolvedHandle& open, const WriteHow& how = {}) {
  using Reply = WriteMode::Reply;
  if ((open.flags & O_SYNC) == O_SYNC || (how.durable && !how.dataOnly))
    return {Reply::AFTER_FSYNC};
  if ((open.flags & O_DSYNC) != 0 || how.durable) return {Reply::AFTER_FDATASYNC};
  // The kernel hears that set-id bits have gone only when no answered write is pending (V7).
  bool wasSetId = (open.file.kernel().view().summary().mode & kSetIdBits) != 0;
  bool waits = how.fromWriteback || (open.flags & O_DIRECT) != 0 || wasSetId;
  return {waits ? Reply::WHEN_STORED : Reply::EARLY};
}

}  // namespace

WriteCalls::WriteCalls(FileTable& files, FileSyncer& syncer, Writer& writer, Allocator& allocator,
                       RangeCopier& copier, InodeRefs& refs, OpenFiles& openFiles,
                       kj::TaskSet& tasks)
    : files_(files),
      syncer_(syncer),
      writer_(writer),
      allocator_(allocator),
      copier_(copier),
      refs_(refs),
      openFiles_(openFiles),
      tasks_(tasks) {}

kj::Promise<Outcome<uint32_t>> WriteCalls::write(FileHandle handle, uint64_t offset,
                                                 kj::Array<kj::byte> data, WriteHow how,
                                                 kj::Maybe<Caller> unprivileged) {
  using Result = Outcome<uint32_t>;
  auto open = openFiles_.resolve(handle);
  if (!open.ok()) return Result(open.err());
  auto bytes = data.size();
  if (bytes == 0) return Result(0U);
  if (bytes > (1U << 30)) return Result(Errno::INVAL);
  kj::Own<DirectWrites::Part> part;
  if (how.direct || open->direct)
    part = kj::heap<DirectWrites::Part>(open->file.directWrites(), handle, how.tid);
  // The replay of an ended session's pages finds out whether their locks have passed on (S8).
  bool needsLocks = !how.fromWriteback || !open->file.hasStalePages();
  // For write-back the kernel picks any handle of the file.
  if (needsLocks && how.fromWriteback && openFiles_.mapperLostLocks(handle)) {
    open->file.kernel().markStale();
    open->file.loseData("its pages are shared with a program that has lost its locks");
    files_.noteWriting(open->file);  // A rename or an unmount reports the loss, also after a crash.
    files_.record(open->file);
    return Result(Errno::IO);
  }
  if (needsLocks && open->lostLocks) return Result(Errno::IO);
  if (auto err = writeRefusal(*open); err != Errno::OK && !how.fromWriteback) return Result(err);
  Requester requester{kj::mv(unprivileged), open->lockEra};
  WriteRequest request{kj::addRef(open->file),  offset,      kj::mv(data), how, kj::mv(requester),
                       writeModeOf(*open, how), open->direct};
  if (part.get() != nullptr) request.growth = part->growth();
  bool old = open->outlivedSession;
  return writer_.write(kj::mv(request))
      .then([this, old, bytes, own = kj::mv(part),
             file = kj::addRef(open->file)](Result&& result) mutable -> Result {
        if (result.ok()) openFiles_.noteWritten(*file);
        auto ending = kj::mv(own);  // ends before the kernel has its answer
        if (old && result.err() == Errno::STALE) return Errno::IO;  // S3
        if (ending.get() != nullptr && result.ok() && *result == bytes) ending->succeeded();
        return kj::mv(result);
      });
}

kj::Promise<Errno> WriteCalls::fallocate(FileHandle handle, SpaceChange change, uint64_t offset,
                                         uint64_t bytes, bool keepSize,
                                         kj::Maybe<Caller> unprivileged) {
  if (bytes == 0) return Errno::INVAL;
  if (bytes > kFileBytesMax || offset > kFileBytesMax - bytes) return Errno::TOO_LARGE;
  auto open = openFiles_.resolve(handle);
  if (!open.ok()) return open.err();
  if (auto err = writeRefusal(*open); err != Errno::OK) return err;
  bool durable = writeModeOf(*open).isDurable();
  auto losses = open->file.losses();
  auto suspensions = open->file.lease().suspensions();
  kj::Promise<Errno> work =
      allocator_.fallocate(kj::addRef(open->file), change, {offset, offset + bytes}, keepSize,
                           {unprivileged, open->lockEra});
  work = openFiles_.underLocks(handle, kj::mv(work));
  return work.then([=, this, file = kj::addRef(open->file)](Errno err) mutable {
    if (err == Errno::IO && file->lease().suspensions() != suspensions)  // S8
      return fallocate(handle, change, offset, bytes, keepSize, kj::mv(unprivileged));
    if (err == Errno::OK) openFiles_.noteWritten(*file);
    if (err != Errno::OK || !durable) return kj::Promise<Errno>(err);
    kj::Promise<Errno> published = syncer_.fsync(file->ino(), false);
    return published.then([losses, file = kj::mv(file)](Errno result) {
      return losses == file->losses() ? result : Errno::IO;  // another commit has found a loss
    });
  });
}

kj::Promise<Outcome<uint64_t>> WriteCalls::copyRange(FileHandle from, uint64_t fromOffset,
                                                     FileHandle to, uint64_t toOffset,
                                                     uint64_t bytes,
                                                     kj::Maybe<Caller> unprivileged) {
  using Result = Outcome<uint64_t>;
  auto source = openFiles_.resolve(from);
  if (!source.ok()) return Result(source.err());
  auto target = openFiles_.resolve(to);
  if (!target.ok()) return Result(target.err());
  if (source->lostLocks) return Result(Errno::IO);
  if (auto err = writeRefusal(*target); err != Errno::OK) return Result(err);
  if (fromOffset >= kFileBytesMax || bytes == 0) return Result(0U);
  bytes = kj::min(bytes, kFileBytesMax - fromOffset);
  if (toOffset >= kFileBytesMax) return Result(Errno::TOO_LARGE);
  bytes = kj::min(bytes, kFileBytesMax - toOffset);
  bool same = &source->file == &target->file;
  if (same && fromOffset < toOffset + bytes && toOffset < fromOffset + bytes)
    return Result(Errno::INVAL);
  openFiles_.noteRead(*source);
  auto copy = kj::heap<RangeCopier::Copy>();
  copy->from = kj::addRef(source->file);
  copy->fromOffset = fromOffset;
  copy->to = kj::addRef(target->file);
  copy->toOffset = toOffset;
  copy->bytes = bytes;
  // Locks of either file are of the session that there is now.
  copy->requester = {unprivileged, kj::max(source->lockEra, target->lockEra)};
  copy->mode = writeModeOf(*target);
  auto suspensions = [a = kj::addRef(source->file), b = kj::addRef(target->file)]() mutable {
    return a->lease().suspensions() + b->lease().suspensions();
  };
  auto before = suspensions();
  kj::Promise<Result> work = copier_.copyRange(kj::mv(copy));
  work = openFiles_.underLocks(from, openFiles_.underLocks(to, kj::mv(work)));
  return work.then([=, this, now = kj::mv(suspensions),
                    file = kj::addRef(target->file)](Result&& copied) mutable {
    if (copied.ok() && *copied != 0) openFiles_.noteWritten(*file);
    if (copied.err() != Errno::IO || now() == before) return kj::Promise<Result>(kj::mv(copied));
    return copyRange(from, fromOffset, to, toOffset, bytes, kj::mv(unprivileged));  // S8
  });
}

kj::Promise<Outcome<uint64_t>> WriteCalls::cloneKept(InodeId from, uint64_t snapshot, BlockMap rows,
                                                     uint64_t fromOffset, FileHandle to,
                                                     uint64_t toOffset, uint64_t bytes,
                                                     kj::Maybe<Caller> unprivileged) {
  using Result = Outcome<uint64_t>;
  auto target = openFiles_.resolve(to);
  if (!target.ok()) return Result(target.err());
  if (auto err = writeRefusal(*target); err != Errno::OK) return Result(err);
  if (fromOffset % rows.blockBytes() != 0 || toOffset % rows.blockBytes() != 0) return Result(0U);
  target->file.noteChanged();
  auto suspensions = target->file.lease().suspensions();
  auto work =
      copier_.cloneFromHistory({from, snapshot, kj::mv(rows)}, fromOffset, kj::addRef(target->file),
                               toOffset, bytes, {kj::mv(unprivileged), target->lockEra});
  return detached(tasks_, openFiles_.underLocks<Result>(to, kj::mv(work)))
      .then([suspensions, file = kj::addRef(target->file)](Result&& cloned) mutable {
        // After an interruption the caller copies the bytes instead (S8).
        bool wasInterrupted =
            cloned.err() == Errno::IO && file->lease().suspensions() != suspensions;
        return wasInterrupted ? Result(0U) : kj::mv(cloned);
      });
}

kj::Promise<Errno> WriteCalls::fsync(InodeId ino, bool dataOnly, FileHandle handle) {
  bool isRoot = ino == refs_.root();
  kj::Own<File> known;
  KJ_IF_MAYBE(file, files_.findActive(ino)) known = kj::addRef(*file);
  auto losses = known.get() == nullptr ? 0 : known->losses();
  syncer_.commitNeighbors(ino);
  kj::Promise<Errno> work = isRoot ? syncer_.fsyncAll() : syncer_.fsync(ino, dataOnly);
  return detached(tasks_, kj::mv(work)).then([=, this, known = kj::mv(known)](Errno err) {
    // Here, so that an fsync whose caller has gone clears nothing.
    if (syncer_.takeLostChange(ino, handle, isRoot)) err = Errno::IO;
    KJ_IF_MAYBE(file, files_.find(ino)) {
      auto lost = file->errors().takeForSync(handle);
      files_.record(*file);
      if (lost != Errno::OK) return lost;
    }
    // A concurrent fsync may have taken the error.
    if (known.get() != nullptr && known->losses() != losses) return Errno::IO;
    auto open = openFiles_.resolve(handle);
    return err == Errno::OK && open.ok() && open->lostLocks ? Errno::IO : err;
  });
}

}  // namespace dfs
