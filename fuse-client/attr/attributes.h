#pragma once
// Implements getattr. It takes attributes from the cache or the name server, adds the changes that
// this mount has not committed, and decides how long the kernel may cache them (V1, V5).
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
  READ,     // The GETATTR before a read(2).
  STAT,     // Any other GETATTR.
  ENTRY,    // A reply with a name. The kernel has a directory locked, and asks again if need be.
  LOOKUP,   // Like ENTRY, but the kernel may check a chmod, chown or link without asking again.
  LISTING,  // Like ENTRY, for one of the many entries of a listing.
  OWN,      // The mount's own use, or the reply to a KernelFile::Call.
};

class Attributes {
 public:
  Attributes(Session& session, KernelCache& kernel, MetadataCache& cache,
             DirectoryLeases& directoryLeases, MetadataClient& metadata, Accesses& accesses,
             FileTable& files, FileLeases& leases, bool readOnly);
  KJ_DISALLOW_COPY(Attributes);

  Task<Outcome<Attr>> stat(InodeId ino, int32_t tid);
  // Works like get(), but the access time includes the earlier reads on this mount.

  Task<Outcome<Attr>> get(InodeId ino, AttrPurpose purpose = AttrPurpose::STAT, int32_t tid = 0);
  Task<Outcome<Attr>> afterCommand(Applied applied, InodeId ino, uint64_t asked);
  // Returns the inode's attributes after a command on it, from the command's reply if possible.
  // deliver() explains `asked`.

  Task<Outcome<Attr>> deliver(Attr attr, DataVersion version, uint64_t asked, AttrPurpose purpose,
                              int32_t tid = 0);
  // Returns what to tell the kernel: `attr` with this mount's uncommitted size and times. It
  // resolves once the kernel may safely have them (V7). `asked` is FileTable::ticket() from when
  // the request for `attr` was sent. Fails with STALE if the attributes must be fetched again or,
  // for a LISTING, if they cannot be delivered without waiting.

  kj::Maybe<Attr> cached(InodeId ino);
  // Returns the attributes if they are cached and the kernel may take them as they are.

  bool kernelPagesAreCurrent(File& file);  // Returns false also if that is not known.
  uint64_t timeoutMs(Attr& attr);          // Implements Vfs::timeoutMs.

 private:
  using Which = PendingIo::Which;

  bool passesStuck(File& file, AttrPurpose purpose);
  // Returns whether this is a stat that must not wait for the file's writes, because they wait for
  // a chain that is down (G17).

  Task<void> whenStuck(kj::Own<File> file, AttrPurpose purpose);
  kj::Promise<void> unlessStuck(File& file, AttrPurpose purpose, kj::Promise<void> work);
  bool isForStat(AttrPurpose purpose) const;
  // Returns whether the attributes are for a request after which the kernel asks again before it
  // reads.

  bool passesWrites(File& file, AttrPurpose purpose) const;
  Task<std::optional<Attr>> besideWrites(kj::Own<File> file, Attr attr, uint64_t asked,
                                         AttrPurpose purpose);
  // Works like deliver(), but does not wait for the stores (V1). Returns null if that is not
  // possible.

  Task<Errno> synchronize(kj::Own<File> file, KernelFile::TargetSource source, uint64_t asked,
                          AttrPurpose purpose, int32_t tid);
  // Corrects the kernel's view of an open file, where that view is out of date.

  kj::Promise<Errno> withinStatTime(kj::Promise<Errno> work);
  // Fails with TIMED_OUT if `work` takes longer than a stat may wait.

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
