#include "tools/restore/settings_restorer.h"

#include "common/text/cold_text.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "fuse-client/vfs/policies.h"
#include "fuse-client/vfs/quotas.h"

#include <algorithm>
#include <cstring>

namespace dfs {
namespace {

std::string describeLimit(Usage limit) {
  auto bytes = sizeText(static_cast<double>(limit.bytes));
  auto inodes = std::to_string(limit.inodes) + " inodes";
  if (limit.bytes == 0) return inodes;
  return limit.inodes == 0 ? bytes : bytes + ", " + inodes;
}

std::string describeOwnPolicy(StoragePolicy policy) {
  auto count = policy.replicas == 0 ? "" : "replicas " + std::to_string(policy.replicas) + ", ";
  return "storage policy (" + count + "class " + className(policy.storageClass) + ")";
}

bool hasNoSettings(const DirectorySettings& of) {  // apart from a policy
  return of.limit.isZero() && of.eachLimit.isZero() && of.schedules.empty() && !of.enforcedRule;
}

}  // namespace

void SettingsRestorer::note(const Successor& directory, const std::string& what, Mode mode,
                            Errno err, const char* command) {
  std::string state = mode == Mode::APPLY ? " is restored" : " would be restored, if permitted";
  if (err != Errno::OK) {
    const char* why = err == Errno::RANGE ? "the stores cannot meet it" : strerror(toHost(err));
    state = std::string(" is gone (") + why + "); an administrator can set it again with `" +
            command + "`";
  }
  notes_.push_back({directory.path, "its " + what + state, err != Errno::OK});
}

Task<Errno> SettingsRestorer::setSchedule(InodeId directory, SnapshotSchedule schedule) {
  // Root sets it in its owner's name, so that a user's schedule gains no rights.
  auto caller = tree_.caller();
  if (caller.uid == 0) caller.uid = caller.gid = schedule.uid;
  if (caller.uid != schedule.uid) co_return Errno::PERM;
  co_return co_await tree_.vfs().snapshots().schedule(directory, schedule, caller);
}

Task<Outcome<DirectorySettings>> SettingsRestorer::restorePolicy(Successor directory, Mode mode) {
  if (auto known = prepared_.find(directory.ino); known != prepared_.end()) co_return known->second;
  auto& vfs = tree_.vfs();
  auto old =
      co_await vfs.snapshots().settingsOf(directory.former, directory.formerCreated, vfs.root());
  if (!old.ok()) co_return old.err();
  if (directory.ino) prepared_[directory.ino] = *old;
  if (!old->policy) co_return kj::mv(old);
  Outcome<DirectoryPolicy> now = DirectoryPolicy();
  if (directory.ino) now = co_await vfs.policies().nearest(directory.ino);
  auto err = now.err();
  if (now.ok() && directory.ino && now->directory == directory.ino) co_return kj::mv(old);
  auto set = [&](ColdRule cold) {
    return vfs.policies().set(directory.ino, old->policy, std::nullopt, tree_.caller(), {cold});
  };
  if (now.ok() && mode == Mode::APPLY) err = co_await set(old->cold);
  auto coldErr = err;
  // The files get their replicas even if the stores no longer suffice for the code.
  if (err == Errno::RANGE && old->cold) err = co_await set(ColdRule());
  note(directory, describeOwnPolicy(*old->policy), mode, err,
       "dfs policy set` and `dfs policy apply");
  if (old->cold) {
    note(directory, "cold rule (" + coldRuleText(old->cold) + ")", mode, coldErr,
         "dfs policy set --cold");
  }
  co_return kj::mv(old);
}

kj::Promise<void> SettingsRestorer::prepare(Successor directory) {
  // If it fails, run() tries again, and reports that.
  return kj::Promise<Outcome<DirectorySettings>>(restorePolicy(kj::mv(directory), Mode::APPLY))
      .ignoreResult();
}

Task<Errno> SettingsRestorer::restore(Successor directory, Mode mode) {
  auto& vfs = tree_.vfs();
  auto old = co_await restorePolicy(directory, mode);
  if (!old.ok() || hasNoSettings(*old)) co_return old.err();
  Outcome<DirectorySettings> now = DirectorySettings();
  if (directory.ino) now = co_await vfs.snapshots().settingsOf(directory.ino, Time(), vfs.root());
  if (!now.ok()) co_return now.err();
  auto err = Errno::OK;
  if (!old->limit.isZero() && now->limit.isZero()) {
    if (mode == Mode::APPLY)
      err = co_await vfs.quotas().set(directory.ino, old->limit, tree_.caller());
    note(directory, "quota (" + describeLimit(old->limit) + ")", mode, err, "dfs quota set");
  }
  if (!old->eachLimit.isZero() && now->eachLimit.isZero()) {
    if (mode == Mode::APPLY)
      err = co_await vfs.quotas().setDefault(directory.ino, old->eachLimit, tree_.caller());
    note(directory, "quota for each subdirectory (" + describeLimit(old->eachLimit) + ")", mode,
         err, "dfs quota set --each");
  }
  if (old->enforcedRule && !now->enforcedRule) {
    Outcome<KeepRule> set = KeepRule();
    if (mode == Mode::APPLY)
      set = co_await vfs.past().keep(directory.ino, *old->enforcedRule, tree_.caller());
    note(directory, "enforced retention (" + std::to_string(old->enforcedRule->days) + " days)",
         mode, set.err(), "dfs keep --enforce");
  }
  for (auto& one : old->schedules) {
    if (std::ranges::count(now->schedules, one.everySec, &SnapshotSchedule::everySec) > 0) continue;
    if (mode == Mode::APPLY) err = co_await setSchedule(directory.ino, one);
    auto what = "snapshot schedule (every " + exactDuration(one.everySec) + ", keeping " +
                std::to_string(one.keep) + ")";
    note(directory, what, mode, err, "dfs snapshot schedule");
  }
  co_return Errno::OK;
}

Task<std::vector<SettingsRestorer::Note>> SettingsRestorer::run(Mode mode) {
  bool unknown = false;
  for (auto& directory : directories_) {
    auto err = co_await restore(directory, mode);
    unknown = unknown || err != Errno::OK;
    if (err == Errno::IO) break;
  }
  if (unknown) {
    notes_.push_back({"",
                      "if a deleted or renamed directory had a quota or a snapshot schedule, that "
                      "is gone, as is a storage policy; check with `dfs quota ls`, "
                      "`dfs snapshot schedule` and `dfs policy ls`",
                      true});
  }
  co_return kj::mv(notes_);
}

}  // namespace dfs
