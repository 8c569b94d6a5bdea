#pragma once
// Brings the kernel's page cache and file size in line with attributes before these are returned to it (V7).
//
// Thread: the loop's. Owner: Client.
// Invariant: no attributes reach the kernel before its pages of another data version are gone.

#include "common/base/env.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/reader.h"
#include "fuse-client/kernel/kernel_cache.h"

namespace dfs {

enum class AttrPurpose {
  READ,  // the GETATTR before a read(2)
  STAT,
  LISTING,
  OWN,  // not for the kernel, or for a reply that it takes as it is
};

class KernelSync {
 public:
  KernelSync(Env& env, KernelCache& kernel, FileTable& files, Reader& reader, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(KernelSync);

  Task<Outcome<Attr>> deliver(Attr attr, DataVersion version, uint64_t asked,
                              AttrPurpose purpose = AttrPurpose::STAT, int32_t tid = 0);
  // What to tell the kernel: `attr` with this mount's unpublished size and times. `asked`: FileTable::leaseDrops() when the request for
  // them was sent. STALE: fetch them again, the lease has gone meanwhile; for a LISTING: not without waiting.

 private:
  using Which = KernelPages::Which;

  struct Reply {
    uint64_t size;
    Time mtime;
    DataVersion version;
    bool isOtherVersion;  // than that of the kernel's pages
  };

  Task<Errno> dropBefore(kj::Own<File> file, const Attr& attr, DataVersion version,
                         AttrPurpose purpose, int32_t tid);
  void invalidate(File& file, const Reply& reply, AttrPurpose purpose, int32_t tid);
  // Starts to drop stale pages, or leaves that to the kernel where it needs the reply for the size.
  Task<void> answersTaken(kj::Own<File> file);
  bool mustTellGrowth(File& file, uint64_t size);
  Task<Errno> tellGrowth(kj::Own<File> file, uint64_t size, DataVersion version,
                         AttrPurpose purpose);
  // STALE: the file has changed meanwhile.
  bool mayMissOwnEnd(File& file, int32_t tid);
  Task<Errno> tellOwnEnd(kj::Own<File> file, uint64_t size, AttrPurpose purpose);
  // As tellGrowth().
  Task<bool> toldByAnother(kj::Own<File> file, AttrPurpose purpose);
  // False: not yet, and nobody will read.
  kj::Promise<Errno> withTimeout(AttrPurpose purpose, kj::Promise<Errno> raising);
  // TIMED_OUT: the storage daemons do not answer, and nobody will read.
  Task<Errno> raiseToRemoteSize(kj::Own<File> file, uint64_t size, uint64_t begun);
  // `begun`: KernelPages::begun() when the old pages were dropped.
  Task<Errno> raiseSize(kj::Own<File> file, uint64_t size);

  Env& env_;
  KernelCache& kernel_;
  FileTable& files_;
  Reader& reader_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
