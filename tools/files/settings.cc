// dfs settings.

#include "common/program/config.h"
#include "common/text/shell_text.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "fuse-client/vfs/load_limits.h"
#include "fuse-client/vfs/offsite.h"
#include "fuse-client/vfs/policies.h"
#include "fuse-client/vfs/quotas.h"
#include "tools/files/files.h"
#include "tools/files/refusal.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr const char* kSettingsHead = R"script(#!/bin/sh
# Storage policies, quotas, snapshot schedules and retention rules, from `dfs settings`.
# To restore the directory, as root:
#   sh THIS-FILE DIR policies   before the files, so that they are stored as their policies ask
#   sh THIS-FILE DIR            after the files
# If hard links between policies then fail, begin with `sh THIS-FILE DIR no-policies` instead.
dir=${1:?usage: sh $0 DIR [policies|no-policies]}
step=${2:-}
status=0
case $step in '' | policies | no-policies) ;; *) echo "$0: there is no step $step" >&2; exit 2 ;; esac
policy() {
  [ "$step" != no-policies ] || { dfs policy rm "$1" --yes 2> /dev/null; return 0; }
  [ "$step" != policies ] || (umask 077 && dfs mkdir -p "$1") || status=1
  dfs policy set "$@" --yes || status=1
}
schedule_of() {
  owner=$1 && shift
  dfs snapshot schedule "$@" --owner "$owner" 2> /dev/null && return
  echo "warning: user $owner may not schedule snapshots of $1, so root does" >&2
  dfs snapshot schedule "$@" || status=1
}
)script";

std::string limitWord(uint64_t limit) {
  return limit == 0 ? "none" : std::to_string(limit);
}

class SettingsScript {
  // In an order in which each is allowed: a user cannot set a schedule under a quota or an enforced
  // rule, and whether a rule is allowed depends on the enforced ones above it.
 public:
  void add(const PathSettings& one) {  // parents first
    auto place = "\"$dir\"" + (one.path.empty() ? "" : shellQuoted("/" + one.path));
    if (auto policy = one.policy) {
      // With all options, so that it does not depend on the policy that encloses the copy.
      auto replicas = policy->replicas == 0 ? "default" : std::to_string(policy->replicas);
      policies_ += "policy " + place + " --replicas " + replicas + " --class " +
                   className(policy->storageClass) + " --cold " + coldName(one.cold.code) +
                   (one.cold ? " --after " + exactDuration(one.cold.afterSec) : "") + "\n";
    }
    for (auto& schedule : one.schedules) {
      auto words = place + " --every " + exactDuration(schedule.everySec) + " --keep " +
                   std::to_string(schedule.keep);
      schedules_ += schedule.uid == 0
                        ? command("snapshot schedule " + words)
                        : "schedule_of " + std::to_string(schedule.uid) + " " + words + "\n";
    }
    addQuota(place, one.limit);
    addQuota(place + " --each", one.eachLimit);
    if (auto rule = one.keepRule) {
      rest_ += command("keep " + place + " --days " + std::to_string(rule->days) + " --min-age " +
                       std::to_string(rule->minAgeSec) + "s" +
                       (rule->enforced.value_or(false) ? " --enforce" : ""));
    }
  }

  void add(const LoadLimit& limit) {
    auto subject = limit.machine.empty() ? "--user " + std::to_string(limit.uid)
                                         : "--machine=" + shellQuoted(limit.machine);
    auto& rates = limit.perSec;
    rest_ += command("limit set " + subject + " --ops " + limitWord(rates.operations) + " --read " +
                     limitWord(rates.bytesRead) + " --write " + limitWord(rates.bytesWritten) +
                     " \"$dir\"");
  }

  void addOmission(const std::string& text, bool fails) {
    rest_ += "echo " + shellQuoted(text) + " >&2" + (fails ? "; status=1\n" : "\n");
  }

  std::string text() const {
    auto conversion = policies_.empty() ? "" : command("policy apply \"$dir\" --yes --quiet");
    return kSettingsHead + policies_ + "[ -z \"$step\" ] || exit $status\n" + conversion +
           schedules_ + rest_ + "exit $status\n";
  }

 private:
  static std::string command(const std::string& words) { return "dfs " + words + " || status=1\n"; }

  void addQuota(const std::string& place, Usage limit) {
    if (limit.isZero()) return;
    auto bytes = limitWord(limit.bytes) + (limit.bytes == 0 ? "" : "B");
    rest_ += command("quota set " + place + " " + bytes + " --inodes " + limitWord(limit.inodes));
  }

  std::string policies_, schedules_, rest_;
};

class SettingsExport {
 public:
  SettingsExport(Job& job, Operand top) : job_(job), vfs_(job.tree().vfs()), top_(kj::mv(top)) {}

  Task<void> run() {
    auto directory = co_await job_.findDirectory(top_, kToSearch);
    auto all = co_await job_.remote().answered(
        vfs_.offsite().settingsBelow(directory->ino, job_.tree().caller()));
    explainRefusal(top_, all.err(),
                   {{Errno::PERM, "only an administrator can export the settings"}});
    std::ranges::stable_sort(*all, {}, &PathSettings::path);
    if (all->empty() || !all->front().path.empty()) all->emplace(all->begin());
    co_await addInherited(directory->ino, all->front());
    for (auto& one : *all) {
      if (one.path.size() < kTargetBytesMax) {
        script_.add(one);
      } else {
        script_.addOmission("the settings of a directory with too long a path are missing", true);
        job_.failed(kExitPartial, top_.given + ": a directory's path is too long; it is left out");
      }
    }
    co_await noteEnclosingQuota(directory);
    co_await addLoadLimits(directory->ino == kRootInode);
    co_await job_.print(script_.text());
  }

 private:
  void omit(const std::string& what) {
    job_.progress().say("dfs: " + top_.given + ": not included: " + what);
    script_.addOmission("not restored: " + what, false);
  }

  Task<void> addInherited(InodeId directory, PathSettings& top) {
    auto policy = co_await unlessRefused(job_, vfs_.policies().nearest(directory), top_);
    if (policy.directory) {
      top.policy = policy.policy;
      top.cold = policy.cold;
    }
    auto usage = co_await job_.remote().answered(
        vfs_.quotas().usage(directory, Quotas::Freshness::COMMITTED));
    explainRefusal(top_, usage.err());
    if (usage->isDefault) top.limit = usage->limit;
  }

  Task<void> noteEnclosingQuota(HeldInode directory) {
    auto above = directory;
    if (directory->ino != vfs_.root())
      above = co_await job_.remote().must(
          hold(job_.tree().host(), vfs_.lookup(directory->ino, "..")), top_.given);
    auto space = co_await job_.remote().must(vfs_.statfs(above->ino), top_.given);
    if (space.quota && space.quota != directory->ino)
      omit("the quota of a directory above, which `dfs quota get` shows");
  }

  Task<void> addLoadLimits(bool isWholeCluster) {
    auto limits = co_await job_.remote().answered(vfs_.loadLimits().list(job_.tree().caller()));
    explainRefusal(top_, limits.err());
    std::erase_if(limits->entries, [](auto& one) { return one.limit.untilSec != 0; });
    if (isWholeCluster) {
      for (auto& one : limits->entries) script_.add(one.limit);
    } else if (!limits->entries.empty()) {
      omit(counted(limits->entries.size(), "load limit", "load limits") +
           " of the whole cluster, which the settings of its root have");
    }
  }

  Job& job_;
  Vfs& vfs_;
  const Operand top_;
  SettingsScript script_;
};

}  // namespace

Task<void> exportSettings(Job& job, const FileOptions&, Operand operand) {
  SettingsExport settings(job, kj::mv(operand));
  co_await settings.run();
}

}  // namespace dfs
