#include "fuse-client/fuse/notify/watch_scan.h"

#include <dirent.h>
#include <fcntl.h>
#include <kj/io.h>
#include <sys/inotify.h>
#include <sys/resource.h>
#include <unistd.h>

#include <array>
#include <charconv>
#include <cstring>
#include <memory>
#include <optional>
#include <string>

namespace dfs {
namespace {

constexpr unsigned kKernelMinorBits = 20;

std::string_view fdinfoField(std::string_view line, std::string_view name) {
  auto at = line.find(name);
  if (at == std::string_view::npos) return {};
  line.remove_prefix(at + name.size());
  return line.substr(0, line.find(' '));
}

uint64_t hexNumber(std::string_view text) {
  uint64_t number = 0;
  std::from_chars(text.begin(), text.end(), number, 16);
  return number;
}

std::optional<uint64_t> nodeOfHandle(std::string_view hex) {
  // The node's upper and lower half, each in this machine's byte order.
  std::array<uint8_t, 8> bytes{};
  if (hex.size() < 2 * bytes.size()) return std::nullopt;
  for (size_t i = 0; i < bytes.size(); ++i)
    bytes[i] = static_cast<uint8_t>(hexNumber(hex.substr(2 * i, 2)));
  std::array<uint32_t, 2> halves{};
  memcpy(halves.data(), bytes.data(), bytes.size());
  return uint64_t{halves[0]} << 32 | halves[1];
}

template <typename Visit>
void forNumberedEntries(int parent, const std::string& path, Visit visit) {
  int fd = openat(parent, path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return;
  std::unique_ptr<DIR, int (*)(DIR*)> directory(fdopendir(fd), closedir);
  if (!directory) return (void)close(fd);
  while (const auto* entry = readdir(directory.get())) {
    if (entry->d_name[0] >= '0' && entry->d_name[0] <= '9') visit(fd, entry->d_name);
  }
}

bool isInotify(int descriptors, const char* name) {
  constexpr std::string_view kTarget = "anon_inode:inotify";
  std::array<char, kTarget.size() + 1> target{};
  auto bytes = readlinkat(descriptors, name, target.data(), target.size());
  return bytes > 0 && std::string_view(target.data(), bytes) == kTarget;
}

std::string readFdinfo(int proc, const std::string& path) {
  kj::AutoCloseFd file(openat(proc, path.c_str(), O_RDONLY | O_CLOEXEC));
  std::string text;
  std::array<char, 16384> piece{};
  for (ssize_t bytes = 0; (bytes = read(file.get(), piece.data(), piece.size())) > 0;)
    text.append(piece.data(), bytes);
  return text;
}

uint64_t threadCpuNs() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  auto ns = [](timeval time) {
    return static_cast<uint64_t>(time.tv_sec) * 1'000'000'000 + time.tv_usec * 1000;
  };
  return ns(usage.ru_utime) + ns(usage.ru_stime);
}

}  // namespace

void addWatchesIn(std::string_view fdinfo, uint32_t major, uint32_t minor, WatchMasks& masks) {
  auto device = uint64_t{major} << kKernelMinorBits | minor;
  while (!fdinfo.empty()) {
    auto line = fdinfo.substr(0, fdinfo.find('\n'));
    fdinfo.remove_prefix(std::min(line.size() + 1, fdinfo.size()));
    if (!line.starts_with("inotify ") || hexNumber(fdinfoField(line, " sdev:")) != device) continue;
    auto node = nodeOfHandle(fdinfoField(line, " f_handle:"))
                    .value_or(hexNumber(fdinfoField(line, " ino:")));
    masks[node] |= static_cast<uint32_t>(hexNumber(fdinfoField(line, " mask:"))) & IN_ALL_EVENTS;
  }
}

WatchScan scanWatches(uint32_t major, uint32_t minor) {
  WatchScan scan;
  auto beganNs = threadCpuNs();
  forNumberedEntries(AT_FDCWD, "/proc", [&](int proc, const std::string& pid) {
    forNumberedEntries(proc, pid + "/fd", [&](int descriptors, const char* number) {
      if (isInotify(descriptors, number))
        addWatchesIn(readFdinfo(proc, pid + "/fdinfo/" + number), major, minor, scan.masks);
    });
  });
  scan.cpuNs = threadCpuNs() - beganNs;
  return scan;
}

}  // namespace dfs
