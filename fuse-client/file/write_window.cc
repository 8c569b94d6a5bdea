#include "fuse-client/file/write_window.h"

namespace dfs {
namespace {
constexpr uint64_t kTogetherMs = 20;
constexpr uint32_t kTogetherMax =
    WriteWindow::kBlocksMax / 4;  // while they are on their way, the next ones gather
}  // namespace

WriteWindow::Place::Place(WriteWindow& window, Block block, uint64_t bytes,
                          kj::Function<void()> answer)
    : window_(window),
      block_(block),
      bytes_(std::max(bytes, kPlaceBytesMin)),
      answer_(kj::mv(answer)),
      at_(window.waiting_.insert(window.waiting_.end(), this)) {
  window_.pump();
}

WriteWindow::Place::~Place() noexcept(false) {
  if (answered_) {
    window_.bytes_ -= bytes_;
    if (--window_.places_.at(block_) == 0) window_.places_.erase(block_);
  } else {
    window_.waiting_.erase(at_);
  }
  window_.pump();
}

kj::Promise<void> WriteWindow::departure(uint64_t since) {
  if (since != hurries_ || !waiting_.empty()) return kj::READY_NOW;
  if (gathered_++ == 0) {
    // One timer for all: what departs in the same turn of the loop goes to its store in one call.
    due_ = clock_.timer().afterDelay(kTogetherMs * kj::MILLISECONDS).then([this]() { depart(); }).eagerlyEvaluate(nullptr);
  }
  auto next = departs_.next();
  if (gathered_ == kTogetherMax) depart();
  return next;
}

void WriteWindow::hurry() {
  ++hurries_;
  depart();
}

void WriteWindow::depart() {
  gathered_ = 0;
  departs_.wake();
}

void WriteWindow::pump() {
  while (!waiting_.empty()) {
    auto& next = *waiting_.front();
    bool blockFits = places_.size() < kBlocksMax || places_.contains(next.block_);
    if (bytes_ + next.bytes_ > kBytesMax || !blockFits) return depart();
    waiting_.pop_front();
    next.answered_ = true;
    bytes_ += next.bytes_;
    ++places_[next.block_];
    next.answer_();
  }
}

}  // namespace dfs
