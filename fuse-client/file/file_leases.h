#pragma once
// Exclusive leases on files: acquires them, answers recalls, releases them (G). The state of each is its File's FileLease.
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. A lease is released only when the file is clean and the kernel caches no attributes of it (Y1, V5).
//   2. No caller waits for a lease while it holds something that the answer to a recall needs (G9).

#include "common/base/env.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/directory_leases.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/mutations.h"
#include "fuse-client/meta/op_log.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/remote/storage_client.h"

namespace dfs {

class FileLeases {
 public:
  FileLeases(Env& env, Session& session, StorageClient& storage, KernelCache& kernel,
             MetadataCache& cache, OpLog& oplog, DirectoryLeases& directoryLeases,
             Mutations& mutations, MetadataClient& metadata, Accesses& accesses, FileTable& files,
             Flusher& flusher, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(FileLeases);

  Task<Outcome<kj::Own<LeaseUse>>> exclusive(kj::Own<File> file, bool append = false);
  // Acquires the lease if need be. append: the rest of a split append may go on during a recall.
  Task<Outcome<kj::Own<LeaseUse>>> useLease(kj::Own<File> file, bool append);
  // The same without waiting for a recovery.
  Task<kj::Own<LeaseUse>> holdStill(kj::Own<File> file);
  // For a request that changes keep overtaking: under the lease, other mounts wait. Null: it was refused.
  void wakeWaiters(File& file);  // acquires the lease if somebody waits for it

  void install(File& file, schema::Grant::Reader grant, schema::Attr::Reader attr);
  void decline(InodeId ino, uint64_t sequence);
  void recall(InodeId ino, uint64_t sequence);
  void releaseIdle(File& file);    // REQUIRES: held, and file.idle()
  void addClaims(Claims& claims);  // leases and pins

 private:
  Task<void> acquire(kj::Own<File> file);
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
  MetadataCache& cache_;
  OpLog& oplog_;
  DirectoryLeases& directoryLeases_;
  Mutations& mutations_;
  MetadataClient& metadata_;
  Accesses& accesses_;
  FileTable& files_;
  Flusher& flusher_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
