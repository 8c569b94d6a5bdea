#include "tools/gateway/state/accounts.h"

#include "common/base/limits.h"
#include "common/crypto/secrets.h"
#include "common/host/mounts.h"

#include <grp.h>
#include <kj/encoding.h>
#include <pwd.h>
#include <sys/utsname.h>

#include <cerrno>
#include <cstdio>
#include <fstream>

namespace dfs::gateway {
namespace {

constexpr size_t kPasswdEntryBytesMax = 64U << 10;
constexpr size_t kDatabaseIdBytes = 16;
constexpr const char* kPasswdFile = "/etc/passwd";

}  // namespace

Account lookUpAccount(const std::string& name) {
  std::vector<char> buffer(kPasswdEntryBytesMax);
  passwd entry{};
  passwd* found = nullptr;
  int error = getpwnam_r(name.c_str(), &entry, buffer.data(), buffer.size(), &found);
  if (found == nullptr) return {{}, error != 0 && error != ENOENT && error != ESRCH};
  std::vector<uint32_t> groups(kGroupsMax);
  int count = kGroupsMax;
  if (getgrouplist(name.c_str(), entry.pw_gid, groups.data(), &count) < 0) return {{}, true};
  return {Caller{entry.pw_uid, entry.pw_gid, {groups.begin(), groups.begin() + count}}};
}

std::string lookUpUserName(uint32_t uid) {
  std::vector<char> buffer(kPasswdEntryBytesMax);
  passwd entry{};
  passwd* found = nullptr;
  getpwuid_r(uid, &entry, buffer.data(), buffer.size(), &found);
  return found == nullptr ? "" : entry.pw_name;
}

std::optional<bool> isInPasswdFile(const std::string& name, uint32_t uid) {
  FILE* file = fopen(kPasswdFile, "re");
  if (file == nullptr) return {};
  KJ_DEFER(fclose(file));
  std::vector<char> buffer(kPasswdEntryBytesMax);
  passwd entry{};
  passwd* next = nullptr;
  bool hasRoot = false;
  int error = 0;
  while ((error = fgetpwent_r(file, &entry, buffer.data(), buffer.size(), &next)) == 0) {
    if (entry.pw_name == name && entry.pw_uid == uid) return true;
    hasRoot = hasRoot || entry.pw_uid == 0;
  }
  if (error != ENOENT || !hasRoot) return {};
  return false;
}

std::string userDatabaseId() {
  std::string text;
  std::getline(std::ifstream("/etc/machine-id"), text);
  utsname system{};
  KJ_SYSCALL(uname(&system));
  text += std::string("\n") + system.nodename;
  // A sandbox can share both with its host, and still have other accounts mounted over the host's.
  for (const char* path : {"/etc", kPasswdFile}) {
    auto mount = mountedAt(path);
    KJ_IF_MAYBE(over, mount) {
      if (!over->root.ends_with(path)) text += "\n" + over->point + " " + over->root;
    }
  }
  auto hash = sha256(text).substr(0, kDatabaseIdBytes);
  return kj::encodeHex(asBytes(hash)).cStr();
}

}  // namespace dfs::gateway
