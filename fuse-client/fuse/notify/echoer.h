#pragma once
// Turns one change by another mount into the system calls that raise its inotify events here. Where
// these calls are not safe, it raises weaker events (I7 to I9).
//
// Thread: the loop's. Owner: Notifier; the arguments outlive it. Only one echo runs at a time.

#include "fuse-client/fuse/notify/echo_paths.h"
#include "fuse-client/fuse/notify/watch_table.h"

namespace dfs {

class Echoer {
 public:
  Echoer(Vfs& vfs, FuseOps& ops, KernelCaches& caches, WatchTable& watches, EchoThread& thread,
         EchoReplies& replies, kj::Timer& timer);
  KJ_DISALLOW_COPY(Echoer);

  Task<bool> echo(Change change, ChangeStamp stamp, kj::Duration patience);
  // Yields false if the echo should be repeated, because a server did not answer one of its
  // requests within the timeout `patience`, or because it was postponed.

 private:
  using Kind = EchoCall::Kind;
  using Subject = Change::Subject;
  struct Side {
    // One end of a move.
    uint64_t directory = 0;  // The directory's node, or 0 if the kernel does not know it.
    bool isWatched = false;
    std::optional<EchoPath> path;
  };

  Task<bool> isRecognized();
  Task<int> call(EchoCall call);  // Yields 0 or an errno.
  Task<int> run(EchoCall call);
  std::vector<uint64_t> watching(InodeId ino, uint32_t bits) const;

  Task<void> echoCreation(Change change);
  Task<void> echoRemoval(Change change);
  Task<void> echoUse(Change change, Kind kind, uint32_t bit);
  Task<void> echoMove(Change change);
  Task<Side> sideOf(Change::Place place, Subject subject, uint32_t bit, bool isNeeded);
  Task<void> spareDirectory(Side& side, Subject subject);
  // For a move whose other end has no path, keeps a real directory that is still in the mount from
  // moving into the hidden directory.

  Task<bool> changeGhost(Kind kind, uint64_t directory, Change::Place place, Subject subject);
  Task<void> touchName(uint64_t directory, std::string name, Kind kind);
  Task<void> tellSelf(Subject subject, Kind kind, uint32_t bits, uint64_t except = 0);
  Task<void> tellUnlinked(Subject subject);

  Vfs& vfs_;
  FuseOps& ops_;
  KernelEntries& kernel_;
  KernelCaches& caches_;
  WatchTable& watches_;
  EchoThread& thread_;
  EchoReplies& replies_;
  EchoPaths paths_;
  bool isRecognized_ = false;
  std::set<int> loggedFailures_;

  // The state of the echo in progress.
  ChangeStamp stamp_;
  kj::Duration patience_ = 0 * kj::SECONDS;
  bool isLate_ = false;
};

}  // namespace dfs
