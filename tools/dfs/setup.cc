// dfs init, dfs join, dfs leave, dfs node add: their command lines. The work is in tools/setup.

#include "tools/setup/setup.h"
#include "common/cluster/cluster_source.h"
#include "common/host/mount_note.h"
#include "common/host/mounts.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/verb.h"
#include "tools/security/machine_key.h"
#include "tools/security/secret_input.h"
#include "tools/setup/leave.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <iostream>

namespace dfs {
namespace {

struct SetupCommand {
  SetupRequest request;
  bool keyOnly = false;
  std::vector<std::string> disks;  // DIR[:CLASS]
  std::vector<std::string> words;  // a host, or the pieces of an invitation
};

std::string wrongMachineName(const std::string& name) {
  auto allowed = [](unsigned char c) {
    return isalnum(c) != 0 || c == '-' || c == '.' || c == '_';
  };
  bool good = !name.empty() && std::all_of(name.begin(), name.end(), allowed);
  return good ? "" : "a name has letters, digits, '-', '.' and '_'";
}

std::string wrongAdvertisedHost(const std::string& host) {
  auto colons = std::count(host.begin(), host.end(), ':');
  if (host.empty() || colons == 1 || host.find_first_of(", ") != std::string::npos ||
      host.find("]:") != std::string::npos) {
    return "it takes one host name or IP address, without a port";
  }
  auto address = (colons > 0 && host[0] != '[' ? "[" + host + "]" : host) + ":1";
  return meansTheCaller(address.c_str()) ? "other machines cannot connect to " + host : "";
}

std::string emptyPath(const std::string& path) {
  return path.empty() ? "it takes a directory" : "";
}

StoreRequest parseStoreDirectory(const std::string& word) {
  // DIR:ssd or DIR:hdd, unless a directory has that whole name.
  auto colon = word.rfind(':');
  if (colon == std::string::npos || word.find('/', colon) != std::string::npos) return {word};
  if (dfsMountHolding(mountPath(word)) != nullptr || access(word.c_str(), F_OK) == 0) return {word};
  auto suffix = word.substr(colon + 1);
  auto storageClass = parseClass(suffix);
  if (!storageClass) {
    std::cerr << "dfs: warning: \"" << shown(suffix)
              << "\" is neither ssd nor hdd, so it is taken as part of the directory's name\n";
    return {word};
  }
  if (colon == 0) failCommand(kExitUsage, "name a directory before " + word);
  return {word.substr(0, colon), *storageClass};
}

void parseDisks(SetupCommand& command) {
  for (auto& word : command.disks) command.request.stores.push_back(parseStoreDirectory(word));
}

void addMachineOptions(CLI::App* verb, SetupCommand& command) {
  constexpr int kPortMax = 65'000;
  auto& request = command.request;
  verb->add_option("--advertise", request.advertise,
                   "Address at which other machines reach this one")
      ->type_name("HOST")
      ->check(wrongAdvertisedHost);
  verb->add_option("--name", request.name, "Name of this machine in the cluster (the host name)")
      ->type_name("NAME")
      ->check(wrongMachineName);
  verb->add_option("--zone", request.zone, "Rack, room or site of this machine")
      ->type_name("NAME")
      ->check(wrongMachineName);
  verb->add_option("--port", request.port, "Name server port (7400); stores use PORT+10 and up")
      ->type_name("PORT")
      ->check(CLI::Range(1, kPortMax).description(""));
  auto directory = [verb](const char* name, std::string& into, const char* help) {
    return verb->add_option(name, into, help)->type_name("DIR")->check(emptyPath);
  };
  directory("--name-data", request.nameData, "Directory for metadata (/var/lib/dfs/name)");
  verb->add_option("--store-data", command.disks,
                   "Directory for file data (/srv/dfs/store); repeat it for each disk. DIR:ssd or "
                   "DIR:hdd overrides the detected class")
      ->type_name("DIR")
      ->allow_extra_args(false)
      ->check(emptyPath);
  auto* mount = directory("--mount", request.mountPoint, "Where to mount (/mnt/dfs)");
  verb->add_flag("--no-mount", request.noMount, "Do not mount")->excludes(mount);
  verb->add_flag("--no-systemd", request.noSystemd,
                 "Start background processes instead of systemd units");
}

int initCluster(SetupCommand& command) {
  parseDisks(command);
  auto& embedded = command.request.embedded;
  if (!embedded.empty() && !std::filesystem::exists(embedded + "/embedded.json")) {
    failCommand(kExitNotFound, embedded + " holds no embedded cluster");
  }
  setUpMachine(command.request);
  return kExitOk;
}

int fetchKey(const Invitation& invitation, const SetupRequest& request) {
  if (invitation.converting && invitation.role == Role::SERVER && keyDirectoryInUse().empty()) {
    failCommand(kExitDenied, "only root can give this machine's daemons their key; use sudo");
  }
  auto io = kj::setupAsyncIo();
  RealEnv real(io, {"", "", 1});
  auto result = MachineKey(io, real.env)
                    .join(invitation, request.name.empty() ? defaultMachineName() : request.name,
                          request.newKey);
  std::cout << shown(result.text) << "\n";
  return kExitOk;
}

int joinCluster(SetupCommand& command) {
  parseDisks(command);
  std::string host;
  for (auto& word : command.words) host += (host.empty() ? "" : " ") + word;
  if (command.words.empty() || looksLikeInvitation(host)) {
    auto invitation = command.words.empty() ? askInvitation() : invitationIn(host);
    if (command.keyOnly || invitation.converting) return fetchKey(invitation, command.request);
    if (geteuid() != 0) {
      failCommand(kExitDenied,
                  "only root can set up a machine; use sudo, or --key-only for a key of your own");
    }
    command.request.join = invitation.addresses;
    command.request.invitation = kj::mv(invitation);
    setUpMachine(command.request);
    return kExitOk;
  }
  if (command.keyOnly) invitationIn(host);
  if (command.words.size() > 1) failCommand(kExitUsage, "separate several hosts with commas");
  auto source = parseClusterSource(host);
  if (!source.wrong.empty()) failCommand(kExitUsage, source.wrong);
  if (!source.path.empty()) failCommand(kExitUsage, "name a host, without a path");
  // To the parser "dfs" and "none" are no hosts.
  if (source.nameservers.empty()) source = parseClusterSource(host + ":7400");
  command.request.join = source.nameservers;
  setUpMachine(command.request);
  return kExitOk;
}

void addLeave(Tool& tool) {
  auto* leave = tool.app.add_subcommand("leave", "Take this machine out of its cluster");
  auto* yes =
      leave->add_flag("-y,--yes")->description("Proceed; without this only the plan is shown");
  auto* noSystemd =
      leave->add_flag("--no-systemd")->description("The daemons are background processes");
  leave->footer(
      "Unmounts, moves its data to other stores, and removes its daemons and its key. Repeat it "
      "after an interruption.\nExample:\n  dfs leave --yes");
  tool.setAction(leave, [yes, noSystemd]() {
    leaveCluster(yes->count() == 0, noSystemd->count() > 0);
    if (yes->count() == 0) sayPlanOnly();
    return kExitOk;
  });
}

}  // namespace

void addNodeAdd(Tool& tool, CLI::App& node) {
  auto command = std::make_shared<SetupCommand>();
  auto store = std::make_shared<StoreRequest>();
  auto* add = node.add_subcommand("add", "Add a store on a disk of this machine");
  add->add_option("directory", store->data,
                  "For its data; DIR:ssd or DIR:hdd overrides the detected class")
      ->required()
      ->type_name("DIR")
      ->check(emptyPath);
  add->add_option("--name", store->name, "Name of the store (HOST-b, HOST-c ...)")
      ->type_name("NAME")
      ->check(wrongMachineName);
  add->add_option("--port", store->port, "Its port (7411, 7412 ...)")
      ->type_name("PORT")
      ->check(CLI::Range(1, UINT16_MAX).description(""));
  add->add_flag("--new-store", command->request.newStore,
                "Replace the store that was in this directory, because its disk is lost");
  add->add_flag("--no-systemd", command->request.noSystemd,
                "Start a background process instead of a systemd unit");
  add->footer(
      "Data is rebalanced to it automatically. It is safe to repeat.\nExample:\n"
      "  dfs node add /disk3/dfs");
  tool.setAction(add, [command, store]() {
    auto disk = parseStoreDirectory(store->data);
    command->request.stores = {{disk.data, disk.storageClass, store->name, store->port}};
    addStore(command->request);
    return kExitOk;
  });
}

void addSetup(Tool& tool) {
  auto command = std::make_shared<SetupCommand>();
  auto& request = command->request;

  auto* init = tool.app.add_subcommand("init", "Create a secure cluster on this machine");
  init->add_flag("--open", request.open, "Run without authentication, on a trusted network");
  addMachineOptions(init, *command);
  init->add_option("--replicas", request.replicas, "Replicas of each block (2, with two stores)")
      ->type_name("N")
      ->check(CLI::Range(1U, kReplicasMax).description(""));
  init->add_option("--embedded", request.embedded,
                   "Convert this embedded cluster instead of creating one")
      ->type_name("DIR")
      ->excludes("--name-data", "--store-data", "--replicas");
  init->footer(
      "Starts a name server and a store for each disk, mounts, and prints the command for the next "
      "machines. It is safe to repeat.\nExample:\n"
      "  dfs init --store-data /disk1/dfs --store-data /disk2/dfs");
  tool.setAction(init, [command]() { return initCluster(*command); });

  auto* join = tool.app.add_subcommand("join", "Add this machine to a cluster");
  join->add_option("invitation", command->words,
                   "From `dfs invite`; asked for if omitted. For an open cluster: HOST[:PORT]")
      ->type_name("INVITATION");
  addMachineOptions(join, *command);
  join->add_flag("--with-nameserver", request.withNameServer,
                 "Run a name server even if the cluster has three");
  join->add_flag("--no-nameserver", request.noNameServer, "Run no name server")
      ->excludes("--with-nameserver", "--name-data");
  join->add_flag("--new-store", request.newStore,
                 "Create a new store because this machine's disk is lost");
  join->add_flag("--no-store", request.noStore, "Run no store")
      ->excludes("--store-data", "--new-store");
  join->add_flag("--tie-breaker", request.tieBreaker, "Run only a name server that avoids leading")
      ->excludes("--no-nameserver", "--store-data", "--new-store", "--mount");
  join->add_flag("--new-key", request.newKey, "Replace this machine's key even if it works");
  join->add_flag("--key-only", command->keyOnly,
                 "Only get this machine's key or, without root, your own");
  join->footer(
      "Starts a store and, on the first three machines, a name server, and mounts; a client only "
      "mounts. It is safe to repeat.\nExample:\n  dfs join dfs-invite-...\n  dfs join host1");
  tool.setAction(join, [command]() { return joinCluster(*command); });
  addLeave(tool);
}

}  // namespace dfs
