#include "storaged/block/log_reader.h"

#include "storaged/block/intent_log.h"

namespace dfs::block {
namespace {

uint64_t knownSynced(const LogFile& file, size_t from, RecordOrder (*orderOf)(Bytes)) {
  uint64_t synced = 0;
  for (const auto *at = file.bytes.begin() + from, *end = file.bytes.end(); end - at > 8; at += 8) {
    if (*at != static_cast<kj::byte>(file.key.tag)) continue;
    auto found = unframe({at, end}, file.key);
    KJ_IF_MAYBE(body, found) synced = kj::max(synced, orderOf(*body).synced);
  }
  return synced;
}

}  // namespace

std::vector<Bytes> leadingRecords(const LogFile& file) {
  std::vector<Bytes> bodies;
  for (size_t at = 0;; at += framedBytes(bodies.back().size())) {
    auto found = unframe(file.bytes.slice(at, file.bytes.size()), file.key);
    if (found == nullptr) return bodies;
    bodies.push_back(KJ_ASSERT_NONNULL(found));
  }
}

std::vector<Bytes> recordsAfter(uint64_t sequence, kj::ArrayPtr<const LogFile> files,
                                RecordOrder (*orderOf)(Bytes)) {
  std::vector<Bytes> bodies;
  for (const auto& file : files) {
    size_t at = 0;
    for (auto body : leadingRecords(file)) {
      auto order = orderOf(body);
      if (order.previous != sequence) break;
      sequence = order.sequence;
      bodies.push_back(body);
      at += framedBytes(body.size());
    }
    bool isTornTail = knownSynced(file, at, orderOf) <= sequence;
    KJ_REQUIRE(isTornTail,
               "the intent log is damaged where it was synced: this store cannot be trusted and "
               "is left as it is. Its data is on the other members of its chains: move the data "
               "directory away and start the daemon on an empty one",
               IntentLog::nameOf(file.number), at);
  }
  return bodies;
}

}  // namespace dfs::block
