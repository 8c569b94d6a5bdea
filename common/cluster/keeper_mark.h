#pragma once
// The extended attribute of an unnamed file whose blocks the newest metadata backup may name (J7).
// The leader frees such a file only after another backup. PERSISTED.

namespace dfs {

inline constexpr const char* kKeeperMark = "trusted.dfs.keeper";

}  // namespace dfs
