#include "fuse-client/file/bulk_release.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kStreakMs = 1'000;  // between two recalls
constexpr uint64_t kSpanMin = 32;
constexpr uint64_t kSpanMax = 2'048;
constexpr uint64_t kSpanGrowth = 4;

}  // namespace

void BulkRelease::recalled(InodeId ino) {
  auto* file = files_.findActive(ino);
  bool isClosedFile =
      file != nullptr && file->held() ? !file->isOpen() : directoryLeases_.holdsIdleFile(ino);
  if (!isClosedFile) return;
  auto now = clock_.bootMs();
  span_ = now < streakEndsMs_ ? std::clamp(span_ * kSpanGrowth, kSpanMin, kSpanMax) : 0;
  streakEndsMs_ = now + kStreakMs;
  if (span_ == 0 || running_) return;
  // Files that were created together have numbers close to each other.
  tasks_.add(
      releaseBetween(InodeId(ino.value - kj::min(ino.value, span_)), InodeId(ino.value + span_)));
}

Task<void> BulkRelease::releaseBetween(InodeId from, InodeId to) {
  running_ = true;
  KJ_DEFER(running_ = false);
  auto isUnused = [](File& file) { return file.held() && !file.isOpen() && !file.recovering(); };
  kj::Vector<kj::Promise<void>> publishes;
  for (auto* file : files_.all(from, to)) {
    // A file that cannot be published keeps its lease and its error.
    if (isUnused(*file)) publishes.add(flusher_.publish(kj::addRef(*file)).ignoreResult());
  }
  co_await kj::joinPromises(publishes.releaseAsArray());
  co_await flusher_.sendNotes();
  for (auto* file : files_.all(from, to)) {
    if (isUnused(*file) && file->idle()) recalls_.releaseIdle(*file);
  }
  directoryLeases_.releaseIdleFiles(from, to);
}

}  // namespace dfs
