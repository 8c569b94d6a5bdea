// dfs invite, machine and security: who belongs to a secure cluster, and its keys.

#include "common/host/group_memory.h"
#include "common/host/mount_note.h"
#include "common/host/mounts.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "common/text/time_text.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/command_table.h"
#include "tools/dfs/place.h"
#include "tools/dfs/verb.h"
#include "tools/security/machine_key.h"
#include "tools/security/secret_input.h"
#include "tools/security/security_client.h"
#include "tools/setup/retirement.h"
#include "tools/status/security_text.h"

#include <nlohmann/json.hpp>

#include <charconv>
#include <filesystem>
#include <iostream>
#include <set>

namespace dfs {
namespace {

struct SecurityRequest {
  std::string role, user, time = "1h";
  Restrictions restrictions;
  uint32_t count = 1;
  std::string machine;
  bool yes = false, force = false, keepKey = false, renew = false, json = false;
};

struct SecurityCommand {
  explicit SecurityCommand(const std::vector<std::string>& nameservers)
      : security(real.env, io.waitScope, nameservers, groupMemoryFor(nameservers)) {
    refuseClosedSockets(nameservers);
  }
  explicit SecurityCommand(const Where& where) : SecurityCommand(findNameservers(where)) {}

  kj::AsyncIoContext io = kj::setupAsyncIo();
  RealEnv real{io, {"", "", 1}};
  SecurityClient security;
};

void readFixedUser(const std::string& text, Restrictions& into) {
  auto number = [](std::string_view digits, uint32_t& value) {
    auto [end, error] = std::from_chars(digits.begin(), digits.end(), value);
    return error == std::errc() && end == digits.end() && value != UINT32_MAX;
  };
  std::string_view both = text;
  auto colon = both.find(':');
  into.fixedUser = colon != both.npos && number(both.substr(0, colon), into.uid) &&
                   number(both.substr(colon + 1), into.gid);
  if (!into.fixedUser) failCommand(kExitUsage, "--as takes two numbers, like 1000:1000");
}

int inviteMachine(const Where& where, const SecurityRequest& asked) {
  auto seconds = durationCalled("--for", asked.time).value_or(0);
  if (seconds == 0) failCommand(kExitUsage, "--for takes a time, as 15m, 1h or 2d");
  auto restrictions = asked.restrictions;
  if (!asked.user.empty()) readFixedUser(asked.user, restrictions);
  bool server = asked.role == "server";
  if (server && (restrictions.any() || !restrictions.path.empty())) {
    failCommand(kExitUsage, "only a client can be restricted; use `dfs invite client`");
  }
  if (auto directory = directoryNamed(where); directory && !server && restrictions.path.empty()) {
    failCommand(kExitUsage, "this would admit a client to the whole cluster. For " + where.path +
                                " alone use `dfs invite client --path " + *directory +
                                "`; for all of it, name the cluster's root");
  }
  if (server) sayIfWholeCluster(where);
  auto nameservers = findNameservers(where);
  SecurityCommand command(nameservers);
  auto invite = [&]() {
    return command.security.invite(server ? Role::SERVER : Role::CLIENT, restrictions, asked.count,
                                   static_cast<uint32_t>(seconds));
  };
  auto answer = invite();
  if (answer.err == Errno::NO_ENT && dfsMountHolding(mountPath(restrictions.path)) != nullptr) {
    Where local{"", {}, restrictions.path};
    auto note = mountNoteOf(placeOf(local.path)).orDefault(MountNote());
    if (std::ranges::find_first_of(note.nameservers, nameservers) != note.nameservers.end()) {
      restrictions.path = std::filesystem::path(pathInCluster(local)).lexically_normal();
      answer = invite();
    }
  }
  answer.orFail();
  auto limits = restrictionsText(restrictions);
  std::cerr << "This admits " << asked.count << " " << asked.role << (asked.count == 1 ? "" : "s")
            << (limits.empty() ? "" : " (" + shown(limits) + ")") << " within "
            << durationText(seconds) << ". Keep it secret, and run it there:\n";
  std::cout << "dfs join " << answer.value << "\n";
  return kExitOk;
}

int listMachines(const Where& where, const SecurityRequest& asked) {
  auto json = SecurityCommand(where).security.statusJson();
  auto security = status::parse<status::Security>(json);
  std::cout << (asked.json ? status::machinesExcerpt(json) + "\n" : machineTable(security));
  return kExitOk;
}

int reportChange(SecurityAnswer answer, bool canBeForced, bool replacesPhrase) {
  if (canBeForced && answer.err == Errno::BUSY &&
      answer.text.find("--force") == std::string::npos) {
    answer.text += "; refused without --force";
  }
  std::cout << shown(answer.orFail().text) << "\n";
  if (!answer.value.empty()) std::cout << recoveryPhraseNotice(answer.value, replacesPhrase);
  return kExitOk;
}

int revokeMachine(const Where& where, const SecurityRequest& asked) {
  SecurityCommand command(where);
  auto answer = command.security.revoke(asked.machine, !asked.yes, asked.force, asked.keepKey);
  if (asked.yes || answer.err != Errno::OK) return reportChange(answer, !asked.force, true);
  std::cout << "plan: " << shown(answer.text) << "\n";
  sayPlanOnly();
  return kExitOk;
}

int showSecurity(const Where& where, const SecurityRequest& asked) {
  auto json = SecurityCommand(where).security.statusJson();
  auto security = status::parse<status::Security>(json);
  std::cout << (asked.json ? dumped(parsed(json), 2) + "\n" : securityText(security));
  return kExitOk;
}

bool hasListedKey(const Uuid& cluster, const status::Security& security) {
  auto keys = KeyDirectory().find(cluster);
  if (!keys || keys->role != Role::SERVER) return false;
  auto id = machineOf(keys->privateKey);
  return std::ranges::any_of(security.machines,
                             [&](auto& machine) { return machine.id == id && !machine.revoked; });
}

void printConversionSteps(SecurityClient& security, const status::Cluster& status) {
  std::set<std::string> servers, clients;
  for (auto& member : status.nameservers) servers.insert(member.name);
  for (auto& store : status.stores) servers.insert(store.host);
  for (auto& session : status.sessions) clients.insert(session.host);
  std::erase_if(clients, [&](auto& host) { return servers.contains(host); });
  auto line = [&](Role role, std::set<std::string> hosts) {
    hosts.erase(defaultMachineName());
    auto count = std::max<uint32_t>(1, static_cast<uint32_t>(hosts.size()));
    return " (up to " + std::to_string(count) + ", within an hour):\n\n  dfs join " +
           security.invite(role, {}, count).orFail().value + "\n\n";
  };
  auto forServers = line(Role::SERVER, servers), forClients = line(Role::CLIENT, clients);
  std::cout << "\n1. On each other machine with a name server or a store" << forServers
            << "2. On each machine that only mounts or runs a gateway" << forClients
            << "3. Here, when `dfs security status` lists nothing without a key:\n\n"
               "  dfs security on\n\n"
               "Nothing has to be restarted. Until the last step the cluster stays open to all.\n";
}

int prepareConversion(const Where& where, const SecurityRequest&) {
  SecurityCommand command(where);
  auto& security = command.security;
  if (keyDirectoryInUse().empty()) {
    failCommand(kExitDenied, "only root can give this machine's daemons their key; use sudo");
  }
  if (security.status().mode == SecurityMode::CLOSED) {
    std::cout << "the cluster is secure already; `dfs invite` adds machines\n";
    return kExitOk;
  }
  auto prepared = security.whileBusy([&]() { return security.prepare(); });
  std::cout << shown(prepared.orFail().text) << std::endl;
  auto status = security.clusterStatus();
  if (!hasListedKey(status.uuid(), security.status())) {
    auto invitation = invitationIn(security.invite(Role::SERVER).orFail().value);
    MachineKey key(command.io, command.real.env);
    std::cout << shown(key.join(invitation, defaultMachineName()).text) << std::endl;
  }
  printConversionSteps(security, status);
  return kExitOk;
}

void saveStatusToken(SecurityClient& security, const std::string& token) {
  // Best effort: the file is a convenience.
  (void)kj::runCatchingExceptions([&]() {
    KeyDirectory directory;
    auto cluster = security.clusterStatus().uuid();
    if (directory.find(cluster)) directory.saveToken(cluster, token);
  });
}

int closeCluster(const Where& where, const SecurityRequest& asked) {
  SecurityCommand command(where);
  auto& security = command.security;
  auto status = security.status();
  if (status.mode == SecurityMode::CONVERTING &&
      !hasListedKey(security.clusterStatus().uuid(), status)) {
    failCommand(kExitDenied,
                "this machine has no server key, and would be locked out. Run the command as root "
                "where `dfs security prepare` was run");
  }
  auto answer = security.whileBusy([&]() { return security.close(false); });
  if (answer.err == Errno::BUSY && asked.force) answer = security.close(true);
  reportChange(answer, false, false);
  std::cout << "Status pages now need the token that `dfs security token` prints." << std::endl;
  saveStatusToken(security, security.token(false).orFail().value);
  return kExitOk;
}

int rotateAuthority(const Where& where, const SecurityRequest&) {
  return reportChange(SecurityCommand(where).security.rotate(), false, true);
}

int showPhrase(const Where& where, const SecurityRequest&) {
  std::cout << SecurityCommand(where).security.phrase().orFail().value << "\n";
  return kExitOk;
}

int showToken(const Where& where, const SecurityRequest& asked) {
  SecurityCommand command(where);
  auto token = command.security.token(asked.renew).orFail().value;
  std::cout << token << std::endl;
  saveStatusToken(command.security, token);
  return kExitOk;
}

int recoverKey(const Where& where, const SecurityRequest& asked) {
  bool named = !where.root.empty() || !where.nameservers.empty() || !where.path.empty();
  auto nameservers = named ? findNameservers(where) : configuredNameservers();
  auto phrase = askRecoveryPhrase("", " on standard input");
  SecurityCommand command(nameservers);
  MachineKey key(command.io, command.real.env);
  auto name = asked.machine.empty() ? defaultMachineName() : asked.machine;
  std::cout << shown(key.recover(phrase, nameservers, name, asked.force).text) << "\n";
  return kExitOk;
}

using SecurityAction = int (*)(const Where& where, const SecurityRequest& asked);

void attachAction(Tool& tool, CLI::App* verb, const std::shared_ptr<SecurityRequest>& asked,
                  SecurityAction action) {
  addClusterOptions(tool, verb, false);
  verb->add_option("mount", tool.where.path, "A path inside a mount of the cluster")
      ->type_name("PATH");
  tool.setAction(verb, [&tool, asked, action]() { return action(tool.where, *asked); });
}

void addInvite(Tool& tool) {
  auto asked = std::make_shared<SecurityRequest>();
  auto verb = tool.app.add_subcommand("invite", "Print the command with which a machine can join");
  verb->add_option("role", asked->role, "A server stores data and administers; a client mounts")
      ->required()
      ->check(CLI::IsMember({"server", "client"}));
  // An unset variable in a script must not lift a restriction.
  auto filled = [](const std::string& text) { return text.empty() ? "it is empty" : ""; };
  verb->add_option("--path", asked->restrictions.path,
                   "Limit the client to this directory, from the cluster's root")
      ->type_name("DIR")
      ->check(filled);
  verb->add_flag("--read-only", asked->restrictions.readOnly, "Let the client only read");
  verb->add_option("--as", asked->user, "Treat all users of the client as this one")
      ->type_name("UID:GID")
      ->check(filled);
  verb->add_flag("--root-squash", asked->restrictions.rootSquash,
                 "Treat the client's root as nobody");
  verb->add_option("--count", asked->count, "Number of machines that can join with it (1)")
      ->type_name("N")
      ->check(CLI::Range(size_t(1), kMachinesMax).description(""));
  verb->add_option("--for", asked->time, "How long it is valid, like 15m or 2d (1h)")
      ->type_name("TIME");
  verb->footer("Example:\n  dfs invite server\n  dfs invite client --path /projects/x --read-only");
  attachAction(tool, verb, asked, inviteMachine);
}

void addMachine(Tool& tool) {
  auto asked = std::make_shared<SecurityRequest>();
  auto machine = tool.addFamily("machine", "List, revoke or remove machines");
  machine->footer("Example:\n  dfs machine ls; dfs machine revoke web7 --yes");
  auto list = machine->add_subcommand("ls", "Show each machine's role and restrictions");
  list->add_flag("--json", asked->json, "Print JSON");
  attachAction(tool, list, asked, listMachines);

  auto revoke = machine->add_subcommand("revoke", "Permanently refuse a machine's key");
  revoke->add_option("machine", asked->machine, "Its name, or at least 8 characters of its id")
      ->type_name("NAME")
      ->required();
  revoke->add_flag("-y,--yes", asked->yes, "Proceed; without this only the plan is shown");
  revoke->add_flag("--force", asked->force, "Revoke it even if it holds a last replica");
  revoke->add_flag("--keep-key", asked->keepKey,
                   "Do not rotate the cluster's key, which a revoked server may know");
  attachAction(tool, revoke, asked, revokeMachine);

  auto remove = machine->add_subcommand("remove", "Remove a machine's stores, name server and key");
  remove->add_option("machine", asked->machine, "Its name")->type_name("NAME")->required();
  remove->add_flag("-y,--yes", asked->yes, "Proceed; without this only the plan is shown");
  attachAction(tool, remove, asked, [](const Where& where, const SecurityRequest& request) {
    removeMachine(findNameservers(where), request.machine, !request.yes);
    if (!request.yes) sayPlanOnly();
    return kExitOk;
  });
}

}  // namespace

void addSecurity(Tool& tool) {
  addInvite(tool);
  addMachine(tool);
  auto asked = std::make_shared<SecurityRequest>();
  auto security = tool.addFamily("security", "Convert an open cluster, and manage keys");
  security->footer(
      "Every command is safe to repeat.\nExample:\n"
      "  dfs security prepare     # then run the printed commands on the other machines\n"
      "  dfs security on");
  auto add = [&](const char* name, const char* help, SecurityAction action) {
    auto verb = security->add_subcommand(name, help);
    attachAction(tool, verb, asked, action);
    return verb;
  };
  add("status", "Show the security mode, and who does not use a key yet", showSecurity)
      ->add_flag("--json", asked->json, "Print JSON");
  add("prepare", "Begin to convert an open cluster, while it stays online", prepareConversion);
  add("on", "End the conversion: refuse everybody without a key", closeCluster)
      ->add_flag("--force", asked->force, "Lock out stores and clients that have no key");
  add("rotate", "Replace the cluster's key and recovery phrase", rotateAuthority);
  add("phrase", "Print the recovery phrase", showPhrase);
  add("token", "Print the token for status pages and metrics", showToken)
      ->add_flag("--new", asked->renew, "Replace the token first");
  auto recover =
      add("recover", "Make this machine a server key from the recovery phrase", recoverKey);
  recover->add_option("--name", asked->machine, "Name of this machine (the host name)")
      ->type_name("NAME");
  recover->add_flag("--force", asked->force,
                    "Replace a key even if no name server confirms the phrase");
}

}  // namespace dfs
