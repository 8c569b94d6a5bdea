// dfs policy set, show, ls and rm.

#include "tools/files/policies.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "common/text/shell_text.h"
#include "common/text/size_text.h"
#include "fuse-client/vfs/quotas.h"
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

std::string toleranceText(const PolicyOutlook& outlook) {
  if (outlook.diskFailures == 0) return "no failure: a lost disk loses files";
  auto disks = "the loss of " + counted(outlook.diskFailures, "disk", "disks");
  if (outlook.hostFailures == 0) return disks + ", but not of a machine";
  return disks + " or " + counted(outlook.hostFailures, "machine", "machines");
}

std::string outlookText(const Operand& operand, StoragePolicy policy,
                        const PolicyOutlook& outlook) {
  auto replicas = counted(outlook.replicas, "replica", "replicas");
  if (policy.replicas == 0) replicas += " (the cluster's count)";
  auto text = shown(operand.given) + ": " + replicas + ", class " + className(policy.storageClass) +
              "\n  space      " + amountOf(outlook.bytesFree) + " free of " +
              amountOf(outlook.bytes) + "\n  survives   " + toleranceText(outlook) + "\n";
  if (!outlook.obstacle.empty()) text += "  not met    " + shown(outlook.obstacle) + "\n";
  return text;
}

JsonRecord policyRecord(const std::string& path, StoragePolicy policy) {
  auto record = JsonRecord().text("path", path).number("replicas", policy.replicas);
  return record.text("class", className(policy.storageClass));
}

JsonRecord outlookRecord(const Operand& operand, StoragePolicy policy,
                         const PolicyOutlook& outlook) {
  auto record = policyRecord(operand.given, policy).number("effectiveReplicas", outlook.replicas);
  record.number("bytes", outlook.bytes).number("bytesFree", outlook.bytesFree);
  record.number("diskFailures", outlook.diskFailures).number("hostFailures", outlook.hostFailures);
  return record.text("obstacle", outlook.obstacle);
}

JsonRecord withScanResult(JsonRecord record, const DirectoryPolicy& found) {
  record.number("misplacedBytes", found.misplacedBytes);
  record.number("underReplicatedBytes", found.underReplicatedBytes);
  return record.flag("scanned", found.isScanned);
}

std::string misplacedText(const DirectoryPolicy& found) {
  if (found.misplacedBytes == 0) return found.isScanned ? "none" : "not counted yet";
  auto text = (found.isScanned ? "" : "at least ") + amountOf(found.misplacedBytes);
  if (found.underReplicatedBytes == 0) return text;
  return text + " (" + amountOf(found.underReplicatedBytes) + " with too few replicas)";
}

bool lowersRedundancy(const PolicyPlan& plan) {
  return plan.after.replicas < plan.before.replicas ||
         plan.after.diskFailures < plan.before.diskFailures ||
         plan.after.hostFailures < plan.before.hostFailures;
}

Task<void> consentToLowering(Job& job, const FileOptions& options, Operand operand,
                             PolicyPlan plan) {
  if (options.yes || !lowersRedundancy(plan)) co_return;
  auto warning = operand.given + ": this lowers redundancy, from " +
                 counted(plan.before.replicas, "replica", "replicas") + " surviving " +
                 toleranceText(plan.before) + " to " + std::to_string(plan.after.replicas) +
                 " surviving " + toleranceText(plan.after);
  if (options.confirm == nullptr)
    failCommand(kExitUnsafe, warning + "; repeat the command with --yes");
  co_await askUser(job, options, warning + ". Go on?");
}

Task<uint64_t> unconvertedAtMost(Job& job, InodeId directory, DirectoryPolicy old,
                                 StoragePolicy now, Operand operand) {
  // Only a walk or the leader's next scan knows exactly, and either may take long.
  auto usage = co_await unlessRefused(
      job, job.tree().vfs().quotas().usage(directory, Quotas::Freshness::COMMITTED), operand);
  bool acceptsAsBefore = now.accepts({old.policy.storageClass, old.policy.replicas});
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
  auto plan = co_await planPolicy(job, directory->ino, wanted, operand);
  if (!removes && !plan.after.obstacle.empty())
    failCommand(kExitFailed, operand.given + ": " + plan.after.obstacle);
  co_await consentToLowering(job, options, operand, plan);
  auto err = co_await job.remote().answered(
      job.tree().vfs().policies().set(directory->ino, wanted, old.policy, job.tree().caller()));
  explainPolicyRefusal(operand, err);

  auto unconverted = co_await unconvertedAtMost(job, directory->ino, old, plan.policy, operand);
  auto record = outlookRecord(operand, plan.policy, plan.after);
  record.number("unconvertedBytesMax", unconverted);
  auto text = job.paragraph() + outlookText(operand, plan.policy, plan.after);
  if (unconverted > 0) {
    text += "  up to " + amountOf(unconverted) + " of existing data is not converted yet: run " +
            shown(applyCommand(operand)) + "\n";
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
      {{Errno::NOT_SUP,
        "this cluster has no storage policies yet; upgrade its name servers, then run `dfs upgrade "
        "finalize`"},
       {Errno::CHANGED, "somebody has changed its policy meanwhile; see `dfs policy show`"},
       {Errno::RANGE, "the stores can no longer meet this policy; see `dfs status`"},
       {Errno::NO_SPACE, "the cluster has no room for another policy"}});
}

Task<PolicyPlan> planPolicy(Job& job, InodeId directory, std::optional<StoragePolicy> policy,
                            Operand operand) {
  auto plan = co_await job.remote().answered(job.tree().vfs().policies().plan(directory, policy));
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
  bool isDefault = !found.directory;
  std::string source;
  if (!isDefault) source = co_await pathOfAncestor(job, directory, operand, found.directory);
  if (options.json) {
    auto record = withScanResult(outlookRecord(operand, found.policy, plan.after), found);
    record.flag("default", isDefault).flag("own", found.directory == directory->ino);
    co_return co_await job.print(job.records().next(record.text("source", source)));
  }
  if (isDefault) source = "no directory: this is the default";
  if (source.empty()) source = "a directory above the root of this mount";
  auto text = job.paragraph() + outlookText(operand, found.policy, plan.after);
  text += "  set on     " + shown(source) + "\n  misplaced  " + misplacedText(found);
  if (found.misplacedBytes > 0) text += " at the last scan; `dfs policy apply` converts it";
  co_await job.print(text + "\n");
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
  std::map<StoragePolicy, std::string> obstacles;
  for (auto& one : *all) {
    if (!obstacles.contains(one.policy)) {
      auto plan = co_await planPolicy(job, directory->ino, one.policy, operand);
      obstacles[one.policy] = plan.after.obstacle;
    }
    auto& obstacle = obstacles[one.policy];
    auto path = operand.below(one.path.empty() ? "" : "/" + one.path).given;
    if (options.json) {
      auto record = policyRecord(path, one.policy).text("obstacle", obstacle);
      text += job.records().next(withScanResult(record, one));
    } else {
      if (!obstacle.empty()) unmet.push_back(kj::str(path, ": not met: ", obstacle));
      rows.push_back({one.policy.replicas == 0 ? "default" : std::to_string(one.policy.replicas),
                      className(one.policy.storageClass), misplacedText(one), path});
    }
  }
  if (!options.json) text = job.paragraph() + tableText(kj::mv(rows));
  co_await job.print(text);
  for (auto& line : unmet) job.progress().say(line.cStr());
}

}  // namespace dfs
