#include "tools/gateway/state/accounts.h"

#include "common/base/limits.h"
#include "common/crypto/secrets.h"
#include "common/host/descriptors.h"
#include "common/host/mounts.h"

#include <grp.h>
#include <kj/encoding.h>
#include <poll.h>
#include <pwd.h>
#include <shadow.h>
#include <sys/socket.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <cstdio>
#include <ctime>
#include <fstream>
#include <sstream>

namespace dfs::gateway {
namespace {

constexpr size_t kPasswdEntryBytesMax = 64U << 10;
constexpr size_t kDatabaseIdBytes = 16;
constexpr const char* kPasswdFile = "/etc/passwd";
constexpr const char* kShadowFile = "/etc/shadow";
constexpr const char* kSssdPipes = "/var/lib/sss/pipes";
constexpr long kSecondsPerDay = 86'400;

std::optional<long> expiryDayOf(const spwd& entry) {
  // The first day without access, as in pam_unix: by date, or since the password has been expired for too long.
  std::optional<long> day;
  if (entry.sp_expire >= 0) day = entry.sp_expire;
  if (entry.sp_lstchg > 0 && entry.sp_max >= 0 && entry.sp_inact >= 0)
    day = std::min(day.value_or(LONG_MAX), entry.sp_lstchg + entry.sp_max + entry.sp_inact + 1);
  return day;
}

std::optional<long> expiryDayOf(const std::string& name) {
  std::vector<char> buffer(kPasswdEntryBytesMax);
  spwd entry{};
  spwd* found = nullptr;
  getspnam_r(name.c_str(), &entry, buffer.data(), buffer.size(), &found);
  // Without the file, libnss-systemd and others may make up an entry.
  if (found != nullptr && access(kShadowFile, R_OK) == 0) return expiryDayOf(entry);
  std::ifstream lines(kAccountExpiryFile);
  long day = 0;
  for (std::string listed; lines >> day && lines.ignore() && std::getline(lines, listed);) {
    if (listed == name) return day;
  }
  return found == nullptr ? std::nullopt : expiryDayOf(entry);
}

bool hasExpired(const std::string& name) {
  return expiryDayOf(name).value_or(LONG_MAX) <= time(nullptr) / kSecondsPerDay;
}

bool asksSssd() {
  std::ifstream lines("/etc/nsswitch.conf");
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line.substr(0, line.find('#')));
    std::string word;
    if (!(words >> word) || word != "passwd:") continue;
    while (words >> word) {
      if (word == "sss") return access(kSssdPipes, F_OK) == 0;  // or only its library is installed
    }
  }
  return false;
}

Account askUserDatabase(const std::string& name) {
  std::vector<char> buffer(kPasswdEntryBytesMax);
  passwd entry{};
  passwd* found = nullptr;
  int error = getpwnam_r(name.c_str(), &entry, buffer.data(), buffer.size(), &found);
  if (found == nullptr) return {{}, error != 0 && error != ENOENT && error != ESRCH};
  std::vector<uint32_t> groups(kGroupsMax);
  int count = kGroupsMax;
  if (getgrouplist(name.c_str(), entry.pw_gid, groups.data(), &count) < 0) return {{}, true};
  // One account may have several spellings.
  bool isExpired = hasExpired(entry.pw_name) || hasExpired(lookUpUserName(entry.pw_uid));
  return {Caller{entry.pw_uid, entry.pw_gid, {groups.begin(), groups.begin() + count}}, false,
          isExpired};
}

}  // namespace

Account lookUpAccount(const std::string& name) {
  auto account = askUserDatabase(name);
  if (account.caller || account.failed || !asksSssd()) return account;
  // SSSD's library answers "not found" while its daemon is down. So ask again during a connection to that.
  auto daemon = connectUnix(std::string(kSssdPipes) + "/nss", SOCK_NONBLOCK);
  if (daemon == nullptr) return {{}, true};
  account = askUserDatabase(name);
  pollfd hangUp{daemon, POLLRDHUP, 0};
  account.failed = account.failed || (!account.caller && poll(&hangUp, 1, 0) != 0);
  return account;
}

std::string accountExpiryText() {
  FILE* file = fopen(kShadowFile, "re");
  KJ_REQUIRE(file != nullptr, "/etc/shadow cannot be read; run this as root");
  KJ_DEFER(fclose(file));
  std::vector<char> buffer(kPasswdEntryBytesMax);
  spwd entry{};
  spwd* next = nullptr;
  std::string text;
  int error = 0;
  while ((error = fgetspent_r(file, &entry, buffer.data(), buffer.size(), &next)) == 0) {
    if (auto day = expiryDayOf(entry)) text += std::to_string(*day) + " " + entry.sp_namp + "\n";
  }
  KJ_REQUIRE(error == ENOENT, "/etc/shadow cannot be read to its end; check it with pwck");
  return text;
}

bool knowsAccountExpiry() {
  return access(kShadowFile, R_OK) == 0 || errno == ENOENT || access(kAccountExpiryFile, R_OK) == 0;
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
