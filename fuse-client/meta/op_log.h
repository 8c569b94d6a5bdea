#pragma once
// This mount's metadata changes that are not durable yet: the queue of commands that were acknowledged to programs before the name server
// has them (D), and what the name server has applied but not synced (Y9). Queued commands are sent in order, many in one call.
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. What depends on queued commands comes after them: every other query and command of this mount, and the release of a lease.
//   2. A command waits at most kAheadMs before it is sent, if the name server answers.
//   3. What a crashed process had queued goes first, in the name of its session (U8).
//   4. What a session leaves unanswered is replayed by the next. What conflicts counts as lost (Y14).
//   5. The name server may change a command's time (A22) only in a batch that is the whole queue. A command that stayed behind would
//      expect versions that never came about, and its replay would be dropped.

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
  bool isReplaying() const {
    return replaying_ || !inherited_.empty();
  }              // the cache does not know what that changes
  void hurry();  // sends what is queued at once
  void commitFollows();
  // After the stores have synced. The queue waits for it, unless the name server is old or so slow that it is better asked meanwhile.
  kj::Promise<void> caughtUp();
  // The name server has applied all that is queued now, or it is lost.
  Task<std::optional<ApplyResponse>> caughtUpWith(schema::Session::ApplyParams::Reader publish);
  // As caughtUp(), and that commit goes with the last batch if it can. None: it must be sent, perhaps again.
  template <typename Results, typename Make> Task<capnp::Response<Results>> askAfter(Make make) {
    // Session::ask, after all that is queued now.
    if (empty()) return session_.ask<Results>(kj::mv(make));
    return session_.ask<Results>(kj::mv(make), caughtUp());
  }
  uint64_t losses() const { return losses_; }  // moves when queued commands are dropped
  bool isNew(InodeId ino) const { return made_.count(ino) != 0; }
  // The name server may not know it yet.
  bool takesQueuedLink(
      schema::Command::Do::Reader what) const;  // it removes, moves or replaces such a name
  uint64_t oldestMs() const;  // bootMs of the first queued command; now if there is none

  void noteUnsynced(kj::Own<capnp::MallocMessageBuilder> command,
                    schema::Session::ApplyResults::Reader answer);
  // The command has succeeded. It is in the name server's log, and not on its disk yet.
  void confirmSynced(const Moment& upTo);  // A renewal has said so.
  kj::Promise<void> sendUnsyncedAgain(schema::Session::Client server);
  // After an attach and before the claims, it repeats what an earlier leader may have lost (Y9).
  Task<Errno> durable();
  // All metadata that anybody has seen by now is on disk, except for lost changes, which are known by then.
  bool allDurable() const { return empty() && unsynced_.size() == 0; }
  bool inDoubt() const { return unsynced_.anyOutside(session_.term()); }
  // The name server has restarted, and may have lost unsynced changes in a power cut.
  void syncInBackground();  // unless that is under way

  // Each of these reports a loss once (Y14).
  bool takeLostChange(InodeId ino) { return unsynced_.takeLost(ino); }
  // Of that inode or in that directory; for kWholeMount, anywhere.
  bool takeUnreportedLoss();  // anywhere
  Task<Errno> takeLostName(InodeId directory, std::string name);
  // IO: this mount gave a file that name, and that was lost. Whatever has the name now is an older file.
  void nameIsMadeAnew(schema::Command::Do::Reader what);  // before each command
  bool hasUnreportedLoss() const { return hasUnreportedLoss_; }

  void addClaims(Claims& claims) const;  // last: it replaces the claims on new inodes
  using Replay = kj::Function<kj::Promise<ReplayResult>(std::vector<LoggedCommand>)>;
  void sessionEnded(kj::Maybe<Replay> replay);  // null: what is queued is lost
  const ReplayResult& lastReplay() const { return lastReplay_; }

  uint64_t contradicted() const {
    return contradicted_;
  }  // wrong predictions; there should be none

  void save(schema::ClientState::Builder to) const;  // REQUIRES: allDurable()
  void restore(schema::ClientState::Reader from);
  void recordIn(Recorder recorder);
  void addInherited(schema::Session::TakeOverParams::Builder to);  // from a crashed process
  void inheritedApplied(schema::Session::TakeOverResults::Reader answer);
  void awaitInherited(Replay replay);  // which repeats them if they cannot be taken over

 private:
  struct Entry;
  struct Commit {
    schema::Session::ApplyParams::Reader params;  // valid while its caller waits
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
  void answered(size_t count, uint64_t index);  // the oldest ones, at that log position
  Task<void> runReplay(Replay replay, std::vector<LoggedCommand> commands);
  void endReplay(const ReplayResult& result);
  Task<void> finishInherited(Replay replay);
  void predictVersions(LoggedCommand& logged, uint64_t VersionChange::*when);
  void record(LoggedCommand& logged);
  void forgetRecords(size_t count);  // of the oldest commands
  void record();

  Session& session_;
  MetadataCache& cache_;
  kj::TaskSet& tasks_;

  std::deque<kj::Own<Entry>> queue_;  // those being sent too, until they are answered
  size_t bytes_ = 0;                  // of it
  size_t batchMax_ = 0;               // as the leader has last asked; 0: no limit
  Commits commits_;                   // that wait for the next batch
  uint64_t lastRoundMs_ = 0;          // that a batch took
  bool sending_ = false;
  bool hurry_ = false;
  bool isClosed_ = false;  // to new commands, until the batch in flight is answered
  Signal hurried_;
  Signal moved_;
  uint64_t added_ = 0, done_ = 0;     // commands so far
  std::map<InodeId, uint32_t> made_;  // by commands in the queue
  std::set<InodeId> linked_;          // the names that these make by links, as by keyOfName()
  bool replaying_ = false;            // the queue stays empty meanwhile
  uint64_t losses_ = 0;
  bool hasUnreportedLoss_ = false;
  uint64_t contradicted_ = 0;
  UnsyncedChanges unsynced_;
  AnsweredCommands answered_;
  bool syncsInBackground_ = false;
  Recorder recorder_;
  std::vector<LoggedCommand> inherited_;  // they count in `added_`; the queue is empty meanwhile
  std::vector<uint64_t> inheritedLocks_;  // files that were locked while these were queued
  ReplayResult lastReplay_;
};

}  // namespace dfs
