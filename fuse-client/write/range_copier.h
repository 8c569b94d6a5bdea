#pragma once
// copy_file_range: whole blocks by reference (G7), the rest through this client.
//
// Thread: the loop's. Owner: Client.
// Invariant: it never waits for one lease while it uses the other (G9): two mounts that copy crosswise would wait for each other for ever.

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
    bool durable;
  };
  Task<Outcome<uint64_t>> copyRange(kj::Own<Copy> copy);  // as Vfs::copyRange

  struct OldFile {
    // An inode that only history has, or one in a snapshot.
    InodeId ino;
    uint64_t snapshot;
    BlockMap map;  // has the rows of the range that is copied
  };
  Task<Outcome<uint64_t>> cloneFromHistory(OldFile from, uint64_t fromOffset, kj::Own<File> to,
                                           uint64_t toOffset, uint64_t bytes, Requester requester);
  // 0: nothing here can go by reference.

 private:
  using Which = PendingIo::Which;

  struct BothLeases {
    kj::Own<LeasedFile> from, to;  // one and the same file: `to` alone
  };
  Task<Outcome<BothLeases>> exclusiveBoth(kj::Own<File> from, kj::Own<File> to);
  Task<Outcome<uint64_t>> copyBytes(Copy& copy, uint64_t bytes);
  Task<Outcome<uint64_t>> cloneBlocks(kj::Own<File> from, uint64_t fromOffset, kj::Own<File> to,
                                      uint64_t toOffset, uint64_t bytes, Requester requester);
  Task<Outcome<uint64_t>> cloneLocked(LeasedFile::CloneSource from, uint64_t fromOffset,
                                      LeasedFile& to, uint64_t toOffset, uint64_t bytes,
                                      const Requester& requester);

  Session& session_;
  FileLeases& leases_;
  Reader& reader_;
  Privileges& privileges_;
  Writer& writer_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
