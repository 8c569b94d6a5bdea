#pragma once
// The thresholds by which chains and stripes move. They are shared, or one would undo the other's moves.

#include <cstddef>
#include <cstdint>

namespace dfs {

inline constexpr double kUneven = 0.10;
// Of its room: by so much a store may be fuller or emptier than all are together.
inline constexpr double kNearlyFull = 0.9;
inline constexpr uint64_t kSpareBytes = uint64_t(32) << 20;  // left to one that takes without need
inline constexpr size_t kTakersMax = 16;
// That are the emptiest, and as many again from different zones.
inline constexpr size_t kWindowStores = 64;  // among which a replacement is looked for first
inline constexpr size_t kFullSearchesMax = 32;

}  // namespace dfs
