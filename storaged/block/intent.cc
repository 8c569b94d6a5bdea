#include "storaged/block/intent.h"

#include "common/base/checksum.h"

#include <cstring>

namespace dfs::block {
namespace {

constexpr size_t kFrameHeadBytes = 16;
constexpr size_t kIntentHeadBytes = 25;
constexpr uint64_t kSyncEpoch = UINT64_MAX;  // No block has it, so the record commits nothing.

}  // namespace

std::string withoutTrailingZeros(Bytes unit) {
  constexpr kj::byte kZeros[8] = {};
  size_t size = unit.size();
  while (size > 0 && memcmp(unit.begin() + size - sizeof kZeros, kZeros, sizeof kZeros) == 0)
    size -= sizeof kZeros;
  return stringOf(unit.slice(0, size));
}

void expandUnit(const std::string& logged, kj::byte* unit) {
  memcpy(unit, bytesOf(logged).begin(), logged.size());
  memset(unit + logged.size(), 0, kUnitBytes - logged.size());
}

LogKey logKey(uint64_t salt, uint64_t log) {
  auto seed = checksum(bytesOf(Encoder().put(log).finish()), salt);
  return {static_cast<uint32_t>(seed) | 1, seed};
}

size_t framedBytes(size_t bodyBytes) {
  return (kFrameHeadBytes + bodyBytes + 7) / 8 * 8;
}

std::string frame(const std::string& body, LogKey key) {
  auto sum = checksum(bytesOf(body), key.seed);
  auto record = Encoder().put(key.tag).put<uint32_t>(body.size()).put(sum).finish();
  record.reserve(framedBytes(body.size()));
  record.append(body).resize(framedBytes(body.size()));
  return record;
}

kj::Maybe<Bytes> unframe(Bytes bytes, LogKey key) {
  Decoder from(bytes);
  if (bytes.size() < kFrameHeadBytes || from.get<uint32_t>() != key.tag) return nullptr;
  size_t size = from.get<uint32_t>();
  auto sum = from.get<uint64_t>();
  if (framedBytes(size) > bytes.size()) return nullptr;
  auto body = from.getBytes(size);
  if (checksum(body, key.seed) != sum) return nullptr;
  return body;
}

kj::Maybe<Bytes> behindFrameHead(Bytes bytes, LogKey key) {
  if (bytes.size() < kFrameHeadBytes || Decoder(bytes).get<uint32_t>() != key.tag) return nullptr;
  return bytes.slice(kFrameHeadBytes, bytes.size());
}

std::string encode(const Intent& intent) {
  Encoder to;
  bool isSync = intent.kind == Intent::Kind::SYNC;
  to.put(intent.sequence).put(intent.synced);
  to.put(isSync ? Intent::Kind::COMMIT : intent.kind).put(intent.block.value);
  if (isSync) to.put(kSyncEpoch).put(intent.covered);
  if (intent.kind == Intent::Kind::COMMIT)
    to.put(intent.record.at.epoch).put(intent.record.at.version);
  if (intent.kind == Intent::Kind::PUT) {
    putRecord(to, intent.record);
    to.put<uint32_t>(intent.sources.size());
    for (auto source : intent.sources) to.put(source.value);
    to.putUnits(intent.cleared).putUnits(intent.changed).putUnits(intent.written);
    for (auto sum : intent.sums) to.put(sum);
  }
  for (auto& [place, bytes] : intent.units)
    to.put(place.first)
        .put<uint16_t>(place.second)
        .put<uint16_t>(bytes.size())
        .putBytes(bytesOf(bytes));
  return to.finish();
}

namespace {

Intent getIntentHead(Decoder& from) {
  Intent intent;
  intent.sequence = from.get<uint64_t>();
  intent.synced = from.get<uint64_t>();
  intent.kind = from.get<Intent::Kind>();
  intent.block = BlockId(from.get<uint64_t>());
  return intent;
}

}  // namespace

std::optional<BlockId> blockOfPut(Bytes body) {
  if (body.size() < kIntentHeadBytes) return std::nullopt;
  Decoder from(body);
  auto head = getIntentHead(from);
  return head.kind == Intent::Kind::PUT ? std::optional(head.block) : std::nullopt;
}

Intent decodeIntent(Bytes body) {
  Decoder from(body);
  auto intent = getIntentHead(from);
  if (intent.kind == Intent::Kind::COMMIT)
    intent.record.at = {from.get<uint64_t>(), from.get<uint64_t>()};
  if (intent.record.at.epoch == kSyncEpoch) {
    intent.kind = Intent::Kind::SYNC;
    intent.covered = std::exchange(intent.record.at, {}).version;
  }
  if (intent.kind == Intent::Kind::PUT) {
    intent.record = getRecord(from);
    for (auto left = from.get<uint32_t>(); left > 0; --left)
      intent.sources.emplace_back(from.get<uint64_t>());
    intent.cleared = from.getUnits();
    intent.changed = from.getUnits();
    intent.written = from.getUnits();
    intent.sums.resize(intent.changed.count());
    for (auto& sum : intent.sums) sum = from.get<uint64_t>();
  }
  while (!from.atEnd()) {
    Place place{from.get<uint64_t>(), from.get<uint16_t>()};
    auto bytes = from.getBytes(from.get<uint16_t>());
    KJ_REQUIRE(place.second < kUnitsPerBlock && bytes.size() <= kUnitBytes,
               "an intent with a good checksum is malformed");
    intent.units[place] = stringOf(bytes);
  }
  return intent;
}

}  // namespace dfs::block
