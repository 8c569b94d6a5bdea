#include "storaged/block/log_reader.h"

#include <algorithm>

namespace dfs::block {
namespace {

constexpr size_t kLogPieceBytes = 1U << 20;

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

Task<bool> readLog(DiskFile& file, kj::ArrayPtr<kj::byte> into) {
  bool isWhole = true;
  for (size_t at = 0, bySectorsTo = 0; at < into.size();) {
    auto piece = into.slice(
        at, std::min(into.size(), at + (at < bySectorsTo ? kUnitBytes : kLogPieceBytes)));
    auto got = co_await file.read(at, piece);
    if (!got.ok() && at >= bySectorsTo) {
      bySectorsTo = at + piece.size();
      continue;
    }
    std::fill(piece.begin() + (got.ok() ? *got : 0), piece.end(), 0);
    isWhole = isWhole && got.ok();
    at += piece.size();
  }
  co_return isWhole;
}

std::vector<Bytes> leadingRecords(const LogFile& file) {
  std::vector<Bytes> bodies;
  for (size_t at = 0;; at += framedBytes(bodies.back().size())) {
    auto found = unframe(file.bytes.slice(at, file.bytes.size()), file.key);
    if (found == nullptr) return bodies;
    bodies.push_back(KJ_ASSERT_NONNULL(found));
  }
}

LogRecords recordsAfter(uint64_t sequence, kj::ArrayPtr<const LogFile> files,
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
    if (knownSynced(file, at, orderOf) > sequence) return {kj::mv(bodies), true};
  }
  return {kj::mv(bodies), false};
}

}  // namespace dfs::block
