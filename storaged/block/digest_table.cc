#include "storaged/block/digest_table.h"

#include "common/base/checksum.h"
#include "storaged/block/manifest.h"

namespace dfs::block {
namespace {

constexpr auto kStoredRangeBits = kj::arrayPtr(kRangeBits.data() + 1, kRangeBits.size() - 1);

std::string digestKey(uint8_t bits, BlockId block) {
  return static_cast<char>(bits) + recordKey(rangeOf(block, bits));
}

uint64_t decodeDigest(Bytes bytes) {
  return Decoder(bytes).get<uint64_t>();
}

}  // namespace

uint64_t unsureDigestOf(BlockId range, uint64_t since) {
  return checksum(bytesOf(recordKey(range)), since);
}

void DigestTable::toggle(BlockId block, const BlockRecord& record) {
  if (!record.sums) return;
  auto contents = isCold(block, record) ? Manifest::idOf(record.label) : record.sums->digest;
  const uint64_t state[] = {block.value, record.at.epoch, record.at.version, record.length,
                            contents};
  pending_[rangeOf(block, kRangeBits.back())] ^=
      checksum(kj::arrayPtr(state, std::size(state)).asBytes());
}

Task<RangeDigests> DigestTable::partsOf(BlockId first, size_t level) {
  BlockId last(first.value | ((uint64_t{1} << kRangeBits[level]) - 1));
  auto bits = kRangeBits[level + 1];
  auto from = digestKey(bits, first), to = digestKey(bits, last);
  co_await kv_.prefetch(kDigestTable, from, to, SIZE_MAX);
  RangeDigests parts;
  for (auto at = kv_.from(kDigestTable, bytesOf(from)); at->valid() && stringOf(at->key()) <= to;
       at->next())
    parts[blockOfKey(at->key().slice(1, to.size()))] = decodeDigest(at->value());
  for (auto change = pending_.lower_bound(first); change != pending_.end() && change->first <= last;
       ++change)
    parts[rangeOf(change->first, bits)] ^= change->second;
  std::erase_if(parts, [](const auto& part) { return part.second == 0; });
  co_return parts;
}

void DigestTable::storeRange(BlockId first) {
  auto change = pending_.extract(first);
  if (!change) return;
  for (auto bits : kStoredRangeBits) {
    auto key = digestKey(bits, first);
    auto digest =
        kv_.get(kDigestTable, bytesOf(key)).map(decodeDigest).orDefault(0) ^ change.mapped();
    if (digest == 0) {
      kv_.erase(kDigestTable, bytesOf(key));
    } else {
      kv_.put(kDigestTable, bytesOf(key), bytesOf(Encoder().put(digest).finish()));
    }
  }
}

Task<void> DigestTable::store() {
  for (auto next = pending_.begin(); next != pending_.end();) {
    auto first = next->first;
    for (auto bits : kStoredRangeBits) co_await kv_.prefetch(kDigestTable, digestKey(bits, first));
    storeRange(first);
    next = pending_.upper_bound(first);
  }
}

void DigestTable::storeNow() {
  while (!pending_.empty()) storeRange(pending_.begin()->first);
}

}  // namespace dfs::block
