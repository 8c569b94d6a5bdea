#include "tools/dfs/older_daemons.h"

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/net/trust.h"

#include <nlohmann/json.hpp>

#include <cstring>
#include <map>

namespace dfs {
namespace {

using Json = nlohmann::json;

constexpr uint64_t kAskMs = 500;
constexpr size_t kNamedMax = 20;

Task<void> askStore(Env* env, Json store, std::string* version) {
  auto addresses = textsOf(store["addresses"].get<std::vector<std::string>>());
  auto connection = co_await dial(*env, addresses, kAskMs);
  auto admin = connection->bootstrap().castAs<schema::StoreDoor>().adminRequest().send().getAdmin();
  kj::Promise<capnp::Response<schema::StoreAdmin::StatusResults>> asked =
      admin.statusRequest().send();
  auto answer = co_await kj::mv(asked);
  auto told = Json::parse(answer.getJson().cStr(), nullptr, false);
  *version = told.contains("version") ? told["version"] : "0.1.0";  // that one told none
}

std::vector<DaemonVersion> nameServerVersions(const Json& status) {
  std::vector<DaemonVersion> all;
  for (auto member : status.value("nameservers", Json::array())) {
    auto name = member.value("id", "?");
    DaemonVersion daemon{"nameserver", name, "name server " + name, ""};
    if (member["version"].is_string() && member["state"] != "unreachable") {
      daemon.version = member["version"];
    }
    if (member["format"].is_number()) daemon.format = member["format"];
    all.push_back(kj::mv(daemon));
  }
  if (all.size() == 1) {
    all[0].title = "the name server";
    all[0].version = status.value("version", "");
  }
  return all;
}

}  // namespace

std::vector<DaemonVersion> daemonVersions(ClusterClient& cluster, const Json& status) {
  auto all = nameServerVersions(status);
  auto stores = status.value("stores", Json::array());
  if (cluster.env().network.trust()->hasKeys() && !stores.empty()) {
    (void)kj::runCatchingExceptions([&]() { cluster.view(); });  // its roster authenticates stores
  }
  all.reserve(all.size() + stores.size());  // the calls write into it
  kj::Vector<kj::Promise<void>> asked;
  for (auto& store : stores) {
    auto name = store.value("name", "?");
    all.push_back({"store", name, "store " + name + " on " + store.value("host", "?"), ""});
    if (store.value("state", "") != "online") continue;
    kj::Promise<void> one = askStore(&cluster.env(), store, &all.back().version);
    asked.add(withTimeout(cluster.env(), kAskMs, kj::mv(one)).catch_([](kj::Exception&&) {}));
  }
  kj::joinPromises(asked.releaseAsArray()).wait(cluster.scope());
  for (auto& session : status.value("sessions", Json::array())) {
    auto what = session.value("what", ""), host = session.value("host", "?");
    if (!what.starts_with("dfs-http ") || !session.value("attached", false)) continue;
    all.push_back({"gateway", host, "the gateway on " + host, what.substr(what.rfind(' ') + 1)});
  }
  return all;
}

std::string newestVersion(const std::vector<DaemonVersion>& daemons) {
  std::string newest = versionText();
  for (auto& daemon : daemons) {
    if (strverscmp(daemon.version.c_str(), newest.c_str()) > 0) newest = daemon.version;
  }
  return newest;
}

void noteOlderDaemons(ClusterClient& cluster, Json& status) {
  auto daemons = daemonVersions(cluster, status);
  std::multimap<std::string, std::string> versions;  // by who runs it
  for (auto& daemon : daemons) {
    if (!daemon.version.empty()) versions.emplace(daemon.title, daemon.version);
  }
  std::string newest = newestVersion(daemons), names;
  size_t older = 0;
  for (auto& [who, version] : versions) {
    if (version == newest || ++older > kNamedMax) continue;
    names += kj::str(older == 1 ? "" : ", ", who, " (", version, ")").cStr();
  }
  if (older == 0) return;
  if (older > kNamedMax) names += ", and " + std::to_string(older - kNamedMax) + " more";
  status["health"]["notices"].push_back(
      {{"code", "OLDER_VERSION"},
       {"critical", false},
       {"what", "older than " + newest + ": " + names},
       {"effect", "they keep working, without the new features"},
       {"since", nullptr},
       {"doing", "nothing: an upgrade restarts no daemon"},
       {"advice",
        "upgrade and restart the name servers, then the stores, one at a time, each when `dfs "
        "health` says ok; an embedded cluster: unmount it and mount it again"}});
}

}  // namespace dfs
