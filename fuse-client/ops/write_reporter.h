#pragma once
// Decides when the change feed hears of writes and closes (I4, I5). For a file that nobody watches it adds no commit, and at most one
// command in each sweep. A watched file's writes are noted at once, and it is committed when it is closed.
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

  void written(File& file);  // a call that changed its contents is about to be answered
  void closed(File& file,
              bool isWhole);  // a handle that could write. isWhole: none of its writes has failed

  void willMove(File& file, InodeId toDirectory);  // a watcher there must not get an earlier close

  bool hasClosesInFlight() { return closesInFlight_ != 0 && mayWait(); }
  Task<void> closesReported();  // as in Vfs

  void sweep(File& file);  // each active one, twice a second
  void endSweep();
  bool hasNotes() { return !mutations_.notes().empty(); }
  Task<void> sendNotes() { return mutations_.sendNotes(); }

 private:
  bool isPrompt(File& file);  // it is watched, and this mount is not writing files in bulk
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
