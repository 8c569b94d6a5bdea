#pragma once
// The thresholds by which chains and stripes move. Both use the same ones, or each would undo the
// other's moves.

#include <cstddef>
#include <cstdint>

namespace dfs {

inline constexpr double kUneven = 0.10;
// The fraction of its capacity by which a store may be fuller or emptier than the mean.

inline constexpr double kNearlyFull = 0.9;
inline constexpr uint64_t kSpareBytes = uint64_t(32) << 20;
// The space that must stay free on the recipient of an optional move.

inline constexpr size_t kTakersMax = 16;
// Optional moves are offered to this many of the emptiest stores, and to as many again from
// different zones.

inline constexpr size_t kWindowStores = 64;
// A replacement is first looked for in a sample of this many stores.

inline constexpr size_t kFullSearchesMax = 32;

}  // namespace dfs
