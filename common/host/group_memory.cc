#include "common/host/group_memory.h"

#include "common/base/checksum.h"
#include "common/host/mounts.h"
#include "common/host/whole_file.h"
#include "common/net/address.h"
#include "common/text/name_text.h"

#include <sys/stat.h>
#include <unistd.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>

namespace dfs {
namespace {

using AddressSet = std::set<std::string>;

// Not below /var/lib/dfs: a new embedded cluster refuses that directory if it exists.
constexpr const char* kRootStateDirectory = "/var/lib/dfs-client";

AddressSet networkAddresses(const std::vector<std::string>& addresses) {
  AddressSet found;
  for (auto& address : addresses) {
    if (!address.starts_with("unix:")) found.insert(address);
  }
  return found;
}

std::string pathInEnvironment(const char* name, const char* below) {
  const char* value = getenv(name);
  return value != nullptr && value[0] == '/' ? std::string(value) + below : "";
}

std::string machineStateDirectory() {
  auto chosen = pathInEnvironment("DFS_STATE_DIR", "");
  return chosen.empty() ? kRootStateDirectory : chosen;
}

std::string groupFileIn(const std::string& directory, const AddressSet& configured) {
  // Empty if there is no safe place: a home directory may lie on the very cluster that is being looked for.
  if (directory.empty() || dfsMountHolding(mountPath(directory)) != nullptr) return "";
  auto key = dumped(nlohmann::json(configured));
  return kj::str(directory, "/group-", kj::hex(checksum(kj::StringPtr(key).asBytes())), ".json")
      .cStr();
}

KnownGroup readKnownGroup(const std::string& path) {
  std::ifstream file(path);
  auto json = nlohmann::json::parse(file, nullptr, false);
  if (!json.is_object() || !json["cluster"].is_string() || !json["addresses"].is_array()) return {};
  KnownGroup group{parseUuid(json["cluster"].get<std::string>()).orDefault(Uuid()), {}};
  if (!group.cluster) return {};
  for (auto& address : json["addresses"]) {
    if (!address.is_string() || wrongAddress(address.get<std::string>()) != nullptr) return {};
    group.addresses.push_back(address);
  }
  return group;
}

void writeKnownGroup(const AddressSet& configured, const KnownGroup& group) {
  auto directory = ownStateDirectory();
  auto path = groupFileIn(directory, configured);
  if (path.empty()) return;
  auto addresses = networkAddresses(group.addresses);
  if (std::includes(configured.begin(), configured.end(), addresses.begin(), addresses.end())) {
    unlink(path.c_str());
    return;
  }
  auto saved = readKnownGroup(path);
  if (saved.cluster == group.cluster && networkAddresses(saved.addresses) == addresses) return;
  // Every user of the machine may read root's files, whatever its umask is.
  if (std::filesystem::create_directories(directory) && geteuid() == 0) {
    chmod(directory.c_str(), 0755);
  }
  nlohmann::json json = {{"schema", 1},
                         {"configured", configured},
                         {"cluster", toString(group.cluster).cStr()},
                         {"addresses", addresses}};
  replaceFile(path, dumped(json) + "\n");
  chmod(path.c_str(), 0644);
}

std::string newestGroupFile(const AddressSet& configured) {
  std::string newest;
  auto newestTime = std::filesystem::file_time_type::min();
  for (auto& directory : {ownStateDirectory(), machineStateDirectory()}) {
    auto path = groupFileIn(directory, configured);
    std::error_code missing;
    auto time = std::filesystem::last_write_time(path, missing);
    if (missing || time <= newestTime) continue;
    newest = path;
    newestTime = time;
  }
  return newest;
}

}  // namespace

std::string ownStateDirectory() {
  if (geteuid() == 0) return machineStateDirectory();
  auto chosen = pathInEnvironment("DFS_STATE_DIR", "");
  if (chosen.empty()) chosen = pathInEnvironment("XDG_STATE_HOME", "/dfs");
  return chosen.empty() ? pathInEnvironment("HOME", "/.local/state/dfs") : chosen;
}

GroupMemory groupMemoryFor(const std::vector<std::string>& configured) {
  auto key = networkAddresses(configured);
  if (key.empty()) return {};
  GroupMemory memory;
  (void)kj::runCatchingExceptions(
      [&]() { memory.remembered = readKnownGroup(newestGroupFile(key)); });
  memory.save = [key](const KnownGroup& group) {
    (void)kj::runCatchingExceptions([&]() { writeKnownGroup(key, group); });
  };
  return memory;
}

}  // namespace dfs
