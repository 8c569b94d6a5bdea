#pragma once
// Acquires exclusive leases on files (G), which LeaseRecalls releases. The state of each lease is
// in its File's FileLease.
//
// Thread: the loop's. Owner: Client.
// Invariant: no caller waits for a lease while it holds something that the answer to a recall needs
// (G9).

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
  // Calls exclusive(), then guard(). The guard's first lock validates the lease.

  LeasedFile guard(File& file, kj::Own<LeaseUse> use);

  struct Both {
    kj::Own<LeasedFile> from, to;  // If both are the same file, only `to` is set.
  };
  Task<Outcome<Both>> acquireBoth(kj::Own<File> from, kj::Own<File> to);
  // Never waits for one lease while it uses the other (G9), because two mounts that copy crosswise
  // would wait for each other for ever. Fails with AGAIN if other mounts keep taking one of the
  // leases.

  Task<Outcome<Both>> acquireToRelocate(kj::Own<File> file, kj::Own<File> keeper);
  // Works like acquireBoth(), and also in a mirror (J7). Fails with BUSY if the holder of the
  // file's lease does not answer.

  Task<Outcome<kj::Own<LeaseUse>>> exclusive(kj::Own<File> file, Use kind = Use::NEW);
  // Returns a use of the lease, and acquires the lease first if need be.

  Task<Outcome<kj::Own<LeaseUse>>> useLease(kj::Own<File> file, Use kind = Use::NEW);
  // Works like exclusive(), but does not wait for a recovery of the file.

  Task<kj::Own<LeaseUse>> holdStill(kj::Own<File> file);
  // Takes the lease for a request that changes keep overtaking, since other mounts must then wait.
  // Returns null if the lease was refused.

  kj::Promise<Errno> verifyWrites(File& file) { return flusher_.verifyWrites(kj::addRef(file)); }
  void wakeWaiters(File& file);  // Acquires the lease if any call is waiting for it.

  void takeCreated(File& file, schema::Session::ApplyResults::Reader reply, uint64_t era);
  // Takes the lease from the reply to a create that was sent in the session generation `era`,
  // unless the lease has become void.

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
