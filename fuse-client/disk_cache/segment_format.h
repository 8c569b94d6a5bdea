#pragma once
// The files of the disk cache. PERSISTED, but only as hints: a release evicts what it cannot read.
//
// A segment is named SEQUENCE-RANDOM-MIB.seg, and never grows beyond that many MiB. Its first 64th
// holds records of kRecordBytes. The first record says when the segment was last used, and each
// further one describes an extent in the rest of the file. A record's checksum is seeded with the
// cluster's id.
//
// Thread: any; values.

#include "common/base/kv.h"
#include "fuse-client/remote/block_source.h"

#include <optional>
#include <string>

namespace dfs::disk_cache {

inline constexpr uint32_t kRecordBytes = 32;
inline constexpr uint32_t kSegmentBytesMin = 1 << 20, kSegmentBytesMax = 64 << 20;

struct SegmentName {
  uint64_t sequence = 0;  // extents of later segments replace those of earlier ones
  uint64_t random = 0;
  uint32_t capacity = 0;  // In bytes, and a multiple of 1 MiB.

  std::string text() const;
  static std::optional<SegmentName> parse(const std::string& text);
  uint32_t indexBytes() const { return capacity / 64; }
};

struct Record {
  BlockRange range;       // The block is 0 in the first record.
  uint32_t position = 0;  // The offset of the range's bytes in the segment.
  uint32_t usedSec = 0;   // Only in the first record: the Unix time of the segment's last use.

  void encode(const Uuid& cluster, kj::ArrayPtr<kj::byte> into) const;
  static std::optional<Record> decode(const Uuid& cluster, Bytes from);
};

}  // namespace dfs::disk_cache
