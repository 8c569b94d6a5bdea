#pragma once
// `-o notify`: finds the mount's inotify watches, follows the change feed for them, and has each change echoed (I6 to I9).
//
// Thread: the loop's. Owner: Mount; the arguments outlive it.
// Invariant: its saved cursor is never past a change that waits for its echo.

#include "fuse-client/fuse/notify/change_queue.h"
#include "fuse-client/fuse/notify/echoer.h"

namespace dfs {

struct NotifyOptions {
  bool findsWatches = false;
  std::vector<std::string>
      directories;  // from the mount's root; whatever the kernel knows of them counts as watched
};

class Notifier final : public EdgeObserver {
 public:
  Notifier(Clock& clock, Vfs& vfs, FuseOps& ops, KernelCaches& caches, const MountLine& mount,
           int device, NotifyOptions options);
  ~Notifier() noexcept(false);  // REQUIRES: idle() after end()
  KJ_DISALLOW_COPY(Notifier);

  static const fuse_lowlevel_ops& table();  // in place of FuseOps::table()
  EchoReplies& replies() { return replies_; }

  void restore(schema::FuseState::Notify::Reader from);
  void start(Recorder recorder);  // REQUIRES: the Vfs is attached
  void save(schema::FuseState::Notify::Builder to) const;
  void end();  // starts nothing more. Requests must be served until idle()

  void attributesTold(uint64_t node) override;
  bool nameTold(uint64_t parent, const std::string& name, InodeId ino) override {
    return replies_.nameTold(parent, name, ino);
  }
  bool isOwnThread(int32_t tid) override { return thread_.isOwnThread(tid); }
  void setPaused(bool isPaused) override;
  bool idle() override { return !isEchoing_ && thread_.idle() && scanThread_.idle(); }

 private:
  kj::TimePoint now();  // unlike the timer's, it counts the machine's sleep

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

  ChangeCursor cursor_;         // of the next read
  Time readUpTo_;               // when the feed was last read to its end, by the cluster's clock
  Time echoedUpTo_;             // likewise, with all of it echoed
  ChangePosition lastGap_;      // where it ended
  uint64_t subscriptions_ = 0;  // counts their changes
  std::vector<SessionId> ownSessions_;
  kj::Duration scanCredit_ = 0 * kj::SECONDS;
  kj::Duration patience_;
  bool isPaused_ = false, isEchoing_ = false;
  Signal resubscribe_, told_, queueChanged_;
  kj::Promise<void> running_ = nullptr;
};

}  // namespace dfs
