#include "fuse-client/file/prefetch_candidates.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kMissedDirectoriesMax = 1000;
constexpr size_t kSiblingsMax = 256;
constexpr size_t kNeighborsMin = 8;  // with fewer, the directory's numbers count as scattered
constexpr size_t kSiblingsExaminedMax = 1024;
constexpr uint32_t kSiblingBytesMax = 256U << 10;  // a larger one is too much for a weak guess

}  // namespace

PrefetchCandidates::PrefetchCandidates(MetadataCache& cache, uint64_t windowBytes,
                                       IsWanted isWanted)
    : cache_(cache),
      windowBytes_(windowBytes),
      isWanted_(kj::mv(isWanted)),
      runs_{FileRun(cache, FileRun::Order::WALK), FileRun(cache, FileRun::Order::NUMBER)} {}

std::vector<InodeId> PrefetchCandidates::after(InodeId ino, InodeId directory, bool isHit,
                                               uint64_t creditBytes) {
  std::vector<InodeId> due;
  for (auto& run : runs_) {
    if (!run.advance(ino)) {
      if (!isHit) run.restart(ino, directory);
    } else if (due.empty()) {
      due = run.takeDue(windowBytes_, creditBytes);
    }
  }
  // Half of the credit, so that one wrong guess leaves some for the next directory.
  if (!isHit && isDirectoryDue(directory) && due.empty())
    due = siblings(ino, directory, creditBytes / 2);
  wasHit_ = isHit;
  return due;
}

bool PrefetchCandidates::isDirectoryDue(InodeId directory) {
  // At its second miss; or at the first, if the program comes from a prefetched file.
  if (missedIn_.size() >= kMissedDirectoriesMax) missedIn_.clear();
  return !missedIn_.insert(directory).second || wasHit_;
}

std::vector<InodeId> PrefetchCandidates::siblings(InodeId ino, InodeId directory,
                                                  uint64_t bytesMax) {
  // Files with close inode numbers are mostly close on disk, while a listing is in hash order.
  auto listing = cache_.listedPart(directory);
  auto entries = listing.entries;
  Wanted found;
  if (!listing.isComplete || entries.size() > kSiblingsMax) {
    found = wantedAmong(directory, kSiblingsExaminedMax, bytesMax, [ino](size_t n) {
      return InodeId(n % 2 == 1 ? ino.value + (n + 1) / 2 : ino.value - n / 2);
    });
  }
  if (listing.isComplete && !found.isOutOfBytes && found.files.size() < kNeighborsMin) {
    size_t own = std::ranges::find(entries, ino, &MetadataCache::Listed::ino) - entries.begin();
    found = wantedAmong(directory, std::min(entries.size(), kSiblingsExaminedMax), bytesMax,
                        [&](size_t n) { return entries[(own + n) % entries.size()].ino; });
  }
  std::ranges::sort(found.files, {}, &InodeId::value);
  return kj::mv(found.files);
}

PrefetchCandidates::Wanted PrefetchCandidates::wantedAmong(InodeId directory, size_t count,
                                                           uint64_t bytesMax,
                                                           kj::FunctionParam<InodeId(size_t)> nth) {
  Wanted found;
  for (size_t n = 1; n <= count && found.files.size() < kSiblingsMax; ++n) {
    auto known = cache_.smallFile(nth(n));
    KJ_IF_MAYBE(file, known) {
      if (file->directory != directory || file->bytes > kSiblingBytesMax) continue;
      if (!isWanted_(nth(n), *file)) continue;
      found.isOutOfBytes = prefetchCost(file->bytes) > bytesMax;
      if (found.isOutOfBytes) break;
      bytesMax -= prefetchCost(file->bytes);
      found.files.push_back(nth(n));
    }
  }
  return found;
}

}  // namespace dfs
