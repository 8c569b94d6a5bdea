// Puts the command line together, with the verbs that are about `dfs` itself.

#include "common/host/launch.h"
#include "common/program/command_failure.h"
#include "common/program/process.h"
#include "tools/dfs/command_table.h"
#include "tools/dfs/verb.h"

#include <unistd.h>
#include <nlohmann/json.hpp>

#include <iostream>
#include <memory>

namespace dfs {
namespace {

int showHelp(const CLI::App& app, std::vector<std::string> words) {
  const auto* at = &app;
  for (const auto& word : words) {
    at = verbNamed(*at, word);
    if (at == nullptr)
      failCommand(kExitUsage, "there is no command \"" + word + "\"; try `dfs help`");
  }
  // Some commands are other programs, which describe themselves.
  words.insert(words.begin(), "dfs");
  words.emplace_back("--help");
  execv("/proc/self/exe", argvOf(words).data());
  failCommand(kExitFailed, "/proc is not mounted; add --help to the command instead");
}

void addHelp(Tool& tool) {
  auto words = std::make_shared<std::vector<std::string>>();
  auto* verb = tool.app.add_subcommand("help", "Describe a command");
  auto* command = verb->add_option("command", *words, "Like `snapshot restore`")->type_name("WORD");
  auto* all =
      verb->add_flag("--all")
          ->description("List all commands, with their scope and how they get consent")
          ->excludes(command);
  verb->footer("Example:\n  dfs help snapshot restore");
  tool.setAction(verb, [&tool, words, all]() {
    if (all->count() == 0) return showHelp(tool.app, *words);
    std::cout << commandTableText();
    return kExitOk;
  });
}

void addVersion(Tool& tool) {
  auto json = std::make_shared<bool>(false);
  auto verb = tool.app.add_subcommand("version", "Print the version");
  verb->add_flag("--json", *json, "Print JSON");
  tool.setAction(verb, [json]() {
    if (*json) {
      std::cout << nlohmann::json{{"schema", 1}, {"version", versionText()}}.dump() << "\n";
    } else {
      std::cout << "dfs " << versionText() << "\n";
    }
    return kExitOk;
  });
}

void groupVerbs(CLI::App& app) {
  // Shell completion finds the verbs in --help under the headings that end in "commands".
  auto group = [&app](const char* heading, std::initializer_list<const char*> verbs) {
    for (auto verb : verbs) app.get_subcommand(verb)->group(heading);
  };
  group("Setup commands", {"init", "join", "leave", "config"});
  group("Security commands", {"invite", "machine", "security"});
  group("Status and diagnosis commands",
        {"status", "health", "where", "top", "stats", "why", "locks", "bench", "version", "help"});
  group("Administration commands", {"fsck", "lost", "set-aside", "give-up-disk", "node", "classes",
                                    "group", "upgrade", "replicas", "scrub", "limit"});
  group("File commands", {"put", "get", "ls", "cat", "info", "cp", "mv", "rm", "mkdir", "watch"});
  group("Trash and version commands", {"trash", "log", "restore", "keep"});
  group("Quota, policy and snapshot commands", {"du", "quota", "policy", "snapshot"});
  group("Mount commands", {"sync", "warm", "remount", "umount"});
  group("Backup and recovery commands", {"mirror", "settings", "dump", "load", "rescue"});
  group("HTTP commands", {"serve", "token"});
  group("Development commands", {"dev"});
}

}  // namespace

const CLI::App* verbNamed(const CLI::App& family, const std::string& word) {
  // Not an alias, which the help, and so the shells' completion, would show.
  auto name = word == "list" ? "ls" : word;
  auto named =
      family.get_subcommands([&name](const CLI::App* verb) { return verb->check_name(name); });
  return named.empty() ? nullptr : named.front();
}

std::string commandName(const CLI::App& verb) {
  const auto* parent = verb.get_parent();
  return parent->get_parent() == nullptr ? verb.get_name()
                                         : commandName(*parent) + " " + verb.get_name();
}

void addAllVerbs(Tool& tool) {
  addSetup(tool);
  addSecurity(tool);
  addStatus(tool);
  addHealth(tool);
  addWhere(tool);
  addFsck(tool);
  addLost(tool);
  addTransfer(tool);
  addFiles(tool);
  addPast(tool);
  addQuota(tool);
  addPolicy(tool);
  addSnapshot(tool);
  addMirror(tool);
  addSync(tool);
  addWarm(tool);
  addStats(tool);
  addTop(tool);
  addLimit(tool);
  addBench(tool);
  addWhy(tool);
  addLocks(tool);
  addRemount(tool);
  addUmount(tool);
  addSetAside(tool);
  addGiveUpDisk(tool);
  addNode(tool);
  addClasses(tool);
  addGroup(tool);
  addUpgrade(tool);
  addReplicas(tool);
  addScrub(tool);
  addBackup(tool);
  addServe(tool);
  addToken(tool);
  addConfig(tool);
  addDev(tool);
  addVersion(tool);
  addHelp(tool);
  groupVerbs(tool.app);
}

}  // namespace dfs
