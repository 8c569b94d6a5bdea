#pragma once
// Makes a file's writes durable and visible. It syncs the stores, then publishes (commits) the
// block list, size and mtime at the name server (Y1 to Y4).
//
// Thread: the loop's. Owner: Client.
// Invariant: no block map entry or size is published before its data is synced. If the stores have
// lost a write, the file is interrupted, and its journal is replayed (S8).

#include "fuse-client/file/file_table.h"
#include "fuse-client/file/lease_guard.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/accesses.h"
#include "fuse-client/meta/block_id_cache.h"
#include "fuse-client/meta/mutations.h"
#include "fuse-client/meta/op_log.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/remote/store_syncer.h"

#include <span>

namespace dfs {

class Flusher final : public QuotaCredits::Listener {
 public:
  enum class Cause {
    STORES,       // The stores are down, or have lost or failed a write.
    NAME_SERVER,  // The name server refuses the commit, so the lease may have kept nobody out.
    DISCARD,      // The file is removed and stuck, and its writes are given up (G17).
  };
  struct Listener {
    virtual void interrupt(File& file, Cause cause) = 0;
    // Ends all uses of the file's lease at once, and replays its journal under a new lease (S8).

   protected:
    ~Listener() = default;
  };

  Flusher(Session& session, StoreSyncer& storage, KernelCache& kernel, OpLog& oplog,
          Mutations& mutations, BlockIdCache& blockIds, Accesses& accesses, FileTable& files,
          kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(Flusher);
  void setListener(Listener& listener) { listener_ = &listener; }  // Call before the first write.
  void interrupt(File& file) { listener_->interrupt(file, Cause::STORES); }
  bool isAbandonedAndStuck(const File& file);
  void discardIfAbandonedAndStuck(File& file);  // The trash then lacks its unsynced writes (G17).

  kj::Promise<Errno> publish(kj::Own<File> file);
  // Publishes all writes that were answered before this call. It runs to its end even if the
  // promise is dropped, and does nothing without the lease.

  void publishInBackground(File& file);  // Any error stays with the file.
  bool mayCommitTimesFirst(File& file);
  // Returns whether the writes in flight only overwrite, as far as is known.

  kj::Promise<Errno> commitTimes(kj::Own<File> file);
  // Works like publish(), but runs concurrently with those writes.

  kj::Promise<void> commitCharged(InodeId quota) override;
  Task<Errno> publishNow(kj::Own<File> file, bool lock);
  // Publishes without waiting for writes in flight. Pass false for `lock` if the caller holds the
  // commit lock.

  bool mayLeaveMetadata(File& file);
  // Returns whether the file was only overwritten in place since an fsync. If so, saveInPlace()
  // makes its bytes durable, and the mtime may wait.

  Task<Errno> saveInPlace(kj::Own<File> file);  // Makes the finished writes durable.
  kj::Promise<Errno> verifyWrites(kj::Own<File> file);
  // Syncs the finished writes, to find out whether any is lost.

  Task<Errno> publishForName(kj::Own<File> file);
  // Publishes the file before it gets a name (O3), even across the end of a session. Fails if there
  // is a loss that no fsync of the file has reported.

  Task<Errno> makeDurable(kj::Own<File> file, bool dataOnly);
  // Makes the finished writes durable, and the metadata changes before them.

  void noteCloseIfCommitted(File& file);
  // Reports a pending close to the change feed, once the file's writes are committed (I4).

  bool hasNoteOfClose(InodeId ino) { return mutations_.notes().hasCloseOf(ino); }
  Task<void> sendNotes() { return mutations_.sendNotes(); }
  // Sends the notes for the change feed. Call it before releasing a lease, after which other mounts
  // may write.

 private:
  using Which = PendingIo::Which;
  using Rows = std::span<const Contents::Publish::Row>;

  Task<Errno> publishAnswered(kj::Own<File> file);
  kj::Promise<void> accessSent(InodeId ino);
  // Resolves when the file's access time has been sent, or at once if the commit can carry it.

  // These REQUIRE the commit lock, and are awaited through their guard.
  Task<Errno> syncStores(LeaseGuard& guard);
  Task<Errno> publishTimes(LeaseGuard& guard, const Contents::Publish& pending, Time& mtime);
  Task<Errno> publishPending(LeaseGuard& guard, const Contents::Publish& pending, Time& mtime);
  // Sets `mtime` to the mtime in the name server's reply.

  kj::Promise<Errno> sendRows(LeaseGuard& guard, const Contents::Publish& pending, Rows rows,
                              uint64_t size, Time& mtime);
  std::optional<WriteReport::Close> reportIn(schema::Publish::Builder to, File& file,
                                             const Contents::Publish& pending);
  // Adds the report for the change feed to the last piece of a publish. Returns the close that it
  // reports, if any.

  Task<Errno> saveBytes(kj::Own<File> file);
  // Syncs the stores without a commit, which saves the bytes in the ranges that the name server
  // already knows.

  Session& session_;
  StoreSyncer& storage_;
  KernelCache& kernel_;
  OpLog& oplog_;
  Mutations& mutations_;
  BlockIdCache& blockIds_;
  Accesses& accesses_;
  FileTable& files_;
  kj::TaskSet& tasks_;
  Listener* listener_ = nullptr;
};

}  // namespace dfs
