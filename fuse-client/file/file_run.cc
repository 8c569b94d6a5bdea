#include "fuse-client/file/file_run.h"

#include "common/base/limits.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kRunFilesMin = 3;
constexpr size_t kRunSkippedMax = 2;  // files that a reader may leave out, or have in its pages
constexpr size_t kRunWindowGrowth = 8;
constexpr size_t kRunWindowFilesMax = 256;
constexpr size_t kRunStepsMax = 512;  // in one call
constexpr uint64_t kRunNumberGapMax = 64;

}  // namespace

void FileRun::restart(InodeId ino, InodeId directory) {
  length_ = 1;
  directory_ = directory;
  hasLeftDirectory_ = false;
  ahead_.clear();
  taken_ = 0;
  takenCost_ = 0;
  if (order_ == Order::NUMBER) {
    cursor_ = ino.value;
  } else if (!moveBehind(ino, directory)) {
    cursorDirectory_ = InodeId();
  }
}

bool FileRun::advance(InodeId ino) {
  if (length_ == 0) return false;
  extendTo(kRunSkippedMax + 1);
  auto end = ahead_.begin() + std::min(ahead_.size(), kRunSkippedMax + 1);
  auto found = std::ranges::find(ahead_.begin(), end, ino, &Entry::ino);
  if (found == end) return false;
  ++length_;
  if (found->directory != directory_) hasLeftDirectory_ = true;
  for (auto passed = found - ahead_.begin() + 1; passed > 0; --passed) {
    if (taken_ > 0) {
      --taken_;
      takenCost_ -= ahead_.front().cost;
    }
    ahead_.pop_front();
  }
  return true;
}

std::vector<InodeId> FileRun::takeDue(uint64_t windowBytes, uint64_t creditBytes) {
  std::vector<InodeId> due;
  auto windowFiles = std::min(kRunWindowGrowth * length_, kRunWindowFilesMax);
  // Short of credit it waits until it can double what is ahead, or each RPC would carry one file.
  if (length_ < kRunFilesMin || taken_ > windowFiles / 2 ||
      takenCost_ > std::min(windowBytes / 2, creditBytes))
    return due;
  for (; taken_ < windowFiles && extendTo(taken_ + 1); ++taken_) {
    const auto& next = ahead_[taken_];
    if (next.directory != directory_ && !hasLeftDirectory_) break;
    if (next.cost > creditBytes || takenCost_ + next.cost > windowBytes) break;
    creditBytes -= next.cost;
    takenCost_ += next.cost;
    due.push_back(next.ino);
  }
  return due;
}

bool FileRun::extendTo(size_t entries) {
  for (size_t steps = 0; ahead_.size() < entries && steps < kRunStepsMax; ++steps) {
    if (!(order_ == Order::WALK ? stepInWalk() : stepInNumbers())) break;
  }
  return ahead_.size() >= entries;
}

bool FileRun::stepInWalk() {
  auto listing = cache_.listedPart(cursorDirectory_);
  auto next =
      std::ranges::upper_bound(listing.entries, cursor_, {}, &MetadataCache::Listed::cookie);
  if (next == listing.entries.end())
    return listing.isComplete && moveBehind(cursorDirectory_, listing.parent);
  if (next->kind == schema::Kind::DIRECTORY) {
    cursorDirectory_ = next->ino;
    cursor_ = 0;
    return true;
  }
  if (next->kind == schema::Kind::FILE) {
    if (cache_.peekAttributes(next->ino) == nullptr) return false;  // they may still come
    addIfSmall(next->ino);
  }
  cursor_ = next->cookie;
  return true;
}

bool FileRun::stepInNumbers() {
  for (auto number = cursor_ + 1; number <= cursor_ + kRunNumberGapMax; ++number) {
    if (!addIfSmall(InodeId(number))) continue;
    cursor_ = number;
    return true;
  }
  return false;
}

bool FileRun::moveBehind(InodeId ino, InodeId directory) {
  auto entries = cache_.listedPart(directory).entries;
  const auto* found = std::ranges::find(entries, ino, &MetadataCache::Listed::ino);
  if (found == entries.end()) return false;
  cursorDirectory_ = directory;
  cursor_ = found->cookie;
  return true;
}

bool FileRun::addIfSmall(InodeId ino) {
  auto known = cache_.smallFile(ino);
  KJ_IF_MAYBE(file, known) {
    if (file->bytes > kReadBytesMax) return false;
    ahead_.push_back({ino, file->directory, prefetchCost(file->bytes)});
    return true;
  }
  return false;
}

}  // namespace dfs
