#pragma once
// getattr: attributes from the cache or the name server, completed with what this mount has not published, and for how long the kernel
// may cache them (V1, V5).
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/attr/kernel_sync.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/accesses.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/mutations.h"
#include "fuse-client/remote/session.h"

namespace dfs {

class Attributes {
 public:
  Attributes(Session& session, KernelCache& kernel, MetadataCache& cache,
             DirectoryLeases& directoryLeases, MetadataClient& metadata, Accesses& accesses,
             FileTable& files, FileLeases& leases, KernelSync& kernelSync, bool readOnly);
  KJ_DISALLOW_COPY(Attributes);

  Task<Outcome<Attr>> stat(InodeId ino, int32_t tid);
  // With the access time of what was read here before.
  Task<Outcome<Attr>> get(InodeId ino, AttrPurpose purpose = AttrPurpose::STAT, int32_t tid = 0);
  Task<Outcome<Attr>> afterCommand(Applied applied, InodeId ino, uint64_t asked);
  // From the reply to a command about that inode, if possible. `asked`: as in KernelSync::deliver.
  kj::Maybe<Attr> cached(InodeId ino);
  // If they are known, and the kernel may take them as they are.
  bool kernelPagesAreCurrent(File& file);  // false also if that is not known
  uint64_t timeoutMs(Attr& attr);  // as Vfs::timeoutMs

 private:
  using Which = KernelPages::Which;

  bool mustAwaitAccess(InodeId ino);
  // This mount has read it, and others could ask before that is sent.
  void noteAttributes(const Attr& told);

  Session& session_;
  KernelCache& kernel_;
  MetadataCache& cache_;
  DirectoryLeases& directoryLeases_;
  MetadataClient& metadata_;
  Accesses& accesses_;
  FileTable& files_;
  FileLeases& leases_;
  KernelSync& kernelSync_;
  const bool readOnly_;
};

}  // namespace dfs
