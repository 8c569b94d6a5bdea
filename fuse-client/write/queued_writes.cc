#include "fuse-client/write/queued_writes.h"

#include "common/base/checksum.h"

#include <algorithm>

namespace dfs {
namespace {

class DisjointWrites {
  // As many as one update holds.
 public:
  bool add(const QueuedWrites::Write& write) {
    auto span = write.span();
    auto units = units_ + unitsTouched(span.offset, span.bytes);
    auto after = writes_.lower_bound(span.offset);
    if (after != writes_.end() && after->first < span.end()) return false;
    if (after != writes_.begin()) {
      auto end = std::prev(after)->second->span().end();
      if (end > span.offset) return false;
      if (end == span.offset && end % kUnitBytes != 0) --units;
    }
    if (units > kUnitsPerWriteMax || bytes_ + span.bytes > kWriteBytesMax) return false;
    writes_.emplace_hint(after, span.offset, &write);
    units_ = units;
    bytes_ += span.bytes;
    return true;
  }

  void copyTo(QueuedWrites::Group& group) const {
    group.buffer = kj::heapArray<kj::byte>(bytes_);
    group.change.data = group.buffer;
    auto& spans = group.change.spans;
    spans.clear();
    auto* to = group.buffer.begin();
    for (auto [offset, write] : writes_) {
      if (spans.empty() || spans.back().end() != offset) spans.push_back({offset, 0});
      spans.back().bytes += write->span().bytes;
      to = std::copy(write->data.begin(), write->data.end(), to);
    }
  }

 private:
  std::map<uint32_t, const QueuedWrites::Write*> writes_;
  uint32_t units_ = 0;
  uint32_t bytes_ = 0;
};

}  // namespace

QueuedWrites::Entry::Entry(QueuedWrites& all, Block block, Write write, const LeasedFile& leased)
    : all_(all),
      block_(block),
      queue_(all.queues_[block]),
      write_(write),
      leased_(leased),
      at_(queue_.entries.insert(queue_.entries.end(), this)) {
  queue_.bytes += write_.data.size();
  queue_.urgent += !write_.deferred;
  if (isDue()) queue_.entries.front()->changed_.wake();
}

QueuedWrites::Entry::~Entry() noexcept(false) {
  if (!result_) leave();
}

void QueuedWrites::Entry::leave() {
  bool wasFirst = isFirst();
  queue_.entries.erase(at_);
  queue_.bytes -= write_.data.size();
  queue_.urgent -= !write_.deferred;
  if (queue_.entries.empty()) {
    all_.queues_.erase(block_);
  } else if (wasFirst) {
    queue_.entries.front()->changed_.wake();
  }
}

bool QueuedWrites::Entry::isFirst() const {
  return queue_.entries.front() == this;
}

bool QueuedWrites::Entry::isDue() const {
  return retried_ || queue_.urgent > 0 || queue_.bytes >= kWriteBytesMax;
}

bool QueuedWrites::Entry::continues(const Entry& previous) const {
  return write_.deferred && previous.write_.deferred &&
         previous.write_.span().end() == write_.offset;
}

QueuedWrites::Group QueuedWrites::Entry::gather() {
  Group group{BlockUpdate::write(write_.offset, write_.data)};
  group.change.sync = write_.mode.carriesSync();
  DisjointWrites writes;
  writes.add(write_);
  gathered_ = true;
  const Entry* last = this;
  auto at = std::next(at_);
  for (; at != queue_.entries.end(); ++at) {
    auto& one = **at;
    bool continued = one.continues(*last);
    if (retried_ && !continued) break;
    if (!one.leased_.valid() || !writes.add(one.write_)) break;
    group.failsTogether &= continued;
    group.change.sync |= one.write_.mode.carriesSync();
    one.gathered_ = true;
    last = &one;
  }
  // Left over from a group whose first write was cancelled.
  for (; at != queue_.entries.end() && (*at)->gathered_; ++at) (*at)->gathered_ = false;
  if (last != this) writes.copyTo(group);
  return group;
}

void QueuedWrites::Entry::finish(const Group& group, Errno err) {
  auto end = std::ranges::find(queue_.entries, false, &Entry::gathered_);
  std::vector<Entry*> members(queue_.entries.begin(), end);
  for (auto* one : members) {
    if (err == Errno::OK || group.failsTogether) {
      one->result_ = err;
      one->leave();  // which wakes the next
    } else {
      one->gathered_ = false;
      one->retried_ = true;
      one->waitedForSpace_ = err == Errno::NO_SPACE;
    }
  }
}

bool QueuedWrites::hasWaiting(Block block) const {
  auto queue = queues_.find(block);
  return queue != queues_.end() && !queue->second.entries.back()->gathered_;
}

}  // namespace dfs
