#include "common/host/data_owner.h"

#include <kj/debug.h>

#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>
#include <optional>

namespace dfs {
namespace {

constexpr const char* kPackageUser = "dfs";
constexpr const char* kRunDirectory = "/run/dfs";
constexpr unsigned long kFirstFreePort = 1024;

struct Owner {
  uid_t uid;
  gid_t gid;
};

std::optional<Owner> userCalled(const std::string& name) {
  auto* entry = getpwnam(name.c_str());
  return entry == nullptr ? std::nullopt : std::optional(Owner{entry->pw_uid, entry->pw_gid});
}

std::string runDirectoryOf(uid_t uid) {
  return std::string(kRunDirectory) + "/user-" + std::to_string(uid);
}

bool reaches(Owner user, const std::string& path) {
  KJ_SYSCALL(setgroups(0, nullptr));
  KJ_SYSCALL(setegid(user.gid));
  KJ_SYSCALL(seteuid(user.uid));
  struct stat st {};
  bool does = stat(path.c_str(), &st) == 0;
  KJ_SYSCALL(seteuid(0));
  KJ_SYSCALL(setegid(getgid()));
  return does;
}

std::string obstacle(const DaemonPlace& place, std::optional<Owner> user) {
  if (!user) return "there is no such user";
  for (auto& address : place.addresses) {
    auto port = strtoul(address.c_str() + (address.rfind(':') + 1), nullptr, 10);
    if (address.starts_with("unix:") || (port != 0 && port < kFirstFreePort))
      return address + " may need root";
  }
  if (!reaches(*user, place.directory))
    return "a directory above the data is not accessible to that user";
  std::error_code toldLater;
  for (auto& entry : std::filesystem::directory_iterator(place.directory, toldLater)) {
    if (entry.path().filename() != "lost+found") return "the data directory contains other files";
  }
  // Others get to the files through a mount, where their rights count.
  bool given = chmod(place.directory.c_str(), 0700) == 0 &&
               chown(place.directory.c_str(), user->uid, user->gid) == 0;
  return given ? ""
               : std::string("cannot change the owner of the data directory: ") + strerror(errno);
}

std::optional<Owner> ownerOf(const DaemonPlace& place) {
  struct stat st {};
  if (stat((place.directory + "/" + place.mark).c_str(), &st) == 0) {
    // Files that root would add are of no use to the daemon that its unit starts next.
    bool wanted = st.st_uid != 0 && (!place.user.empty() ||
                                     userCalled(kPackageUser).value_or(Owner()).uid == st.st_uid);
    if (st.st_uid == 0 && !place.user.empty() && place.user != "root") {
      KJ_LOG(WARNING, "the data is root's, so this daemon stays root; see USERS in dfs.toml(5)");
    }
    if (!wanted) return std::nullopt;
    Owner owner{st.st_uid, st.st_gid};
    KJ_REQUIRE(reaches(owner, place.directory),
               "a directory above the data is not accessible to the data's owner; open it, or move "
               "the data",
               place.directory);
    return owner;
  }
  if (place.user.empty()) return std::nullopt;
  makeWayTo(place.directory);
  mkdir(place.directory.c_str(), 0700);
  auto user = userCalled(place.user);
  auto why = obstacle(place, user);
  if (why.empty()) return user;
  KJ_LOG(WARNING, "the new data is kept as root, and not as the user that is named", place.user,
         why);
  return std::nullopt;
}

}  // namespace

void becomeOwnerOfData(const DaemonPlace& place) {
  auto owner = geteuid() == 0 ? ownerOf(place) : std::nullopt;
  if (!owner || owner->uid == 0) return;
  auto run = runDirectoryOf(owner->uid);
  makeWayTo(run);
  mkdir(run.c_str(), 0700);
  for (auto& path : {run, place.logFile}) {
    // It can do without either.
    struct stat st {};
    bool isPlain = lstat(path.c_str(), &st) == 0 && (S_ISDIR(st.st_mode) || S_ISREG(st.st_mode));
    if (isPlain && lchown(path.c_str(), owner->uid, owner->gid) != 0)
      KJ_LOG(WARNING, "this stays root's", path, strerror(errno));
  }
  KJ_SYSCALL(setgroups(0, nullptr));
  KJ_SYSCALL(setgid(owner->gid));
  KJ_SYSCALL(setuid(owner->uid));
}

void makeWayTo(const std::string& directory) {
  std::error_code toldLater;
  auto mask = umask(022);
  std::filesystem::create_directories(std::filesystem::path(directory).parent_path(), toldLater);
  umask(mask);
}

std::string memoryDirectoryOfThisUser() {
  auto uid = geteuid();
  if (uid == 0) return kRunDirectory;
  // In /dev/shm another user could have taken the name.
  return access(runDirectoryOf(uid).c_str(), W_OK) == 0 ? runDirectoryOf(uid)
                                                        : "/dev/shm/dfs-" + std::to_string(uid);
}

}  // namespace dfs
