#pragma once
// Implements rename(2), as Vfs::rename() describes it.
//
// Thread: the loop's. Owner: Client.
// Invariant: a file's writes are durable before it replaces something (O3).

#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/mutations.h"
#include "fuse-client/meta/op_log.h"
#include "fuse-client/remote/session.h"

namespace dfs {

class Renamer {
 public:
  Renamer(Session& session, KernelCache& kernel, MetadataCache& cache, OpLog& oplog,
          Mutations& mutations, MetadataClient& metadata, FileTable& files, Flusher& flusher);
  KJ_DISALLOW_COPY(Renamer);

  kj::Promise<Errno> rename(InodeId fromParent, std::string fromName, InodeId toParent,
                            std::string toName, uint32_t flags, Caller caller,
                            Precondition precondition);

 private:
  Task<Errno> flushAndRename(InodeId fromParent, std::string fromName, InodeId toParent,
                             std::string toName, uint32_t flags, Caller caller,
                             Precondition precondition);
  Task<Errno> sendRename(InodeId fromParent, std::string fromName, InodeId toParent,
                         std::string toName, uint32_t flags, Caller caller,
                         Precondition precondition);
  Task<Errno> publishNamed(InodeId parent, std::string name);

  Session& session_;
  KernelCache& kernel_;
  MetadataCache& cache_;
  OpLog& oplog_;
  Mutations& mutations_;
  MetadataClient& metadata_;
  FileTable& files_;
  Flusher& flusher_;
};

}  // namespace dfs
