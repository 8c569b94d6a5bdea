#pragma once
// Makes a file's writes durable and visible: syncs the stores, then publishes block list, size and mtime to the name server (Y1 to Y4).
//
// Thread: the loop's. Owner: Client.
// Invariant: no row or size is published before it is synced. If the stores have lost a write, the file is interrupted (S8).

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
    STORES,       // They are down, or have lost or failed a write.
    NAME_SERVER,  // It refuses the commit, so the lease may have kept nobody out.
    DISCARD,      // The file is removed and stuck, and its writes are given up (G17).
  };
  struct Listener {
    virtual void interrupt(File& file, Cause cause) = 0;
    // All uses of the file's lease end at once, and its journal is replayed under a new lease (S8).

   protected:
    ~Listener() = default;
  };

  Flusher(Session& session, StoreSyncer& storage, KernelCache& kernel, OpLog& oplog,
          Mutations& mutations, BlockIdCache& blockIds, Accesses& accesses, FileTable& files,
          kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(Flusher);
  void setListener(Listener& listener) { listener_ = &listener; }  // before the first write
  void interrupt(File& file) { listener_->interrupt(file, Cause::STORES); }
  bool isAbandonedAndStuck(const File& file);
  void discardIfAbandonedAndStuck(File& file);  // The trash then lacks its unsynced writes (G17).

  kj::Promise<Errno> publish(kj::Own<File> file);
  // All writes that were answered before this call. Runs to its end even if the promise is dropped. Does nothing without the lease.
  void publishInBackground(File& file);  // the file keeps its errors
  bool mayCommitTimesFirst(File& file);  // the writes in flight only overwrite, as far as is known
  kj::Promise<Errno> commitTimes(kj::Own<File> file);  // as publish(), but beside these writes
  kj::Promise<void> commitCharged(InodeId quota) override;
  Task<Errno> publishNow(kj::Own<File> file, bool lock);
  // Does not wait for writes in flight. lock: false if the caller holds the commit lock.
  bool mayLeaveMetadata(File& file);
  // Since an fsync its bytes were only overwritten in place: saveInPlace() makes them durable, and the mtime may wait.
  Task<Errno> saveInPlace(kj::Own<File> file);  // the writes that are done
  kj::Promise<Errno> verifyWrites(
      kj::Own<File> file);  // syncs those, to find out whether any is lost
  Task<Errno> publishForName(kj::Own<File> file);
  // Before the file gets a name (O3): also across the end of a session. Fails for a loss that no fsync of it has reported.
  Task<Errno> makeDurable(kj::Own<File> file, bool dataOnly);
  // The writes that are done, and the metadata changes before them.
  void noteCloseIfCommitted(File& file);  // for the change feed (I4)
  bool hasNoteOfClose(InodeId ino) { return mutations_.notes().hasCloseOf(ino); }
  Task<void> sendNotes() {
    return mutations_.sendNotes();
  }  // before a release, after which others may write

 private:
  using Which = PendingIo::Which;
  using Rows = std::span<const Contents::Publish::Row>;

  Task<Errno> publishAnswered(kj::Own<File> file);
  kj::Promise<void> accessSent(InodeId ino);  // unless the commit carries it
  // These REQUIRE the commit lock, and are awaited through their guard.
  Task<Errno> syncStores(LeaseGuard& guard);
  Task<Errno> publishTimes(LeaseGuard& guard, const Contents::Publish& pending, Time& mtime);
  Task<Errno> publishPending(LeaseGuard& guard, const Contents::Publish& pending, Time& mtime);
  // mtime: becomes the name server's.
  kj::Promise<Errno> sendRows(LeaseGuard& guard, const Contents::Publish& pending, Rows rows,
                              uint64_t size, Time& mtime);
  std::optional<WriteReport::Close> reportIn(schema::Publish::Builder to, File& file,
                                             const Contents::Publish& pending);
  // Of its last piece. Returns the close that it reports.

  Task<Errno> saveBytes(kj::Own<File> file);
  // Those in places that the name server knows.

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
