#include "nameserver/raft/appends.h"

#include "common/base/limits.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kAppendBytesMax = kFrameBytesMax / 2;
static_assert(kAppendBytesMax >= kEntryBytesMax);

}  // namespace

std::vector<PeerMessage> splitAppend(PeerMessage append) {
  std::vector<PeerMessage> parts;
  parts.push_back({append.fields, {}, append.senderLastIndex});
  size_t bytes = 0;
  for (auto& entry : append.entries) {
    auto& last = parts.back();
    bytes += entry.body.size();
    if (!last.entries.empty() && (entry.type == RAFT_CORE_CHANGE || bytes > kAppendBytesMax)) {
      auto fields = last.fields;
      fields.index += last.entries.size();
      fields.indexTerm = last.entries.back().term;
      parts.push_back({fields, {}, append.senderLastIndex});
      bytes = entry.body.size();
    }
    parts.back().entries.push_back(kj::mv(entry));
  }
  return parts;
}

bool contradicts(const PeerMessage& append, const RaftLog& log, uint64_t commit) {
  auto differs = [&log, commit](uint64_t index, uint64_t term) {
    if (index + 1 < log.firstIndex()) return term > log.termBefore();
    return index <= commit && !log.has(index, term);
  };
  auto index = append.fields.index;
  if (differs(index, append.fields.indexTerm)) return true;
  return std::any_of(append.entries.begin(), append.entries.end(),
                     [&](auto& entry) { return differs(++index, entry.term); });
}

void trimToCommit(PeerMessage& append, const RaftLog& log, uint64_t commit) {
  auto& fields = append.fields;
  if (fields.index >= commit) return;
  auto known = kj::min(commit - fields.index, append.entries.size());
  append.entries.erase(append.entries.begin(), append.entries.begin() + known);
  fields.index = commit;
  fields.indexTerm = commit < log.firstIndex() ? log.termBefore() : log.termOf(commit);
}

bool trimToRoom(PeerMessage& append, const RaftLog& log) {
  if (append.entries.empty()) return false;
  // The first stands for a truncation, and for a larger configuration at the head of the next segment.
  std::vector<uint64_t> sizes{2 * kConfigurationBytesMax};
  for (auto& entry : append.entries) sizes.push_back(entry.body.size());
  auto fitting = log.countFitting(sizes);
  if (fitting == sizes.size()) return false;
  append.entries.resize(fitting == 0 ? 0 : fitting - 1);
  return true;
}

}  // namespace dfs
