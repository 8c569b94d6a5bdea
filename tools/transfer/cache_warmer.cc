#include "tools/transfer/cache_warmer.h"

#include "common/base/aligned_bytes.h"
#include "common/base/limits.h"
#include "common/host/mounts.h"

#include <fts.h>
#include <kj/io.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <set>

namespace dfs {
namespace {

constexpr size_t kThreads = 16;
constexpr uint64_t kPieceBytes = 16 << 20;

}  // namespace

CacheWarmer::CacheWarmer(const std::vector<std::string>& paths) {
  for (const auto& path : paths) addTree(path);
}

CacheWarmer::~CacheWarmer() {
  for (auto& thread : threads_) thread.join();
}

void CacheWarmer::addTree(std::string path) {
  std::array<char*, 2> tops{path.data(), nullptr};
  auto* walk =
      fts_open(tops.data(), FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR | FTS_XDEV, nullptr);
  if (walk == nullptr) return failures_.push_back({path, errno});
  KJ_DEFER(fts_close(walk));
  std::set<ino_t> linked;
  while (const auto* entry = fts_read(walk)) {
    if (entry->fts_errno != 0) failures_.push_back({entry->fts_path, entry->fts_errno});
    const auto* status = entry->fts_statp;
    if (entry->fts_info == FTS_F && (status->st_nlink == 1 || linked.insert(status->st_ino).second))
      addFile(entry->fts_path, status->st_size, status->st_blocks * S_BLKSIZE);
  }
  if (errno != 0) failures_.push_back({path, errno});
}

void CacheWarmer::addFile(const char* path, uint64_t size, uint64_t stored) {
  bytes_ += std::min(size, stored);
  paths_.emplace_back(path);
  kj::AutoCloseFd sparse(stored + kPieceBytes < size ? open(path, O_RDONLY | O_CLOEXEC) : -1);
  for (uint64_t at = 0; at < size; at += kPieceBytes) {
    if (sparse.get() >= 0) {
      auto data = lseek(sparse, static_cast<off_t>(at), SEEK_DATA);
      if (data < 0 && errno == ENXIO) return;
      if (data >= 0) at = data / kPieceBytes * kPieceBytes;
    }
    pieces_.push_back({paths_.size() - 1, at});
  }
}

void CacheWarmer::start() {
  while (threads_.size() < std::min(kThreads, pieces_.size()))
    threads_.emplace_back([this]() { readPieces(); });
}

void CacheWarmer::readPieces() {
  auto buffer = alignedBytes(kReadBytesMax);
  for (size_t next = nextPiece_++; next < pieces_.size(); next = nextPiece_++) {
    if (int reason = readPiece(pieces_[next], buffer.asChars().begin()); reason != 0) {
      std::lock_guard lock(mutex_);
      const auto& path = paths_[pieces_[next].file];
      if (failures_.empty() || failures_.back().path != path) failures_.push_back({path, reason});
    }
    ++piecesDone_;
  }
}

int CacheWarmer::readPiece(Piece piece, char* buffer) {
  // Without blocking, in case it has been replaced by a FIFO.
  kj::AutoCloseFd file(open(paths_[piece.file].c_str(), kWarmFlags | O_NONBLOCK | O_CLOEXEC));
  if (file.get() < 0) return errno;
  for (auto at = piece.offset; at < piece.offset + kPieceBytes; at += kReadBytesMax) {
    auto count = pread(file, buffer, kReadBytesMax, static_cast<off_t>(at));
    if (count < 0) return errno;
    bytesDone_ += count;
    if (count < kReadBytesMax) break;
  }
  return 0;
}

}  // namespace dfs
