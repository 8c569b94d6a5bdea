// dfs policy set, show, ls and rm.

#include "tools/files/policies.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/cold_text.h"
#include "common/text/name_text.h"
#include "common/text/shell_text.h"
#include "common/text/size_text.h"
#include "fuse-client/vfs/quotas.h"
#include "tools/files/cold_report.h"
#include "tools/files/refusal.h"

#include <algorithm>
#include <cstring>
#include <map>

namespace dfs {
namespace {

std::string amountOf(uint64_t bytes) {
  return sizeText(static_cast<double>(bytes));
}

Task<DirectoryPolicy> policyAt(Job& job, InodeId directory, Operand operand) {
  auto found = co_await job.remote().answered(job.tree().vfs().policies().nearest(directory));
  explainPolicyRefusal(operand, found.err());
  co_return kj::mv(*found);
}

std::string outlookText(const Operand& operand, const PolicyPlan& plan) {
  auto policy = plan.policy;
  auto& outlook = plan.after;
  auto replicas = counted(outlook.replicas, "replica", "replicas");
  if (policy.replicas == 0) replicas += " (the cluster's count)";
  auto text = shown(operand.given) + ": " + replicas + ", class " + className(policy.storageClass) +
              "\n  space      " + amountOf(outlook.bytesFree) + " free of " +
              amountOf(outlook.bytes) + "\n  survives   " + Tolerance(outlook).text() + "\n";
  if (!outlook.obstacle.empty()) text += "  not met    " + shown(outlook.obstacle) + "\n";
  return text + coldOutlookText(plan);
}

JsonObject policyRecord(const std::string& path, StoragePolicy policy, ColdRule cold) {
  JsonObject record{{"path", path}, {"replicas", policy.replicas}};
  record["class"] = className(policy.storageClass);
  record.update({{"cold", coldName(cold.code)}, {"afterSec", cold.afterSec}});
  return record;
}

JsonObject outlookRecord(const Operand& operand, const PolicyPlan& plan) {
  auto& outlook = plan.after;
  auto record = policyRecord(operand.given, plan.policy, plan.cold);
  record["effectiveReplicas"] = outlook.replicas;
  record.update({{"bytes", outlook.bytes}, {"bytesFree", outlook.bytesFree}});
  record.update({{"diskFailures", outlook.diskFailures}, {"hostFailures", outlook.hostFailures}});
  if (outlook.hasZones) record["zoneFailures"] = outlook.zoneFailures;
  addColdOutlook(plan, record);
  record["obstacle"] = outlook.obstacle;
  return record;
}

JsonObject withScanResult(JsonObject record, const DirectoryPolicy& found) {
  record["misplacedBytes"] = found.misplacedBytes;
  record["underReplicatedBytes"] = found.underReplicatedBytes;
  addColdProgress(found, record);
  record["scanned"] = found.isScanned;
  return record;
}

void hideFigures(DirectoryPolicy& found) {  // as the name server does in a list
  found.isScanned = false;
  found.misplacedBytes = found.underReplicatedBytes = 0;
  found.coldProgress = {};
  found.hidesFigures = true;
}

std::string misplacedText(const DirectoryPolicy& found) {
  if (found.hidesFigures) return "not shown to you";
  if (found.misplacedBytes == 0) return found.isScanned ? "none" : "not counted yet";
  auto text = (found.isScanned ? "" : "at least ") + amountOf(found.misplacedBytes);
  if (found.underReplicatedBytes == 0) return text;
  return text + " (" + amountOf(found.underReplicatedBytes) + " with too few replicas)";
}

std::string loweringText(const PolicyPlan& plan) {  // empty: redundancy does not fall
  Tolerance before(plan.before), after(plan.after);
  if (plan.after.replicas < plan.before.replicas || after.isBelow(before)) {
    return "from " + counted(plan.before.replicas, "replica", "replicas") + " surviving " +
           before.text() + " to " + std::to_string(plan.after.replicas) + " surviving " +
           after.text();
  }
  Tolerance coldBefore(plan.before, plan.coldBefore), coldAfter(plan.after, plan.coldAfter);
  if (!coldAfter.isBelow(coldBefore)) return "";
  return "for unchanged data from surviving " + coldBefore.text() + " to surviving " +
         coldAfter.text();
}

void refuseUnmet(const Operand& operand, const PolicyPlan& plan, bool changesOnlyCold) {
  if (!changesOnlyCold && !plan.after.obstacle.empty())
    failCommand(kExitFailed, operand.given + ": " + plan.after.obstacle);
  if (plan.coldAfter.code != plan.coldBefore.code && !plan.coldAfter.obstacle.empty())
    failCommand(kExitFailed, operand.given + ": " + plan.coldAfter.obstacle);
}

Task<void> consentToLowering(Job& job, const FileOptions& options, Operand operand,
                             PolicyPlan plan) {
  auto lowering = loweringText(plan);
  if (options.yes || lowering.empty()) co_return;
  auto warning = operand.given + ": this lowers redundancy, " + lowering;
  if (options.confirm == nullptr)
    failCommand(kExitUnsafe, warning + "; repeat the command with --yes");
  co_await askUser(job, options, warning + ". Go on?");
}

Task<uint64_t> unconvertedAtMost(Job& job, InodeId directory, DirectoryPolicy old, PolicyPlan plan,
                                 Operand operand) {
  // Only a walk or the leader's next scan knows exactly, and either may take long.
  auto usage = co_await unlessRefused(
      job, job.tree().vfs().quotas().usage(directory, Quotas::Freshness::COMMITTED), operand);
  auto storageClass = plan.policy.storageClass;
  bool acceptsAsBefore =
      plan.after.replicas == plan.before.replicas &&
      (storageClass == StorageClass::ANY ||
       (storageClass == old.policy.storageClass && (!old.cold || plan.cold == old.cold)));
  if (!acceptsAsBefore || !old.isScanned) co_return usage.used.bytes;
  co_return std::min(usage.used.bytes, old.misplacedBytes);
}

Task<void> changePolicy(Job& job, const FileOptions& options, Operand operand, bool removes) {
  job.tree().followOnlyTrustedLinks();  // an administrator need not be root
  auto directory = co_await job.findDirectory(operand);
  auto old = co_await policyAt(job, directory->ino, operand);
  if (removes && old.directory != directory->ino)
    failCommand(kExitNotFound, operand.given + ": it has no policy of its own");
  co_await requireAdministrator(job, operand, "change policies");
  std::optional<StoragePolicy> wanted;
  if (!removes) {
    wanted = {options.storageClass.value_or(old.policy.storageClass),
              options.replicas.value_or(old.policy.replicas)};
  }
  ColdChange cold{.expected = old.cold};
  if (!options.cold.isEmpty()) cold.rule = options.cold.over(old.cold);
  if (options.cold.afterSec && cold.rule == ColdRule())
    failCommand(kExitUsage,
                operand.given + ": --after needs --cold hdd, or a code like --cold 4+2");
  auto plan = co_await planPolicy(job, directory->ino, wanted, operand, cold.rule);
  if (!removes)
    refuseUnmet(operand, plan,
                cold.rule && old.directory == directory->ino && wanted == old.policy);
  co_await consentToLowering(job, options, operand, plan);
  auto err = co_await job.remote().answered(job.tree().vfs().policies().set(
      directory->ino, wanted, old.policy, job.tree().caller(), cold));
  explainPolicyRefusal(operand, err);

  auto unconverted = co_await unconvertedAtMost(job, directory->ino, old, plan, operand);
  auto record = outlookRecord(operand, plan);
  record["unconvertedBytesMax"] = unconverted;
  auto text = job.paragraph() + outlookText(operand, plan);
  if (unconverted > 0) {
    text += "  up to " + amountOf(unconverted) + " of existing data is not converted yet: run " +
            shown(applyCommand(operand)) + "\n";
  }
  if (plan.cold != old.cold) {
    text += !plan.cold                                    ? "  cold data returns to replicas"
            : old.cold && old.cold.code != plan.cold.code ? "  cold data takes its new form"
                                                          : "  data becomes cold";
    text +=
        " in the background; `dfs policy show` tells the progress\n"
        "  no history expires for that: it waits where space is short\n";
  }
  if (options.json) text = job.records().next(record);
  co_await job.print(text);
}

Task<std::string> pathOfAncestor(Job& job, HeldInode directory, Operand place, InodeId ancestor) {
  // Empty: it lies above the root of the tree.
  auto& vfs = job.tree().vfs();
  while (directory->ino != ancestor) {
    if (directory->ino == vfs.root()) co_return "";
    directory = co_await job.remote().must(
        hold(job.tree().host(), vfs.lookup(directory->ino, "..")), place.given);
    place = co_await job.nameOfParent(place, directory->ino);
  }
  co_return place.given;
}

}  // namespace

std::string describePolicy(StoragePolicy policy) {
  auto replicas = policy.replicas == 0 ? "the cluster's replica count"
                                       : counted(policy.replicas, "replica", "replicas");
  return replicas + ", class " + className(policy.storageClass);
}

std::string applyCommand(const Operand& directory) {
  auto word = (directory.given.starts_with("-") ? "./" : "") + directory.given;
  auto isPlain = [](unsigned char c) { return isalnum(c) != 0 || strchr("/._-:", c) != nullptr; };
  if (!std::ranges::all_of(word, isPlain)) word = shellQuoted(word);
  return "`dfs policy apply " + word + "`";
}

void explainPolicyRefusal(const Operand& operand, Errno err) {
  explainRefusal(
      operand, err,
      {{Errno::CHANGED, "somebody has changed its policy meanwhile; see `dfs policy show`"},
       {Errno::RANGE, "the stores can no longer meet this policy; see `dfs status`"},
       {Errno::NO_SPACE, "the cluster has no room for another policy"}});
}

Task<PolicyPlan> planPolicy(Job& job, InodeId directory, std::optional<StoragePolicy> policy,
                            Operand operand, std::optional<ColdRule> cold) {
  auto plan =
      co_await job.remote().answered(job.tree().vfs().policies().plan(directory, policy, cold));
  explainPolicyRefusal(operand, plan.err());
  co_return kj::mv(*plan);
}

Task<void> askUser(Job& job, const FileOptions& options, std::string question) {
  // On a thread: a person may take longer than a session may be silent.
  job.progress().clear();
  auto asking = job.remote().files().run([&options, &question]() { options.confirm(question); });
  co_await kj::mv(asking);
}

Task<void> setPolicy(Job& job, const FileOptions& options, Operand operand) {
  return changePolicy(job, options, kj::mv(operand), false);
}

Task<void> removePolicy(Job& job, const FileOptions& options, Operand operand) {
  return changePolicy(job, options, kj::mv(operand), true);
}

Task<void> showPolicy(Job& job, const FileOptions& options, Operand operand) {
  auto directory = co_await job.findDirectory(operand, kToSearch);
  auto found = co_await policyAt(job, directory->ino, operand);
  auto plan = co_await planPolicy(job, directory->ino, found.policy, operand);
  auto mayList = co_await job.tree().may(*directory, kToRead);
  if (mayList != Errno::OK) hideFigures(found);
  bool isDefault = !found.directory;
  std::string source;
  if (!isDefault) source = co_await pathOfAncestor(job, directory, operand, found.directory);
  if (options.json) {
    auto record = withScanResult(outlookRecord(operand, plan), found);
    record.update({{"default", isDefault}, {"own", found.directory == directory->ino}});
    record["source"] = source;
    co_return co_await job.print(job.records().next(record));
  }
  if (isDefault) source = "no directory: this is the default";
  if (source.empty()) source = "a directory above the root of this mount";
  auto text = job.paragraph() + outlookText(operand, plan);
  text += "  set on     " + shown(source) + "\n  misplaced  " + misplacedText(found);
  if (found.misplacedBytes > 0) text += " at the last scan; `dfs policy apply` converts it";
  co_await job.print(text + "\n" + coldProgressText(found));
}

Task<void> listPolicies(Job& job, const FileOptions& options, Operand operand) {
  auto directory = co_await job.findDirectory(operand, kToRead | kToSearch);
  auto all = co_await job.remote().answered(
      job.tree().vfs().policies().list(directory->ino, job.tree().caller()));
  explainPolicyRefusal(operand, all.err());
  if (all->empty() && !options.json)
    co_return job.progress().say(operand.given + ": no policies at or below it");
  std::ranges::sort(*all, {}, &DirectoryPolicy::path);
  std::string text;
  std::vector<kj::String> unmet;
  std::vector<Cells> rows = {{"REPLICAS", "CLASS", "MISPLACED", "DIRECTORY"}};
  bool showsCold = std::ranges::any_of(*all, [](auto& one) { return !coldFigures(one).empty(); });
  if (showsCold) rows[0].insert(rows[0].end() - 1, {"COLD", "DATA"});
  std::map<StoragePolicy, std::string> obstacles;
  for (auto& one : *all) {
    if (!obstacles.contains(one.policy)) {
      auto plan = co_await planPolicy(job, directory->ino, one.policy, operand);
      obstacles[one.policy] = plan.after.obstacle;
    }
    auto& obstacle = obstacles[one.policy];
    auto path = operand.below(one.path.empty() ? "" : "/" + one.path).given;
    if (options.json) {
      auto record = policyRecord(path, one.policy, one.cold);
      record["obstacle"] = obstacle;
      text += job.records().next(withScanResult(record, one));
    } else {
      if (!obstacle.empty()) unmet.push_back(kj::str(path, ": not met: ", obstacle));
      rows.push_back({one.policy.replicas == 0 ? "default" : std::to_string(one.policy.replicas),
                      className(one.policy.storageClass), misplacedText(one), path});
      if (showsCold)
        rows.back().insert(rows.back().end() - 1, {coldRuleText(one.cold), coldFigures(one)});
      if (auto& why = one.coldProgress.obstacle; !why.empty())
        unmet.push_back(kj::str(path, ": held up: ", why));
    }
  }
  if (!options.json) text = job.paragraph() + tableText(kj::mv(rows));
  co_await job.print(text);
  for (auto& line : unmet) job.progress().say(line.cStr());
}

}  // namespace dfs
