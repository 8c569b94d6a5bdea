#pragma once
// Decides when writes and closes are reported to the change feed (I4, I5). For files that nobody
// watches it adds no commit, and at most one command in each sweep. A watched file's writes are
// reported at once, and the file is committed when it is closed.
//
// Thread: the loop's. Owner: Client.
// Invariant: programs wait for such commits for at most 3 % of the time, after a first 300 ms.

#include "common/base/burst_meter.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/ops/watched_places.h"

namespace dfs {

class WriteReporter {
 public:
  WriteReporter(Session& session, KernelCache& kernel, Mutations& mutations, Flusher& flusher,
                InodeRefs& refs, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(WriteReporter);

  void written(File& file);
  // Called just before the reply to a call that has changed the file's contents.

  void closed(File& file, bool isWhole);
  // Called when a writable handle is closed. `isWhole` means that none of its writes has failed.

  void willMove(File& file, InodeId toDirectory);
  // Commits a pending close first, so that a watcher of `toDirectory` does not see a close that
  // happened before the move.

  bool hasClosesInFlight() { return closesInFlight_ != 0 && mayWait(); }
  Task<void> closesReported();  // Implements Vfs::closesReported().

  void sweep(File& file);  // Called for each active file, twice a second.
  void endSweep();
  bool hasNotes() { return !mutations_.notes().empty(); }
  Task<void> sendNotes() { return mutations_.sendNotes(); }

 private:
  bool isPrompt(File& file);
  // Returns true if the file is watched and this mount is not writing files in bulk.
  bool mayWait();
  Task<void> commitClose(kj::Own<File> file);
  void sendSoon(bool isUrgent);
  Task<void> sendWhileAny();

  Session& session_;
  Mutations& mutations_;
  Flusher& flusher_;
  kj::TaskSet& tasks_;
  kj::Timer& timer_;
  WatchedPlaces watched_;
  BurstMeter watchedCloses_;
  size_t closesInFlight_ = 0;
  Signal closeEnded_;
  kj::Duration patience_;
  kj::TimePoint refilledAt_;
  bool isSending_ = false;
  bool isUrgent_ = false;
  Signal becameUrgent_;
};

}  // namespace dfs
