#pragma once
// Releases file leases when they are recalled, idle or unwanted, and claims the others after a reconnect (G).
//
// Thread: the loop's. Owner: Client.
// Invariant: a lease is released only when the file is clean and the kernel caches no attributes of it (Y1, V5).

#include "common/base/env.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/accesses.h"
#include "fuse-client/meta/directory_leases.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/op_log.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/remote/storage_client.h"

namespace dfs {

class LeaseRecalls final : public Mutations::Listener {
 public:
  LeaseRecalls(Env& env, Session& session, StorageClient& storage, KernelCache& kernel,
               OpLog& oplog, DirectoryLeases& directoryLeases, MetadataClient& metadata,
               Accesses& accesses, FileTable& files, Flusher& flusher, FileLeases& leases,
               kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(LeaseRecalls);

  void decline(InodeId ino, uint64_t sequence);
  void recall(InodeId ino, uint64_t sequence);
  Task<void> report(InodeId ino, uint64_t sequence,
                    schema::Callback::ReportResults::Builder results);
  // In place of a recall, if the file is being written and keeps its committed size (G15).
  void releaseIdle(File& file);    // REQUIRES: held, and file.idle()
  void addClaims(Claims& claims);  // leases and pins
  void grantAbandoned(InodeId file, uint64_t sequence) override { recall(file, sequence); }

 private:
  Task<void> answerRecall(kj::Own<File> file);
  Task<void> giveBack(kj::Own<File> file);
  Task<void> dropForRecall(kj::Own<File> file);
  Task<void> requestComes(kj::Own<File> file);
  // A READ or WRITE after this one was called.
  Task<void> sayReleasing(kj::Own<File> file);
  Task<void> sendRelease(InodeId ino, uint64_t sequence);

  Env& env_;
  Session& session_;
  StorageClient& storage_;
  KernelCache& kernel_;
  OpLog& oplog_;
  DirectoryLeases& directoryLeases_;
  MetadataClient& metadata_;
  Accesses& accesses_;
  FileTable& files_;
  Flusher& flusher_;
  FileLeases& leases_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
