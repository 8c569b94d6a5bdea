#pragma once
// What the end of a session does to files and locks (S3), and how the next session commits the writes that were not synced (S8).
//
// Thread: the loop's. Owner: Client.

#include "common/base/env.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/file/locks.h"
#include "fuse-client/file/sqlite_fence.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/ops/recovered_copies.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/write/allocator.h"
#include "fuse-client/write/block_writer.h"
#include "fuse-client/write/journals.h"
#include "fuse-client/write/privileges.h"

namespace dfs {

class Recovery {
 public:
  Recovery(Env& env, Session& session, KernelCache& kernel, MetadataClient& metadata,
           FileTable& files, Locks& locks, SqliteFence& sqlite, Flusher& flusher,
           FileLeases& leases, Privileges& privileges, Journals& journals, BlockWriter& blocks,
           Allocator& allocator, RecoveredCopies& copies, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(Recovery);

  void sessionEnded(SessionId session);
  kj::Maybe<WorkOrigin> originOfWork(SessionId session, uint64_t sinceMs);
  // Of what was done since that bootMs. Null: this client does not recover the work of ended sessions.

 private:
  // References are to the frame of recover().
  UnsavedFile takeUnsaved(File& file, SessionId session);
  Task<void> recover(kj::Own<File> file, UnsavedFile unsaved);
  Task<Errno> commitUnsaved(kj::Own<File> file, UnsavedFile& unsaved);
  // BUSY: others have modified or removed the file, or a lock has passed on.
  Task<Errno> repeatChange(kj::Own<File> file, FileChange change, const LeaseUse& use);

  Env& env_;
  Session& session_;
  KernelCache& kernel_;
  MetadataClient& metadata_;
  FileTable& files_;
  Locks& locks_;
  SqliteFence& sqlite_;
  Flusher& flusher_;
  FileLeases& leases_;
  Privileges& privileges_;
  Journals& journals_;
  BlockWriter& blocks_;
  Allocator& allocator_;
  RecoveredCopies& copies_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
