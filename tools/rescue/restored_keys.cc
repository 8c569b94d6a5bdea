#include "tools/rescue/restored_keys.h"

#include "common/net/trust.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "nameserver/meta/access.h"
#include "storaged/block/security_format.h"
#include "tools/security/machine_key.h"
#include "tools/security/secret_input.h"
#include "tools/security/security_client.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iostream>

namespace dfs {
namespace {

bool isAmong(const Uuid& authority, const Certificates& chain) {
  return std::ranges::any_of(chain, [&](auto& certificate) {
    return subjectOf(certificate).value_or(Subject()).key == authority;
  });
}

bool worksWith(const MachineKeys& keys, const Authority& authority, meta::AccessTables tables) {
  if (keys.role != Role::SERVER || !isAmong(keys.authority, authority.certificates)) return false;
  if (auto listed = tables.machine(machineOf(keys.privateKey))) return !listed->revoked;
  return issuerOf(keys.certificates, authority.subject().key).has_value();
}

void mergeRevocations(meta::Store store, const std::vector<std::string>& paths, int64_t nowSec) {
  size_t count = 0;
  for (auto& path : paths) {
    std::string bytes(kRevokedFileBytesMax, '\0');
    std::ifstream in(path + "/" + kRevokedFile, std::ios::binary);
    bytes.resize(in.read(bytes.data(), static_cast<std::streamsize>(bytes.size())).gcount());
    for (auto& id : parseRevokedFile(bytes)) {
      auto listed = meta::AccessTables(store).machine(id);
      count += listed && listed->revoked ? 0 : 1;
      meta::revokeMachine(store, id, nowSec);
    }
  }
  if (count == 0) return;
  std::cout << count << (count == 1 ? " machine was" : " machines were")
            << " revoked after the backup; that still holds\n";
}

}  // namespace

bool isSecureCluster(const DumpInfo& backup, const std::vector<std::string>& paths,
                     const LoadOptions& options) {
  auto own = KeyDirectory().find(backup.cluster);
  auto isClosedStore = [](const std::string& path) {
    return access((path + "/" + kClosedFile).c_str(), F_OK) == 0;
  };
  return !backup.authorities.empty() || options.newKey || !options.phraseFile.empty() ||
         (own && own->closed) || std::ranges::any_of(paths, isClosedStore);
}

std::string secretForBackup(const DumpInfo& backup, const LoadOptions& options) {
  if (options.newKey) return newSecret();
  auto phrase = askRecoveryPhrase(
      options.phraseFile,
      ": enter it, or name a file with --phrase-file. If it is lost, use --new-key");
  auto refuse = [](const std::string& why) {
    failCommand(kExitDenied, "this recovery phrase " + why +
                                 ". Use the cluster's latest one or, if that is lost, --new-key");
  };
  if (phrase.cluster != backup.cluster) refuse("belongs to another cluster");
  auto authority = Authority::create(phrase.cluster, phrase.secret).subject().key;
  if (!isAmong(authority, backup.authorities)) return phrase.secret;  // a later one
  if (!isAmong(authority, {backup.authorities[0]})) refuse("is older than the backup");
  auto own = KeyDirectory().find(backup.cluster);
  if (own && !isAmong(own->authority, backup.authorities)) {
    refuse("was replaced after the backup, as this machine's key shows");
  }
  return phrase.secret;
}

void restoreKeys(Env& env, kj::WaitScope& scope, const std::string& secret, bool isNew,
                 const std::vector<std::string>& paths) {
  auto kv = env.disk.openKv("store").wait(scope);
  meta::AccessTables tables{meta::Store(*kv)};
  bool wasOpen = tables.record().mode == SecurityMode::OPEN;
  auto authority = meta::restoreAuthority(*kv, secret);
  mergeRevocations(meta::Store(*kv), paths, env.clock.wallTime().sec);
  auto err = kv->commit().wait(scope);
  KJ_REQUIRE(err == Errno::OK, "the cluster's key cannot be stored", nameOf(err));

  auto cluster = authority.subject().cluster;
  KeyDirectory directory;
  auto own = directory.find(cluster);
  if (!own || !worksWith(*own, authority, tables)) {
    auto name = own ? subjectOf(own->certificates[0]).value().name : defaultMachineName();
    auto keys = issueServerKeys(authority, name);
    if (own) keys.addresses = own->addresses;
    directory.save(keys);
    env.network.trust()->reload();
    std::cout << "this machine has a new server key in " << shown(directory.pathOf(cluster))
              << "; `dfs machine revoke` removes its earlier one\n";
  }
  directory.saveToken(cluster, tables.secrets().token);
  std::cout << "status pages need a new token, which `dfs security token` prints\n";
  if (isNew) std::cout << recoveryPhraseNotice(recoveryPhraseText({cluster, secret}), true);
  if (wasOpen) std::cout << "The backup is older than the conversion, and lists no keys.\n";
  if (!isNew && !wasOpen) return;
  std::cout << "The other machines must join again, with invitations from `dfs invite`.\n\n";
}

}  // namespace dfs
