#pragma once
// PERSISTED. The units of a block that take no space (Q8). It serves accounting only: it may be out
// of date, so it never decides what a read returns.
//
// Thread: any; a value.
// Encoding: up to 31 runs, each the first unit and the end as 16-bit little-endian numbers; or else a
// bitmap of kBytesMax bytes. So a block without holes needs no bytes.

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
  HoleMap below(uint32_t end) const;  // the units that begin below that byte
  uint32_t allocated(uint32_t end) const;
  // The bytes below `end` that count. At least one unit does: archivers take a file without blocks
  // for one large hole, and a quota must bound the number of rows.

 private:
  std::string encoded_;
};

inline constexpr uint32_t kSparseRowsPerCommandMax = 1024;
static_assert(kSparseRowsPerCommandMax * (HoleMap::kBytesMax + 96) < kEntryBytesMax);

}  // namespace dfs
