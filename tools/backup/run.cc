#include "tools/backup/run.h"

#include "common/async/waiting.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/program/process.h"
#include "fuse-client/paths/snapshot_use.h"
#include "fuse-client/vfs/offsite.h"
#include "tools/backup/cover_watch.h"
#include "tools/backup/device_number.h"
#include "tools/backup/snapshot_mount.h"
#include "tools/files/refusal.h"

#include <unistd.h>

#include <iostream>

namespace dfs {
namespace {

constexpr const char* kRunPrefix = "dfs-run-";
constexpr uint64_t kBusyWaitMs = 600'000;
constexpr const char* kWhoRecordsJobs = "only an administrator can have backups monitored";

bool reachesCommandItself(int signal) {
  // A terminal sends these to its whole foreground group.
  return (signal == SIGINT || signal == SIGQUIT) && tcgetpgrp(STDERR_FILENO) == getpgrp();
}

class SnapshotRun {
 public:
  SnapshotRun(Remote& remote, HeldInode directory, const SnapshotRunOptions& options)
      : remote_(remote),
        directory_(kj::mv(directory)),
        options_(options),
        operand_{options.localPath, ""},
        mount_(remote.env()) {}

  Task<int> runAndCleanUp() {
    co_await warnOfFailure(recordStart());
    int code = co_await exitCodeAfter(run());
    co_await mount_.stop();
    if (use_) co_await warnOfFailure(removeSnapshot());
    if (code == kExitOk && !options_.onSuccess.empty()) code = co_await exitCodeAfter(confirm());
    co_await warnOfFailure(recordEnd(code));
    co_return code;
  }

  Task<void> forwardSignals() {
    for (;;) {
      auto signal = co_await endSignal(remote_.io().unixEventPort);
      if (!command_) {
        interruption_ = signal;
      } else if (!reachesCommandItself(signal)) {
        command_->signal(signal);
      }
    }
  }

 private:
  static void warn(const kj::Exception& failure) {
    std::cerr << "dfs: " << sentenceOfFailure(failure) << std::endl;
  }

  static Task<void> warnOfFailure(kj::Promise<void> work) {
    // The exit code stays that of the backup.
    auto failure = co_await attempt(kj::mv(work));
    KJ_IF_MAYBE(e, failure) warn(*e);
  }

  static Task<int> exitCodeAfter(kj::Promise<int> work) {
    auto tried = co_await attempt(kj::mv(work));
    KJ_IF_MAYBE(failure, tried.failure) {
      warn(*failure);
      co_return exitCodeOf(*failure);
    }
    co_return tried.value.orDefault(kExitFailed);
  }

  Task<int> confirm() {
    command_.emplace(remote_.env().clock, ChildSpec{{"/bin/sh", "-c", options_.onSuccess}});
    co_return co_await command_->ended();
  }

  Task<int> run() {
    co_await removeUnused();
    co_await takeSnapshot();
    SnapshotPlace place{options_.nameservers, options_.clusterPath, directory_->ino,
                        snapshot_.name};
    co_await mount_.start(place, deviceMinorFor(directory_->ino, options_.jobName));
    if (interruption_ != 0) failCommand(128 + interruption_, "interrupted");
    auto code = co_await runCommand();
    if (code != kExitOk) co_return code;
    // A program may take a directory that it could not read for an empty one.
    auto still = co_await remote_.answered(snapshots().enter(snapshot_));
    if (still.ok()) remote_.vfs().forget(still->ino, 1);
    if (!mount_.isRunning() || still.err() == Errno::NO_ENT)
      failCommand(kExitFailed, "the snapshot or its mount has ended before the command");
    co_return code;
  }

  Task<int> runCommand() {
    auto& clock = remote_.env().clock;
    CoverWatch watch(mount_.line(), options_.localPath);
    command_.emplace(clock,
                     ChildSpec{options_.command, false, mount_.line().point, options_.localPath});
    watch.begin(command_->takeNamespace());
    kj::Promise<void> ended = kj::Promise<int>(command_->ended()).ignoreResult();
    co_await ended.exclusiveJoin(watch.broken(clock));
    bool isIntact = watch.isIntact();
    if (!isIntact) command_->signal(SIGTERM);
    auto code = co_await command_->ended();
    if (isIntact && (code != kExitOk || watch.isReachable())) co_return code;
    failCommand(kExitFailed, options_.localPath +
                                 " no longer showed the snapshot: it or a directory above it was "
                                 "renamed, removed or unavailable. The command may have read live "
                                 "data; discard its result, and run it again");
  }

  // --- the snapshot

  Snapshots& snapshots() { return remote_.vfs().snapshots(); }

  Task<Outcome<SnapshotInfo>> createWhenIdle() {
    // BUSY: a mirror is being updated, or a client is slow to save its writes.
    auto& clock = remote_.env().clock;
    std::string name = kj::str(kRunPrefix, kj::hex(remote_.env().random.next())).cStr();
    for (auto untilMs = clock.bootMs() + kBusyWaitMs;;) {
      auto made =
          co_await remote_.answered(snapshots().create(directory_->ino, name, remote_.caller()));
      if (made.err() != Errno::BUSY || clock.bootMs() >= untilMs) co_return kj::mv(made);
      if (interruption_ != 0) failCommand(128 + interruption_, "interrupted");
      co_await clock.timer().afterDelay(1 * kj::SECONDS);
    }
  }

  Task<void> takeSnapshot() {
    // Until it is pinned, another run may take it for a leftover.
    constexpr uint32_t kTries = 3;
    auto err = Errno::STALE;
    for (uint32_t i = 0; i < kTries && (err == Errno::STALE || err == Errno::NO_ENT); ++i) {
      auto made = co_await createWhenIdle();
      explainNoSnapshot(operand_, made.err());
      snapshot_ = *made;
      use_.emplace(remote_.tree());
      auto top = co_await hold(remote_.tree().host(), snapshots().enter(snapshot_));
      err = top.err();
      if (top.ok()) err = co_await use_->begin(*top);
    }
    explainRefusal(operand_, err, {{Errno::BUSY, "too many snapshots are in use"}});
  }

  Task<void> removeSnapshot() {
    co_await use_->end();
    co_await remove(snapshot_.id);  // wherever its directory is by now
    co_await removeUnused();
  }

  Task<void> removeUnused() {
    // No later run can name a directory that was removed, so any run cleans up there.
    auto all = co_await remote_.answered(snapshots().below(remote_.vfs().root(), remote_.caller()));
    explainRefusal(operand_, all.err());
    for (auto& one : *all) {
      bool isOurs = one.directory == directory_->ino || one.directoryRemoved;
      if (!isOurs || !one.name.starts_with(kRunPrefix) || one.onHold) continue;
      co_await remove(one.id);
    }
  }

  Task<void> remove(uint64_t id) {
    auto err = co_await remote_.answered(snapshots().remove(id, remote_.caller()));
    if (err != Errno::BUSY && err != Errno::PERM) explainRefusal(operand_, err);
  }

  // --- the job's record

  Task<void> recordStart() {
    if (options_.overdueSec == 0) co_return;
    auto records = co_await remote_.answered(remote_.vfs().offsite().records(remote_.caller()));
    explainRefusal(operand_, records.err(), {{Errno::PERM, kWhoRecordsJobs}});
    BackupJob job{.directory = directory_->ino, .name = options_.jobName, .since = records->now};
    for (auto& one : records->backupJobs) {
      if (one.directory == job.directory && one.name == job.name) job = one;
    }
    job.overdueSec = options_.overdueSec;
    co_await put(job);
    job_ = job;
  }

  Task<void> recordEnd(int exitCode) {
    if (!job_) co_return;
    job_->exitCode = exitCode;
    if (exitCode == kExitOk) job_->succeededAt = snapshot_.created;
    co_await put(*job_);
  }

  Task<void> put(BackupJob job) {
    auto err =
        co_await remote_.answered(remote_.vfs().offsite().putBackupJob(job, remote_.caller()));
    explainRefusal(operand_, err, {{Errno::OVERFLOW, "the cluster monitors too many backups"}});
  }

  Remote& remote_;
  const HeldInode directory_;
  const SnapshotRunOptions& options_;
  const Operand operand_;
  std::optional<BackupJob> job_;
  SnapshotInfo snapshot_;
  std::optional<SnapshotUse> use_;
  SnapshotMount mount_;
  std::optional<ChildProcess> command_;
  int interruption_ = 0;  // a signal from before the command
};

}  // namespace

int runOnSnapshot(Remote& remote, const HeldInode& directory, const SnapshotRunOptions& options) {
  SnapshotRun run(remote, directory, options);
  kj::Promise<void> forwarding = run.forwardSignals();
  int code = run.runAndCleanUp().wait(remote.io().waitScope);
  forwarding = nullptr;
  // The session ends by itself if this fails.
  kj::runCatchingExceptions([&remote]() { remote.run(kj::READY_NOW); });
  return code;
}

Task<void> forgetBackupJob(Remote& remote, HeldInode directory, SnapshotRunOptions options) {
  Operand operand{options.localPath, ""};
  auto& offsite = remote.vfs().offsite();
  auto records = co_await remote.answered(offsite.records(remote.caller()));
  explainRefusal(operand, records.err(), {{Errno::PERM, kWhoRecordsJobs}});
  for (auto& job : records->backupJobs) {
    if (job.directory != directory->ino || job.name != options.jobName) continue;
    co_return co_await remote.must(offsite.removeBackupJob(job, remote.caller()), operand.given);
  }
  failCommand(kExitNotFound, operand.given + " has no backup named " + options.jobName +
                                 "; `dfs status` lists them, and --name selects one");
}

}  // namespace dfs
