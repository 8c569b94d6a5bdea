#include "fuse-client/file/write_journal.h"

#include "common/base/limits.h"

#include <kj/vector.h>

namespace dfs {
namespace {

// An entry takes this much beside its data.
constexpr uint64_t kJournalEntryBytes = 128;
constexpr uint64_t kJournalRecordBytes = 192;

}  // namespace

bool JournalBudget::exceeded() const {
  return bytes_ + (recorder_.isOn() ? recorder_.journal().wastedBytes() : 0) > bytesMax_;
}

bool JournalBudget::takeFlushDue() {
  if (sinceFlush_ < bytesMax_ / 2) return false;
  sinceFlush_ = 0;
  return true;
}

void JournalBudget::releaseIfIdle() {
  if (std::exchange(entriesAtRelease_, entries_) == entries_ && recorder_.isOn())
    recorder_.journal().trim();
}

uint64_t JournalBudget::costOf(size_t dataBytes) const {
  return dataBytes + kJournalEntryBytes + (recorder_.isOn() ? kJournalRecordBytes : 0);
}

void JournalBudget::charge(size_t dataBytes) {
  bytes_ += costOf(dataBytes);
  sinceFlush_ += costOf(dataBytes);
}

void JournalBudget::refund(size_t dataBytes) {
  bytes_ -= costOf(dataBytes);
  sinceFlush_ = kj::min(sinceFlush_, bytes_);
}

WriteJournal::Entry::Entry(JournalBudget& budget, FileChange what, Stamp stamp)
    : budget_(budget), change_(kj::mv(what)), stamp_(stamp), number_(++budget.entries_) {
  budget_.charge(change_.data.size());
  record();
}

WriteJournal::Entry::~Entry() noexcept(false) {
  eraseRecord();
  budget_.refund(change_.data.size());
}

void WriteJournal::Entry::shorten(uint32_t bytes) {
  if (std::exchange(change_.bytes, bytes) != bytes) record();
}

void WriteJournal::Entry::record() {
  if (change_.bytes == 0 || number_ == 0) return eraseRecord();
  const auto& recorder = budget_.recorder_;
  recorder.put<schema::ClientState::JournalEntry>(RecordKind::JOURNAL_ENTRY, number_, [&](auto to) {
    to.setIno(stamp_.ino.value);
    to.setKind(static_cast<uint8_t>(change_.kind));
    to.setOffset(change_.offset);
    to.setBytes(change_.bytes);
    toWire(stamp_.mtime, to.initMtime());
    if (!change_.hasData()) return;
    auto place = recorder.journal().placeOf(change_.data);
    to.setExtent(place.extent);
    to.setExtentBytes(place.extentBytes);
    to.setWithin(place.within);
  });
}

void WriteJournal::Entry::eraseRecord() {
  if (number_ != 0) budget_.recorder_.erase(RecordKind::JOURNAL_ENTRY, std::exchange(number_, 0));
}

kj::Own<WriteJournal::Entry> WriteJournal::add(JournalBudget& budget, FileChange change,
                                               Stamp stamp) {
  if (budget.recorder_.isOn() && change.hasData())
    change.data = budget.recorder_.journal().store(change.data.slice(0, change.bytes));
  entries_.push_back(kj::refcounted<Entry>(budget, kj::mv(change), stamp));
  return kj::addRef(*entries_.back());
}

void WriteJournal::restore(JournalBudget& budget, schema::ClientState::JournalEntry::Reader from,
                           uint64_t nowMs) {
  FileChange change{static_cast<FileChange::Kind>(from.getKind()), from.getOffset(),
                    from.getBytes(), nullptr};
  if (change.hasData()) {
    change.data = budget.recorder_.journal().adopt(
        {from.getExtent(), from.getExtentBytes(), from.getWithin()}, change.bytes);
  }
  Stamp stamp{InodeId(from.getIno()), fromWire(from.getMtime()), nowMs};
  entries_.push_back(kj::refcounted<Entry>(budget, kj::mv(change), stamp));
}

void WriteJournal::append(WriteJournal&& later) {
  for (auto& entry : std::exchange(later.entries_, {})) entries_.push_back(kj::mv(entry));
}

void WriteJournal::trim(uint64_t mark) {
  // The oldest record goes first. An older one that stayed alone would undo a later change.
  std::erase_if(entries_, [mark](auto& entry) {
    if (entry->completed_ <= mark) entry->eraseRecord();
    return entry->completed_ <= mark;
  });
  entries_.shrink_to_fit();
}

void WriteJournal::clear() {
  for (auto& entry : std::exchange(entries_, {})) entry->eraseRecord();
}

uint64_t WriteJournal::end() const {
  uint64_t end = 0;
  for (const auto& entry : entries_) {
    const auto& change = entry->change_;
    if (change.kind != FileChange::Kind::ZERO && change.bytes != 0)
      end = std::max(end, change.offset + change.bytes);
  }
  return end;
}

FileChange WriteJournal::read(size_t& position) const {
  auto& first = entries_.at(position++)->change_;
  if (!first.hasData()) return {first.kind, first.offset, first.bytes, nullptr};
  kj::Vector<kj::byte> data;
  data.addAll(first.data.slice(0, first.bytes));
  for (; position < entries_.size(); ++position) {
    auto& next = entries_[position]->change_;
    bool continues = next.kind == first.kind && next.offset == first.offset + data.size();
    if (!continues || data.size() + next.bytes > kWriteBytesMax) break;
    data.addAll(next.data.slice(0, next.bytes));
  }
  auto bytes = static_cast<uint32_t>(data.size());
  return {first.kind, first.offset, bytes, data.releaseAsArray()};
}

}  // namespace dfs
