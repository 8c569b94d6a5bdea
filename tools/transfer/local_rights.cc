#include "tools/transfer/local_rights.h"

#include "common/posix/xattr.h"
#include "common/text/split.h"
#include "fuse-client/paths/rights.h"

#include <fcntl.h>
#include <kj/io.h>
#include <linux/limits.h>
#include <sys/sendfile.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>

namespace dfs {
namespace {

int copyLocalAttributes(const std::string& path, int fd, bool withAcl) {
  // First the list that it has inherited from its directory.
  if (fremovexattr(fd, std::string(kAccessAclName).c_str()) != 0 && errno != ENODATA &&
      errno != ENOTSUP)
    return errno;
  std::string buffer(XATTR_SIZE_MAX, '\0');
  auto size = llistxattr(path.c_str(), buffer.data(), buffer.size());
  if (size < 0) return errno == ENOTSUP ? 0 : errno;
  for (auto& name : split(buffer.substr(0, size), '\0')) {
    bool isAcl = name == kAccessAclName;
    if (name == kCapabilityName || (isAcl && !withAcl)) continue;
    size = lgetxattr(path.c_str(), name.c_str(), buffer.data(), buffer.size());
    bool copied = size >= 0 && fsetxattr(fd, name.c_str(), buffer.data(), size, 0) == 0;
    if (!copied && isAcl) return errno;
  }
  return 0;
}

}  // namespace

std::optional<struct stat> regularFileAt(const std::string& path) {
  struct stat info {};
  if (lstat(path.c_str(), &info) != 0 || !S_ISREG(info.st_mode)) return {};
  return info;
}

int mayReplaceLocal(const std::string& path, const struct stat& old) {
  bool may = old.st_uid == geteuid() || faccessat(AT_FDCWD, path.c_str(), W_OK, AT_EACCESS) == 0;
  return may ? 0 : errno;
}

int inheritLocalRights(int fd, const std::string& path, const struct stat& old,
                       std::optional<uint32_t> mode) {
  struct stat made {};
  if (fstat(fd, &made) != 0) return errno;
  bool sameIds = made.st_uid == old.st_uid && made.st_gid == old.st_gid;
  // EINVAL: an id that this user namespace does not map.
  if (!sameIds && fchown(fd, old.st_uid, old.st_gid) != 0) return errno == EINVAL ? EPERM : errno;
  if (int reason = copyLocalAttributes(path, fd, !mode)) return reason;
  auto wanted =
      modeOfSuccessor({old.st_mode, old.st_uid, old.st_gid}, mode, made.st_uid, made.st_gid);
  return fchmod(fd, wanted) == 0 ? 0 : errno;
}

int overwriteLocal(int fd, const std::string& path) {
  constexpr size_t kStepBytes = 64u << 20;
  // With O_CREAT the kernel applies fs.protected_regular.
  int flags = O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
  kj::AutoCloseFd old(open(path.c_str(), flags, 0600));
  if (old.get() < 0) return errno;
  for (off_t at = 0;;) {
    auto bytes = sendfile(old, fd, &at, kStepBytes);
    if (bytes < 0 && errno != EINTR) return errno;
    if (bytes == 0) return fsync(old) == 0 ? 0 : errno;
  }
}

}  // namespace dfs
