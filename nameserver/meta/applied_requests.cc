#include "nameserver/meta/applied_requests.h"

#include "nameserver/meta/record_bytes.h"

namespace dfs::meta {
namespace {

void makeRoomForAppliedRequests(Store& store) {
  auto prefix = key(MetaKey::APPLIED_REQUESTS);
  size_t count = 0;
  std::pair<uint64_t, uint64_t> oldest{UINT64_MAX, 0};  // view version, session
  for (auto at = store.from(Table::META, prefix); hasPrefix(*at, prefix); at->next(), ++count)
    oldest = std::min(oldest, {Reader(at->value()).u64(), keyNumber(at->key(), 1)});
  if (count >= kEvictedSessionsKept)
    store.erase(Table::META, key(MetaKey::APPLIED_REQUESTS, oldest.second));
}

}  // namespace

void keepAppliedRequests(Store& store, SessionId session) {
  std::vector<std::pair<uint64_t, uint32_t>> runs;  // first, count
  auto prefix = key(session.value);
  for (auto at = store.from(Table::ANSWER, prefix); hasPrefix(*at, prefix); at->next()) {
    if (Answer::decode(at->value()).err != Errno::OK) continue;
    auto sequence = keyNumber(at->key(), 1);
    if (runs.empty() || runs.back().first + runs.back().second != sequence)
      runs.emplace_back(sequence, 0);
    ++runs.back().second;
  }
  makeRoomForAppliedRequests(store);
  Writer record;
  record.u64(store.next().view);
  for (auto [first, count] : runs) record.u64(first).u32(count);
  store.put(Table::META, key(MetaKey::APPLIED_REQUESTS, session.value), record.done());
}

std::optional<std::vector<uint64_t>> appliedRequestsOf(Store& store, SessionId session) {
  KJ_IF_MAYBE(value, store.get(Table::META, key(MetaKey::APPLIED_REQUESTS, session.value))) {
    Reader record(*value);
    record.u64();
    std::vector<uint64_t> sequences;
    while (!record.atEnd()) {
      auto next = record.u64();
      for (auto count = record.u32(); count > 0; --count) sequences.push_back(next++);
    }
    return sequences;
  }
  return std::nullopt;
}

}  // namespace dfs::meta
