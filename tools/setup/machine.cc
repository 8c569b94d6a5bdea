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
#include <set>

namespace dfs {
namespace {

constexpr uint32_t kStorePortOffset = 10;
constexpr uint32_t kHttpPortOffset = 80;
constexpr uint32_t kStoresPerMachineMax = 60;  // their ports end below the gateway's

using StoresByInstance = std::map<std::string, Daemon>;  // "" is the first, of store.toml

Daemon storeOf(const std::string& instance) {
  if (instance.empty()) return {"dfs-storaged", "dfs-storaged", ConfigFile("store", "store")};
  return {"dfs-storaged", "dfs-storaged@" + instance, ConfigFile("store", "store-" + instance)};
}

StoresByInstance configuredStores() {
  StoresByInstance stores;
  for (std::filesystem::path file : entriesOf(kConfigDirectory)) {
    std::string stem = file.stem();
    if (file.extension() != ".toml" || (stem != "store" && !stem.starts_with("store-"))) continue;
    auto instance = stem == "store" ? "" : stem.substr(stem.find('-') + 1);
    if (!stores.contains(instance)) stores.emplace(instance, storeOf(instance));
  }
  return stores;
}

std::string instanceAt(uint32_t index) {  // "", "b" ... "z", "aa" ...
  constexpr uint32_t kLetters = 26;
  auto letter = [](uint32_t n) { return std::string(1, static_cast<char>('a' + n)); };
  if (index == 0) return "";
  return (index < kLetters ? "" : letter(index / kLetters - 1)) + letter(index % kLetters);
}

std::string withStorePort(const std::vector<std::string>& addresses, uint32_t port) {
  std::vector<std::string> changed;
  for (auto& address : addresses) {
    if (address.starts_with("unix:")) continue;
    auto one = address.substr(0, address.rfind(':')) + ":" + std::to_string(port);
    if (std::ranges::count(changed, one) == 0) changed.push_back(one);
  }
  return joined(changed);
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
  Planner(const SetupRequest& request, const Daemon& nameServer, StoresByInstance& stores)
      : request_(request),
        stores_(stores),
        sibling_(stores.empty() ? nullptr : &stores.begin()->second),
        name_(request.name.empty() ? hostName() : request.name),
        domain_(chooseDomain(nameServer)),
        port_(request.port == 0 ? kNamePort : request.port),
        host_(chooseHost(nameServer)) {}

  void planNameServer(Daemon& daemon) const {
    auto data = request_.embedded.empty() ? request_.nameData : request_.embedded + "/name1";
    planData(daemon, defaultNameData(), data, "--name-data");
    planName(daemon, "id", name_);
    planAddress(daemon, port_);
    daemon.config.suggest("http", "127.0.0.1:" + std::to_string(port_ + kHttpPortOffset));
    if (request_.tieBreaker) daemon.config.require("tie_breaker", "true", "--tie-breaker");
  }

  void planStores(bool needsOne) {
    if (!request_.embedded.empty()) return planEmbeddedStores();
    if (stores_.contains("") || (needsOne && request_.stores.empty())) planStore(store(""), 1, "");
    refuseOtherFirstDirectory();
    for (auto& wanted : request_.stores) {
      auto* found = storeIn(wanted.data);
      if (found != nullptr && found->isRequested)
        failCommand(kExitUsage,
                    wanted.data + " is given twice; each store needs its own directory");
      auto& daemon = found != nullptr ? *found : planNewStore(wanted);
      daemon.isRequested = true;
      daemon.requestedClass = wanted.storageClass;
      if (!wanted.name.empty()) daemon.config.require("name", wanted.name, "--name");
      if (wanted.port != 0 && portOf(daemon.listen()[0]) != std::to_string(wanted.port))
        daemon.config.require("listen", withStorePort(daemon.listen(), wanted.port), "--port");
    }
  }

 private:
  std::string chooseDomain(const Daemon& nameServer) const {
    if (!request_.name.empty()) return request_.name;
    if (sibling_ != nullptr) return sibling_->config.get("host", hostName());
    return request_.onlyStores ? nameServer.config.get("id", hostName()) : hostName();
  }

  std::string chooseHost(const Daemon& nameServer) const {
    auto host = request_.advertise;
    if (host.find(':') != std::string::npos && !host.starts_with("[")) return "[" + host + "]";
    if (!host.empty()) return host;
    auto known = nameServer.advertised();
    if (known.empty() && sibling_ != nullptr) known = sibling_->advertised();
    if (!known.empty()) return hostOf(known[0]);
    return ownAddress(request_.join.empty() ? "" : request_.join[0]);
  }

  Daemon& store(const std::string& instance) {
    if (!stores_.contains(instance)) stores_.emplace(instance, storeOf(instance));
    return stores_.at(instance);
  }

  Daemon* storeIn(const std::string& data) {
    for (auto& [instance, daemon] : stores_) {
      if (mountPath(daemon.data()) == mountPath(data)) return &daemon;
    }
    return nullptr;
  }

  void planEmbeddedStores() {
    for (uint32_t number = 1;; ++number) {
      auto data = request_.embedded + "/store" + std::to_string(number);
      if (number > 1 && !std::filesystem::exists(data)) return;
      auto& daemon = store(number == 1 ? "" : std::to_string(number));
      planStore(daemon, number, data);
      daemon.isRequested = true;
    }
  }

  void planStore(Daemon& daemon, uint32_t number, const std::string& data) const {
    planData(daemon, kDefaultStoreData, data, "--store-data");
    planName(daemon, "name", number == 1 ? name_ : name_ + "-" + std::to_string(number));
    if (!request_.name.empty()) daemon.config.suggest("host", name_);
    planAddress(daemon, port_ + kStorePortOffset + number - 1);
  }

  void refuseOtherFirstDirectory() {
    // A list without the first store's directory may be meant to move that store.
    if (request_.onlyStores || !stores_.contains("")) return;
    auto& first = stores_.at("");
    std::string unknown;
    for (auto& wanted : request_.stores) {
      auto* found = storeIn(wanted.data);
      if (found == &first) return;
      if (found == nullptr) unknown = mountPath(wanted.data);
    }
    if (unknown.empty()) return;
    failCommand(kExitUsage, "--store-data asks for data = " + unknown + ", but " +
                                first.config.path() + " has " + first.data() +
                                "; leave the option out, or edit the file. `dfs node add " +
                                unknown + "` adds a store");
  }

  Daemon& planNewStore(const StoreRequest& wanted) {
    uint32_t index = 0;
    while (stores_.contains(instanceAt(index))) ++index;
    if (index >= kStoresPerMachineMax) {
      failCommand(kExitUsage, "at most " + std::to_string(kStoresPerMachineMax) +
                                  " stores are set up on a machine; combine disks with LVM or md");
    }
    auto port = wanted.port != 0 ? wanted.port : unusedPort(index);
    auto& daemon = store(instanceAt(index));
    auto& config = daemon.config;
    config.suggest("data", mountPath(wanted.data));
    config.suggest("name", index == 0 ? domain_ : domain_ + "-" + instanceAt(index));
    if (!request_.name.empty() || domain_ != hostName()) config.suggest("host", domain_);
    if (sibling_ == nullptr) {
      planAddress(daemon, port);
      return daemon;
    }
    // It is in the same failure domains, and reachable from the same networks and no others.
    for (auto key : {"host", "zone", "user", "no_local_socket"}) {
      if (auto value = sibling_->config.get(key); !value.empty()) config.suggest(key, value);
    }
    auto listen = withStorePort(sibling_->listen(), port);
    config.suggest("listen", listen.empty() ? "127.0.0.1:" + std::to_string(port) : listen);
    auto advertise = withStorePort(sibling_->advertised(), port);
    if (!advertise.empty()) config.suggest("advertise", advertise);
    return daemon;
  }

  uint32_t unusedPort(uint32_t index) const {
    auto numberOf = [](auto& address) { return strtoul(portOf(address).c_str(), nullptr, 10); };
    std::set<uint64_t> used;
    for (auto& [instance, daemon] : stores_) {
      for (auto& address : daemon.listen()) used.insert(numberOf(address));
    }
    uint32_t first = stores_.contains("") ? numberOf(stores_.at("").listen()[0]) : 0;
    auto port = (first != 0 ? first : port_ + kStorePortOffset) + index;
    while (used.contains(port)) ++port;
    return port;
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
  StoresByInstance& stores_;
  const Daemon* const sibling_;  // a store that is set up already
  const std::string name_;
  const std::string domain_;  // the `host` of new stores, and the start of their names
  const uint32_t port_;
  const std::string host_;
};

void requestLostStore(StoresByInstance& stores) {
  // --new-store without a directory.
  std::vector<std::string> empty;
  for (auto& [instance, store] : stores) {
    if (store.hasData()) continue;
    store.isRequested = true;
    empty.push_back(store.data());
  }
  if (empty.size() <= 1) return;
  failCommand(kExitUnsafe, "several stores lack their data (" + joined(empty) +
                               "). Mount the disks that work, and name each lost one with "
                               "--store-data");
}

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

Machine::Machine(const SetupRequest& request)
    : nameServer{"dfs-nameserver", "dfs-nameserver", ConfigFile("name", "name")},
      client("client", "client") {
  bool tieBreaker = request.tieBreaker || !nameServer.config.get("tie_breaker").empty();
  if (!request.noMount && !tieBreaker) mountPoint = mountPath(request.mountPoint);
  auto all = request.noStore ? StoresByInstance() : configuredStores();
  Planner planner(request, nameServer, all);
  planner.planNameServer(nameServer);
  if (request.noStore) return;
  planner.planStores(!tieBreaker);
  if (request.newStore && request.stores.empty()) requestLostStore(all);

  // One missing disk must not keep the others from starting.
  auto isPresent = [](auto& one) { return one.second.config.exists() && one.second.hasData(); };
  bool needsFirst = request.stores.empty() && std::ranges::none_of(all, isPresent);
  for (auto& [instance, store] : all) {
    bool runs = store.isRequested || !store.config.exists() || (instance.empty() && needsFirst) ||
                (!request.onlyStores && store.hasData());
    (runs ? stores : otherStores).push_back(std::move(store));
  }
}

std::vector<std::string> configuredDataDirectories() {
  std::vector<std::string> directories;
  for (std::filesystem::path file : entriesOf(kConfigDirectory)) {
    std::string stem = file.stem();
    bool isStore = stem == "store" || stem.starts_with("store-");
    if (file.extension() != ".toml" || (!isStore && stem != "name")) continue;
    (void)kj::runCatchingExceptions([&]() {
      ConfigFile config(isStore ? "store" : "name", stem);
      directories.push_back(config.get("data", isStore ? kDefaultStoreData : defaultNameData()));
      directories.push_back(config.get("backup_dir"));
    });
  }
  std::erase_if(directories,
                [](auto& path) { return !path.starts_with('/') || path.find('\n') != path.npos; });
  std::ranges::sort(directories);
  return directories;
}

}  // namespace dfs
