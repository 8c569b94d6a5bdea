#include "tools/setup/security_setup.h"

#include "common/host/mounts.h"
#include "common/net/trust.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "tools/security/machine_key.h"
#include "tools/security/secret_input.h"
#include "tools/security/security_client.h"
#include "tools/setup/host.h"
#include "tools/setup/starter.h"

#include <algorithm>
#include <iostream>

namespace dfs {
namespace {

Role roleOfMachine(const SetupRequest& request, const std::optional<ClusterReport>& given) {
  if (request.invitation) return request.invitation->role;
  auto keys = given ? KeyDirectory().find(given->cluster) : std::nullopt;
  return keys ? keys->role : Role::SERVER;
}

template <typename Step> void tryToPrint(const std::string& command, Step step) {
  // The machine is set up by now, and must stay so.
  auto failure = kj::runCatchingExceptions(step);
  KJ_IF_MAYBE(e, failure) {
    printStep("Run `" + command + "` yourself; it has failed: " + sentenceOfFailure(*e));
  }
}

}  // namespace

SetupRequest fittedToRole(SetupRequest request, const std::optional<ClusterReport>& given) {
  if (roleOfMachine(request, given) == Role::SERVER) return request;
  if (request.onlyStores) {
    failCommand(kExitDenied,
                "this machine's key is for a client, which runs no store. Join with an invitation "
                "from `dfs invite server`");
  }
  if (request.withNameServer || request.tieBreaker || request.newStore ||
      !request.nameData.empty() || !request.stores.empty()) {
    failCommand(kExitDenied,
                std::string(request.invitation ? "this invitation" : "this machine's key") +
                    " is for a client, which runs no name server or store. Omit those "
                    "options, or join with an invitation from `dfs invite server`");
  }
  request.isClient = request.noNameServer = request.noStore = true;
  return request;
}

SecurityClient SecuritySetup::connect() {
  return SecurityClient(probe_.env(), probe_.io().waitScope, cluster_.addresses());
}

std::string SecuritySetup::machineName() const {
  return request_.name.empty() ? defaultMachineName() : request_.name;
}

void SecuritySetup::enroll(const std::string& mountPoint) {
  auto unmount = [&mountPoint](bool oldKeyWorks) {
    // Also one that answers only with errors, as after a revocation.
    if (mountPoint.empty() || !isDfsMountPoint(mountPoint)) return;
    if (oldKeyWorks) runProgram({"dfs", "sync", mountPoint});
    auto result = runProgram({"dfs", "umount", "--lazy", mountPoint});
    if (result.ok() || !isDfsMountPoint(mountPoint)) return;
    failCommand(kExitFailed, mountPoint + " cannot be unmounted: " + result.lastLine);
  };
  MachineKey key(probe_.io(), probe_.env());
  printStep(key.join(*request_.invitation, machineName(), request_.newKey, unmount).text);
}

void SecuritySetup::applyName() {
  auto keys = KeyDirectory().find(cluster_->cluster);
  if (!keys || request_.isClient || request_.name.empty() || request_.name == nameOfKey(*keys))
    return;
  // The setup does not depend on the name, so it goes on if this call fails.
  (void)kj::runCatchingExceptions([this]() {
    auto answer = connect().rename(request_.name);
    if (answer.err == Errno::EXIST)
      printStep("this machine's key keeps its name, because " + answer.text);
  });
}

std::vector<status::Machine> SecuritySetup::namesakes() {
  auto machines = connect().status().machines;
  auto self = probe_.env().network.trust()->self();
  std::vector<status::Machine> found;
  for (auto& one : machines) {
    if (one.name == machineName() && one.id != self && !one.revoked) found.push_back(one);
  }
  return found;
}

void SecuritySetup::findPredecessors(const std::string& store) {
  if (!request_.invitation) return;
  for (auto& one : namesakes()) {
    if (std::ranges::count(one.stores, store) != 0) predecessors_.push_back(one.id);
  }
}

void SecuritySetup::retirePredecessors() {
  if (!request_.invitation || request_.isClient) return;
  tryToPrint("dfs machine ls", [this]() {
    for (auto& one : namesakes()) {
      std::string id = toString(one.id).cStr();
      bool isReplaced = std::ranges::count(predecessors_, one.id) != 0 && !one.inUse;
      if (isReplaced && connect().revoke(id, false, false, /*keepKey=*/true).err == Errno::OK) {
        printStep("the key " + id.substr(0, 8) +
                  " of the previous installation is revoked. If its disk has left your hands, run "
                  "`dfs security rotate`");
      } else {
        printStep("another key has the name " + machineName() +
                  ". If its machine is gone, run `dfs machine revoke " + id.substr(0, 8) + "`");
      }
    }
  });
}

void SecuritySetup::checkMode() const {
  if (!request_.isInit() || request_.open || !request_.embedded.empty() || isSecure()) return;
  failCommand(kExitUsage,
              "this machine's cluster is open: nobody is authenticated. Repeat the command with "
              "--open; `dfs security prepare` then makes the cluster secure");
}

void SecuritySetup::convertEmbedded() {
  if (request_.embedded.empty() || request_.open || cluster_->security == SecurityMode::CLOSED) {
    return;
  }
  auto security = connect();
  security.prepare().orFail();
  if (!KeyDirectory().find(cluster_->cluster)) {
    auto invitation = invitationIn(security.invite(Role::SERVER).orFail().value);
    printStep(MachineKey(probe_.io(), probe_.env()).join(invitation, machineName()).text);
  }
  // What has no key by then is the session of a mount that was killed.
  if (security.whileBusy([&]() { return security.close(false); }).err != Errno::OK) {
    security.whileBusy([&]() { return security.close(true); }).orFail();
  }
  converted_ = true;
  printStep("the cluster is now secure");
  tryToPrint("dfs security token", [&]() {
    KeyDirectory().saveToken(cluster_->cluster, security.token(false).orFail().value);
  });
}

void SecuritySetup::printPhrase(bool created) {
  if (!request_.isInit()) return;
  if (!created && !converted_)
    return printStep("`dfs security phrase` prints the recovery phrase.");
  tryToPrint("dfs security phrase", [this]() {
    std::cout << recoveryPhraseNotice(connect().phrase().orFail().value, false) << std::endl;
  });
}

void SecuritySetup::printNextStep() {
  if (!request_.isInit()) {
    return printStep("`dfs invite server` or `dfs invite client` adds another machine.");
  }
  tryToPrint("dfs invite server", [this]() {
    auto invitation = connect().invite(Role::SERVER, {}, kMembersWanted - 1).orFail().value;
    printStep("On the next two servers run this within an hour; `dfs invite` admits others:");
    printStep("");
    printStep("  dfs join " + invitation);
  });
}

}  // namespace dfs
