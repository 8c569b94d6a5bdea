#include "common/host/key_directory.h"

#include "common/host/mounts.h"
#include "common/host/whole_file.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <kj/encoding.h>
#include <kj/io.h>
#include <pwd.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <nlohmann/json.hpp>

#include <filesystem>
#include <fstream>

namespace dfs {
namespace {

constexpr const char* kMachineKeysRoot = "/etc/dfs/keys";
constexpr const char* kKeyFile = "machine.json";
constexpr const char* kPendingKeyFile = "pending.json";
constexpr const char* kDaemonUser = "dfs";

std::string toBase64(const std::string& bytes) {
  return kj::encodeBase64(asBytes(bytes)).cStr();
}

std::string fromBase64(const nlohmann::json& text) {
  auto letters = text.get<std::string>();
  return asString(kj::decodeBase64(kj::arrayPtr(letters.data(), letters.size())));
}

Uuid uuidIn(const nlohmann::json& text) {
  return parseUuid(text.get<std::string>()).orDefault(Uuid());
}

std::string keyFileText(const MachineKeys& keys) {
  auto certificates = nlohmann::json::array();
  for (auto& der : keys.certificates) certificates.push_back(toBase64(der));
  nlohmann::ordered_json json = {{"schema", 1},
                                 {"cluster", toString(keys.cluster).cStr()},
                                 {"role", roleText(keys.role)},
                                 {"invitation", toString(keys.invitation).cStr()},
                                 {"authority", toString(keys.authority).cStr()},
                                 {"closed", keys.closed},
                                 {"addresses", keys.addresses},
                                 {"certificates", certificates},
                                 {"privateKey", toBase64(keys.privateKey)}};
  return json.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

std::optional<MachineKeys> readKeyFile(const std::string& path) {
  std::ifstream file(path);
  if (!file) return std::nullopt;
  try {
    auto json = nlohmann::json::parse(file);
    MachineKeys keys{.cluster = uuidIn(json.at("cluster")),
                     .privateKey = fromBase64(json.at("privateKey")),
                     .invitation = uuidIn(json.at("invitation")),
                     .authority = uuidIn(json.at("authority")),
                     .closed = json.at("closed"),
                     .addresses = json.at("addresses")};
    for (auto role : {Role::SERVER, Role::CLIENT, Role::RESTRICTED}) {
      if (json.at("role") == roleText(role)) keys.role = role;
    }
    for (auto& der : json.at("certificates")) keys.certificates.push_back(fromBase64(der));
    if (keys.cluster && keys.privateKey.size() == kKeyBytes) return keys;
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;  // its message may quote the key
  }
  return std::nullopt;
}

bool isUsable(const MachineKeys& keys) {
  auto parses = [](auto& der) { return subjectOf(der).has_value(); };
  return !keys.certificates.empty() && std::ranges::all_of(keys.certificates, parses) &&
         subjectOf(keys.certificates[0]).value().key == machineOf(keys.privateKey);
}

bool isOnDfs(const std::string& root) {
  return root != kMachineKeysRoot && dfsMountHolding(mountPath(root)) != nullptr;
}

std::vector<std::string> clusterDirectories(const std::vector<std::string>& roots) {
  std::vector<std::string> all;
  for (auto& root : roots) {
    if (isOnDfs(root)) continue;
    std::error_code absent;
    std::filesystem::directory_iterator entry(root, absent);
    for (; !absent && entry != end(entry); entry.increment(absent)) all.push_back(entry->path());
  }
  std::ranges::sort(all);
  return all;
}

class LockedDirectory {
  // It may belong to another user than the writer, so no link in it is followed.
 public:
  explicit LockedDirectory(const std::string& path) : path_(path) {
    int fd = -1;
    KJ_SYSCALL(fd = open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC), path);
    fd_ = kj::AutoCloseFd(fd);
    KJ_SYSCALL(flock(fd_, LOCK_EX), path);
  }

  void replace(const std::string& name, const std::string& text) {
    auto fresh = name + ".new";
    unlinkat(fd_, fresh.c_str(), 0);
    int fd = -1;
    KJ_SYSCALL(fd = openat(fd_, fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600),
               path_);
    kj::AutoCloseFd file(fd);
    struct stat directory {};
    KJ_SYSCALL(fstat(fd_, &directory));
    if (geteuid() == 0) {
      KJ_SYSCALL(fchown(file, directory.st_uid, directory.st_gid), path_);
    }
    kj::FdOutputStream(file.get()).write(text.data(), text.size());
    KJ_SYSCALL(fsync(file), path_);
    KJ_SYSCALL(renameat(fd_, fresh.c_str(), fd_, name.c_str()), path_);
    KJ_SYSCALL(fsync(fd_), path_);
  }

 private:
  const std::string path_;
  kj::AutoCloseFd fd_;
};

}  // namespace

KeyDirectory::KeyDirectory() {
  const char* chosen = getenv(kKeysVariable);
  const char* home = getenv("HOME");
  if (chosen != nullptr && chosen[0] != '\0') {
    roots_ = {std::filesystem::absolute(chosen)};
  } else if (geteuid() != 0 && home != nullptr && home[0] == '/') {
    roots_ = {kMachineKeysRoot, std::string(home) + "/.config/dfs/keys"};
  } else {
    roots_ = {kMachineKeysRoot};
  }
}

std::vector<MachineKeys> KeyDirectory::load() {
  std::vector<MachineKeys> all;
  for (auto& directory : clusterDirectories(roots_)) {
    auto keys = readKeyFile(directory + "/" + kKeyFile);
    if (keys && isUsable(*keys)) all.push_back(kj::mv(*keys));
  }
  return all;
}

void KeyDirectory::update(const MachineKeys& before, const MachineKeys& after) {
  for (auto& directory : clusterDirectories(roots_)) {
    kj::runCatchingExceptions([&]() {
      LockedDirectory locked(directory);
      auto keys = readKeyFile(directory + "/" + kKeyFile);
      if (!keys || keys->privateKey != before.privateKey || keys->authority != before.authority)
        return;
      keys->authority = after.authority;
      keys->closed = keys->closed || after.closed;
      for (auto& address : after.addresses) {
        if (std::ranges::count(keys->addresses, address) == 0) keys->addresses.push_back(address);
      }
      locked.replace(kKeyFile, keyFileText(*keys));
    });
  }
}

std::optional<MachineKeys> KeyDirectory::find(const Uuid& cluster) {
  std::optional<MachineKeys> found;
  for (auto& keys : load()) {
    if (keys.cluster == cluster) found = kj::mv(keys);
  }
  return found;
}

bool KeyDirectory::hasUnreadableKeys() const {
  return std::ranges::any_of(clusterDirectories(roots_), [](auto& directory) {
    return eaccess(directory.c_str(), X_OK) != 0 && errno == EACCES;
  });
}

std::string KeyDirectory::pathOf(const Uuid& cluster) const {
  return roots_.back() + "/" + toString(cluster).cStr();
}

void KeyDirectory::write(const Uuid& cluster, const std::string& name, const std::string& text) {
  auto& root = roots_.back();
  KJ_REQUIRE(!isOnDfs(root), "keys cannot be kept on DFS itself; set DFS_KEYS to a local directory",
             root);
  std::error_code failure;
  std::filesystem::create_directories(root, failure);
  auto path = pathOf(cluster);
  KJ_REQUIRE(mkdir(path.c_str(), 0700) == 0 || errno == EEXIST,
             "cannot create the directory for this machine's key", path, strerror(errno));
  const passwd* daemons = root == kMachineKeysRoot ? getpwnam(kDaemonUser) : nullptr;
  if (daemons != nullptr) {
    KJ_SYSCALL(lchown(path.c_str(), daemons->pw_uid, daemons->pw_gid), path);
  }
  LockedDirectory(path).replace(name, text);
  for (auto above = std::filesystem::path(root); above.has_relative_path();
       above = above.parent_path()) {
    syncDirectory(above);
  }
}

void KeyDirectory::save(const MachineKeys& keys) {
  write(keys.cluster, kKeyFile, keyFileText(keys));
  unlink((pathOf(keys.cluster) + "/" + kPendingKeyFile).c_str());
}

std::string KeyDirectory::pendingKey(const Uuid& cluster, const Uuid& invitation) {
  auto pending = readKeyFile(pathOf(cluster) + "/" + kPendingKeyFile);
  if (pending && pending->invitation == invitation) return pending->privateKey;
  MachineKeys keys{.cluster = cluster, .privateKey = newPrivateKey(), .invitation = invitation};
  write(cluster, kPendingKeyFile, keyFileText(keys));
  return keys.privateKey;
}

void KeyDirectory::saveToken(const Uuid& cluster, const std::string& token) {
  write(cluster, "status-token", token + "\n");
}

}  // namespace dfs
