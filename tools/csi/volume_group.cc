#include "tools/csi/volume_group.h"

#include "tools/csi/status.h"

#include <fcntl.h>
#include <kj/io.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>
#include <vector>

namespace dfs::csi {
namespace {

constexpr int kSharedDepthMax = 512;  // each level takes a descriptor

void requireShared(int reason) {
  if (reason == 0 || reason == ENOENT || reason == ESTALE || reason == EPERM) return;
  fail(grpc::UNAVAILABLE, std::string("cannot apply the pod's fsGroup: ") + strerror(reason));
}

mode_t sharedMode(mode_t mode) {
  if (S_ISLNK(mode)) return mode;
  return mode | (S_ISDIR(mode) ? S_ISGID | 0770 : 0660);
}

std::vector<std::string> localNamesIn(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error)) {
    names.push_back(at->path().filename());
  }
  requireShared(error.value());
  return names;
}

void shareEntry(int parent, const std::string& name, gid_t group, int depth) {
  kj::AutoCloseFd file(openat(parent, name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat st {};
  if (file == nullptr || fstat(file, &st) != 0) return requireShared(errno);
  auto mode = sharedMode(st.st_mode);
  bool isShared = st.st_gid == group && st.st_mode == mode;
  if (isShared && depth == 0) return;
  auto path = "/proc/self/fd/" + std::to_string(file.get());
  if (S_ISDIR(mode) && depth < kSharedDepthMax) {
    for (auto& child : localNamesIn(path)) shareEntry(file, child, group, depth + 1);
  }
  if (isShared) return;
  if (fchownat(file, "", -1, group, AT_EMPTY_PATH) != 0) return requireShared(errno);
  if (!S_ISLNK(mode) && chmod(path.c_str(), mode & ALLPERMS) != 0) requireShared(errno);
}

}  // namespace

void shareWithGroup(const std::string& root, gid_t group) {
  shareEntry(AT_FDCWD, root, group, 0);
}

}  // namespace dfs::csi
