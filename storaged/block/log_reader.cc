#include "storaged/block/log_reader.h"

#include <algorithm>

namespace dfs::block {
namespace {

constexpr size_t kLogPieceBytes = 1U << 20;

void findStrays(const LogFile& file, size_t from, std::vector<StrayRecord>& strays) {
  for (const auto *at = file.bytes.begin() + from, *end = file.bytes.end(); end - at > 8; at += 8) {
    if (*at != static_cast<kj::byte>(file.key.tag)) continue;
    auto rest = behindFrameHead({at, end}, file.key);
    KJ_IF_MAYBE(bytes, rest) {
      auto body = unframe({at, end}, file.key);
      strays.push_back({body.orDefault(*bytes), body != nullptr});
    }
  }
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
  LogRecords records;
  for (const auto& file : files) {
    size_t at = 0;
    for (auto body : leadingRecords(file)) {
      auto order = orderOf(body);
      if (order.previous != sequence) break;
      sequence = order.sequence;
      records.bodies.push_back(body);
      at += framedBytes(body.size());
    }
    findStrays(file, at, records.strays);
    records.isDamaged = std::ranges::any_of(records.strays, [&](const StrayRecord& stray) {
      return stray.isIntact && orderOf(stray.body).synced > sequence;
    });
    if (records.isDamaged) break;
  }
  return records;
}

}  // namespace dfs::block
