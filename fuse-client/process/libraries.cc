#include "fuse-client/process/libraries.h"

#include <fcntl.h>
#include <link.h>

#include <algorithm>
#include <cstdlib>

namespace dfs {
namespace {

constexpr size_t kLibrariesMax = 100;  // they must fit into one sendDescriptors()
constexpr const char* kPreloadVariable = "LD_PRELOAD";
constexpr std::string_view kOwnDescriptors = "/proc/self/fd/";

bool isPartOfGlibc(std::string_view path) {
  constexpr std::string_view kNames[] = {"ld-linux",     "libc.so",  "libm.so",  "libpthread.so",
                                         "libresolv.so", "libdl.so", "librt.so", "libutil.so"};
  auto name = path.substr(path.rfind('/') + 1);
  return std::any_of(std::begin(kNames), std::end(kNames),
                     [name](std::string_view one) { return name.starts_with(one); });
}

std::string presentPreloads() {
  const char* value = getenv(kPreloadVariable);
  return value == nullptr ? "" : value;
}

}  // namespace

Libraries openOwnLibraries() {
  Libraries libraries;
  auto add = [](dl_phdr_info* object, size_t, void* to) {
    auto& all = *static_cast<Libraries*>(to);
    if (object->dlpi_name[0] != '/' || isPartOfGlibc(object->dlpi_name)) return 0;
    kj::AutoCloseFd file(open(object->dlpi_name, O_PATH | O_CLOEXEC));
    if (file != nullptr && all.size() < kLibrariesMax) all.push_back(kj::mv(file));
    return 0;
  };
  dl_iterate_phdr(add, &libraries);
  return libraries;
}

bool isPathDescriptor(int fd) {
  int flags = fcntl(fd, F_GETFL);
  return flags >= 0 && (flags & O_PATH) != 0;
}

std::string preloadVariable(const std::vector<int>& libraries) {
  // The loader does not search for a library whose SONAME it has loaded already.
  auto variable = std::string(kPreloadVariable) + "=";
  for (int fd : libraries) variable.append(kOwnDescriptors).append(std::to_string(fd)).append(":");
  return variable + presentPreloads();
}

void resetPreloadVariable() {
  auto value = presentPreloads();
  while (value.starts_with(kOwnDescriptors) && value.find(':') != std::string::npos)
    value.erase(0, value.find(':') + 1);
  if (value.empty()) {
    unsetenv(kPreloadVariable);
  } else {
    setenv(kPreloadVariable, value.c_str(), 1);
  }
}

}  // namespace dfs
