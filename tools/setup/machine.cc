#include "tools/setup/machine.h"

#include "common/cluster/cluster_source.h"
#include "common/host/launch.h"
#include "common/host/mounts.h"
#include "common/host/own_address.h"
#include "common/net/address.h"
#include "common/net/host_port.h"
#include "common/net/resolver.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "tools/setup/host.h"

#include <fcntl.h>
#include <kj/io.h>
#include <sys/file.h>

#include <filesystem>

namespace dfs {
namespace {

constexpr uint32_t kStorePortOffset = 10;
constexpr uint32_t kHttpPortOffset = 80;

Daemon storeOf(const std::string& instance) {
  if (instance.empty()) return {"dfs-storaged", "dfs-storaged", ConfigFile("store", "store")};
  return {"dfs-storaged", "dfs-storaged@" + instance, ConfigFile("store", "store-" + instance)};
}

bool needsIpv6(const std::string& host) {
  auto isIpv6 = [](const std::string& number) { return number.starts_with("["); };
  if (host.empty() || isIpv6(host)) return !host.empty();
  auto numbers = lookUpHost(host).numbers;
  std::erase_if(numbers, [](auto& number) { return isLoopback((number + ":1").c_str()); });
  // Debian resolves a machine's own name to loopback.
  return numbers.empty() ? isIpv6(ownAddress("")) : std::ranges::all_of(numbers, isIpv6);
}

class Planner {
 public:
  Planner(const SetupRequest& request, const Machine& machine)
      : request_(request),
        name_(request.name.empty() ? hostName() : request.name),
        port_(request.port == 0 ? kNamePort : request.port),
        host_(chooseHost(machine)) {}

  void planNameServer(Daemon& daemon) const {
    auto data = request_.embedded.empty() ? request_.nameData : request_.embedded + "/name1";
    planData(daemon, defaultNameData(), data, "--name-data");
    planName(daemon, "id", name_);
    planAddress(daemon, port_);
    daemon.config.suggest("http", "127.0.0.1:" + std::to_string(port_ + kHttpPortOffset));
    if (request_.tieBreaker) daemon.config.require("tie_breaker", "true", "--tie-breaker");
  }

  void planStore(Daemon& daemon, uint32_t number) const {
    auto suffix = std::to_string(number);
    auto data =
        request_.embedded.empty() ? request_.storeData : request_.embedded + "/store" + suffix;
    planData(daemon, kDefaultStoreData, data, "--store-data");
    planName(daemon, "name", number == 1 ? name_ : name_ + "-" + suffix);
    if (!request_.name.empty()) daemon.config.suggest("host", name_);
    planAddress(daemon, port_ + kStorePortOffset + number - 1);
  }

 private:
  std::string chooseHost(const Machine& machine) const {
    auto host = request_.advertise;
    if (host.find(':') != std::string::npos && !host.starts_with("[")) return "[" + host + "]";
    if (!host.empty()) return host;
    auto known = machine.nameServer.advertised();
    if (known.empty() && !machine.stores.empty()) known = machine.stores[0].advertised();
    if (!known.empty()) return hostOf(known[0]);
    return ownAddress(request_.join.empty() ? "" : request_.join[0]);
  }

  void planData(Daemon& daemon, const std::string& usual, const std::string& given,
                const char* option) const {
    daemon.config.suggest("data", usual);
    if (given.empty() || mountPath(given) == mountPath(daemon.data())) return;
    daemon.config.require("data", mountPath(given),
                          request_.embedded.empty() ? option : "--embedded");
  }

  void planName(Daemon& daemon, const char* key, const std::string& name) const {
    daemon.config.suggest(key, name);
    if (!request_.name.empty()) daemon.config.require(key, name, "--name");
  }

  void planAddress(Daemon& daemon, uint32_t number) const {
    auto& config = daemon.config;
    auto port = std::to_string(number);
    if (config.exists() && request_.port == 0) port = portOf(daemon.listen()[0]);
    if (!config.exists() && host_.empty()) {
      failCommand(kExitFailed,
                  "this machine has no network address that others could connect to. For a cluster "
                  "on one machine use `dfs-mount /mnt/dfs`");
    }
    auto listen = (needsIpv6(host_) ? "[::]:" : "0.0.0.0:") + port;
    config.suggest("listen", listen);
    config.suggest("advertise", host_ + ":" + port);
    if (portOf(daemon.listen()[0]) != port) config.require("listen", listen, "--port");
    if (!request_.advertise.empty() && joined(daemon.advertised()) != host_ + ":" + port)
      config.require("advertise", host_ + ":" + port, "--advertise");
  }

  const SetupRequest& request_;
  const std::string name_;
  const uint32_t port_;
  const std::string host_;
};

}  // namespace

std::string Daemon::title() const {
  return (isNameServer() ? "name server " : "store ") + name();
}

std::string Daemon::name() const {
  return isNameServer() ? config.get("id", "name1") : config.get("name", "store1");
}

bool Daemon::hasData() const {
  return isNameServer() ? std::filesystem::exists(data() + "/vote") : holdsStore(data());
}

bool Daemon::dataInUse() const {
  kj::AutoCloseFd directory(open(data().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory.get() >= 0 && flock(directory, LOCK_SH | LOCK_NB) != 0;
}

std::vector<std::string> Daemon::listen() const {
  auto addresses = config.list("listen");
  if (addresses.empty()) addresses = {isNameServer() ? "127.0.0.1:7400" : "127.0.0.1:7410"};
  return addresses;
}

std::string Daemon::localAddress() const {
  auto address = listen()[0];
  if (isLoopback(address.c_str()) || !meansTheCaller(address.c_str())) return address;
  return (address.starts_with("[") ? "[::1]:" : "127.0.0.1:") + portOf(address);
}

std::vector<std::string> Daemon::advertised() const {
  return AddressFollower(data()).current(config.list("advertise"));
}

std::string Daemon::publicAddress() const {
  auto addresses = advertised();
  if (addresses.empty()) addresses = listen();
  for (auto& address : addresses) {
    if (isLoopback(address.c_str())) continue;
    return meansTheCaller(address.c_str()) ? hostName() + ":" + portOf(address) : address;
  }
  return addresses[0];
}

Machine::Machine(const SetupRequest& request, bool withFurtherStores)
    : nameServer{"dfs-nameserver", "dfs-nameserver", ConfigFile("name", "name")},
      client("client", "client") {
  bool tieBreaker = request.tieBreaker || !nameServer.config.get("tie_breaker").empty();
  if (!request.noMount && !tieBreaker) mountPoint = mountPath(request.mountPoint);
  if (!request.noStore) stores.push_back(storeOf(""));
  if (tieBreaker && !stores.empty() && !stores[0].config.exists()) stores.clear();
  auto embeddedStore = [&](size_t n) { return request.embedded + "/store" + std::to_string(n); };
  while (!request.embedded.empty() && std::filesystem::exists(embeddedStore(stores.size() + 1))) {
    stores.push_back(storeOf(std::to_string(stores.size() + 1)));
  }

  Planner planner(request, *this);
  planner.planNameServer(nameServer);
  for (uint32_t i = 0; i < stores.size(); ++i) planner.planStore(stores[i], i + 1);

  if (!withFurtherStores || request.noStore || !request.embedded.empty()) return;
  for (auto& file : entriesOf(kConfigDirectory)) {
    if (!file.starts_with("store-") || !file.ends_with(".toml")) continue;
    auto store = storeOf(std::filesystem::path(file.substr(file.find('-') + 1)).stem());
    if (store.hasData()) stores.push_back(std::move(store));
  }
}

}  // namespace dfs
