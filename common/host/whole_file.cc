#include "common/host/whole_file.h"

#include "common/host/file_write.h"

#include <errno.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <kj/io.h>
#include <stdio.h>
#include <unistd.h>

#include <cstring>
#include <fstream>

namespace dfs {

int syncDirectory(const std::string& path) {
  kj::AutoCloseFd fd(open(path.empty() ? "." : path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (fd.get() < 0) return errno;
  // A file system that cannot sync a directory (EINVAL) has nothing to sync there.
  return fsync(fd) == 0 || errno == EINVAL ? 0 : errno;
}

std::string readWholeFile(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

void replaceFile(const std::string& path, const std::string& text) {
  auto fresh = path + ".new";
  auto written = [&]() {
    kj::AutoCloseFd fd(open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666));
    auto bytes = kj::arrayPtr(text.data(), text.size()).asBytes();
    return fd.get() >= 0 && writeAll(fd, bytes, nullptr) == 0 && fsync(fd) == 0;
  };
  auto slash = path.rfind('/');
  int reason = written() && rename(fresh.c_str(), path.c_str()) == 0
                   ? syncDirectory(slash == std::string::npos ? "" : path.substr(0, slash + 1))
                   : errno;
  KJ_REQUIRE(reason == 0, "a file cannot be written", path, strerror(reason));
}

}  // namespace dfs
