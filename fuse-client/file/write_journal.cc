#include "fuse-client/file/write_journal.h"

#include "common/base/limits.h"

#include <kj/vector.h>

namespace dfs {
namespace {

constexpr uint64_t kJournalEntryBytes = 128;  // beside its data

}  // namespace

bool JournalBudget::takeFlushDue() {
  if (sinceFlush_ < bytesMax_ / 2) return false;
  sinceFlush_ = 0;
  return true;
}

void JournalBudget::charge(uint64_t bytes) {
  bytes_ += bytes;
  sinceFlush_ += bytes;
}

void JournalBudget::refund(uint64_t bytes) {
  bytes_ -= bytes;
  sinceFlush_ = kj::min(sinceFlush_, bytes_);
}

WriteJournal::Entry::Entry(JournalBudget& budget, FileChange what, uint64_t nowMs)
    : change(kj::mv(what)), budget_(budget), atMs_(nowMs) {
  budget_.charge(kJournalEntryBytes + change.data.size());
}

WriteJournal::Entry::~Entry() noexcept(false) {
  budget_.refund(kJournalEntryBytes + change.data.size());
}

kj::Own<WriteJournal::Entry> WriteJournal::add(JournalBudget& budget, FileChange change,
                                               uint64_t nowMs) {
  entries_.push_back(kj::refcounted<Entry>(budget, kj::mv(change), nowMs));
  return kj::addRef(*entries_.back());
}

void WriteJournal::trim(uint64_t mark) {
  std::erase_if(entries_, [mark](auto& entry) { return entry->completed_ <= mark; });
  entries_.shrink_to_fit();
}

FileChange WriteJournal::read(size_t& position) const {
  auto& first = entries_.at(position++)->change;
  if (first.kind != FileChange::Kind::WRITE)
    return {first.kind, first.offset, first.bytes, nullptr};
  kj::Vector<kj::byte> data;
  data.addAll(first.data.slice(0, first.bytes));
  for (; position < entries_.size(); ++position) {
    auto& next = entries_[position]->change;
    bool continues = next.kind == first.kind && next.offset == first.offset + data.size();
    if (!continues || data.size() + next.bytes > kWriteBytesMax) break;
    data.addAll(next.data.slice(0, next.bytes));
  }
  auto bytes = static_cast<uint32_t>(data.size());
  return {first.kind, first.offset, bytes, data.releaseAsArray()};
}

}  // namespace dfs
