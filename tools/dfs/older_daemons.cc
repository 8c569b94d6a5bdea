#include "tools/dfs/older_daemons.h"

#include "common/retry.h"
#include "common/task.h"

#include <nlohmann/json.hpp>

#include <cstring>

namespace dfs {
namespace {

using Json = nlohmann::json;
using Versions = std::multimap<std::string, std::string>;  // by who runs it

constexpr uint64_t kAskMs = 500;
constexpr size_t kNamedMax = 20;

Task<void> askStore(Env* env, Json store, Versions* versions) {
  auto addresses = textsOf(store["addresses"].get<std::vector<std::string>>());
  auto connection = co_await dial(*env, addresses, kAskMs);
  auto admin = connection->bootstrap().castAs<schema::StoreDoor>().adminRequest().send().getAdmin();
  kj::Promise<capnp::Response<schema::StoreAdmin::StatusResults>> asked =
      admin.statusRequest().send();
  auto answer = co_await kj::mv(asked);
  auto told = Json::parse(answer.getJson().cStr(), nullptr, false);
  auto who = "store " + store.value("name", "?") + " on " + store.value("host", "?");
  versions->emplace(who,
                    told.contains("version") ? told["version"] : "0.1.0");  // that one told none
}

Versions versionsIn(ClusterClient& cluster, const Json& status) {
  Versions versions{{"the name server", status.value("version", "")}};
  for (auto& session : status.value("sessions", Json::array())) {
    auto what = session.value("what", "");
    if (!what.starts_with("dfs-http ") || !session.value("attached", false)) continue;
    versions.emplace("the gateway on " + session.value("host", "?"),
                     what.substr(what.rfind(' ') + 1));
  }
  kj::Vector<kj::Promise<void>> asked;
  for (auto& store : status.value("stores", Json::array())) {
    if (store.value("state", "") != "online") continue;
    kj::Promise<void> one = askStore(&cluster.env(), store, &versions);
    asked.add(withTimeout(cluster.env(), kAskMs, kj::mv(one)).catch_([](kj::Exception&&) {}));
  }
  kj::joinPromises(asked.releaseAsArray()).wait(cluster.scope());
  return versions;
}

}  // namespace

void noteOlderDaemons(ClusterClient& cluster, Json& status) {
  auto versions = versionsIn(cluster, status);
  std::string newest = versionText(), names;
  for (auto& [who, version] : versions) {
    if (strverscmp(version.c_str(), newest.c_str()) > 0) newest = version;
  }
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
       {"effect", "they serve as before, without what is new"},
       {"since", nullptr},
       {"doing", "nothing: an upgrade restarts no daemon"},
       {"advice",
        "upgrade and restart the name server, then one store at a time, each when `dfs health` "
        "says ok; an embedded cluster: unmount it and mount it again"}});
}

}  // namespace dfs
