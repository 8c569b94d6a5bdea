#pragma once
// Replays the journal of a file whose writes were interrupted, or else saves the file in a copy
// (S8). The cause may be the end of the session (S3), a crash (U8), stores that are down (G17), or
// stores that have lost or failed a write (Y3). This class also handles the breaking of a lock
// (G16).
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

class Recovery final : public LeaseRecalls::Listener, public Journals::Listener {
 public:
  Recovery(Session& session, Mutations& mutations, KernelCache& kernel, FileTable& files,
           Locks& locks, SqliteFence& sqlite, FileLeases& leases, JournalReplay& replay,
           RecoveredCopies& copies, JournalBudget& budget, kj::TaskSet& tasks, bool recoversWork);
  // Without `recoversWork`, interrupted unsynced work is lost instead of replayed.

  KJ_DISALLOW_COPY(Recovery);

  void sessionEnded(SessionId session);
  bool mayTakeWrites(File& file) override { return recoversWork_ || !file.isWritten(); }
  void takeWrites(File& file, Flusher::Cause cause) override;
  void keepPages(File& file, FileChange pages) override;
  void breakLocks(const FileLock& holder);  // Implements Callback.breakLocks.
  kj::Maybe<OpLog::Replay> replayFor(SessionId session, uint64_t sinceMs);
  // Returns the replay for the commands that `session` has queued since `sinceMs` (a bootMs), or
  // null if this client does not recover the work of ended sessions.
  OpLog::Replay replayOf(WorkOrigin origin);
  // Returns a function that replays the queued commands of `origin` in the current session (D5).

  Task<void> keepAllLocally();
  // Saves all unsynced writes on this machine's disk. It is called when the mount of a revoked
  // machine ends, since that mount can save nothing in the cluster.

  // --- crashes
  void recordIn(Recorder recorder);
  void restore(schema::ClientState::Crash::Reader from, const WorkOrigin& predecessor);
  // Begins to recover the files of the crashed process. The recovery waits for the session.
  void addInherited(schema::Session::TakeOverParams::Builder to);
  void tookOver(schema::Session::TakeOverResults::Reader answer);

 private:
  struct Unsaved : kj::Refcounted {
    explicit Unsaved(UnsavedFile taken) : file(kj::mv(taken)) {}
    UnsavedFile file;

    WriteJournal pages;
    // Dirty pages that follow the journal of `file`, in the next round of the replay.

    bool needsCopy = false;    // A copy is made even if the writes are committed.
    bool isDiscarded = false;  // The replay ends at its next interruption.
    bool isInherited = false;  // A crashed process held the file's lease until it died.
  };

  Task<void> drain(InodeId ino);
  // Waits until the file's dirty pages are written back and the writes that have begun are done.
  Task<void> fence(InodeId ino, bool withJournal);
  InodeMap::Name nameOf(File& file);
  UnsavedFile takeUnsaved(File& file, SessionId session);
  void noteMappedOrigin(File& file, SessionId session);
  UnsavedFile withOnlyPages(File& file);  // REQUIRES: the file has a mappedOrigin().
  void keepUnfinishedSave(InodeId ino, const EntryName& name, const WorkOrigin& origin);
  void start(File& file, kj::Own<Unsaved> work);
  void record(const Unsaved& work);
  Task<void> recover(kj::Own<File> file, kj::Own<Unsaved> work);
  Task<void> awaitDirtyPages(File& file);
  Task<void> replayOrKeep(File& file, Unsaved& work);  // Both arguments must outlive the task.
  Task<Errno> untilUninterrupted(File& file, kj::Function<kj::Promise<Errno>()> step);
  // Repeats `step` until neither the end of a session nor a suspension interrupts it. The file must
  // outlive the task.

  Session& session_;
  Mutations& mutations_;
  KernelCache& kernel_;
  FileTable& files_;
  Locks& locks_;
  SqliteFence& sqlite_;
  FileLeases& leases_;
  JournalReplay& replay_;
  RecoveredCopies& copies_;
  JournalBudget& budget_;
  kj::TaskSet& tasks_;
  const bool recoversWork_;
  std::map<InodeId, kj::Own<Unsaved>> recovering_;
  Recorder recorder_;
};

}  // namespace dfs
