#pragma once
// Tracks this mount's metadata changes that are not durable yet. These are the queue of commands
// that were acknowledged to programs before the name server has them (rules D), and the commands
// that the name server has applied but not synced (Y9). Queued commands are sent in order, many in
// one call.
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. Whatever depends on queued commands is sent after them: every other query and command of
//      this mount, and the release of a lease.
//   2. A command waits at most kAheadMs before it is sent, provided that the name server answers.
//   3. The commands that a crashed process had queued go first, in the name of its session (U8).
//   4. The commands that a session leaves unanswered are replayed by the next session. Those that
//      conflict count as lost (Y14).
//   5. The name server may change a command's time (A22) only in a batch that is the whole queue. A
//      command that stayed behind would expect versions that never came about, and its replay would
//      be dropped.

#include "fuse-client/meta/answered_commands.h"
#include "fuse-client/meta/logged_command.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/shared_response.h"
#include "fuse-client/meta/unsynced_changes.h"
#include "fuse-client/remote/session.h"

#include <deque>
#include <map>
#include <set>
#include <vector>

namespace dfs {

class OpLog {
 public:
  OpLog(Session& session, MetadataCache& cache, kj::TaskSet& tasks);
  ~OpLog() noexcept(false);
  KJ_DISALLOW_COPY(OpLog);

  bool hasRoom() const;
  bool isFull() const { return queue_.size() >= kOrderedMax; }
  void append(LoggedCommand logged, schema::Session::ApplyResults::Reader predicted,
              const schema::Attr::Reader* source = nullptr);
  // Passes the predicted outcome to MetadataCache::insertPredicted(). REQUIRES: hasRoom().
  bool empty() const { return queue_.empty() && inherited_.empty() && !replaying_; }
  bool isReplaying() const { return replaying_ || !inherited_.empty(); }
  // While this is true, the cache does not know what the replayed commands change.

  void hurry();  // Sends the queued commands at once.
  void commitFollows();
  // Announces that a file's commit will follow once the stores have synced. The queue waits for
  // that commit, unless the name server cannot take both in one RPC, or is so slow that the queue
  // is better sent meanwhile.
  kj::Promise<void> caughtUp();
  // Resolves when all commands that are queued at this call have been applied or lost.
  Task<std::optional<ApplyResponse>> caughtUpWith(schema::Session::ApplyParams::Reader publish);
  // Works like caughtUp(), and sends the commit `publish` with the last batch if possible. Yields
  // null if the caller must send the commit itself, perhaps for the second time.
  template <typename Results, typename Make> Task<capnp::Response<Results>> askAfter(Make make) {
    // Calls Session::ask() after all commands that are already queued.
    if (empty()) return session_.ask<Results>(kj::mv(make));
    return session_.ask<Results>(kj::mv(make), caughtUp());
  }
  uint64_t losses() const { return losses_; }  // The count rises when queued commands are dropped.
  bool isNew(InodeId ino) const { return made_.count(ino) != 0; }
  // Returns whether the inode's creation is queued, so that the name server may not know it yet.
  bool takesQueuedLink(schema::Command::Do::Reader what) const;
  // Returns whether the command removes, moves or replaces a name that a queued link creates.

  uint64_t oldestMs() const;
  // Returns the bootMs at which the first command was queued, or the present if there is none.

  void noteUnsynced(kj::Own<capnp::MallocMessageBuilder> command,
                    schema::Session::ApplyResults::Reader answer);
  // Records a successful command that is in the name server's log, but not yet on its disk.
  void confirmSynced(const Moment& upTo);
  // Call this when a renewal reports the log as synced up to there.

  kj::Promise<void> sendUnsyncedAgain(schema::Session::Client server);
  // Repeats the commands that an earlier leader may have lost (Y9). Call this after an attach, and
  // before leases are reclaimed.
  Task<Errno> durable();
  // Resolves when all metadata that any client has seen before this call is on disk. Lost changes
  // are the exception, and have been identified by then.
  bool allDurable() const { return empty() && unsynced_.size() == 0; }
  bool inDoubt() const { return unsynced_.anyOutside(session_.term()); }
  // Returns whether the name server has restarted, and may have lost unsynced changes in a power
  // cut.
  void syncInBackground();  // Starts durable(), unless it is already running in the background.

  // Each of these reports a loss once (Y14).
  bool takeLostChange(InodeId ino) { return unsynced_.takeLost(ino); }
  // Concerns a change of that inode or in that directory, or any change for kWholeMount.
  bool takeUnreportedLoss();  // Concerns a change anywhere in the mount.
  Task<Errno> takeLostName(InodeId directory, std::string name);
  // Fails with IO if this mount gave a file that name, and that change was lost. Whatever has the
  // name then is an older file.
  void nameIsMadeAnew(schema::Command::Do::Reader what);  // Call this before each command.
  bool hasUnreportedLoss() const { return hasUnreportedLoss_; }

  void addClaims(Claims& claims) const;
  // Call this last, because it replaces the claims on new inodes.

  using Replay = kj::Function<kj::Promise<ReplayResult>(std::vector<LoggedCommand>)>;
  void sessionEnded(kj::Maybe<Replay> replay);  // Without a `replay`, the queued commands are lost.
  const ReplayResult& lastReplay() const { return lastReplay_; }

  uint64_t contradicted() const { return contradicted_; }
  // Returns the number of wrong predictions, which should be 0.

  void save(schema::ClientState::Builder to) const;  // REQUIRES: allDurable()
  void restore(schema::ClientState::Reader from);
  void recordIn(Recorder recorder);
  void addInherited(schema::Session::TakeOverParams::Builder to);
  // Adds the commands that a crashed process had queued.

  void inheritedApplied(schema::Session::TakeOverResults::Reader answer);
  void awaitInherited(Replay replay);
  // `replay` repeats the inherited commands if they cannot be taken over.

 private:
  struct Entry;
  struct Commit {
    schema::Session::ApplyParams::Reader params;  // Valid while the commit's caller waits.
    std::optional<ApplyResponse> answer = {};
    bool isInFlight = false;
  };
  using Commits = std::vector<std::weak_ptr<Commit>>;

  Task<void> sendAll();
  Task<void> sendSome();
  Commits takeCommits(schema::Session::ApplyInOrderParams::Builder to);
  void endCommits(const Commits& sent);
  void addUnsynced(uint64_t index, schema::Command::Reader command, InodeId subject);
  void keepAnswered(uint64_t index, kj::Own<capnp::MallocMessageBuilder> command);
  void takeOutcome(LoggedCommand& logged, Errno err, uint64_t index);
  void markSynced(const Moment& upTo);
  void markLost(LoggedCommand& logged);
  void countLoss();
  void refused(size_t count, kj::StringPtr why);
  Task<Errno> askSync(Moment made);
  Task<Errno> confirm(UnsyncedChanges::Span span);
  void answered(size_t count, uint64_t index);
  // Removes the oldest `count` commands, which were answered at that log index.

  Task<void> runReplay(Replay replay, std::vector<LoggedCommand> commands);
  void endReplay(const ReplayResult& result);
  Task<void> finishInherited(Replay replay);
  void predictVersions(LoggedCommand& logged, uint64_t VersionChange::*when);
  void record(LoggedCommand& logged);
  void forgetRecords(size_t count);  // Erases the records of the oldest commands.
  void record();

  Session& session_;
  MetadataCache& cache_;
  kj::TaskSet& tasks_;

  std::deque<kj::Own<Entry>> queue_;  // Includes the commands in flight, until they are answered.
  size_t bytes_ = 0;                  // The size of the commands in `queue_`.
  size_t batchMax_ = 0;  // The batch limit that the leader last asked for, or 0 if there is none.
  Commits commits_;      // The commits that wait for the next batch.
  uint64_t lastRoundMs_ = 0;  // How long the last batch took.
  bool sending_ = false;
  bool hurry_ = false;
  bool isClosed_ = false;  // The queue takes no new commands until the batch in flight is answered.
  Signal hurried_;
  Signal moved_;
  uint64_t added_ = 0, done_ = 0;     // The numbers of commands ever added and finished.
  std::map<InodeId, uint32_t> made_;  // The inodes that queued commands create.
  std::set<InodeId> linked_;          // The keyOfName() of each name that a queued link creates.
  bool replaying_ = false;            // The queue stays empty meanwhile.
  uint64_t losses_ = 0;
  bool hasUnreportedLoss_ = false;
  uint64_t contradicted_ = 0;
  UnsyncedChanges unsynced_;
  AnsweredCommands answered_;
  bool syncsInBackground_ = false;
  Recorder recorder_;
  std::vector<LoggedCommand> inherited_;
  // A crashed process's commands. They count in `added_`, and the queue is empty meanwhile.

  std::vector<uint64_t> inheritedLocks_;
  // The files that were locked while those commands were queued.

  ReplayResult lastReplay_;
};

}  // namespace dfs
