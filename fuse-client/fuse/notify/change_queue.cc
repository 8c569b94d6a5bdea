#include "fuse-client/fuse/notify/change_queue.h"

namespace dfs {
namespace {

constexpr auto kStormMax = 120 * kj::SECONDS;  // enough to unpack 100,000 files on a slow disk

size_t queuedBytes(const ChangeQueue::Entry& entry) {
  return sizeof entry + entry.change.place.name.size() + entry.change.from.name.size();
}

}  // namespace

void ChangeQueue::push(Entry entry, kj::TimePoint now) {
  if (!isRateHigh(now)) stormBegan_.reset();
  arrivals_.add(now);
  if (entry.change.kind == Change::Kind::REMOVED) removals_.add(now);
  bytes_ += queuedBytes(entry);
  entries_.push_back(kj::mv(entry));
}

void ChangeQueue::pop() {
  bytes_ -= queuedBytes(entries_.front());
  entries_.pop_front();
}

void ChangeQueue::dropAfter(ChangePosition position) {
  while (!empty() && entries_.back().stamp.next > position) {
    bytes_ -= queuedBytes(entries_.back());
    entries_.pop_back();
  }
}

bool ChangeQueue::isStorm(kj::TimePoint now) {
  if (!isRateHigh(now)) return false;
  if (!stormBegan_) stormBegan_ = now;
  return now < *stormBegan_ + kStormMax && !isFull();
}

}  // namespace dfs
