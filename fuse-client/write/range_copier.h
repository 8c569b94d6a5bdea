#pragma once
// Implements copy_file_range. Whole blocks are copied by reference (G7). The other bytes pass
// through this client, and so do the blocks that the target's policy does not accept (J5).
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/reader.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/write/privileges.h"
#include "fuse-client/write/writer.h"

namespace dfs {

class RangeCopier {
 public:
  RangeCopier(Session& session, FileLeases& leases, Reader& reader, Privileges& privileges,
              Writer& writer, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(RangeCopier);

  struct Copy {
    kj::Own<File> from;
    uint64_t fromOffset;
    kj::Own<File> to;
    uint64_t toOffset;
    uint64_t bytes;
    Requester requester;
    WriteMode mode;
  };
  Task<Outcome<uint64_t>> copyRange(kj::Own<Copy> copy);  // Implements Vfs::copyRange().

  struct OldFile {
    // An inode that exists only in history, or one in a snapshot.
    InodeId ino;
    uint64_t snapshot;
    BlockMap map;  // Has the entries of the range that is copied.
  };
  Task<Outcome<uint64_t>> cloneFromHistory(OldFile from, uint64_t fromOffset, kj::Own<File> to,
                                           uint64_t toOffset, uint64_t bytes, Requester requester);
  // Returns 0 if nothing at this offset can be copied by reference.

 private:
  using Which = PendingIo::Which;

  struct Cloned {
    uint64_t bytes = 0;

    uint64_t refusedBytes = 0;
    // If nothing was cloned, this many bytes at the start lie in pools that the target refuses.
  };
  enum class Zeros { WRITTEN, SKIPPED };  // What to do with zeros past the end of the target.

  Task<Outcome<uint64_t>> copyBytes(Copy& copy, uint64_t bytes, Zeros zeros);
  kj::Promise<Outcome<uint32_t>> write(Copy& copy, uint64_t offset, kj::Array<kj::byte> data);
  Task<Outcome<uint32_t>> writeSparse(Copy& copy, uint64_t offset, kj::Array<kj::byte> data,
                                      bool isLast);
  Task<Outcome<Cloned>> cloneBlocks(kj::Own<File> from, uint64_t fromOffset, kj::Own<File> to,
                                    uint64_t toOffset, uint64_t bytes, Requester requester);
  Task<Outcome<Cloned>> cloneLocked(LeasedFile::CloneSource from, uint64_t fromOffset,
                                    LeasedFile& to, uint64_t toOffset, uint64_t bytes,
                                    const Requester& requester);
  bool isRefused(const LeasedFile::CloneSource& from, uint64_t index, const LeasedFile& to);

  Session& session_;
  FileLeases& leases_;
  Reader& reader_;
  Privileges& privileges_;
  Writer& writer_;
  kj::TaskSet& tasks_;

  std::pair<InodeId, StoragePolicy> refused_;
  // The last source that the name server refused to clone, and the target's policy.
};

}  // namespace dfs
