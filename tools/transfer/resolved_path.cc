#include "tools/transfer/resolved_path.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/split.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <climits>
#include <filesystem>

namespace dfs {
namespace {

constexpr int kLocalLinksMax = 40;  // as the kernel
constexpr const char* kOwnDescriptors = "/proc/self/fd/";

[[noreturn]] void failRedirected(const std::string& path) {
  failCommand(kExitDenied, path + ": " + kRedirectedText);
}

bool isInProc(int fd) {
  struct statfs info {};
  return fstatfs(fd, &info) == 0 && info.f_type == PROC_SUPER_MAGIC;
}

class LocalWalk {
 public:
  LocalWalk(const std::string& path, LinkPolicy policy) : path_(path), trust_(policy, 0) {}

  kj::AutoCloseFd run() {  // none: it does not exist
    if (!enter(AT_FDCWD, path_.starts_with('/') ? "/" : ".", 0) || !follow(path_)) return nullptr;
    if (!trust_.mayEndAt(info_.st_uid)) failRedirected(path_);
    return kj::mv(at_);
  }

 private:
  bool enter(int directory, const std::string& name, int flags) {
    // Only with O_DIRECTORY does O_PATH trigger an automount.
    flags |= O_PATH | O_CLOEXEC;
    int fd = openat(directory, name.c_str(), flags | O_DIRECTORY);
    if (fd < 0 && errno == ENOTDIR) fd = openat(directory, name.c_str(), flags);
    if (fd < 0 && errno == ENOENT) return false;
    if (fd < 0) failOnPath(path_, errno);
    at_ = kj::AutoCloseFd(fd);
    if (fstat(at_, &info_) != 0) failOnPath(path_, errno);
    return true;
  }

  bool follow(const std::string& path) {
    for (auto& name : split(path, '/')) {
      trust_.passDirectory(info_.st_uid, info_.st_mode);
      auto directory = kj::mv(at_);
      if (!enter(directory, name, O_NOFOLLOW)) return false;
      if (S_ISLNK(info_.st_mode) && !followLink(directory, name)) return false;
    }
    return true;
  }

  bool followLink(int directory, const std::string& name) {
    if (isInProc(directory)) return enter(directory, name, 0);  // like /dev/stdout, not a path
    if (++links_ > kLocalLinksMax) failOnPath(path_, ELOOP);
    std::string target(PATH_MAX, '\0');
    auto size = readlinkat(at_, "", target.data(), target.size());
    if (size < 0) failOnPath(path_, errno);
    target.resize(size);
    if (!trust_.mayFollow(info_.st_uid, target)) failRedirected(path_);
    return enter(directory, target.starts_with('/') ? "/" : ".", 0) && follow(target);
  }

  const std::string& path_;
  LinkTrust trust_;
  kj::AutoCloseFd at_;
  struct stat info_ {};
  int links_ = 0;
};

}  // namespace

ResolvedPath::ResolvedPath(const std::string& path, LinkPolicy policy)
    : path_(path.empty() ? "." : path) {
  if (geteuid() != 0) return;
  if (access(kOwnDescriptors, F_OK) != 0)
    failCommand(kExitFailed, path_ + ": root needs /proc to open this safely; mount it");
  fd_ = LocalWalk(path_, policy).run();
  path_ = kOwnDescriptors + std::to_string(fd_.get());
}

std::string behindLinks(const std::string& path) {
  // The descriptor's link is read only once: to resolve its text again would follow any link.
  ResolvedPath resolved(path);
  std::error_code ec;
  auto real = geteuid() == 0 ? std::filesystem::read_symlink(resolved.get(), ec)
                             : std::filesystem::canonical(path, ec);
  return ec || !std::filesystem::equivalent(real, resolved.get(), ec) ? path : real.string();
}

void refuseUntrustedLink(const std::string& link, const std::string& target) {
  if (geteuid() != 0) return;
  LinkTrust trust(LinkPolicy::TRUSTED, 0);
  struct stat info {};
  for (size_t end = 0; end != std::string::npos; end = link.find('/', end + 1)) {
    if (stat(link.substr(0, end + 1).c_str(), &info) != 0) failRedirected(link);
    trust.passDirectory(info.st_uid, info.st_mode);
  }
  bool isLink = lstat(link.c_str(), &info) == 0 && S_ISLNK(info.st_mode);
  if (!isLink || !trust.mayFollow(info.st_uid, target)) failRedirected(link);
}

}  // namespace dfs
