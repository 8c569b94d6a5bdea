// dfs settings.

#include "common/program/config.h"
#include "common/text/shell_text.h"
#include "common/text/time_text.h"
#include "fuse-client/vfs/offsite.h"
#include "tools/files/files.h"
#include "tools/files/refusal.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr const char* kSettingsHead = R"(#!/bin/sh
# Storage policies, quotas, snapshot schedules and retention rules, from `dfs settings`.
# To set them on a restored copy of the directory, as an administrator: sh THIS-FILE DIR
dir=${1:?usage: sh $0 DIR}
status=0
)";

std::string commandsFor(const PathSettings& one) {
  auto place = "\"$dir\"" + (one.path.empty() ? "" : shellQuoted("/" + one.path));
  std::string text;
  auto add = [&](const char* verb, const std::string& rest) {
    text += std::string("dfs ") + verb + " " + place + " " + rest + " || status=1\n";
  };
  auto limitText = [](uint64_t limit) { return limit == 0 ? "none" : std::to_string(limit); };
  if (auto policy = one.policy) {
    // With all options, so that it does not depend on the policy that encloses the copy.
    auto replicas = policy->replicas == 0 ? "default" : std::to_string(policy->replicas);
    auto cold = " --cold " + coldName(one.cold.code);
    if (one.cold) cold += " --after " + exactDuration(one.cold.afterSec);
    add("policy set",
        "--replicas " + replicas + " --class " + className(policy->storageClass) + cold + " --yes");
  }
  if (!one.limit.isZero())
    add("quota set", limitText(one.limit.bytes) + " --inodes " + limitText(one.limit.inodes));
  if (auto each = one.eachLimit; !each.isZero())
    add("quota set", "--each " + limitText(each.bytes) + " --inodes " + limitText(each.inodes));
  for (auto& schedule : one.schedules) {
    add("snapshot schedule",
        "--every " + exactDuration(schedule.everySec) + " --keep " + std::to_string(schedule.keep));
  }
  if (one.keepRule) {
    add("keep", "--days " + std::to_string(one.keepRule->days) + " --min-age " +
                    std::to_string(one.keepRule->minAgeSec) + "s" +
                    (one.keepRule->enforced.value_or(false) ? " --enforce" : ""));
  }
  return text;
}

}  // namespace

Task<void> exportSettings(Job& job, const FileOptions&, Operand operand) {
  auto directory = co_await job.findDirectory(operand, kToSearch);
  auto all = co_await job.remote().answered(
      job.tree().vfs().offsite().settingsBelow(directory->ino, job.tree().caller()));
  explainRefusal(
      operand, all.err(),
      {{Errno::PERM, "only an administrator can export the settings"},
       {Errno::NOT_SUP, "this cluster cannot export settings; upgrade its name servers"}});
  // Parents first: whether a rule is allowed depends on the enforced ones above it.
  std::ranges::stable_sort(*all, {}, &PathSettings::path);
  std::string text = kSettingsHead;
  for (auto& one : *all) {
    if (one.path.size() < kTargetBytesMax) {
      text += commandsFor(one);
    } else {
      text += "echo 'the settings of a directory with too long a path are missing' >&2; status=1\n";
      job.failed(kExitPartial, operand.given + ": a directory's path is too long; it is left out");
    }
  }
  co_await job.print(text + "exit $status\n");
}

}  // namespace dfs
