#pragma once
// What the verbs of `dfs` share: the command's frame, and how they find and reach a cluster.
//
// Thread: main's. Each verb is one file that adds itself to the command line with add...(); the chosen one's action runs after
// parsing and returns the exit code (dfs(1): 0 ok, 1 failed, 2 usage, 3 partial, 4 not found, 5 denied, 6 unreachable, 7 timeout,
// 8 unsafe).

#include "common/program/cli11.h"
#include "common/program/config.h"
#include "tools/admin/cluster_client.h"

#include <functional>
#include <string>
#include <vector>

namespace dfs {

struct Tool {
  CLI::App& app;
  Where where;
  std::function<int()> action;  // of the verb that was chosen
  CLI::App* chosen = nullptr;   // that verb

  void setAction(CLI::App* verb, std::function<int()> run, std::function<void()> sortWords = {}) {
    // The command line owns these and what they capture, such as the values of the verb's options.
    // sortWords: moves a path that stands in the place of another argument into `where`.
    verb->callback([this, verb, run = kj::mv(run), sortWords = kj::mv(sortWords)]() {
      if (chosen != nullptr) return;  // a verb below this one, whose callback has run first
      action = run;
      chosen = verb;
      if (sortWords) sortWords();
    });
  }
  CLI::App* addFamily(const char* name, const char* help) {  // a word that a verb must follow
    return app.add_subcommand(name, help)->require_subcommand(1);
  }
};

void addAllVerbs(Tool& tool);
const CLI::App* verbNamed(const CLI::App& family, const std::string& word);  // null: there is none
std::string commandName(const CLI::App& verb);  // "node drain", as in command_table.h

void addSetup(Tool& tool);
void addSecurity(Tool& tool);
void addStatus(Tool& tool);
void addHealth(Tool& tool);
void addWhere(Tool& tool);
void addFsck(Tool& tool);
void addLost(Tool& tool);
void addSetAside(Tool& tool);
void addTransfer(Tool& tool);
void addFiles(Tool& tool);
void addPast(Tool& tool);
void addQuota(Tool& tool);
void addPolicy(Tool& tool);
void addSnapshot(Tool& tool);
void addSnapshotRun(Tool& tool, CLI::App& snapshot);
void addMirror(Tool& tool);
void addSync(Tool& tool);
void addWarm(Tool& tool);
void addStats(Tool& tool);
void addTop(Tool& tool);
void addLimit(Tool& tool);
void addBench(Tool& tool);
void addWhy(Tool& tool);
void addLocks(Tool& tool);
void addRemount(Tool& tool);
void addUmount(Tool& tool);
void addGiveUpDisk(Tool& tool);
void addNode(Tool& tool);
void addNodeAdd(Tool& tool, CLI::App& node);
void addClasses(Tool& tool);
void addGroup(Tool& tool);
void addUpgrade(Tool& tool);
void addReplicas(Tool& tool);
void addScrub(Tool& tool);
void addBackup(Tool& tool);
void addServe(Tool& tool);
void addToken(Tool& tool);
void addConfig(Tool& tool);
void addDev(Tool& tool);

CLI::App* addClusterOptions(Tool& tool, CLI::App* verb, bool withPath);
// --root, --nameserver and, withPath, a path inside a mount as an optional argument.

const char* wordOf(MemberState state);  // of a store in a chain, as a JSON value

NodeInfo storeCalled(const View& view, const std::string& word);
// By its name, uuid or number. Throws (not found, usage) unless that means exactly one.

using StoreRenderer = std::string (*)(const std::vector<status::Store>& stores);
void listStores(Tool& tool, CLI::App* verb, StoreRenderer render);
// Makes it a verb that lists the stores of the name server's status, as a table or with --json.

int reportOrder(schema::Admin::OrderResults::Reader answer, bool planOnly, bool hintsAtYes = true);
// Prints the answer and returns the exit code. Throws (unsafe, failed) if the order was refused.

}  // namespace dfs
