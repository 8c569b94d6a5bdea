#include "fuse-client/disk_cache/segment_format.h"

#include "common/base/checksum.h"

#include <capnp/endian.h>

#include <array>
#include <charconv>
#include <cstring>

namespace dfs::disk_cache {
namespace {

struct StoredRecord {
  capnp::_::WireValue<uint64_t> block;
  capnp::_::WireValue<uint32_t> offset, bytes, position, usedSec;
  capnp::_::WireValue<uint64_t> sum;
};
static_assert(sizeof(StoredRecord) == kRecordBytes);

uint64_t sumOf(const StoredRecord& record, const Uuid& cluster) {
  Bytes fields(reinterpret_cast<const kj::byte*>(&record), kRecordBytes - sizeof(uint64_t));
  return checksum(fields, cluster.high ^ cluster.low);
}

}  // namespace

std::string SegmentName::text() const {
  return std::to_string(sequence) + "-" + std::to_string(random) + "-" +
         std::to_string(capacity >> 20) + ".seg";
}

std::optional<SegmentName> SegmentName::parse(const std::string& text) {
  std::array<uint64_t, 3> numbers{};
  const auto* end = text.data() + text.size();
  const auto* at = text.data();
  for (auto& number : numbers) {
    at = std::from_chars(at, end, number).ptr;
    if (at != end) ++at;
  }
  if (numbers[2] == 0 || numbers[2] > kSegmentBytesMax >> 20) return {};
  SegmentName name{numbers[0], numbers[1], static_cast<uint32_t>(numbers[2] << 20)};
  if (name.text() != text) return {};
  return name;
}

void Record::encode(const Uuid& cluster, kj::ArrayPtr<kj::byte> into) const {
  StoredRecord stored{};
  stored.block.set(range.block.value);
  stored.offset.set(range.offset);
  stored.bytes.set(range.bytes);
  stored.position.set(position);
  stored.usedSec.set(usedSec);
  stored.sum.set(sumOf(stored, cluster));
  memcpy(into.slice(0, kRecordBytes).begin(), &stored, kRecordBytes);
}

std::optional<Record> Record::decode(const Uuid& cluster, Bytes from) {
  StoredRecord stored{};
  memcpy(&stored, from.slice(0, kRecordBytes).begin(), kRecordBytes);
  Record record{{BlockId(stored.block.get()), stored.offset.get(), stored.bytes.get()},
                stored.position.get(),
                stored.usedSec.get()};
  const auto& range = record.range;
  if (stored.sum.get() != sumOf(stored, cluster) || range.offset % kUnitBytes != 0 ||
      uint64_t{range.offset} + range.bytes > kBlockBytes || record.position > kSegmentBytesMax)
    return {};
  return record;
}

}  // namespace dfs::disk_cache
