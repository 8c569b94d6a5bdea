#pragma once
// What the end of a session does to files and locks (S3). Writes that were not synced are replayed, or else kept in a copy (S8).
// Breaking a lock does the same to one owner and one file (G16), and so does suspending a file's writes (G17).
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/lease_recalls.h"
#include "fuse-client/file/locks.h"
#include "fuse-client/file/sqlite_fence.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/ops/recovered_copies.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/write/journal_replay.h"

namespace dfs {

class Recovery final : public LeaseRecalls::Listener {
 public:
  Recovery(Session& session, Mutations& mutations, KernelCache& kernel, FileTable& files,
           Locks& locks, SqliteFence& sqlite, FileLeases& leases, JournalReplay& replay,
           RecoveredCopies& copies, kj::TaskSet& tasks, bool recoversWork);
  KJ_DISALLOW_COPY(Recovery);

  void sessionEnded(SessionId session);
  bool mayTakeWrites(File& file) override { return recoversWork_ || !file.isWritten(); }
  void takeWrites(File& file) override;
  void breakLocks(const FileLock& holder);  // as in schema::Callback
  kj::Maybe<OpLog::Replay> replayFor(SessionId session, uint64_t sinceMs);
  // Of what was queued since that bootMs. Null: this client does not recover the work of ended sessions.
  OpLog::Replay replayOf(WorkOrigin origin);  // D5

  Task<void> keepAllLocally();  // at the end of a revoked machine's mount, which can save nothing

 private:
  struct Unsaved : kj::Refcounted {
    explicit Unsaved(UnsavedFile taken) : file(kj::mv(taken)) {}
    UnsavedFile file;
    bool needsCopy = false;  // even if it is committed
  };

  Task<void> drain(InodeId ino);  // its dirty pages, and the writes that have begun
  Task<void> fence(InodeId ino, bool withJournal);
  UnsavedFile takeUnsaved(File& file, SessionId session);
  void keepUnfinishedSave(InodeId ino, const EntryName& name, const WorkOrigin& origin);
  Task<void> recover(kj::Own<File> file, kj::Own<Unsaved> work);
  Task<Errno> untilUninterrupted(File& file, kj::Function<kj::Promise<Errno>()> step);
  // By the end of a session, or a suspension. The file outlives it.

  Session& session_;
  Mutations& mutations_;
  KernelCache& kernel_;
  FileTable& files_;
  Locks& locks_;
  SqliteFence& sqlite_;
  FileLeases& leases_;
  JournalReplay& replay_;
  RecoveredCopies& copies_;
  kj::TaskSet& tasks_;
  const bool recoversWork_;
  std::map<InodeId, kj::Own<Unsaved>> recovering_;
};

}  // namespace dfs
