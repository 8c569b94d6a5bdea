#include "fuse-client/fuse/status_files.h"

#include <fcntl.h>
#include <unistd.h>

namespace dfs {
namespace {

constexpr size_t kStatusFilesMax = 8;

std::string readFromStart(int fd) {
  // The kernel makes the whole text at offset 0, and serves later pieces from that copy.
  std::string text;
  char piece[4096];
  for (;;) {
    auto bytes = pread(fd, piece, sizeof piece, static_cast<off_t>(text.size()));
    if (bytes < 0) return {};
    text.append(piece, static_cast<size_t>(bytes));
    if (static_cast<size_t>(bytes) < sizeof piece) return text;
  }
}

}  // namespace

std::string StatusFiles::read(int32_t tid) {
  if (auto known = files_.find(tid); known != files_.end()) {
    auto text = readFromStart(known->second);
    if (!text.empty()) return text;
    files_.erase(known);
  }
  if (files_.size() >= kStatusFilesMax) files_.clear();
  auto path = "/proc/" + std::to_string(tid) + "/status";
  int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return {};
  files_.emplace(tid, kj::AutoCloseFd(fd));
  return readFromStart(fd);
}

}  // namespace dfs
