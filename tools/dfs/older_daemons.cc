#include "tools/dfs/older_daemons.h"

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/net/trust.h"
#include "common/status/store_daemon.h"

#include <cstring>
#include <map>

namespace dfs {
namespace {

constexpr uint64_t kAskMs = 500;
constexpr size_t kNamedMax = 20;

Task<void> askStore(Env* env, status::Store store, std::string* version) {
  auto addresses = textsOf(store.addresses);
  auto connection = co_await dial(*env, addresses, kAskMs);
  auto admin = connection->bootstrap().castAs<schema::StoreDoor>().adminRequest().send().getAdmin();
  auto answer = co_await admin.statusRequest().send();
  *version = status::parse<status::StoreDaemon>(answer.getJson()).version;
}

std::vector<DaemonVersion> nameServerVersions(const status::Cluster& status) {
  std::vector<DaemonVersion> all;
  for (auto& member : status.nameservers) {
    DaemonVersion daemon{"nameserver", member.name, "name server " + member.name, ""};
    if (member.state != status::NameServerState::UNREACHABLE) daemon.version = member.version;
    daemon.format = member.format;
    all.push_back(kj::mv(daemon));
  }
  if (all.size() == 1) {
    all[0].title = "the name server";
    all[0].version = status.version;
  }
  return all;
}

}  // namespace

std::vector<DaemonVersion> daemonVersions(ClusterClient& cluster, const status::Cluster& status) {
  auto all = nameServerVersions(status);
  auto& stores = status.stores;
  if (cluster.env().network.trust()->hasKeys() && !stores.empty()) {
    (void)kj::runCatchingExceptions([&]() { cluster.view(); });  // its roster authenticates stores
  }
  all.reserve(all.size() + stores.size());  // the calls write into it
  kj::Vector<kj::Promise<void>> asked;
  for (auto& store : stores) {
    auto& name = store.name;
    all.push_back({"store", name, "store " + name + " on " + store.host, ""});
    if (store.state != status::StoreState::ONLINE) continue;
    kj::Promise<void> one = askStore(&cluster.env(), store, &all.back().version);
    asked.add(withTimeout(cluster.env(), kAskMs, kj::mv(one)).catch_([](kj::Exception&&) {}));
  }
  kj::joinPromises(asked.releaseAsArray()).wait(cluster.scope());
  for (auto& session : status.sessions) {
    auto what = session.what, host = session.host;
    bool isS3 = what.starts_with("dfs-s3 ");
    if (!(isS3 || what.starts_with("dfs-http ")) || !session.attached) continue;
    auto title = (isS3 ? "the S3 gateway on " : "the gateway on ") + host;
    all.push_back({"gateway", host, title, what.substr(what.rfind(' ') + 1)});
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

std::optional<status::Issue> olderDaemonsNotice(ClusterClient& cluster,
                                                const status::Cluster& status) {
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
  if (older == 0) return std::nullopt;
  if (older > kNamedMax) names += ", and " + std::to_string(older - kNamedMax) + " more";
  return status::Issue{
      .code = "OLDER_VERSION",
      .what = "older than " + newest + ": " + names,
      .effect = "they keep working, without the new features",
      .doing = "nothing: an upgrade restarts no daemon",
      .advice =
          "upgrade and restart the name servers, then the stores, one at a time, each when `dfs "
          "health` says ok; an embedded cluster: unmount it and mount it again"};
}

}  // namespace dfs
