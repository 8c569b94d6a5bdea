#include "fuse-client/file/pending_io.h"

#include <algorithm>

namespace dfs {

PendingIo::Request::Request(PendingIo& io, uint64_t offset, uint64_t bytes, Kind kind,
                            WriteMode* mode)
    : io_(kj::addRef(io)), id_(io.next_++) {
  io.requests_[id_] = {offset, offset + bytes, offset + bytes, kind, mode};
  io.unanswered_.insert(id_);
  io.cachedReads_ += kind == Kind::CACHED_READ;
  if (kind == Kind::WRITE) io.markOverwritten(offset, offset + bytes);
  io.changed_.wake();
}

PendingIo::Request::~Request() noexcept(false) {
  auto range = io_->requests_.extract(id_).mapped();
  io_->cachedReads_ -= range.kind == Kind::CACHED_READ;
  io_->unanswered_.erase(id_);
  if (range.early) {
    io_->earlyByFrom_.erase({range.from, id_});
    io_->earlyByFileEnd_.erase({range.fileEnd, id_});
    io_->countEarly(range, -1);
  }
  io_->changed_.wake();
}

void PendingIo::Request::answeredEarly(int32_t tid) {
  auto& range = io_->requests_.at(id_);
  range.early = true;
  io_->answeredEarly_.wake();
  range.tid = tid;
  io_->unanswered_.erase(id_);
  io_->earlyByFrom_.emplace(range.from, id_);
  io_->earlyByFileEnd_.emplace(range.fileEnd, id_);
  io_->countEarly(range, 1);
}

void PendingIo::countEarly(const Range& range, int step) {
  auto add = [](auto& counts, auto key, int amount) {
    auto at = counts.try_emplace(key).first;
    at->second += amount;
    if (at->second == 0) counts.erase(at);
  };
  add(earlyEdges_, range.from, step);
  add(earlyEdges_, range.fileEnd, -step);
  add(earlyByLength_, range.end - range.from, step);
  add(earlyByThread_, range.tid, step);
}

void PendingIo::Request::appendsAt(uint64_t offset, uint64_t bytes) {
  auto& range = io_->requests_.at(id_);
  range.from = kj::min(range.from, offset);
  range.end = kj::max(range.end, offset + bytes);
  range.fileEnd = offset + bytes;
  io_->markOverwritten(offset, offset + bytes);
}

void PendingIo::markOverwritten(uint64_t from, uint64_t end) {
  if (cachedReads_ == 0) return;
  for (auto id : unanswered_) {
    auto& range = requests_.at(id);
    range.overwritten |= is(range, Which::CACHED_READS, from, end);
  }
}

bool PendingIo::is(const Range& range, Which which, uint64_t from, uint64_t end) {
  if (range.from >= end || from >= range.end) return false;
  switch (which) {
    case Which::CACHED_READS:
      return range.kind == Kind::CACHED_READ;
    case Which::WRITES:
      return range.kind == Kind::WRITE;
    case Which::SERVED:
      return range.served;
    case Which::EARLY:
      return range.early;
    case Which::UNANSWERED:
      return range.kind == Kind::WRITE && !range.early;
  }
  KJ_UNREACHABLE;
}

template <typename Visit>
bool PendingIo::findAny(Which which, uint64_t from, uint64_t end, Visit visit) const {
  auto isFound = [&](uint64_t id) {
    const auto& range = requests_.at(id);
    return is(range, which, from, end) && visit(id, range);
  };
  if (std::ranges::any_of(unanswered_, isFound)) return true;
  if (which == Which::CACHED_READS || which == Which::UNANSWERED || earlyByFrom_.empty())
    return false;
  auto longest = earlyByLength_.rbegin()->first;
  auto at = earlyByFrom_.lower_bound({from - std::min(from, longest), 0});
  for (; at != earlyByFrom_.end() && at->first < end; ++at) {
    if (isFound(at->second)) return true;
  }
  return false;
}

bool PendingIo::any(Which which, uint64_t from, uint64_t end) const {
  return findAny(which, from, end, [](uint64_t, const Range&) { return true; });
}

bool PendingIo::allAnsweredTo(int32_t tid) const {
  return tid != 0 && allAnswered() && earlyByThread_.size() == earlyByThread_.count(tid);
}

PendingIo::Ranges PendingIo::ranges(Which which) const {
  Ranges all;
  findAny(which, 0, kNoEnd, [&](uint64_t, const Range& range) {
    all.emplace_back(range.from, range.end);
    return false;
  });
  return all;
}

PendingIo::Ranges PendingIo::earlyWrites() const {
  Ranges all;
  int depth = 0;
  for (auto [offset, step] : earlyEdges_) {
    if (depth == 0) all.emplace_back(offset, offset);
    all.back().second = offset;
    depth += step;
  }
  return all;
}

bool PendingIo::isAnswered(uint64_t request) const {
  auto found = requests_.find(request);
  return found == requests_.end() || found->second.early;
}

Task<void> PendingIo::writesAnswered() {
  auto self = kj::addRef(*this);
  std::vector<uint64_t> writes;
  for (auto& [id, range] : requests_) {
    if (is(range, Which::UNANSWERED)) writes.push_back(id);
  }
  if (!writes.empty()) window_.hurry();
  for (auto id : writes) {
    while (!isAnswered(id)) co_await changed_.next().exclusiveJoin(answeredEarly_.next());
  }
}

Task<void> PendingIo::done(Which which, uint64_t from, uint64_t end, uint64_t before) {
  auto self = kj::addRef(*this);
  // Not what comes later.
  std::vector<uint64_t> now;
  findAny(which, from, end, [&](uint64_t id, const Range&) {
    if (id < before) now.push_back(id);
    return false;
  });
  if (!now.empty()) window_.hurry();
  for (auto id : now) {
    while (requests_.contains(id)) co_await changed_.next();
  }
}

void PendingIo::expectSync(Which which) {
  findAny(which, 0, kNoEnd, [](uint64_t, const Range& range) {
    if (range.mode != nullptr) range.mode->isSyncWaiting = true;
    return false;
  });
}

Task<void> PendingIo::doneForSync(Which which) {
  expectSync(which);
  return done(which);
}

uint64_t PendingIo::endBefore(uint64_t size, uint64_t request) const {
  findAny(Which::UNANSWERED, 0, kNoEnd, [&](uint64_t id, const Range& range) {
    if (id < request) size = std::max(size, range.fileEnd);
    return false;
  });
  for (auto at = earlyByFileEnd_.rbegin(); at != earlyByFileEnd_.rend() && at->first > size; ++at) {
    if (at->second < request) return at->first;
  }
  return size;
}

uint64_t PendingIo::answeredEnd(uint64_t size) const {
  return earlyByFileEnd_.empty() ? size : std::max(size, earlyByFileEnd_.rbegin()->first);
}

}  // namespace dfs
