#pragma once
// Implements `-o notify`. It finds the mount's inotify watches, follows the change feed for them,
// and has each change echoed (I6 to I9).
//
// Thread: the loop's. Owner: Mount; the arguments outlive it.
// Invariant: its saved cursor is never past a change that waits for its echo.

#include "fuse-client/fuse/notify/change_queue.h"
#include "fuse-client/fuse/notify/echoer.h"

namespace dfs {

struct NotifyOptions {
  bool findsWatches = false;
  std::vector<std::string> directories;
  // Paths from the mount's root. Whatever the kernel knows of these trees counts as watched.
};

class Notifier final : public EdgeObserver {
 public:
  Notifier(Clock& clock, Vfs& vfs, FuseOps& ops, KernelCaches& caches, const MountLine& mount,
           int device, NotifyOptions options);
  ~Notifier() noexcept(false);  // REQUIRES: end() was called, and idle().
  KJ_DISALLOW_COPY(Notifier);

  static const fuse_lowlevel_ops& table();  // Use this in place of FuseOps::table().
  EchoReplies& replies() { return replies_; }

  void restore(schema::FuseState::Notify::Reader from);
  void start(Recorder recorder);  // REQUIRES: the Vfs is attached
  void save(schema::FuseState::Notify::Builder to) const;
  void end();  // Starts no more work. Requests must still be served until idle().

  void attributesTold(uint64_t node) override;
  bool nameTold(uint64_t parent, const std::string& name, InodeId ino) override {
    return replies_.nameTold(parent, name, ino);
  }
  bool isOwnThread(int32_t tid) override { return thread_.isOwnThread(tid); }
  void setPaused(bool isPaused) override;
  bool idle() override { return !isEchoing_ && thread_.idle() && scanThread_.idle(); }

 private:
  kj::TimePoint now();
  // Unlike the timer, this counts the time for which the machine was suspended.

  Task<void> run();
  Task<void> follow();
  Task<Errno> readOnce();
  Task<void> guessAfterGap(Time since);
  Task<void> findWatches();
  Task<void> scan(WatchTable::ScanStart previous);
  std::vector<InodeId> resolveDirectories();
  Task<void> echoAll();
  Task<void> echoFor(kj::Duration time);
  void record();

  Clock& clock_;
  kj::Timer& timer_;
  Vfs& vfs_;
  FuseOps& ops_;
  const MountLine mount_;
  const NotifyOptions options_;
  const int64_t sleptAtStartMs_;
  Recorder recorder_;

  WatchTable watches_;
  EchoThread thread_;
  DropThreads scanThread_{1};
  EchoReplies replies_;
  Echoer echoer_;
  ChangeQueue queue_;

  ChangeCursor cursor_;         // Where the next read of the feed starts.
  Time readUpTo_;               // When the feed was last read to its end, by the cluster's clock.
  Time echoedUpTo_;             // The last `readUpTo_` at which all changes had been echoed.
  ChangePosition lastGap_;      // Where the last gap in the feed ended.
  uint64_t subscriptions_ = 0;  // Counts the changes of the subscription.
  std::vector<SessionId> ownSessions_;
  kj::Duration scanCredit_ = 0 * kj::SECONDS;
  kj::Duration patience_;
  bool isPaused_ = false, isEchoing_ = false;
  Signal resubscribe_, told_, queueChanged_;
  kj::Promise<void> running_ = nullptr;
};

}  // namespace dfs
