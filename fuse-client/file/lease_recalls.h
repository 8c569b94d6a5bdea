#pragma once
// Releases file leases when they are recalled, idle or unwanted, and reclaims the remaining leases
// after a reconnect (rules G).
//
// Thread: the loop's. Owner: Client.
// Invariant: a lease is released only when the file is clean or its writes are suspended, and the
// kernel caches none of its attributes (Y1, G17, V5).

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

class LeaseRecalls final : public Mutations::Listener, public Flusher::Listener {
 public:
  struct Listener {
    virtual bool mayTakeWrites(File& file) = 0;
    // Returns false if suspending the file's writes would lose them.

    virtual void takeWrites(File& file, Flusher::Cause cause) = 0;
    // Takes over the file's uncommitted writes in order to replay them (S8).

   protected:
    ~Listener() = default;
  };

  LeaseRecalls(Env& env, Session& session, StorageClient& storage, KernelCache& kernel,
               OpLog& oplog, DirectoryLeases& directoryLeases, MetadataClient& metadata,
               Accesses& accesses, BlockIdCache& blockIds, FileTable& files, Flusher& flusher,
               FileLeases& leases, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(LeaseRecalls);

  void setListener(Listener& listener) { listener_ = &listener; }
  void decline(InodeId ino, uint64_t sequence);
  void recall(InodeId ino, uint64_t sequence);
  Task<void> report(InodeId ino, uint64_t sequence,
                    schema::Callback::ReportResults::Builder results);
  // Reports the file's size, allocated bytes and mtime in place of a recall, if the file is being
  // written within its committed size (G15) or is stuck (G17).
  void releaseIdle(File& file);    // REQUIRES: the lease is held, and file.idle().
  void addClaims(Claims& claims);  // Adds the leases and pins to reclaim.
  void interrupt(File& file, Flusher::Cause cause) override;
  void grantAbandoned(InodeId file, uint64_t sequence) override { recall(file, sequence); }

 private:
  Task<void> answerRecall(kj::Own<File> file);
  Task<void> giveBack(kj::Own<File> file);
  Task<void> dropForRecall(kj::Own<File> file);
  Task<void> requestComes(kj::Own<File> file);
  // Resolves when the next READ or WRITE of the file arrives.
  Task<void> sayReleasing(kj::Own<File> file);
  Task<void> releaseSuspended(kj::Own<File> file, std::set<ChainId> chains,
                              std::vector<BlockId> unpublished);
  Task<void> syncServing(std::set<ChainId> chains);
  Task<void> release(kj::Own<File> file, bool isSuspended);
  Task<void> sendRelease(InodeId ino, uint64_t sequence, bool isSuspended = false);

  Env& env_;
  Session& session_;
  StorageClient& storage_;
  KernelCache& kernel_;
  OpLog& oplog_;
  DirectoryLeases& directoryLeases_;
  MetadataClient& metadata_;
  Accesses& accesses_;
  BlockIdCache& blockIds_;
  FileTable& files_;
  Flusher& flusher_;
  FileLeases& leases_;
  kj::TaskSet& tasks_;
  Listener* listener_ = nullptr;
};

}  // namespace dfs
