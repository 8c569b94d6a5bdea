#include "tools/dev/dev_cluster.h"

#include "common/host/key_directory.h"
#include "common/host/mount_answers.h"
#include "common/host/mount_note.h"
#include "common/host/mounts.h"
#include "common/host/serving.h"
#include "common/host/stopwatch.h"
#include "common/host/whole_file.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/program/replica_setting.h"
#include "common/text/name_text.h"
#include "tools/dev/ports.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <random>
#include <sstream>

namespace dfs {
namespace {

namespace fs = std::filesystem;

constexpr uint32_t kServeMsMax = 60'000;
constexpr uint32_t kStartMsMax = 10'000;  // a daemon with much to look through goes on without us
constexpr uint32_t kStopMs = 20'000;
constexpr uint32_t kEndMs = 1'000;  // of who was killed
constexpr uint32_t kStatusMs = 1'000;
constexpr uint32_t kStoresMax = 64;
// Below those that the kernel gives to connections (ip_local_port_range), which come and go.
constexpr uint16_t kPortFirst = 12'000;
constexpr uint16_t kPortLast = 32'000;
constexpr uint32_t kPortTries = 10'000;

bool isFree(const std::string& address) {
  auto colon = address.rfind(':');
  if (colon == std::string::npos) return false;
  return canListenOn(static_cast<uint16_t>(atoi(address.c_str() + colon + 1)));
}

void emptyOut(const std::string& directory) {
  // Nobody has seen what an interrupted creation left. The directory itself stays: it may be a disk that a person has mounted.
  std::error_code none;  // where there is no directory there is nothing to remove
  for (auto& entry : fs::directory_iterator(directory, none)) {
    if (entry.path().filename() != "lost+found") fs::remove_all(entry.path());
  }
}

ProcessId processOf(const nlohmann::json& member) {
  return {member.value("pid", 0), member.value("born", uint64_t(0))};
}

bool isJoining(const nlohmann::json& member) {
  return member.value("joining", false);
}

bool hasAdmitted(const status::Cluster& status, const std::string& id) {
  // And has settled: a group keeps an odd number of voters.
  if (!status.group) return false;
  auto& members = status.nameservers;
  bool online = std::any_of(members.begin(), members.end(), [&id](auto& m) {
    return m.name == id && m.state == status::NameServerState::ONLINE;
  });
  size_t voters = status.group->voters;
  return online && voters % 2 == 1 && voters + 1 >= members.size();
}

void requireStore(const std::string& data, const std::string& id) {
  // The daemon would wait for the store's disk.
  if (holdsStore(data) || fs::exists(data + "/" + kNewStoreWord)) return;
  failCommand(kExitUnsafe, "there is no store in " + data +
                               ": mount its disk or, if the disk is lost, create a new store with "
                               "`dfs dev start --new " +
                               id + "`");
}

void allowNewStore(const nlohmann::json& member, const std::string& id) {
  if (!id.starts_with("store"))
    failCommand(kExitUsage, "--new applies only to a store, not to " + id);
  std::string data = member["data"];
  if (holdsStore(data)) {
    failCommand(kExitUnsafe, "there is a store in " + data + ": omit --new");
  }
  fs::create_directories(data);
  std::ofstream(data + "/" + kNewStoreWord) << "";
}

nlohmann::json settingsOfStore(const DevShape& shape, size_t index) {
  auto settings = nlohmann::json::object();
  if (!shape.classes.empty()) settings["class"] = shape.classes[index % shape.classes.size()];
  if (!shape.hosts.empty()) settings["host"] = shape.hosts[index % shape.hosts.size()];
  return settings;
}

void checkShape(const DevShape& shape) {
  if (shape.stores < 1 || shape.stores > kStoresMax) {
    failCommand(kExitUsage, "--stores must be from 1 to " + std::to_string(kStoresMax) + ", not " +
                                std::to_string(shape.stores));
  }
  if (shape.replicas < 1 || shape.replicas > shape.stores) {
    failCommand(kExitUsage, "--replicas must be from 1 to the number of stores (" +
                                std::to_string(shape.stores) + "), not " +
                                std::to_string(shape.replicas));
  }
}

}  // namespace

bool isMountPoint(const std::string& path) {
  return mountedAt(path) != nullptr;
}

DevCluster::DevCluster(const std::string& root) {
  // As the kernel names it: mount points are compared with what it says.
  root_ = fs::weakly_canonical(fs::absolute(root)).string();
  while (root_.size() > 1 && root_.back() == '/') root_.pop_back();
  if (!fs::exists(root_)) return;
  int fd = open((root_ + "/lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) failOnPath(root_, errno);
  lock_ = kj::AutoCloseFd(fd);
  KJ_SYSCALL(flock(lock_, LOCK_EX));
  run_ = socketDirectory(root_);
  std::ifstream file(root_ + "/cluster.json");
  if (!file) return;
  cluster_ = parsed({std::istreambuf_iterator<char>(file), {}});
  KJ_REQUIRE(cluster_.is_object() && cluster_.contains("nameservers") &&
                 cluster_.contains("stores") && cluster_.contains("mounts"),
             "cluster.json is damaged", root_.c_str());
  exists_ = true;
  creating_ = interrupted_ = cluster_.value("creating", false);
  useKeyDirectory(keyDirectory());
}

void DevCluster::save() {
  replaceFile(root_ + "/cluster.json", dumped(cluster_, 2) + "\n");
}

void DevCluster::make(const DevShape& shape) {
  std::error_code ec;
  fs::create_directories(root_, ec);
  if (ec) {
    failCommand(exitCodeOf(ec.value()),
                "cannot create the directory: " + root_ + ": " + ec.message());
  }
  if (lock_.get() < 0) *this = DevCluster(root_);
  // Another command may have made it while this one waited for the lock.
  if (exists_) return;
  KJ_REQUIRE(!fs::exists(root_ + "/name1"),
             "there is a name server's data but no cluster.json; remove the directory",
             root_.c_str());
  cluster_ = {{"schema", 1},
              {"replicas", shape.replicas},
              {"creating", true},
              {"nameservers", Json::array()},
              {"stores", Json::array()},
              {"mounts", Json::array()}};
  if (shape.closed) cluster_["closed"] = true;
  if (getenv(kKeysVariable) != nullptr) cluster_["keys"] = keyDirectoryInUse();
  useKeyDirectory(keyDirectory());
  cluster_["nameservers"].push_back(newDaemon("name1"));
  for (uint32_t i = 0; i < shape.stores; ++i) {
    auto store = newDaemon("store" + std::to_string(i + 1));
    store.update(settingsOfStore(shape, i));
    cluster_["stores"].push_back(kj::mv(store));
  }
  for (uint32_t i = 1; i <= shape.mounts; ++i) {
    auto id = "mount" + std::to_string(i);
    cluster_["mounts"].push_back({{"id", id}, {"pid", 0}, {"born", 0}, {"path", root_ + "/" + id}});
  }
  exists_ = creating_ = true;
}

DevCluster::Json DevCluster::newDaemon(const std::string& id) {
  return {{"id", id},
          {"pid", 0},
          {"born", 0},
          {"address", freeAddress()},
          {"http", freeAddress()},
          {"data", root_ + "/" + id}};
}

void DevCluster::requireSameStores(const DevShape& shape) const {
  auto& stores = cluster_["stores"];
  for (size_t i = 0; i < stores.size(); ++i) {
    auto asked = stores[i];
    asked.update(settingsOfStore(shape, i));
    if (asked == stores[i]) continue;
    failCommand(kExitUsage,
                "this cluster was created with other --classes or --hosts; omit them. `dfs node "
                "class` changes a store's class");
  }
}

void DevCluster::addNameServers(uint32_t count) {
  auto& all = cluster_["nameservers"];
  if (count != 0 && count < all.size()) {
    failCommand(kExitUsage, "this cluster has " + std::to_string(all.size()) +
                                " name servers; --nameservers can only add more");
  }
  while (all.size() < count) {
    auto added = newDaemon("name" + std::to_string(all.size() + 1));
    added["joining"] = true;
    all.push_back(kj::mv(added));
  }
}

void DevCluster::joinNameServers() {
  // One at a time, so that the group lists them in order.
  for (auto& m : cluster_["nameservers"]) {
    if (!isJoining(m)) continue;
    std::string id = m["id"];
    if (!runs(m)) launchAny(m);
    auto daemon = daemonOf(m);
    auto admitted = [&]() { return hasAdmitted(leaderStatus(), id); };
    KJ_REQUIRE(awaitReady({daemon}, kServeMsMax, admitted),
               "a name server has not joined yet; see its log", daemon.log.c_str());
    m.erase("joining");
    save();
  }
}

status::Cluster DevCluster::leaderStatus() const {
  // Without a group if nobody leads.
  for (auto& m : cluster_["nameservers"]) {
    if (!runs(m)) continue;
    auto status = status::tryParse<status::Cluster>(statusPageAt(m["http"], kStatusMs));
    if (status && status->group && status->group->leader == m.value("id", "")) return *status;
  }
  return {};
}

std::string DevCluster::leaderHttp() const {
  // Empty if a group has no leader.
  auto& all = cluster_["nameservers"];
  if (all.size() == 1) return all[0]["http"];
  auto status = leaderStatus();
  for (auto& m : all) {
    if (status.group && status.group->leader == m.value("id", "")) return m["http"];
  }
  return "";
}

std::string DevCluster::nameServerAddresses(const std::string& except) const {
  std::string list;
  for (auto& m : cluster_["nameservers"]) {
    if (m["id"] == except) continue;
    list += list.empty() ? "" : ",";
    list += isClosed() ? m["address"].get<std::string>() : unixAddress(m["id"]);
  }
  return list;
}

void DevCluster::addListeners(std::vector<std::string>& argv, const Json& m) const {
  // A unix: address would bypass authentication.
  if (!isClosed()) argv.insert(argv.end(), {"--listen", unixAddress(m["id"])});
  argv.insert(argv.end(), {"--listen", m["address"], "--http", m["http"]});
}

void DevCluster::up(const DevShape& shape, bool shapeGiven) {
  checkShape(shape);
  if (!exists_) make(shape);
  if (shape.closed && !isClosed()) {
    failCommand(kExitUsage,
                "this cluster was created without --closed; omit it. `dfs security prepare` "
                "converts an open cluster");
  }
  if (shapeGiven) {
    KJ_REQUIRE(
        cluster_["stores"].size() == shape.stores && cluster_["mounts"].size() == shape.mounts,
        "the cluster in this directory has another shape, fixed when it was made; leave the "
        "numbers out",
        cluster_["stores"].size(), cluster_["mounts"].size());
  }
  requireSameStores(shape);
  addNameServers(shape.nameservers);
  fs::create_directories(root_ + "/log");
  fs::create_directories(run_);
  chmod(run_.c_str(), 0700);
  save();
  for (auto list : {"nameservers", "stores"}) {
    for (auto& m : cluster_[list]) {
      if (!runs(m) && !isJoining(m)) launchAny(m);
    }
  }
  awaitServing();
  cluster_.erase("creating");
  creating_ = interrupted_ = false;
  save();
  joinNameServers();
  for (auto& m : cluster_["mounts"]) {
    if (!runs(m)) launchAny(m);
  }
  for (auto& m : cluster_["mounts"]) awaitMount(m);
}

uint32_t DevCluster::replicas() const {
  uint32_t initial = cluster_["replicas"];
  auto http = leaderHttp();
  return http.empty() ? initial : replicaCountAt(http).value_or(initial);
}

bool DevCluster::runs(const Json& member) const {
  return isAlive(processOf(member));
}

DevCluster::Json& DevCluster::member(const std::string& id) {
  std::string known;
  for (auto list : {"nameservers", "stores", "mounts"}) {
    for (auto& m : cluster_[list]) {
      if (m["id"] == id) return m;
      known += (known.empty() ? "" : ", ") + m["id"].get<std::string>();
    }
  }
  failCommand(kExitNotFound, "this cluster has no \"" + id + "\"; it has " + known);
}

std::string DevCluster::freeAddress() {
  std::random_device chance;
  std::uniform_int_distribution<uint16_t> ports(kPortFirst, kPortLast);
  for (uint32_t tries = 0; tries < kPortTries; ++tries) {
    uint16_t port = ports(chance);
    auto reservation = reservePort(port);
    if (reservation == nullptr) continue;
    reservedPorts_.push_back(kj::mv(reservation));
    return "127.0.0.1:" + std::to_string(port);
  }
  failCommand(kExitFailed, "no free port on 127.0.0.1 from " + std::to_string(kPortFirst) + " to " +
                               std::to_string(kPortLast));
}

void DevCluster::launchAny(Json& member) {
  std::string id = member["id"];
  for (auto key : {"address", "http"}) {
    // Somebody else has taken the port meanwhile: nothing depends on it but who reads cluster.json.
    if (member.contains(key) && !isFree(member[key])) member[key] = freeAddress();
  }
  if (id.starts_with("name")) {
    launchNameServer(member);
  } else if (id.starts_with("store")) {
    launchStore(member);
  } else {
    launchMount(member);
  }
}

void DevCluster::launchNameServer(Json& m) {
  std::string id = m["id"];
  if (interrupted_) emptyOut(m["data"]);
  if (interrupted_ && !cluster_.contains("keys")) emptyOut(keyDirectory());
  auto argv = nameServerArgv(id, m["data"], cluster_["stores"].size());
  addListeners(argv, m);
  bool creates = creating_ && !isJoining(m);
  if (creates) {
    if (isClosed()) argv.push_back("--closed");
    addCreateFlags(argv, cluster_["replicas"], getuid(), getgid());
  } else if (cluster_["nameservers"].size() > 1) {
    argv.insert(argv.end(), {"--join", nameServerAddresses(id)});
  }
  run(m, kj::mv(argv));
  if (creates && isClosed()) awaitStarted(m);  // it writes the key that the others need
}

void DevCluster::launchStore(Json& m) {
  if (interrupted_) emptyOut(m["data"]);
  auto argv = storeArgv(m["id"], m["data"], nameServerAddresses());
  addListeners(argv, m);
  for (std::string setting : {"class", "host"}) {
    if (m.contains(setting)) argv.insert(argv.end(), {"--" + setting, m[setting]});
  }
  run(m, kj::mv(argv));
}

void DevCluster::launchMount(Json& m) {
  std::string path = m["path"];
  std::error_code ec;
  fs::create_directories(path,
                         ec);  // a dead mount cannot even be looked at: dfs-mount cleans it up
  // Without a supervisor, the pid in cluster.json is the whole mount.
  std::string options = "norecover";
  // An option on the command line replaces those of the environment.
  if (const char* own = getenv("DFS_OPTION"); own != nullptr && *own != 0)
    options += std::string(",") + own;
  run(m, {"dfs-mount", path, "-f", "-o", options, "--nameserver", nameServerAddresses()});
}

LocalDaemon DevCluster::daemonOf(const Json& m) const {
  std::string id = m["id"];
  return started_.contains(id) ? started_.at(id) : LocalDaemon{id, root_ + "/log", processOf(m)};
}

void DevCluster::run(Json& m, Argv argv) {
  auto daemon = daemonOf(m);
  daemon.start(kj::mv(argv));
  started_[daemon.name] = daemon;
  m["pid"] = daemon.process.pid;
  m["born"] = daemon.process.born;
  save();
}

void DevCluster::awaitServing() {
  std::vector<LocalDaemon> daemons;
  for (auto list : {"nameservers", "stores"}) {
    for (auto& m : cluster_[list]) {
      if (!isJoining(m)) daemons.push_back(daemonOf(m));
    }
  }
  std::string why;
  bool serves = awaitReady(daemons, kServeMsMax, [&]() {
    auto http = leaderHttp();
    why = http.empty() ? "the name servers have no leader" : whyNotServing(http);
    return why.empty();
  });
  KJ_REQUIRE(serves, "the cluster does not serve yet", why.c_str());
}

void DevCluster::awaitStarted(const Json& m) {
  // Until it takes calls: whether it can serve depends on others, too.
  auto listens = [&]() { return runs(m) && takesConnections(m["address"]); };
  awaitReady({daemonOf(m)}, kStartMsMax, listens);
}

void DevCluster::awaitMount(const Json& m) {
  std::string path = m["path"];
  // Asked twice: a dead mount of before may go in between, and then the directory below has answered.
  auto answers = [&path]() { return isMountPoint(path) && answerOf(path, 5000) == Answer::YES && isMountPoint(path); };
  KJ_REQUIRE(awaitReady({daemonOf(m)}, kServeMsMax, answers), "a mount does not answer",
             path.c_str());
}

void DevCluster::down() {
  // What is stopped must go on: mounts save to it before they end.
  for (auto list : {"nameservers", "stores"}) {
    for (auto& m : cluster_[list]) {
      if (runs(m)) ::kill(m["pid"].get<pid_t>(), SIGCONT);
    }
  }
  for (auto& m : cluster_["mounts"]) {
    std::string path = m["path"];
    // SIGTERM makes dfs-mount unmount, publish and end its session; what is stopped must go on to hear it.
    if (runs(m)) ::kill(m["pid"].get<pid_t>(), SIGCONT);
    stopProcess(processOf(m), kStopMs);
    if (isMountPoint(path)) detachMount(path, true);
    m["pid"] = 0;
  }
  for (auto list : {"stores", "nameservers"}) {
    std::vector<LocalDaemon> daemons;
    for (auto& m : cluster_[list]) daemons.push_back(daemonOf(m));
    auto survivor = stopDaemons(daemons, kStopMs);
    KJ_REQUIRE(survivor.empty(), "a process does not end", survivor.c_str());
    for (auto& m : cluster_[list]) m["pid"] = 0;
  }
  save();
}

void DevCluster::signal(const std::string& id, int number, const char* what) {
  auto& m = member(id);
  KJ_REQUIRE(runs(m), "it does not run", id.c_str());
  if (::kill(m["pid"].get<pid_t>(), number) != 0) {
    failCommand(exitCodeOf(errno), std::string(what) + " to " + id + ": " + strerror(errno));
  }
}

void DevCluster::kill(const std::string& id) {
  signal(id, SIGKILL, "SIGKILL");
  while (runs(member(id))) usleep(1000);
  awaitLastThread(processOf(member(id)));
  member(id)["pid"] = 0;
  save();
}
void DevCluster::stop(const std::string& id) {
  signal(id, SIGSTOP, "SIGSTOP");
}
void DevCluster::resume(const std::string& id) {
  signal(id, SIGCONT, "SIGCONT");
}

void DevCluster::start(const std::string& id, bool anew) {
  auto& m = member(id);
  // One that was just killed needs a moment to end.
  pollUntil(kEndMs, [&]() { return !runs(m); });
  KJ_REQUIRE(!runs(m), "it runs already", id.c_str(), m["pid"].dump().c_str());
  if (anew) {
    allowNewStore(m, id);
  } else if (id.starts_with("store") && !creating_) {
    requireStore(m["data"], id);
  }
  launchAny(m);
  if (m.contains("path")) {
    awaitMount(m);
  } else {
    awaitStarted(m);
  }
}

std::string DevCluster::table() {
  std::ostringstream out;
  for (auto list : {"nameservers", "stores", "mounts"}) {
    for (auto& m : cluster_[list]) {
      std::string state = "down";
      if (runs(m)) {
        std::ifstream file("/proc/" + m["pid"].dump() + "/stat");
        std::string line;
        std::getline(file, line);
        auto close = line.rfind(')');
        bool stopped =
            close != std::string::npos && line.size() > close + 2 && line[close + 2] == 'T';
        state = (stopped ? "stopped" : "up") + std::string(", pid ") + m["pid"].dump();
      }
      std::string id = m["id"];
      std::string where =
          m.contains("path") ? m["path"].get<std::string>() : m["address"].get<std::string>();
      out << id << std::string(id.size() < 10 ? 10 - id.size() : 1, ' ') << shown(where) << "  "
          << state << "\n";
    }
  }
  return out.str();
}

}  // namespace dfs
