#pragma once
// Acquires exclusive leases on files (G); LeaseRecalls releases them. The state of each is its File's FileLease.
//
// Thread: the loop's. Owner: Client.
// Invariant: no caller waits for a lease while it holds something that the answer to a recall needs (G9).

#include "common/base/env.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/file/leased_file.h"
#include "fuse-client/meta/directory_leases.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/mutations.h"
#include "fuse-client/remote/session.h"

#include <set>

namespace dfs {

class FileLeases {
 public:
  FileLeases(Env& env, Session& session, MetadataCache& cache, DirectoryLeases& directoryLeases,
             Mutations& mutations, MetadataClient& metadata, FileTable& files, Flusher& flusher,
             kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(FileLeases);

  enum class Use {
    // Only the last two may begin during a recall.
    NEW,
    APPEND,  // It may be the rest of an append that the kernel has split.
    RETRY,   // It is an interrupted write, for which later writes may be waiting with the lease.
  };
  kj::Promise<Outcome<LeasedFile>> acquire(File& file, Use kind = Use::NEW);
  // exclusive(), then guard(). The guard's first lock validates the lease.
  LeasedFile guard(File& file, kj::Own<LeaseUse> use);

  struct Both {
    kj::Own<LeasedFile> from, to;  // one and the same file: `to` alone
  };
  Task<Outcome<Both>> acquireBoth(kj::Own<File> from, kj::Own<File> to);
  // It never waits for one lease while it uses the other (G9): two mounts that copy crosswise would
  // wait for each other for ever. AGAIN: others keep taking one of them.
  Task<Outcome<Both>> acquireToRelocate(kj::Own<File> file, kj::Own<File> keeper);
  // The same, also in a mirror (J7). BUSY: the file's holder does not answer.

  Task<Outcome<kj::Own<LeaseUse>>> exclusive(kj::Own<File> file, Use kind = Use::NEW);
  // Acquires the lease if need be.
  Task<Outcome<kj::Own<LeaseUse>>> useLease(kj::Own<File> file, Use kind = Use::NEW);
  // The same without waiting for a recovery.
  Task<kj::Own<LeaseUse>> holdStill(kj::Own<File> file);
  // For a request that changes keep overtaking: under the lease, other mounts wait. Null: it was refused.
  kj::Promise<Errno> verifyWrites(File& file) { return flusher_.verifyWrites(kj::addRef(file)); }
  void wakeWaiters(File& file);  // acquires the lease if somebody waits for it

  void takeCreated(File& file, schema::Session::ApplyResults::Reader reply, uint64_t era);
  // The lease in the reply to a create of that era, unless it is void by now.

 private:
  bool passesRecall(File& file, Use kind);
  Task<void> requestGrant(kj::Own<File> file);
  void install(File& file, schema::Grant::Reader grant, schema::Attr::Reader attr);

  Env& env_;
  Session& session_;
  MetadataCache& cache_;
  DirectoryLeases& directoryLeases_;
  Mutations& mutations_;
  MetadataClient& metadata_;
  FileTable& files_;
  Flusher& flusher_;
  kj::TaskSet& tasks_;
  std::multiset<InodeId> relocating_;
};

}  // namespace dfs
