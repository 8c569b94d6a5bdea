#pragma once
// Implements open(2) with O_CREAT. It creates a file and opens it under the lease that comes with
// the reply.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/attr/attribute_setter.h"
#include "fuse-client/attr/xattrs.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/sqlite_fence.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/mutations.h"
#include "fuse-client/ops/inode_refs.h"
#include "fuse-client/ops/lookups.h"
#include "fuse-client/ops/open_files.h"

namespace dfs {

class FileCreator {
 public:
  FileCreator(KernelCache& kernel, Mutations& mutations, MetadataClient& metadata, FileTable& files,
              SqliteFence& sqlite, FileLeases& leases, AttributeSetter& setter, Xattrs& xattrs,
              InodeRefs& refs, OpenFiles& openFiles, Lookups& lookups);
  KJ_DISALLOW_COPY(FileCreator);

  using Created = Vfs::Created;
  kj::Promise<Outcome<Created>> create(InodeId parent, std::string name, uint32_t mode, int flags,
                                       Caller caller);  // See Vfs::create().

  void save(schema::ClientState::Builder to) const;
  void restore(schema::ClientState::Reader from);

 private:
  Task<Outcome<Created>> createOrOpen(InodeId parent, std::string name, uint32_t mode, int flags,
                                      Caller caller);
  Task<Outcome<Created>> openExisting(InodeId parent, std::string name, int flags, Caller caller);

  KernelCache& kernel_;
  Mutations& mutations_;
  MetadataClient& metadata_;
  FileTable& files_;
  SqliteFence& sqlite_;
  FileLeases& leases_;
  AttributeSetter& setter_;
  Xattrs& xattrs_;
  InodeRefs& refs_;
  OpenFiles& openFiles_;
  Lookups& lookups_;

  std::map<int32_t, std::pair<InodeId, std::string>> lostCreates_;
  // For each thread, the name that it has failed to create because another mount was first (G8).
};

}  // namespace dfs
