#include "fuse-client/fuse/notify/change_queue.h"

namespace dfs {
namespace {

constexpr auto kStormPeriod = 500 * kj::MILLISECONDS;
constexpr size_t kStormArrivals = 250;  // in a period
constexpr auto kStormMax = 30 * kj::SECONDS;

size_t queuedBytes(const ChangeQueue::Entry& entry) {
  return sizeof entry + entry.change.place.name.size() + entry.change.from.name.size();
}

}  // namespace

void ChangeQueue::push(Entry entry, kj::TimePoint now) {
  advance(now);
  ++arrivals_;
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

void ChangeQueue::advance(kj::TimePoint now) {
  if (now < periodBegan_ + kStormPeriod) return;
  arrivalsBefore_ = now < periodBegan_ + 2 * kStormPeriod ? arrivals_ : 0;
  arrivals_ = 0;
  periodBegan_ = now;
  if (arrivalsBefore_ < kStormArrivals) stormBegan_.reset();
}

bool ChangeQueue::isStorm(kj::TimePoint now) {
  advance(now);
  if (std::max(arrivals_, arrivalsBefore_) < kStormArrivals) return false;
  if (!stormBegan_) stormBegan_ = now;
  return now < *stormBegan_ + kStormMax && !isFull();
}

}  // namespace dfs
