#include "common/program/finder.h"

#include "common/host/key_directory.h"
#include "common/host/mount_note.h"
#include "common/host/mounts.h"
#include "common/net/address.h"
#include "common/net/host_port.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/split.h"

#include <errno.h>
#include <kj/debug.h>
#include <sys/stat.h>
#include <toml++/toml.h>
#include <nlohmann/json.hpp>

#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>

namespace dfs {
namespace {

constexpr const char* kClientConfig = "/etc/dfs/client.toml";

std::vector<std::string> fromRoot(const std::string& root) {
  std::ifstream file(root + "/cluster.json");
  if (!file) {
    int reason = errno;
    auto code = exitCodeOf(reason);
    failCommand(code, code == kExitNotFound
                          ? "there is no cluster.json in this directory; `dfs dev up --root DIR` "
                            "makes a cluster: " +
                                root
                          : root + "/cluster.json: " + strerror(reason));
  }
  auto json = nlohmann::json::parse(file, nullptr, false);
  KJ_REQUIRE(json.is_object() && json.contains("nameservers"), "cluster.json is damaged",
             root.c_str());
  if (getenv(kKeysVariable) == nullptr) {
    useKeyDirectory(json.value("keys", std::filesystem::absolute(root + "/keys").string()));
  }
  std::vector<std::string> all;
  for (auto& n : json["nameservers"]) all.push_back(n["address"]);
  return all;
}

std::vector<std::string> fromConfig() {
  if (const char* value = getenv("DFS_NAMESERVER")) return split(value, ',');
  if (!std::filesystem::exists(kClientConfig)) return {};
  try {
    auto table = toml::parse_file(kClientConfig);
    auto node = table["nameserver"];
    std::vector<std::string> all;
    if (auto text = node.value<std::string>()) all = split(*text, ',');
    if (auto list = node.as_array()) {
      for (auto& item : *list) {
        if (auto text = item.value<std::string>()) all.push_back(*text);
      }
    }
    for (auto& address : all)
      address = withNamePort(address.erase(0, address.find_first_not_of(' ')));
    return all;
  } catch (const toml::parse_error& e) {
    KJ_FAIL_REQUIRE("the configuration cannot be read", kClientConfig,
                    std::string(e.description()).c_str());
  }
}

std::vector<std::string> checked(const std::vector<std::string>& addresses) {
  for (auto& address : addresses) {
    auto wrong = wrongAddress(address.c_str());
    KJ_IF_MAYBE(why, wrong) failCommand(kExitUsage, why->cStr());
  }
  return addresses;
}

MountNote noteOf(const std::string& path) {
  auto found = mountNoteOf(placeOf(path));
  KJ_IF_MAYBE(note, found) return *note;
  failCommand(
      kExitUsage,
      "the mount of " + path +
          " does not show you which cluster it belongs to; name it with --nameserver HOST:PORT");
}

std::vector<std::string> fromMount(const MountNote& note) {
  useKeyDirectory(note.keys);
  return note.nameservers;
}

}  // namespace

std::string placeOf(const std::string& path) {
  // Where a person's path is, in a mount of DFS; refuses others: what they would be told would be about something else.
  auto place = mountPath(path);
  if (dfsMountHolding(place) != nullptr) return place;
  struct stat st {};
  if (lstat(place.c_str(), &st) != 0) {
    failCommand(exitCodeOf(errno), path + ": " + strerror(errno));
  }
  failCommand(kExitNotFound, "no DFS is mounted at " + path);
}

std::vector<std::string> configuredNameservers() {
  return checked(fromConfig());
}

std::vector<std::string> findNameservers(const Where& where) {
  if (!where.root.empty()) return fromRoot(where.root);
  if (!where.nameservers.empty()) return checked(where.nameservers);
  if (!where.path.empty()) return fromMount(noteOf(where.path));
  auto configured = configuredNameservers();
  if (!configured.empty()) return configured;
  auto here = mountNoteOf(".");
  KJ_IF_MAYBE(note, here) return fromMount(*note);
  failCommand(kExitUsage,
              "which cluster? Name a path inside a mount, or --nameserver HOST:PORT, or --root DIR "
              "of a dev cluster, or set nameserver in /etc/dfs/client.toml");
}

std::string pathInCluster(const Where& where) {
  if (where.path.empty()) return "/";
  auto place = placeOf(where.path);
  auto found = dfsMountHolding(place);
  auto& mount = KJ_REQUIRE_NONNULL(found, "it was unmounted just now", place.c_str());
  return noteOf(where.path).subdir + mount.root + "/" + place.substr(mount.point.size());
}

std::optional<std::string> directoryNamed(const Where& where) {
  if (where.path.empty()) return std::nullopt;
  auto path = where.path;
  if (mountNoteOf(mountPath(path)) != nullptr) {
    path = pathInCluster(where);
  } else if (where.root.empty() && where.nameservers.empty()) {
    return std::nullopt;  // findNameservers() refuses it
  }
  path = std::filesystem::path("/" + path).lexically_normal();
  path.erase(path.find_last_not_of('/') + 1);
  return path.empty() ? std::nullopt : std::optional(path);
}

}  // namespace dfs
