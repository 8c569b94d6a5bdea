#include "nameserver/meta/changes/change_log.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kAllocationBytes = 16;  // what malloc adds

size_t heapBytesOf(const std::string& text) {
  return text.capacity() < sizeof(std::string) / 2 ? 0 : text.capacity() + kAllocationBytes;
}

size_t bytesIn(const ChangeLog::Record& record) {
  return sizeof record + heapBytesOf(record.names);
}

size_t bytesIn(const DirectoryState& state) {
  constexpr size_t kNodeBytes = 80;
  return kNodeBytes + sizeof state + heapBytesOf(state.name) +
         state.acl.entries().size() * sizeof(Acl::Entry);
}

}  // namespace

Change ChangeLog::Record::unpack(kj::TimePoint now) const {
  return {.kind = kind,
          .detail = detail,
          .subject = {ino, type, isGone},
          .other = {other, otherType, isOtherGone},
          .place = {directory, names.substr(0, nameBytes)},
          .from = {fromDirectory, names.substr(nameBytes)},
          .next = {index, ordinal + 1},
          .ageUs = static_cast<uint64_t>((now - at) / kj::MICROSECONDS)};
}

void ChangeLog::endEntry(uint64_t index) {
  if (end_.ordinal != 0) grown_.wake();
  end_ = {index + 1, 0};
}

void ChangeLog::keepFormer(InodeId directory, DirectoryState state) {
  auto [kept, isNew] = formers_.try_emplace({directory, endNumber()}, kj::mv(state));
  if (!isNew) return;
  formersByAge_.push_back(kept);
  bytes_ += bytesIn(kept->second);
}

void ChangeLog::add(const Change& change, SessionId sender) {
  records_.push_back({.index = end_.index,
                      .ordinal = end_.ordinal++,
                      .kind = change.kind,
                      .detail = change.detail,
                      .ino = change.subject.ino,
                      .other = change.other.ino,
                      .directory = change.place.directory,
                      .fromDirectory = change.from.directory,
                      .type = change.subject.type,
                      .otherType = change.other.type,
                      .isGone = change.subject.isGone,
                      .isOtherGone = change.other.isGone,
                      .nameBytes = static_cast<uint8_t>(change.place.name.size()),
                      .sender = sender,
                      .at = timer_.now() - static_cast<int64_t>(change.ageUs) * kj::MICROSECONDS,
                      .names = change.place.name + change.from.name});
  bytes_ += bytesIn(records_.back());
  while (bytes_ > bytesMax_ && !records_.empty()) dropOldest();
}

void ChangeLog::dropOldest() {
  auto& oldest = records_.front();
  start_ = {oldest.index, oldest.ordinal + 1};
  bytes_ -= bytesIn(oldest);
  records_.pop_front();
  ++firstNumber_;
  while (!formersByAge_.empty() && formersByAge_.front()->first.second < firstNumber_) {
    bytes_ -= bytesIn(formersByAge_.front()->second);
    formers_.erase(formersByAge_.front());
    formersByAge_.pop_front();
  }
}

uint64_t ChangeLog::numberAt(ChangePosition position) const {
  auto first = std::partition_point(records_.begin(), records_.end(),
                                    [position](auto& one) { return one.position() < position; });
  return firstNumber_ + static_cast<uint64_t>(first - records_.begin());
}

const DirectoryState* ChangeLog::formerly(InodeId directory, uint64_t number) const {
  auto found = formers_.lower_bound({directory, number});
  return found != formers_.end() && found->first.first == directory ? &found->second : nullptr;
}

}  // namespace dfs
