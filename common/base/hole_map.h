#pragma once
// PERSISTED. The units of a block that take no space (Q8). The map serves accounting only. It may
// be out of date, so it never decides what a read returns.
//
// Thread: any; a value.
// Encoding: up to 31 runs, each with its first unit and its end as 16-bit little-endian numbers, or
// else a bitmap of kBytesMax bytes. So the map of a block without holes takes no bytes.

#include "common/base/unit_set.h"

#include <string>

namespace dfs {

class HoleMap {
 public:
  static constexpr size_t kBytesMax = kUnitsPerBlock / 8;

  HoleMap() = default;
  explicit HoleMap(const UnitSet& units);
  static HoleMap decode(kj::ArrayPtr<const kj::byte> bytes);  // accepts any bytes
  kj::ArrayPtr<const kj::byte> bytes() const {
    return kj::arrayPtr(encoded_.data(), encoded_.size()).asBytes();
  }
  bool operator==(const HoleMap&) const = default;

  bool empty() const { return encoded_.empty(); }
  UnitSet units() const;
  HoleMap below(uint32_t end) const;  // Returns the holes that begin below the byte offset `end`.
  uint32_t allocated(uint32_t end) const;
  // Returns how many bytes below `end` count as allocated. At least one unit counts, because
  // archivers take a file without blocks for one large hole, and because a quota must bound the
  // number of block map entries.

 private:
  std::string encoded_;
};

inline constexpr uint32_t kSparseRowsPerCommandMax = 1024;
static_assert(kSparseRowsPerCommandMax * (HoleMap::kBytesMax + 96) < kEntryBytesMax);

}  // namespace dfs
