#include "fuse-client/file/pending_io.h"

#include <algorithm>

namespace dfs {

PendingIo::Request::Request(PendingIo& io, uint64_t offset, uint64_t bytes, Kind kind)
    : io_(kj::addRef(io)), id_(io.next_++) {
  io.requests_[id_] = {offset, offset + bytes, offset + bytes, kind};
  io.cachedReads_ += kind == Kind::CACHED_READ;
  if (kind == Kind::WRITE) io.markOverwritten(offset, offset + bytes);
  io.changed_.wake();
}

PendingIo::Request::~Request() noexcept(false) {
  io_->cachedReads_ -= io_->requests_.extract(id_).mapped().kind == Kind::CACHED_READ;
  io_->changed_.wake();
}

void PendingIo::Request::answeredEarly(int32_t tid) {
  auto& range = io_->requests_.at(id_);
  range.early = true;
  io_->answeredEarly_.wake();
  range.tid = tid;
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
  for (auto& [id, range] : requests_)
    range.overwritten |= is(range, Which::CACHED_READS, from, end);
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

bool PendingIo::any(Which which, uint64_t from, uint64_t end) const {
  return std::ranges::any_of(requests_,
                             [&](auto& one) { return is(one.second, which, from, end); });
}

bool PendingIo::allAnswered() const {
  return std::ranges::all_of(requests_, [](auto& one) { return one.second.early; });
}

bool PendingIo::allAnsweredTo(int32_t tid) const {
  auto isAnsweredToIt = [tid](auto& one) { return one.second.early && one.second.tid == tid; };
  return tid != 0 && std::ranges::all_of(requests_, isAnsweredToIt);
}

PendingIo::Ranges PendingIo::ranges(Which which) const {
  Ranges all;
  for (auto& [id, range] : requests_) {
    if (is(range, which)) all.emplace_back(range.from, range.end);
  }
  return all;
}

PendingIo::Ranges PendingIo::earlyWrites() const {
  Ranges all;
  for (auto& [id, range] : requests_) {
    if (range.early) all.emplace_back(range.from, range.fileEnd);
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
  for (auto& [id, range] : requests_) {
    if (id < before && is(range, which, from, end)) now.push_back(id);
  }
  if (!now.empty()) window_.hurry();
  for (auto id : now) {
    while (requests_.contains(id)) co_await changed_.next();
  }
}

uint64_t PendingIo::endBefore(uint64_t size, uint64_t request) const {
  for (auto& [id, range] : requests_) {
    if (range.kind == Kind::WRITE && id < request) size = kj::max(size, range.fileEnd);
  }
  return size;
}

uint64_t PendingIo::answeredEnd(uint64_t size) const {
  for (auto& [id, range] : requests_) {
    if (range.early) size = kj::max(size, range.fileEnd);
  }
  return size;
}

}  // namespace dfs
