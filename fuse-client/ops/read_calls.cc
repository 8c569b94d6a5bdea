#include "fuse-client/ops/read_calls.h"

#include <fcntl.h>

namespace dfs {

ReadCalls::ReadCalls(Session& session, FileTable& files, Reader& reader, Seeker& seeker,
                     Attributes& attributes, OpenFiles& openFiles)
    : session_(session),
      files_(files),
      reader_(reader),
      seeker_(seeker),
      attributes_(attributes),
      openFiles_(openFiles) {}

kj::Promise<Outcome<Attr>> ReadCalls::getattrToRead(InodeId ino, FileHandle handle, int32_t tid) {
  kj::Promise<Outcome<Attr>> asked = attributes_.get(ino, AttrPurpose::READ, tid);
  return asked.then([this, handle](Outcome<Attr>&& attr) {
    auto open = openFiles_.resolve(handle);
    if (attr.ok() && open.ok()) openFiles_.noteRead(*open);
    return kj::mv(attr);
  });
}

kj::Promise<Outcome<kj::Array<kj::byte>>> ReadCalls::read(FileHandle handle, uint64_t offset,
                                                          uint32_t bytes, ReadHow how) {
  using Result = Outcome<kj::Array<kj::byte>>;
  auto open = openFiles_.resolve(handle);
  if (!open.ok()) return Result(open.err());
  if (open->lostLocks) return Result(Errno::IO);
  openFiles_.noteRead(*open);
  if ((open->flags & O_DIRECT) != 0) files_.recentWrites().forget(open->file.ino());
  bytes = kj::min(bytes, kReadBytesMax);
  if (offset >= kFileBytesMax || bytes == 0) return Result(kj::Array<kj::byte>());
  auto losses = open->file.losses();
  auto era = open->file.recovering() ? 0 : session_.era();
  // Programs that use O_DIRECT, and the users of this library, do their own read-ahead.
  bool readsAhead = (how.cached || open->direct) && (open->flags & O_DIRECT) == 0;
  kj::Promise<Result> work = reader_.read(kj::addRef(open->file), offset, bytes, how, readsAhead);
  if (open->lockEra != 0) work = openFiles_.underLocks(handle, kj::mv(work));
  return work.then([this, old = open->outlivedSession, lockEra = open->lockEra, losses, era,
                    file = kj::addRef(open->file)](Result&& result) mutable -> Result {
    if (lockEra != 0 && lockEra != session_.era()) return Errno::IO;  // not under the lock any more
    // S3: the session has taken writes along.
    if (losses != file->losses() && era != session_.era()) return Errno::IO;
    // S3: a removed file that only the session that ended had held.
    if (old && result.err() == Errno::STALE) return Errno::IO;
    return kj::mv(result);
  });
}

kj::Promise<Outcome<kj::Maybe<uint64_t>>> ReadCalls::seek(FileHandle handle, uint64_t offset,
                                                          bool data) {
  auto open = openFiles_.resolve(handle);
  if (!open.ok()) return Outcome<kj::Maybe<uint64_t>>(open.err());
  return seeker_.seek(kj::addRef(open->file), offset, data);
}

void ReadCalls::closing(FileHandle handle) {
  auto* open = files_.findHandle(handle);
  if (open != nullptr && open->file->openCount() == 1)
    reader_.readAhead().release(open->file->ino());
}

bool ReadCalls::leaveCopyToKernel(FileHandle from, uint64_t bytes) {
  auto source = openFiles_.resolve(from);
  // Under a lock, copyRange() makes sure that the whole copy happens in one session (S3).
  if (!source.ok() || bytes >= kCloneBytesMin || source->lockEra != 0 || source->lostLocks)
    return false;
  auto& file = source->file;
  auto& cache = file.kernel().cache();
  if (!cache.present || !cache.wereRead || !attributes_.kernelPagesAreCurrent(file)) return false;
  openFiles_.noteRead(*source);
  return true;
}

}  // namespace dfs
