// dfs-nameserver: settings, signals, status pages; everything else is NameServer.

#include "common/cluster/cluster_source.h"
#include "common/host/data_owner.h"
#include "common/host/key_directory.h"
#include "common/host/own_address.h"
#include "common/host/real_env.h"
#include "common/host/service_manager.h"
#include "common/net/address.h"
#include "common/net/trust.h"
#include "common/program/config.h"
#include "common/program/http.h"
#include "common/program/log.h"
#include "common/program/process.h"
#include "common/text/time_text.h"
#include "nameserver/backup/directory.h"
#include "nameserver/server.h"

#include <cstdio>
#include <unistd.h>

namespace dfs {
namespace {

struct Flags {
  NameServerOptions server;
  LogOptions log;
  std::string data;
  std::string http = "127.0.0.1:7480";
  std::string replicas = "auto";
  uint64_t nodesExpected = 1;
  uint64_t replaceAfterSec = ClusterOptions().replaceAfterMs / 1000;
  uint64_t resumeAfterSec = ClusterOptions().resumeAfterMs / 1000;
  std::string backupEvery = "1h";
  uint64_t backupsKept = BackupOptions().kept;
  uint64_t rootUid = 0;
  uint64_t rootGid = 0;
  std::string user;
  bool createOnly = false;
  bool closed = false;
  bool durableNames = false;
  uint64_t keepDays = kKeepDays;
  std::string keepGrace = "1h";
};

kj::Maybe<int> parse(int argc, char** argv, Flags& f) {
  Settings s(
      "dfs-nameserver",
      "The metadata server of a DFS cluster: namespace, client sessions and block placement.",
      "/etc/dfs/name.toml");
  s.text(f.data, "data", "DIR", "Data directory");
  s.text(f.user, "user", "NAME", kUserHelp);
  s.flag(f.server.create, "create", "Create a new cluster in DIR, which must not hold one");
  s.flag(f.createOnly, "create-only", "Create a new cluster in DIR and exit");
  s.flag(f.closed, "closed",
         "In a new cluster: accept only machines with a key, starting with this one");
  s.list(f.server.join, "join", "ADDR", "If DIR is empty: join the group of the name server at ADDR");
  s.flag(f.server.tieBreaker, "tie-breaker", "Vote and keep the metadata, but leave leadership to others");
  s.text(f.replicas, "replicas", "N|auto",
         "Replicas of each block in a new cluster; `dfs replicas` changes it later");
  s.flag(f.durableNames, "durable-names",
         "In a new cluster: sync each create, remove and rename to disk before the call returns");
  s.number(f.keepDays, "keep-days", "N",
           "In a new cluster: days to keep deleted and overwritten files");
  s.text(f.keepGrace, "keep-grace", "TIME", "How long short-lived files and versions are kept");
  s.number(f.nodesExpected, "nodes-expected", "N",
           "Create chains once this many stores have registered");
  s.number(f.replaceAfterSec, "replace-after", "SECONDS",
           "Rebuild a store's replicas elsewhere after it is down this long; 0: never");
  s.number(f.resumeAfterSec, "resume-after", "SECONDS",
           "After a power failure, go on with one replica after waiting this long; 0: never");
  s.text(f.backupEvery, "backup-every", "TIME",
         "Interval between metadata backups, like 15m or 1h; 0: never");
  s.text(f.server.backups.directory, "backup-dir", "DIR",
         "Write backups to this directory as well as to the stores");
  s.number(f.backupsKept, "backups-kept", "N", "Number of backups to keep in each location");
  s.list(f.server.listen, "listen", "ADDR",
         "Address to listen on: HOST:PORT or unix:PATH (127.0.0.1:7400)");
  s.list(f.server.advertise, "advertise", "ADDR",
         "Address that others connect to, if it differs from --listen");
  s.text(f.http, "http", "ADDR", "Address for the status pages and metrics");
  s.text(f.server.id, "id", "NAME",
         "Name in logs and status; with --join the default is the host name");
  s.number(f.rootUid, "root-uid", "UID", "Owner of a new cluster's root");
  s.number(f.rootGid, "root-gid", "GID", "Group of a new cluster's root");
  s.text(f.log.level, "log-level", "LEVEL", "debug, info, warning or error");
  s.text(f.log.file, "log-file", "FILE", "Log to this file instead of stderr");
  KJ_IF_MAYBE(code, s.parse(argc, argv)) {
    return *code;
  }
  auto usage = [](const char* sentence) {
    fprintf(stderr, "dfs-nameserver: %s\n", sentence);
    return kExitUsage;
  };
  if (f.data.empty()) return usage("--data DIR is missing");
  if (f.server.listen.empty()) f.server.listen.push_back("127.0.0.1:7400");
  for (auto& address : f.server.advertise) {
    auto wrong = wrongAddress(address.c_str());
    KJ_IF_MAYBE(why, wrong) return usage(why->cStr());
  }
  for (auto& address : f.server.join) {
    auto source = parseClusterSource(address);
    if (!source.wrong.empty()) return usage(source.wrong.c_str());
    if (source.nameservers.size() != 1) return usage("--join takes HOST[:PORT] of a name server");
    address = source.nameservers[0];
  }
  if (!f.server.join.empty()) {
    if (f.server.create || f.createOnly) return usage("--create makes a new cluster and --join joins one: choose one");
    char host[256] = "";
    if (!s.given("id") && gethostname(host, sizeof host - 1) == 0) f.server.id = host;
  }
  if (f.replicas != "auto") {
    char* end = nullptr;
    auto n = strtoul(f.replicas.c_str(), &end, 10);
    if (*end != 0 || f.replicas.empty() || n > kReplicasMax) {
      return usage("--replicas takes a number up to 7, or auto");
    }
    f.server.replicas = static_cast<uint8_t>(n);
  }
  f.server.replicasGiven = s.given("replicas");
  auto every = parseDuration(f.backupEvery);
  if (!every) return usage("--backup-every takes a time, as 90s, 15m, 1h or 1d; 0: never");
  if (f.backupsKept == 0 || f.backupsKept > 1000) return usage("--backups-kept takes 1 to 1000");
  if (f.keepDays > kKeepDaysMax) return usage("--keep-days takes 0 to 3660");
  auto grace = parseDuration(f.keepGrace).value_or(0);
  if (grace < 1 || grace > 86'400) return usage("--keep-grace takes a time from 1s to 1d");
  f.server.keepGraceSec = static_cast<uint32_t>(grace);
  f.server.keepDays = static_cast<uint32_t>(f.keepDays);
  f.server.backups.everySec = *every;
  f.server.backups.kept = static_cast<uint32_t>(f.backupsKept);
  f.server.nodesExpected = static_cast<uint32_t>(f.nodesExpected);
  f.server.replaceAfterMs = kj::min(f.replaceAfterSec, uint64_t(1) << 40) * 1000;
  f.server.resumeAfterMs = kj::min(f.resumeAfterSec, uint64_t(1) << 40) * 1000;
  f.server.delaysNames = !f.durableNames;
  f.server.rootUid = static_cast<uint32_t>(f.rootUid);
  f.server.rootGid = static_cast<uint32_t>(f.rootGid);
  f.log.who = f.server.id;
  f.server.create |= f.createOnly;
  if (f.closed && !f.server.create) {
    return usage(
        "--closed goes with --create; `dfs security prepare` converts an existing cluster");
  }
  if (s.onlyChecks()) return kExitOk;
  return nullptr;
}

void becomeOwner(const Flags& f) {
  makeWayTo(f.data);
  auto has = [&f](const char* name) { return access((f.data + "/" + name).c_str(), F_OK) == 0; };
  auto mark = !has("vote") && has(kPeersFile) ? kPeersFile : "vote";
  // An empty directory may be the mount point of a disk that is missing.
  if (!f.server.create && f.server.join.empty() && !has(mark)) return;
  auto addresses = f.server.listen;
  addresses.push_back(f.http);
  becomeOwnerOfData({f.user, f.data, mark, f.log.file, addresses});
}

Founding found(const Flags& f) {
  // The key is saved first: a cluster without one would admit nobody.
  KJ_REQUIRE(
      access((f.data + "/vote").c_str(), F_OK) != 0,
      "there is a cluster in this data directory already; start without --create and --closed");
  char host[kMachineNameBytesMax + 1] = "";
  gethostname(host, sizeof host - 1);
  auto name =
      f.server.id == NameServerOptions().id ? host : f.server.id.substr(0, kMachineNameBytesMax);
  auto authority = Authority::create(uuidOfBytes(newSecret()), newSecret());
  auto keys = issueServerKeys(authority, name);
  Founding founding{authority, machineOf(keys.privateKey), name, newToken()};
  KeyDirectory directory;
  directory.save(keys);
  directory.saveToken(keys.cluster, founding.token);
  return founding;
}

void warnOfAccess(const Flags& f, const Trust& trust) {
  if (trust.isClosed() && !trust.self()) {
    KJ_LOG(ERROR,
           "the cluster is secure, and this machine has no key for it: run `dfs join INVITATION`, "
           "or `dfs security recover` if no other server is left");
  }
  for (auto& address : f.server.listen) {
    if (trust.isClosed() || isLoopback(address.c_str())) continue;
    KJ_LOG(WARNING,
           "this address is not loopback, and the cluster is open: whoever reaches it can do "
           "everything; see `dfs security`",
           address.c_str());
  }
}

int createOnly(const Flags& f, Env& env, kj::WaitScope& scope) {
  auto options = f.server;
  options.listen.clear();
  NameServer server(env, options);
  server.start().wait(scope);
  server.stop().wait(scope);
  return kExitOk;
}

int run(Flags& f) {
  if (f.closed) f.server.founding = found(f);
  RealEnvOptions envOptions;
  envOptions.keys = KeyDirectory().load();
  becomeOwner(f);
  auto io = kj::setupAsyncIo();
  envOptions.directory = f.data;
  RealEnv real(io, envOptions);
  if (f.createOnly) return createOnly(f, real.env, io.waitScope);
  std::optional<BackupDirectory> backups;
  if (!f.server.backups.directory.empty()) {
    backups.emplace(f.server.backups.directory);
    f.server.backups.openDirectory = [&backups]() { return backups->open(); };
  }
  AddressFollower follower(f.data);
  if (!f.server.advertise.empty()) {
    f.server.currentAddresses = [&]() {
      auto addresses = follower.current(f.server.advertise);
      follower.save();
      return addresses;
    };
  }
  kj::Own<NameServer> server;
  StatusPages pages{[&server]() { return server->statusInSteps(); },
                    [&server]() { return server->ready(); },
                    [&server]() { return server->metricsInSteps(); }};
  f.server.http = f.http;
  server = kj::heap<NameServer>(real.env, f.server);
  auto http = serveHttp(io.unixEventPort, real.env.clock.timer(), f.http.c_str(),
                        pagesOf(kj::mv(pages)), real.env.network.trust());
  auto ended = endSignal(io.unixEventPort);
  auto started = server->start().then([]() { return 0; });
  auto signal =
      started.exclusiveJoin(ended.then([](int number) { return number; })).wait(io.waitScope);
  if (signal == 0) {
    warnOfAccess(f, *real.env.network.trust());
    notifyStarted("listening");
    auto failed = server->failed().then([]() { return 0; });
    signal = failed.exclusiveJoin(endSignal(io.unixEventPort)).wait(io.waitScope);
    KJ_LOG(INFO, "stopping", signal);
    server->stop().wait(io.waitScope);
  }
  http = nullptr;
  server = nullptr;
  return kExitOk;
}

}  // namespace
}  // namespace dfs

int main(int argc, char** argv) {
  dfs::prepareProcess();
  dfs::Flags flags;
  KJ_IF_MAYBE(code, dfs::parse(argc, argv, flags)) {
    return *code;
  }
  return dfs::runLogged("dfs-nameserver", flags.log, [&flags]() { return dfs::run(flags); });
}
