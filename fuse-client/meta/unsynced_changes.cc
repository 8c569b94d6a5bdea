#include "fuse-client/meta/unsynced_changes.h"

#include "common/base/checksum.h"

#include <algorithm>
#include <utility>

namespace dfs {

InodeId keyOfName(InodeId directory, Bytes name) {
  return InodeId(checksum(name, directory.value) | uint64_t{1} << 63);
}

InodeId keyOfNewName(schema::Command::Do::Reader what) {
  if (what.isRename())
    return keyOfName(InodeId(what.getRename().getToParent()), what.getRename().getToName());
  if (what.isLink())
    return keyOfName(InodeId(what.getLink().getParent()), what.getLink().getName());
  if (!what.isCreate() || what.getCreate().getKind() != schema::Kind::FILE) return {};
  return keyOfName(InodeId(what.getCreate().getParent()), what.getCreate().getName());
}

void UnsyncedChanges::add(const Moment& at, InodeId ino) {
  auto& term = terms_[at.term];
  if (at.index >= term.last.index) term.last = at;
  auto& index = term.changes[ino];
  index = std::max(index, at.index);
}

size_t UnsyncedChanges::size() const {
  size_t count = 0;
  for (auto& [number, term] : terms_) count += term.changes.size();
  return count;
}

bool UnsyncedChanges::anyOutside(const Moment& term) const {
  return terms_.size() > terms_.count(term.term);
}

std::vector<UnsyncedChanges::Span> UnsyncedChanges::spans() const {
  std::vector<Span> all;
  all.reserve(terms_.size());
  for (auto& [number, term] : terms_) {
    auto first = term.last.index;
    for (auto& [ino, index] : term.changes) first = std::min(first, index);
    all.push_back({first, term.last});
  }
  return all;
}

Moment UnsyncedChanges::oldestSpanEnd() const {
  return terms_.empty() ? Moment() : terms_.begin()->second.last;
}

size_t UnsyncedChanges::remove(const Moment& border, bool above) {
  auto term = terms_.find(border.term);
  if (term == terms_.end()) return 0;
  auto removed = std::erase_if(term->second.changes, [&](auto& one) {
    if ((one.second > border.index) != above) return false;
    if (above) markLost(one.first);
    return true;
  });
  if (term->second.changes.empty()) terms_.erase(term);
  return removed;
}

void UnsyncedChanges::confirm(const Moment& upTo) {
  remove(upTo, false);
}

bool UnsyncedChanges::loseAfter(const Moment& kept) {
  return remove(kept, true) != 0;
}

// --- losses ---

void UnsyncedChanges::markLost(InodeId ino) {
  for (auto one : {ino, kWholeMount}) {
    if (lost_.insert(one).second) recorder_.putKey(RecordKind::LOST_CHANGE, one.value);
  }
}

void UnsyncedChanges::markAtRisk(InodeId ino) {
  for (auto one : {ino, kWholeMount}) {
    if (atRisk_.insert(one).second) recorder_.putKey(RecordKind::LOST_CHANGE, one.value);
  }
}

void UnsyncedChanges::endRisk() {
  for (auto ino : std::exchange(atRisk_, {})) {
    if (!lost_.contains(ino)) recorder_.erase(RecordKind::LOST_CHANGE, ino.value);
  }
}

bool UnsyncedChanges::takeLost(InodeId ino) {
  if (lost_.erase(ino) == 0) return false;
  if (!atRisk_.contains(ino)) recorder_.erase(RecordKind::LOST_CHANGE, ino.value);
  return true;
}

void UnsyncedChanges::forget(InodeId key) {
  takeLost(key);
  for (auto term = terms_.begin(); term != terms_.end();) {
    term->second.changes.erase(key);
    term = term->second.changes.empty() ? terms_.erase(term) : std::next(term);
  }
}

// --- remounts and crashes ---

void UnsyncedChanges::save(schema::ClientState::Builder to) const {
  auto lost = to.initLostChanges(lost_.size());
  for (uint32_t i = 0; auto ino : lost_) lost.set(i++, ino.value);
}

void UnsyncedChanges::restore(schema::ClientState::Reader from) {
  if (auto last = fromWire(from.getUnsyncedMetadata()); last.name != 0) {
    add(last, kWholeMount);
    for (auto inode : from.getInodes()) add(last, InodeId(inode.getIno()));
  }
  for (auto ino : from.getLostChanges()) {
    lost_.emplace(ino);
    recorder_.putKey(RecordKind::LOST_CHANGE, ino);
  }
}

}  // namespace dfs
