#pragma once
// Replays the journal of a file that was interrupted, or else keeps it in a copy (S8). The cause may be the end of the session (S3), a
// crash (U8), stores that are down (G17), or stores that have lost or failed a write (Y3). Breaking a lock is handled here too (G16).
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
  KJ_DISALLOW_COPY(Recovery);

  void sessionEnded(SessionId session);
  bool mayTakeWrites(File& file) override { return recoversWork_ || !file.isWritten(); }
  void takeWrites(File& file, Flusher::Cause cause) override;
  void keepPages(File& file, FileChange pages) override;
  void breakLocks(const FileLock& holder);  // as in schema::Callback
  kj::Maybe<OpLog::Replay> replayFor(SessionId session, uint64_t sinceMs);
  // Of what was queued since that bootMs. Null: this client does not recover the work of ended sessions.
  OpLog::Replay replayOf(WorkOrigin origin);  // D5

  Task<void> keepAllLocally();  // at the end of a revoked machine's mount, which can save nothing

  // --- crashes
  void recordIn(Recorder recorder);
  void restore(schema::ClientState::Crash::Reader from, const WorkOrigin& predecessor);
  // Begins the recovery of the predecessor's files, which waits for the session.
  void addInherited(schema::Session::TakeOverParams::Builder to);
  void tookOver(schema::Session::TakeOverResults::Reader answer);

 private:
  struct Unsaved : kj::Refcounted {
    explicit Unsaved(UnsavedFile taken) : file(kj::mv(taken)) {}
    UnsavedFile file;
    WriteJournal pages;      // These follow the journal of `file`, in the next round of the replay.
    bool needsCopy = false;  // even if it is committed
    bool isDiscarded = false;  // The replay ends at its next interruption.
    bool isInherited = false;  // A crashed process has held its lease to the end.
  };

  Task<void> drain(InodeId ino);  // its dirty pages, and the writes that have begun
  Task<void> fence(InodeId ino, bool withJournal);
  InodeMap::Name nameOf(File& file);
  UnsavedFile takeUnsaved(File& file, SessionId session);
  void noteMappedOrigin(File& file, SessionId session);
  UnsavedFile withOnlyPages(File& file);  // REQUIRES: it has a mappedOrigin()
  void keepUnfinishedSave(InodeId ino, const EntryName& name, const WorkOrigin& origin);
  void start(File& file, kj::Own<Unsaved> work);
  void record(const Unsaved& work);
  Task<void> recover(kj::Own<File> file, kj::Own<Unsaved> work);
  Task<void> awaitDirtyPages(File& file);
  Task<void> replayOrKeep(File& file, Unsaved& work);  // These two outlive their tasks.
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
  JournalBudget& budget_;
  kj::TaskSet& tasks_;
  const bool recoversWork_;
  std::map<InodeId, kj::Own<Unsaved>> recovering_;
  Recorder recorder_;
};

}  // namespace dfs
