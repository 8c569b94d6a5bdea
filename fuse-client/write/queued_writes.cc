#include "fuse-client/write/queued_writes.h"

#include "common/base/sparse.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint32_t kMergedMin = 4;
constexpr uint32_t kSpanBytesPerWrite = 64U << 10;  // copying these costs about as much as a write

bool holdsHole(kj::ArrayPtr<const kj::byte> bytes) {
  uint32_t zeros = 0;
  for (const auto* at = bytes.begin(); at != bytes.end() && zeros < kCopiedHoleBytesMin; ++at)
    zeros = *at == 0 ? zeros + 1 : 0;
  return zeros == kCopiedHoleBytesMin;
}

}  // namespace

QueuedWrites::Entry::Entry(QueuedWrites& all, Block block, uint32_t from,
                           kj::ArrayPtr<const kj::byte> data, const LeasedFile& leased)
    : all_(all),
      block_(block),
      span_{from, from + static_cast<uint32_t>(data.size())},
      data_(data),
      leased_(leased) {
  auto& queue = all_.blocks_[block_];
  at_ = queue.insert(queue.end(), this);
}

QueuedWrites::Entry::~Entry() noexcept(false) {
  auto queue = all_.blocks_.find(block_);
  queue->second.erase(at_);
  if (queue->second.empty()) all_.blocks_.erase(queue);
}

kj::Maybe<QueuedWrites::Span> QueuedWrites::select(const Entry& first, uint32_t validEnd) {
  auto pieceFrom = first.span_.from / kWriteBytesMax * kWriteBytesMax;
  Span piece{pieceFrom, std::min(validEnd, pieceFrom + kWriteBytesMax)};
  auto joins = [piece](const Entry& one) {
    return one.state_ == Entry::State::WAITING && one.liesIn(piece) && one.leased_.valid();
  };
  if (!joins(first)) return nullptr;
  auto& queue = blocks_.at(first.block_);
  auto span = first.span_;
  uint32_t count = 0;
  for (auto* one : queue) {
    if (!joins(*one)) continue;
    span = {std::min(span.from, one->span_.from), std::max(span.end, one->span_.end)};
    ++count;
  }
  if (count < kMergedMin || span.end - span.from > count * kSpanBytesPerWrite) return nullptr;
  for (auto* one : queue) {
    if (joins(*one)) one->state_ = Entry::State::SELECTED;
  }
  return span;
}

std::vector<QueuedWrites::Span> QueuedWrites::merge(Block block, Span span,
                                                    kj::ArrayPtr<kj::byte> bytes) {
  std::vector<Span> writes;
  for (auto* one : blocks_.at(block)) {
    if (one->state_ != Entry::State::SELECTED) continue;
    std::copy(one->data_.begin(), one->data_.end(), bytes.begin() + (one->span_.from - span.from));
    writes.push_back(one->span_);
  }
  std::sort(writes.begin(), writes.end(), [](Span a, Span b) { return a.from < b.from; });
  std::vector<Span> runs;
  for (auto write : writes) {
    auto gapFrom = runs.empty() ? write.from : std::min(runs.back().end, write.from);
    if (runs.empty() || holdsHole(bytes.slice(gapFrom - span.from, write.from - span.from)))
      runs.push_back(write);
    runs.back().end = std::max(runs.back().end, write.end);
  }
  return runs;
}

void QueuedWrites::written(Block block, Span run) {
  for (auto* one : blocks_.at(block)) {
    if (one->state_ == Entry::State::SELECTED && one->liesIn(run))
      one->state_ = Entry::State::WRITTEN;
  }
}

void QueuedWrites::deselect(Block block) {
  for (auto* one : blocks_.at(block)) {
    if (one->state_ == Entry::State::SELECTED) one->state_ = Entry::State::ALONE;
  }
}

bool QueuedWrites::hasOthers(Block block, Span span) const {
  auto queue = blocks_.find(block);
  return queue != blocks_.end() &&
         std::any_of(queue->second.begin(), queue->second.end(),
                     [span](Entry* one) { return !one->isWritten() && !one->liesIn(span); });
}

}  // namespace dfs
