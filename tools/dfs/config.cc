// dfs config: checks, shows and writes the files in /etc/dfs. Each program knows its own settings, and is asked by --settings.

#include "common/host/launch.h"
#include "common/host/subprocess.h"
#include "common/host/whole_file.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "tools/dfs/verb.h"
#include "tools/setup/machine.h"

#include <kj/encoding.h>
#include <kj/io.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>
#include <iostream>
#include <set>

namespace dfs {
namespace {

struct ConfigRole {
  std::string name;
  const char* program;
  std::map<std::string, std::string> usual;  // what a new file says unless told otherwise
  std::string instance = {};                 // the file of a dfs-storaged@ unit
};

std::vector<ConfigRole> allRoles() {
  return {{"name", "dfs-nameserver", {{"data", defaultNameData()}, {"user", "dfs"}}},
          {"store",
           "dfs-storaged",
           {{"data", kDefaultStoreData}, {"user", "dfs"}, {"nameserver", "127.0.0.1:7400"}}},
          {"client", "dfs-mount", {}},
          {"http", "dfs-http", {{"nameserver", "127.0.0.1:7400"}}},
          {"s3", "dfs-s3", {{"nameserver", "127.0.0.1:7400"}}}};
}

struct ConfigRequest {
  std::string role;  // empty: all
  std::string file;
  std::vector<std::string> values;
  bool force = false;

  std::string fileOf(const ConfigRole& of) const {
    if (!of.instance.empty()) return of.instance;
    return file.empty() ? "/etc/dfs/" + of.name + ".toml" : file;
  }
  std::vector<ConfigRole> roles() const {
    if (role.empty() && !file.empty())
      failCommand(kExitUsage, "give the role of that file: name, store, client, http or s3");
    auto all = allRoles();
    std::erase_if(all, [this](const ConfigRole& one) { return !role.empty() && one.name != role; });
    return all;
  }
  std::vector<ConfigRole> rolesAndInstances() const {
    if (!role.empty()) return roles();
    std::set<std::string> files;
    std::error_code ec;
    for (auto& entry : std::filesystem::directory_iterator("/etc/dfs", ec)) {
      auto name = entry.path().filename().string();
      if (name.starts_with("store-") && name.ends_with(".toml")) files.insert(entry.path());
    }
    auto all = roles();
    for (auto& one : files) all.push_back({"store", "dfs-storaged", {}, one});
    return all;
  }
};

bool askProgram(const ConfigRole& role, const char* mode, std::vector<std::string> arguments,
                int output = STDOUT_FILENO) {
  // False: it has said what is wrong.
  arguments.insert(arguments.begin(), {programBeside(role.program), "--settings", mode});
  std::cout.flush();
  return awaitExit(spawn(arguments, {.output = output})) == kExitOk;
}

int checkConfig(const ConfigRequest& request) {
  int code = kExitOk;
  for (auto& role : request.rolesAndInstances()) {
    auto file = request.fileOf(role);
    bool there = std::filesystem::exists(file);
    if (!there && !request.role.empty())
      failCommand(kExitNotFound,
                  file + " does not exist; `dfs config init " + role.name + "` creates it");
    bool good = !there || askProgram(role, "check", {"--config", file});
    std::cout << shown(file) << (!there ? ": not found\n" : good ? ": ok\n" : ": invalid\n");
    if (!good) code = kExitUsage;
  }
  return code;
}

int showConfig(const ConfigRequest& request) {
  int code = kExitOk;
  std::vector<std::string> arguments;
  if (!request.file.empty()) arguments = {"--config", request.file};
  for (auto& role : request.roles()) {
    std::cout << "# " << role.program << ", " << shown(request.fileOf(role)) << "\n";
    if (!askProgram(role, "show", arguments)) code = kExitUsage;
    if (request.role.empty()) std::cout << "\n";
  }
  return code;
}

std::vector<std::string> flagsOf(const ConfigRole& role, const std::vector<std::string>& given) {
  auto values = role.usual;
  std::set<std::string> seen;
  for (auto& word : given) {
    auto equals = word.find('=');
    auto key = word.substr(0, equals);
    bool isSetting = !key.empty() && key != "help" && key != "version" && equals != word.npos;
    if (!isSetting) failCommand(kExitUsage, "a setting is KEY=VALUE, not " + word);
    std::replace(key.begin(), key.end(), '_', '-');
    if (!seen.insert(key).second) failCommand(kExitUsage, key + " is given twice; a list is A,B");
    if (key.starts_with("create"))
      failCommand(kExitUsage, "a cluster is made once, by dfs-nameserver --create-only");
    auto& value = values[key] = word.substr(equals + 1);
    if (key == "data" && !value.empty()) value = std::filesystem::absolute(value);
    if (kj::encodeUtf32(kj::arrayPtr(value.c_str(), value.size())).hadErrors)
      failCommand(kExitUsage, value + " is not valid UTF-8, which a TOML file requires");
  }
  std::vector<std::string> flags{"--config", "/dev/null"};
  for (auto& [key, value] : values) {
    if (!value.empty()) flags.emplace_back(kj::str("--", key, "=", value).cStr());
  }
  return flags;
}

int initConfig(const ConfigRequest& request) {
  auto role = request.roles().at(0);
  auto flags = flagsOf(role, request.values);
  if (!askProgram(role, "check", flags)) return kExitUsage;
  if (request.file == "-") return askProgram(role, "sample", flags) ? kExitOk : kExitFailed;
  auto file = std::filesystem::weakly_canonical(std::filesystem::absolute(request.fileOf(role)));
  if (std::filesystem::exists(file) && !request.force) {
    failCommand(kExitUnsafe,
                file.string() + " already exists; edit it, or replace it with --force");
  }
  umask(022);  // daemons and users read it, and it holds no secret
  std::filesystem::create_directories(file.parent_path());
  if (access(file.parent_path().c_str(), W_OK) != 0) {
    failCommand(kExitDenied,
                file.string() + " cannot be written; run this as root, or print it with --file -");
  }
  kj::AutoCloseFd text(memfd_create("sample", MFD_CLOEXEC));
  if (!askProgram(role, "sample", flags, text)) return kExitFailed;
  KJ_SYSCALL(lseek(text, 0, SEEK_SET));
  replaceFile(file, kj::FdInputStream(text.get()).readAllText().cStr());
  std::cout << shown(file.string()) << " written\n";
  return kExitOk;
}

}  // namespace

void addConfig(Tool& tool) {
  auto request = std::make_shared<ConfigRequest>();
  auto verb = tool.addFamily("config", "Check, show or create the configuration in /etc/dfs");
  verb->footer(
      "Examples:\n  dfs config init store nameserver=host1:7400 listen=0.0.0.0:7410\n  dfs config "
      "check\n  dfs config show store");
  auto add = [&](const char* name, const char* help, int (*action)(const ConfigRequest&)) {
    auto sub = verb->add_subcommand(name, help);
    sub->add_option("role", request->role, "Which program's configuration")
        ->check(CLI::IsMember({"name", "store", "client", "http", "s3"}));
    sub->add_option("--file", request->file, "Use this file instead of /etc/dfs/ROLE.toml")
        ->type_name("FILE");
    tool.setAction(sub, [request, action]() { return action(*request); });
    return sub;
  };
  add("check", "Validate the configuration files", checkConfig);
  add("show", "Show each value and where it comes from", showConfig);
  auto init = add("init", "Write a commented configuration file; --file - prints it", initConfig);
  init->get_option("role")->required();
  init->add_option("settings", request->values, "Settings to put in the file")
      ->type_name("KEY=VALUE");
  init->add_flag("--force", request->force, "Overwrite an existing file");
  auto* directories =
      verb->add_subcommand("data-dirs", "List the data directories of this machine's servers");
  tool.setAction(directories, []() {
    for (const auto& directory : configuredDataDirectories()) std::cout << directory << "\n";
    return kExitOk;
  });
}

}  // namespace dfs
