// The command lines of dfs policy.

#include "common/program/command_failure.h"
#include "common/text/size_parser.h"
#include "common/text/time_text.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/file_verb.h"

#include <charconv>
#include <memory>

namespace dfs {
namespace {

struct PolicyWords {
  std::string replicas, storageClass, cold, after, round, timeout;
};

uint8_t policyReplicasCalled(const std::string& word) {
  if (word == "default") return 0;
  uint8_t count = 0;
  auto end = word.data() + word.size();
  if (std::from_chars(word.data(), end, count).ptr != end || count == 0 || count > kReplicasMax) {
    failCommand(kExitUsage, word + " is not a valid replica count; use a number from 1 to " +
                                std::to_string(kReplicasMax) + ", or default for the cluster's");
  }
  return count;
}

ColdOptions coldOptionsCalled(const PolicyWords& words) {
  ColdOptions cold;
  if (!words.cold.empty()) {
    cold.code = parseCold(words.cold);
    if (!cold.code) {
      failCommand(kExitUsage,
                  words.cold + " is not valid for --cold; use hdd, off, or a code from 2+1 to 8+3");
    }
  }
  if (!words.after.empty()) {
    cold.afterSec = durationCalled("--after", words.after);
    if (!cold.afterSec)
      failCommand(kExitUsage, words.after + " is not a valid duration; use one like 12h or 30d");
  }
  return cold;
}

void readPolicyWords(const PolicyWords& words, FileOptions& options) {
  if (!words.replicas.empty()) options.replicas = policyReplicasCalled(words.replicas);
  if (!words.storageClass.empty()) {
    options.storageClass = parseClass(words.storageClass);
    if (!options.storageClass)
      failCommand(kExitUsage, words.storageClass + " is not a class; use ssd, hdd or auto");
  }
  options.cold = coldOptionsCalled(words);
  if (!words.round.empty()) {
    auto bytes = parseSize(words.round);
    if (!bytes.ok() || *bytes < (1U << 20))
      failCommand(kExitUsage, words.round + " is not a valid round; use 1M or more, like 100G");
    options.roundBytes = *bytes;
  }
  if (!words.timeout.empty()) {
    options.timeoutSec = durationCalled("--timeout", words.timeout);
    if (!options.timeoutSec)
      failCommand(kExitUsage, words.timeout + " is not a valid duration; use one like 90s or 2h");
  }
}

void explainFirst(FileVerb& verb, const char* text) {
  verb.line->footer(std::string(text) + "\n\n" + verb.line->get_footer());
}

}  // namespace

void addPolicy(Tool& tool) {
  auto words = std::make_shared<PolicyWords>();
  auto policy = tool.addFamily(
      "policy", "Choose replicas, storage class and cold storage for directory trees");
  policy->footer(
      "Example:\n"
      "  dfs policy set /mnt/dfs/db --replicas 3 --class ssd\n"
      "  dfs policy apply /mnt/dfs/db --yes\n"
      "  dfs policy ls /mnt/dfs");

  auto& set = addVerb(
      tool, policy->add_subcommand("set", "Set the policy for new data, and for data that is cold"),
      setPolicy, Effect::CHANGES,
      "dfs policy set /mnt/dfs/db --replicas 3 --class ssd\n"
      "  dfs policy set /mnt/dfs/archive --cold 4+2 --after 7d\n"
      "  dfs policy set /mnt/dfs/scratch --replicas 1 --yes");
  set.operands("Directories")->required();
  set.option("--replicas", words->replicas, "N", "From 1 to 7, or default for the cluster's count");
  set.option("--class", words->storageClass, "CLASS",
             "ssd, hdd, or auto: small files on SSDs and large ones on hard disks");
  set.option("--cold", words->cold, "HOW",
             "For unchanged data: hdd, an erasure code from 2+1 to 8+3, or off");
  set.option("--after", words->after, "DURATION", "How long a file must be unchanged (30d)");
  explainFirst(set, "An omitted option is taken from the policy that applies there now.");

  auto& show =
      addVerb(tool, policy->add_subcommand("show", "Show the policy that applies to a directory"),
              showPolicy, Effect::READS, "dfs policy show /mnt/dfs/db/tables");
  show.operands("Directories");

  auto& ls = addVerb(tool, policy->add_subcommand("ls", "List the policies in a directory tree"),
                     listPolicies, Effect::READS, "dfs policy ls /mnt/dfs");
  ls.operands("Directories to search, including everything below them");

  auto& rm = addVerb(
      tool, policy->add_subcommand("rm", "Remove a directory's policy; the enclosing one applies"),
      removePolicy, Effect::CHANGES, "dfs policy rm /mnt/dfs/scratch");
  rm.operands("Directories")->required();

  auto& apply = addVerb(
      tool, policy->add_subcommand("apply", "Convert existing files to their policies, online"),
      applyPolicies, Effect::CHANGES, "dfs policy apply /mnt/dfs/db --yes");
  apply.oneDirectory();
  apply.flag("-y,--yes", apply.yes,
             "Do not ask; without this or a terminal only the plan is shown");
  apply.flag("--force", apply.force,
             "Go on even if history expires early, or no metadata backup can be taken");
  apply.option("--round", words->round, "SIZE",
               "Take a metadata backup and free the old blocks after at most this much (256G)");
  apply.offerProgress();
  explainFirst(apply,
               "It may be interrupted: the next run skips what is in place. Exit code 3: some\n"
               "files were skipped.");

  auto& wait = addVerb(
      tool, policy->add_subcommand("wait", "Wait until the files in a tree meet their policies"),
      awaitPolicies, Effect::READS, "dfs policy wait /mnt/dfs/db --timeout 2h");
  wait.oneDirectory();
  wait.option("--timeout", words->timeout, "DURATION",
              "Give up after this time; by default, after an hour without progress");
  explainFirst(wait,
               "Exit code 1: files need `dfs policy apply`, which is not running. 7: timeout.");

  for (auto* verb : {&set, &rm})
    verb->flag("-y,--yes", verb->yes, "Do not ask before lowering redundancy");
  for (auto* verb : {&set, &show, &ls, &rm, &apply, &wait}) {
    verb->offerJson();
    verb->prepare = [verb, words]() {
      readPolicyWords(*words, *verb);
      if (verb->step == setPolicy && !verb->replicas && !verb->storageClass && verb->cold.isEmpty())
        failCommand(kExitUsage, "give --replicas, --class, or both; or --cold or --after");
      if (isOnTerminal() && !verb->json) verb->confirm = confirm;
    };
  }
}

}  // namespace dfs
