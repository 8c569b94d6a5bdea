// dfs-storaged: keeps blocks and serves them.
//
// Thread: main's, which runs the loop. Flags: --help.

#include "common/async/task.h"
#include "common/base/buffer_pool.h"
#include "common/host/data_owner.h"
#include "common/host/key_directory.h"
#include "common/host/launch.h"
#include "common/host/own_address.h"
#include "common/host/real_env.h"
#include "common/host/service_manager.h"
#include "common/net/address.h"
#include "common/net/trust.h"
#include "common/program/config.h"
#include "common/program/http.h"
#include "common/program/log.h"
#include "common/program/process.h"
#include "common/text/sentence.h"
#include "storaged/disk_class.h"
#include "storaged/disk_share.h"
#include "storaged/new_store.h"
#include "storaged/server.h"

#include <kj/async-io.h>

#include <unistd.h>

#include <iostream>

namespace {

struct Options {
  std::string data;
  std::string user;
  std::vector<std::string> nameserver;
  std::vector<std::string> listen = {"127.0.0.1:7410"};
  std::vector<std::string> advertise;
  bool noLocalSocket = false;
  std::string http;
  std::string name = "store1";
  std::string host;
  bool hostIsDefault = false;
  std::string zone;
  std::string storageClass;
  uint64_t scrubDays = 14;
  uint64_t repairShare = dfs::StorageOptions().repairPercent;
  dfs::LogOptions log;
};

kj::Maybe<int> readSettings(Options& o, int argc, char** argv) {
  dfs::Settings settings(
      "dfs-storaged", "The storage daemon of a DFS cluster: stores blocks on this machine's disk.",
      "/etc/dfs/store.toml");
  settings.text(o.data, "data", "DIR", "Data directory");
  settings.text(o.user, "user", "NAME", dfs::kUserHelp);
  settings.list(o.nameserver, "nameserver", "ADDR", "Name server address: HOST:PORT or unix:/path");
  settings.list(o.listen, "listen", "ADDR",
                "Address to listen on for clients and other stores (127.0.0.1:7410)");
  settings.list(o.advertise, "advertise", "ADDR",
                "Address that others connect to, if it differs from --listen");
  settings.flag(o.noLocalSocket, "no-local-socket",
                "Make programs on this machine use TCP and TLS too, not a Unix socket");
  settings.text(o.http, "http", "ADDR", "Address for the status pages and metrics; off if empty");
  settings.text(o.name, "name", "NAME", "Name of this store in status and commands");
  settings.text(o.host, "host", "HOST",
                "Failure domain: replicas go to different hosts if possible (the host name)");
  settings.text(o.zone, "zone", "ZONE", "Failure domain above the host, such as a rack or a room");
  settings.text(o.storageClass, "class", "CLASS",
                "ssd or hdd, for a new store (detected); later use `dfs node class`");
  settings.number(o.repairShare, "repair-share", "PERCENT",
                  "Share of time for resyncing and scrubbing while clients are active");
  settings.number(o.scrubDays, "scrub-days", "N",
                  "Verify every block within this many days; 0: never");
  settings.text(o.log.level, "log-level", "LEVEL", "debug, info, warning or error");
  settings.text(o.log.file, "log-file", "FILE", "Log to this file instead of stderr");
  settings.examples("  dfs-storaged --data /srv/dfs/store1 --nameserver 127.0.0.1:7400\n");
  KJ_IF_MAYBE(code, settings.parse(argc, argv)) {
    return *code;
  }
  if (o.data.empty() || o.nameserver.empty()) {
    std::cerr << "dfs-storaged: --data and --nameserver are needed; see --help\n";
    return dfs::kExitUsage;
  }
  if (o.repairShare == 0 || o.repairShare > 100 || o.scrubDays > 3650) {
    std::cerr << "dfs-storaged: --repair-share takes 1 to 100, --scrub-days 0 to 3650\n";
    return dfs::kExitUsage;
  }
  if (!o.storageClass.empty() && !dfs::parseClass(o.storageClass)) {
    std::cerr << "dfs-storaged: --class takes ssd or hdd, or auto to detect it\n";
    return dfs::kExitUsage;
  }
  for (auto& address : o.advertise) {
    auto wrong = dfs::wrongAddress(address.c_str());
    KJ_IF_MAYBE(why, wrong) {
      std::cerr << "dfs-storaged: " << why->cStr() << "\n";
      return dfs::kExitUsage;
    }
  }
  if (o.listen.empty()) o.listen.push_back("127.0.0.1:7410");
  if (o.host.empty()) {
    char name[256] = {};
    KJ_SYSCALL(gethostname(name, sizeof(name) - 1));
    o.host = name;
    o.hostIsDefault = true;
  }
  o.log.who = o.name;
  if (settings.onlyChecks()) return dfs::kExitOk;
  return nullptr;
}

dfs::Task<kj::Own<dfs::RealEnv>> enter(kj::AsyncIoContext* io, Options* o) {
  // Takes the data directory. Where a store is missing that the cluster knows, its disk may still be mounted: each try opens
  // the directory anew.
  auto said = dfs::NewStore::MAY_BEGIN;
  for (;;) {
    dfs::makeWayTo(o->data);
    dfs::RealEnvOptions place;
    place.directory = o->data;
    place.keys = dfs::KeyDirectory().load();  // while it may be root
    auto real = kj::heap<dfs::RealEnv>(*io, place);
    std::string word = "touch " + o->data + "/" + dfs::kNewStoreWord;
    dfs::NewStoreQuestion question{
        o->name,       o->host,          word,
        o->nameserver, o->hostIsDefault, o->advertise.empty() ? o->listen : o->advertise};
    auto answer = co_await dfs::mayBeginStore(real->env, kj::mv(question));
    if (answer == dfs::NewStore::MAY_BEGIN) {
      // Only now is it known whose disk this is.
      auto addresses = o->listen;
      addresses.insert(addresses.end(), o->nameserver.begin(), o->nameserver.end());
      addresses.push_back(o->http);
      auto before = geteuid();
      dfs::becomeOwnerOfData({o->user, o->data, "identity", o->log.file, addresses});
      if (geteuid() == before) co_return kj::mv(real);
      real = nullptr;
      co_return kj::heap<dfs::RealEnv>(*io, place);
    }
    if (answer != said && answer == dfs::NewStore::IS_KNOWN) {
      KJ_LOG(ERROR,
             "the data directory is empty, but the cluster knows a store by this name on this "
             "machine. Mount its disk, and this daemon goes on by itself. If that store is lost, "
             "begin a new one",
             word);
    } else if (answer != said) {
      KJ_LOG(
          WARNING,
          "the data directory is empty, and no name server says whether a store may begin there");
    }
    if (answer != said) dfs::notifyStarted("waiting: the data directory is empty, see the log");
    said = answer;
    real = nullptr;
    co_await io->provider->getTimer().afterDelay(1 * kj::SECONDS);
  }
}

dfs::StorageClass detectedClass(const Options& o) {
  auto found = dfs::detectClass(o.data);
  if (found != dfs::StorageClass::ANY) return found;
  auto command = "dfs node class " + o.name + " ssd";
  KJ_LOG(INFO,
         "the kind of disk cannot be detected, so a new store counts as hdd. If it is on SSDs and "
         "`dfs node ls` says otherwise, run the command",
         command);
  return dfs::StorageClass::HDD;
}

int serve(Options& o) {
  auto io = kj::setupAsyncIo();
  dfs::BufferPool buffers(io.provider->getTimer());
  using Entered = kj::Maybe<kj::Own<dfs::RealEnv>>;
  kj::Promise<kj::Own<dfs::RealEnv>> entering = enter(&io, &o);
  auto entered = entering.then([](kj::Own<dfs::RealEnv> real) -> Entered { return kj::mv(real); })
                     .exclusiveJoin(dfs::endSignal(io.unixEventPort).then([](int) -> Entered {
                       return nullptr;
                     }))
                     .wait(io.waitScope);
  if (entered == nullptr) return dfs::kExitOk;
  auto& real = *KJ_ASSERT_NONNULL(entered);
  for (auto& address : o.listen) {
    if (dfs::isLoopback(address.c_str()) || real.env.network.trust()->hasKeys()) continue;
    KJ_LOG(WARNING,
           "this machine has no key: in an open cluster whoever reaches this address can read and "
           "write every block",
           address.c_str());
    break;
  }
  dfs::StorageOptions options{o.name, o.host, o.listen, o.advertise, o.nameserver, o.http, [&o]() {
                                return dfs::storesOnDisk(o.data);
                              }};
  options.scrubSec = o.scrubDays * 86'400;
  options.repairPercent = static_cast<uint32_t>(o.repairShare);
  options.zone = o.zone;
  options.storageClass = dfs::parseClass(o.storageClass).value_or(dfs::StorageClass::ANY);
  options.isClassDetected = options.storageClass == dfs::StorageClass::ANY;
  if (options.isClassDetected) options.storageClass = detectedClass(o);
  options.localSocket = !o.noLocalSocket;
  options.diskId = dfs::diskIdOf(o.data);
  dfs::AddressFollower follower(o.data);
  options.nameserver = follower.current(o.nameserver);
  if (!o.advertise.empty()) {
    options.currentAddresses = [&]() {
      auto addresses = follower.current(o.advertise);
      follower.save();
      return addresses;
    };
  }
  options.interfaceBytes = [&]() { return dfs::interfaceBytes(follower.current(o.advertise)); };
  dfs::StorageServer server(real.env, kj::mv(options));
  kj::Own<dfs::HttpServer> http;
  if (!o.http.empty()) {
    dfs::StatusPages pages{[&server]() { return server.statusJson(); },
                           [&server]() { return server.ready(); },
                           [&server]() { return server.metrics(); }};
    http = dfs::serveHttp(io.unixEventPort, io.provider->getTimer(), o.http.c_str(),
                          dfs::pagesOf(kj::mv(pages)), real.env.network.trust());
  }
  auto ended = dfs::endSignal(io.unixEventPort);
  server.start().wait(io.waitScope);
  dfs::notifyStarted("listening");
  // A failed store stays up to say so; only a signal ends the process.
  int failed = dfs::kExitOk;
  auto watch = server.failed()
                   .catch_([&failed](kj::Exception&&) { failed = dfs::kExitFailed; })
                   .eagerlyEvaluate(nullptr);
  kj::Maybe<kj::Exception> refusal;
  auto refused = server.refused().then([]() { return 0; },
                                       [&refusal](kj::Exception&& e) {
                                         refusal = kj::mv(e);
                                         return 0;
                                       });
  auto signal = ended.exclusiveJoin(kj::mv(refused)).wait(io.waitScope);
  KJ_LOG(INFO, "stopping", signal);
  if (failed == dfs::kExitOk) server.stop().wait(io.waitScope);
  KJ_IF_MAYBE(e, refusal) {
    if (!dfs::hasServiceManager()) kj::throwFatalException(kj::mv(*e));
    KJ_LOG(ERROR, "this daemon ends", dfs::sentenceOf(*e));
    return dfs::kExitUsage;  // which the unit does not restart: it would be refused again
  }
  return failed;
}

}  // namespace

int main(int argc, char** argv) {
  dfs::prepareProcess();
  Options options;
  KJ_IF_MAYBE(code, readSettings(options, argc, argv)) {
    return *code;
  }
  return dfs::runLogged("dfs-storaged", options.log, [&options]() { return serve(options); });
}
