#pragma once
// getattr: attributes from the cache or the name server, completed with what this mount has not published, and for how long the kernel
// may cache them (V1, V5).
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/accesses.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/mutations.h"
#include "fuse-client/remote/session.h"

namespace dfs {

enum class AttrPurpose {
  READ,     // the GETATTR before a read(2)
  STAT,     // any other GETATTR
  ENTRY,    // a reply with a name. The kernel has a directory locked, and asks again if need be
  LOOKUP,   // the same, but it may check chmod, chown or link next, without asking again
  LISTING,  // as ENTRY, among many
  OWN,      // not for the kernel, or for the reply to a KernelFile::Call
};

class Attributes {
 public:
  Attributes(Session& session, KernelCache& kernel, MetadataCache& cache,
             DirectoryLeases& directoryLeases, MetadataClient& metadata, Accesses& accesses,
             FileTable& files, FileLeases& leases, bool readOnly);
  KJ_DISALLOW_COPY(Attributes);

  Task<Outcome<Attr>> stat(InodeId ino, int32_t tid);
  // With the access time of what was read here before.
  Task<Outcome<Attr>> get(InodeId ino, AttrPurpose purpose = AttrPurpose::STAT, int32_t tid = 0);
  Task<Outcome<Attr>> afterCommand(Applied applied, InodeId ino, uint64_t asked);
  // From the reply to a command about that inode, if possible. `asked`: as in deliver().
  Task<Outcome<Attr>> deliver(Attr attr, DataVersion version, uint64_t asked, AttrPurpose purpose,
                              int32_t tid = 0);
  // What to tell the kernel: `attr` with this mount's unpublished size and times, once the kernel may have them (V7). `asked`:
  // FileTable::ticket() when the request for them was sent. STALE: fetch them again; for a LISTING: not without waiting.
  kj::Maybe<Attr> cached(InodeId ino);
  // If they are known, and the kernel may take them as they are.
  bool kernelPagesAreCurrent(File& file);  // false also if that is not known
  uint64_t timeoutMs(Attr& attr);  // as Vfs::timeoutMs

 private:
  using Which = PendingIo::Which;

  bool passesStuck(File& file, AttrPurpose purpose);  // its writes wait for a chain (G17)
  Task<void> whenStuck(kj::Own<File> file, AttrPurpose purpose);
  kj::Promise<void> unlessStuck(File& file, AttrPurpose purpose, kj::Promise<void> work);
  bool isForStat(AttrPurpose purpose) const;  // of the kernel, which asks again before it reads
  bool passesWrites(File& file, AttrPurpose purpose) const;
  Task<std::optional<Attr>> besideWrites(kj::Own<File> file, Attr attr, uint64_t asked,
                                         AttrPurpose purpose);
  // As deliver(), without waiting for the stores (V1). Null: that is not possible.
  Task<Errno> synchronize(kj::Own<File> file, KernelFile::TargetSource source, uint64_t asked,
                          AttrPurpose purpose, int32_t tid);
  // Of an open file that is not current in the kernel.
  kj::Promise<Errno> withinStatTime(kj::Promise<Errno> work);  // or TIMED_OUT
  void noteAttributes(const Attr& told);

  Session& session_;
  KernelCache& kernel_;
  MetadataCache& cache_;
  DirectoryLeases& directoryLeases_;
  MetadataClient& metadata_;
  Accesses& accesses_;
  FileTable& files_;
  FileLeases& leases_;
  const bool readOnly_;
};

}  // namespace dfs
