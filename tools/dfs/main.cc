// dfs: looks after a cluster. One file for each verb.

#include "common/host/launch.h"
#include "common/program/command_failure.h"
#include "common/program/log.h"
#include "common/program/process.h"
#include "common/text/name_text.h"
#include "tools/dfs/command_table.h"
#include "tools/dfs/literal_words.h"
#include "tools/dfs/verb.h"
#include "tools/files/deputy.h"

#include <kj/debug.h>
#include <unistd.h>

#include <filesystem>
#include <iostream>

namespace dfs {
namespace {

std::string unknownVerb(const CLI::App& app, int argc, char** argv) {
  // A sentence about the first word that stands where a verb must, and is none; empty: there is no such word.
  const CLI::App* at = &app;
  for (int i = 1; i < argc && at->get_require_subcommand_min() > 0; ++i) {
    std::string word = argv[i];
    if (word.starts_with("-")) continue;
    const CLI::App* next = nullptr;
    std::vector<std::string> known;
    std::string list;
    for (auto verb : at->get_subcommands(nullptr)) {
      if (verb->check_name(word)) next = verb;
      known.push_back(verb->get_name());
      list += (list.empty() ? "" : ", ") + verb->get_name();
    }
    if (next == nullptr) {
      auto near = nearest(word, known);
      return "there is no command \"" + word + "\"" +
             (near.empty() ? "; the commands are " + list : "; did you mean \"" + near + "\"?");
    }
    at = next;
  }
  return "";
}

void spellVerbsAsNamed(const CLI::App& app, int argc, char** argv) {
  const auto* at = &app;
  for (int i = 1; i < argc && at != nullptr && at->get_require_subcommand_min() > 0; ++i) {
    at = verbNamed(*at, argv[i]);
    if (at != nullptr) argv[i] = const_cast<char*>(at->get_name().c_str());
  }
}

int perform(const Tool& tool) {
  const auto* row = findCommand(commandName(*tool.chosen));
  KJ_REQUIRE(row != nullptr, "this command has no row in the table of commands");
  try {
    if (row->scope == PathScope::CLUSTER) sayIfWholeCluster(tool.where);
    return tool.action();
  } catch (const std::filesystem::filesystem_error& e) {
    // Of the library's sentence a person needs the path and the reason.
    failCommand(exitCodeOf(e.code().value()), e.path1().string() + ": " + e.code().message());
  }
}

int run(int argc, char** argv) {
  CLI::App app("dfs: administer a DFS cluster and access its files");
  app.require_subcommand(1);
  app.set_version_flag("--version", std::string("dfs ") + versionText(),
                       "Print the version and exit");
  app.footer(
      "The cluster is selected by --root, --nameserver, a path inside a mount, or nameserver in "
      "/etc/dfs/client.toml.\n"
      "Exit codes: 0 ok, 1 failed, 2 usage, 3 partial, 4 not found, 5 denied, 6 unreachable, 7 "
      "timeout, 8 refused without --force.\n"
      "Run `dfs COMMAND --help` for details.");
  Tool tool{app, {}, {}};
  addAllVerbs(tool);
  spellVerbsAsNamed(app, argc, argv);
  try {
    parseLiterally(app, argc, argv);
  } catch (const CLI::ParseError& e) {
    if (e.get_exit_code() == 0) return app.exit(e);
    auto unknown = unknownVerb(app, argc, argv);
    std::cerr << "dfs: " << shown(unknown.empty() ? e.what() : unknown) << "\nTry 'dfs --help'.\n";
    return kExitUsage;
  }
  int code = kExitFailed;
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { code = perform(tool); })) {
    std::cerr << "dfs: " << sentenceOfFailure(*e) << "\n";
    return exitCodeOf(*e);
  }
  return code;
}

int runUmountHelper(int argc, char** argv) {
  // What umount(8) calls: umount.fuse.dfs DIRECTORY [-flnrv] [-N NAMESPACE] [-t TYPE].
  std::vector<std::string> words = {"dfs", "umount"};
  bool force = false;
  std::string directory;
  for (int i = 1; i < argc; ++i) {
    std::string word = argv[i];
    if (word.size() < 2 || word[0] != '-') {
      directory = word;
    } else if (word[1] == 'N' || word[1] == 't') {
      i += word.size() == 2 ? 1 : 0;
    } else {
      if (word.find('l') != std::string::npos) words.push_back("--lazy");
      force = force || word.find('f') != std::string::npos;
    }
  }
  if (force) {
    // The kernel cuts the connection: no work for a helper.
    execlp("umount", "umount", "-i", words.size() > 2 ? "-fl" : "-f", directory.c_str(), nullptr);
    std::cerr << "dfs: umount cannot be started\n";
    return kExitFailed;
  }
  words.push_back(directory);
  return run(static_cast<int>(words.size()), argvOf(words).data());
}

bool isUmountHelper(const std::string& program) {
  auto name = program.substr(program.rfind('/') + 1);
  return name == "umount.dfs" || name == "umount.fuse.dfs" || name == "umount.fuseblk.dfs";
}

}  // namespace
}  // namespace dfs

int main(int argc, char** argv) {
  dfs::prepareCommand();
  dfs::Log log({"error", "", "dfs"});
  if (argc > 0 && dfs::isUmountHelper(argv[0])) return dfs::runUmountHelper(argc, argv);
  if (argc == 4 && std::string_view(argv[1]) == "--deputy") {
    return dfs::serveAsDeputy(strtoull(argv[2], nullptr, 10), strtoull(argv[3], nullptr, 10));
  }
  if (argc > 1 && std::string_view(argv[1]) == "--connector") {
    return dfs::serveAsConnector({argv + 2, argv + argc});
  }
  return dfs::run(argc, argv);
}
